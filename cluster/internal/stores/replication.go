package stores

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/cluster/internal/control"
	"github.com/flyball-stream/flyball/cluster/internal/place"
	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	storesv1 "github.com/flyball-stream/flyball/proto/stores/v1"
)

// The statuses of a copy.
const (
	unknown    = nodev1.StateCopy_STATUS_UNSPECIFIED
	current    = nodev1.StateCopy_STATUS_CURRENT
	behind     = nodev1.StateCopy_STATUS_BEHIND
	empty      = nodev1.StateCopy_STATUS_EMPTY
	rebuilding = nodev1.StateCopy_STATUS_REBUILDING
	away       = nodev1.StateCopy_STATUS_AWAY
	damaged    = nodev1.StateCopy_STATUS_DAMAGED
	missing    = nodev1.StateCopy_STATUS_MISSING
)

// A survey has the answers of the nodes about the state of one job. Its methods judge the copies.
//
// Invariant: a copy is current only if its own disk says so. A sender's word can only lower the status.
type survey struct {
	job          *controlv1.Job // from before the answers
	isConfirmed  bool           // by a quorum
	self         string
	hasSharedDir bool
	known        []string                                   // nodes that may have state, whether they answer or not
	answers      map[string]*storesv1.ListStateDirsResponse // by node
	logs         map[string]uint64                          // by store: bytes of the log after the latest checkpoint
}

func (s *survey) latest() uint64 { return control.LatestCheckpoint(s.job).GetId() }

// answered returns the nodes that have answered, sorted.
func (s *survey) answered() []string { return slices.Sorted(maps.Keys(s.answers)) }

// silent returns the other known nodes, sorted.
func (s *survey) silent() []string {
	return place.Without(slices.Compact(slices.Sorted(slices.Values(s.known))), s.answered())
}

// dirs returns the directories that the nodes have listed, by node. Earlier releases all list the shared directory.
func (s *survey) dirs() (all []*storesv1.StateDir) {
	for _, node := range s.answered() {
		for _, d := range s.answers[node].Dirs {
			if !d.Shared || node == s.self {
				all = append(all, d)
			}
		}
	}
	return all
}

// checkpointIn returns a checkpoint of a directory, or nil.
func checkpointIn(d *storesv1.StateDir, id uint64) *storesv1.Checkpoint {
	return first(d.Checkpoints, func(c *storesv1.Checkpoint) bool { return c.Id == id })
}

// first returns the first element that matches, or nil.
func first[E any](all []*E, matches func(*E) bool) *E {
	if i := slices.IndexFunc(all, matches); i >= 0 {
		return all[i]
	}
	return nil
}

// markLogs notes the length that the commit log of each directory must have in later answers. It is the length of the
// original or, without that, of the longest replica.
func (s *survey) markLogs() {
	s.logs = map[string]uint64{}
	originals := map[string]uint64{}
	for _, d := range s.dirs() {
		n := checkpointIn(d, s.latest()).GetLogBytes()
		s.logs[d.Store] = max(s.logs[d.Store], n)
		if d.Own && n > 0 {
			originals[d.Store] = n
		}
	}
	maps.Copy(s.logs, originals)
}

// A part is one state directory of a job, with the copies that the nodes have listed.
type part struct {
	store, owner string
	dirs         []*storesv1.StateDir
	isNeeded     bool                 // the latest checkpoint has state in it, or may have
	latest       *storesv1.Checkpoint // of the job; nil if no copy of any part has it
}

// parts returns the directories that the latest checkpoint needs or the job uses, ordered by owner.
func (s *survey) parts() []*part {
	dirs := s.dirs()
	var latest *storesv1.Checkpoint
	for _, d := range dirs {
		latest = cmp.Or(latest, checkpointIn(d, s.latest()))
	}

	byStore := map[string]*part{}
	add := func(store string) *part {
		byStore[store] = cmp.Or(byStore[store], &part{store: store, latest: latest})
		return byStore[store]
	}
	for _, store := range latest.GetStores() {
		add(store).isNeeded = true
	}
	for _, d := range dirs {
		isUsed := d.Own && slices.Contains(s.job.Job.Nodes, d.Node)
		mayBeNeeded := latest == nil && s.latest() > 0 && len(d.Checkpoints) > 0
		if isUsed || d.Sends || mayBeNeeded || checkpointIn(d, s.latest()) != nil {
			p := add(d.Store)
			p.isNeeded = p.isNeeded || mayBeNeeded || checkpointIn(d, s.latest()) != nil
		}
	}
	for _, d := range dirs {
		if p := byStore[d.Store]; p != nil {
			p.dirs = append(p.dirs, d)
			if d.Own {
				p.owner = d.Node
			}
		}
	}

	all := slices.Collect(maps.Values(byStore))
	s.inferOwner(all)
	slices.SortFunc(all, func(a, b *part) int {
		return cmp.Or(cmp.Compare(a.owner, b.owner), cmp.Compare(a.store, b.store))
	})
	return all
}

// inferOwner names the owner of a directory whose original no node has listed. Replicas do not know their owner, so it
// can only do so if one part and one node of the checkpoint's epoch are left over.
func (s *survey) inferOwner(all []*part) {
	nodes := s.job.Job.Nodes
	var orphans []*part
	for _, p := range all {
		nodes = place.Without(nodes, []string{p.owner})
		if p.owner == "" {
			orphans = append(orphans, p)
		}
	}
	if len(orphans) == 1 && len(nodes) == 1 && control.LatestCheckpoint(s.job).GetRun() == s.job.Job.Run {
		orphans[0].owner = nodes[0]
	}
}

// replication returns the status of all copies.
func (s *survey) replication() *nodev1.Replication {
	r := &nodev1.Replication{}
	if s.latest() == 0 && s.job.Job.State > nodev1.Job_STATE_WAITING {
		r.Notes = []string{"the job has no checkpoint"}
		return r
	}
	for _, p := range s.parts() {
		for _, c := range s.copiesOf(p) {
			c.Store, c.Owner = p.store, p.owner
			r.Copies = append(r.Copies, c)
		}
	}
	r.Notes = s.notes(r.Copies)
	return r
}

// copiesOf returns the original of a part and the replicas that it should have. It adds the replicas that are left over
// from earlier placements only if one of the former is not current, because then they may matter.
func (s *survey) copiesOf(p *part) (all []*nodev1.StateCopy) {
	left := slices.Clone(p.dirs)
	judge := func(kind nodev1.StateCopy_Kind, node string) *nodev1.StateCopy {
		d := first(left, func(d *storesv1.StateDir) bool {
			return kindOf(d) == kind && (d.Shared || d.Node == node)
		})
		left = slices.DeleteFunc(left, func(other *storesv1.StateDir) bool { return other == d })
		return s.judge(p, kind, node, d)
	}

	all = append(all, judge(nodev1.StateCopy_KIND_ORIGINAL, p.owner))
	if p.owner == "" && s.silent() != nil { // one of them may be the owner
		all[0].Status = away
	}
	for _, t := range s.targetsOf(p) {
		kind := nodev1.StateCopy_KIND_REPLICA
		if t.Shared {
			kind = nodev1.StateCopy_KIND_SHARED
		}
		c := judge(kind, t.Node)
		if !t.Complete {
			c.Reason = t.Failure
			if c.Status != away && (t.Node != "" || t.Shared) {
				c.Status, c.BehindBytes = rebuilding, t.UnsentBytes
			}
		}
		all = append(all, c)
	}

	isLacking := slices.ContainsFunc(all, func(c *nodev1.StateCopy) bool {
		return c.Status != current && c.Status != empty
	})
	for _, d := range left {
		if isLacking || d.Sends || len(d.Targets) > 0 {
			all = append(all, s.judge(p, kindOf(d), d.Node, d))
		}
	}
	return all
}

func kindOf(d *storesv1.StateDir) nodev1.StateCopy_Kind {
	switch {
	case d.Own:
		return nodev1.StateCopy_KIND_ORIGINAL
	case d.Shared:
		return nodev1.StateCopy_KIND_SHARED
	}
	return nodev1.StateCopy_KIND_REPLICA
}

// targetsOf returns the replicas that a part should have. If no sender names them, as when it is away or runs an
// earlier release, they are the replicas that exist, and one without a node for each that is lacking.
func (s *survey) targetsOf(p *part) (all []*storesv1.Target) {
	if sender := first(p.dirs, func(d *storesv1.StateDir) bool { return len(d.Targets) > 0 }); sender != nil {
		return sender.Targets
	}
	wanted := 0
	for _, d := range p.dirs {
		wanted = max(wanted, int(d.Replicas))
		if kindOf(d) == nodev1.StateCopy_KIND_REPLICA {
			all = append(all, &storesv1.Target{Node: d.Node, Complete: true})
		}
	}
	for len(all) < wanted {
		all = append(all, &storesv1.Target{})
	}
	if s.hasSharedDir {
		all = append(all, &storesv1.Target{Shared: true, Complete: true})
	}
	return all
}

// judge returns the status of one copy of a part, by its directory. That is nil if the node has not listed any.
func (s *survey) judge(p *part, kind nodev1.StateCopy_Kind, node string, d *storesv1.StateDir) *nodev1.StateCopy {
	c, reader := &nodev1.StateCopy{Kind: kind, Node: node, Reason: d.GetDamage()}, s.answers[node]
	if kind == nodev1.StateCopy_KIND_SHARED {
		c.Node, reader = "", s.answers[s.self]
	}
	var last *storesv1.Checkpoint
	if n := len(d.GetCheckpoints()); n > 0 {
		last = d.Checkpoints[n-1]
		c.Checkpoint, c.LogBytes = last.Id, last.LogBytes
	}

	switch {
	case reader == nil && (node != "" || kind == nodev1.StateCopy_KIND_SHARED):
		c.Status = away
	case d == nil:
		c.Status = missing
	case d.Damage != "":
		c.Status = damaged
	case c.Checkpoint < s.latest() && p.isNeeded:
		c.Status = behind
		if last != nil && p.latest != nil {
			c.BehindNanos = max(0, int64(p.latest.Completed.AsTime().Sub(last.Completed.AsTime())))
		}
	case c.Checkpoint == s.latest() && c.LogBytes < s.logs[p.store]:
		if reader.Surveyed { // earlier releases do not measure logs
			c.Status, c.BehindBytes = behind, s.logs[p.store]-c.LogBytes
		}
	case !s.isConfirmed:
		c.Status = unknown
	case s.latest() == 0 || c.Checkpoint < s.latest():
		c.Status = empty
	default:
		c.Status = current
	}
	return c
}

// notes returns the limits of a list of copies.
func (s *survey) notes(copies []*nodev1.StateCopy) (all []string) {
	var older []string
	for _, node := range s.answered() {
		if !s.answers[node].Surveyed {
			older = append(older, node)
		}
	}
	if !s.isConfirmed {
		all = append(all, "no quorum has confirmed the latest checkpoint, so it is unknown which copies are up to date, "+
			"and this node's view of the job may be outdated")
	}
	if silent := s.silent(); silent != nil {
		all = append(all, "no answer from "+strings.Join(silent, ", ")+", which may have further copies")
	}
	if older != nil {
		all = append(all, "the earlier release on "+strings.Join(older, ", ")+" reports neither damage nor rebuilds")
	}

	isReplica := func(c *nodev1.StateCopy) bool { return c.Kind != nodev1.StateCopy_KIND_ORIGINAL }
	switch {
	case len(copies) == 0:
		all = append(all, "no node that has answered has state of the job")
	case !slices.ContainsFunc(copies, isReplica) && s.silent() == nil:
		all = append(all, "the nodes keep no replicas; that takes a second node and -copies 1, or -copies-dir")
	}
	return all
}
