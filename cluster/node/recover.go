package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/cluster/internal/control"
	"github.com/flyball-stream/flyball/cluster/internal/place"
	"github.com/flyball-stream/flyball/cluster/replica"
	"github.com/flyball-stream/flyball/dataflow/durable"
	"github.com/flyball-stream/flyball/dataflow/operator"
	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// epochGap is how many epochs a recovery skips. The lost nodes may have begun some that the survivor has not heard of,
// and buckets and sinks fence writers by their numbers.
const epochGap = 1000

// A Recovery is the plan by which a cluster that has lost its quorum goes on from the directory of one stopped node.
type Recovery struct {
	*control.Survivor
	Jobs    []RecoveredJob
	Orphans []Orphan

	node   *Node // only its Config is set
	closes []func() error
}

// A RecoveredJob says how a job goes on.
type RecoveredJob struct {
	Name       string
	Runs       bool
	Checkpoint uint64    // from which it resumes, 0 for none
	Taken      time.Time // when that was taken; zero unless the node has all of it
	HasLog     bool      // commits may follow it
	Commit     uint64    // the last of these, from which it resumes instead; 0 unless the node has all logs
	Outputs    []string  // its sinks
}

// An Orphan is the state of a job that the log does not know.
type Orphan struct {
	Dir, To  string // To is "" unless the node has a whole checkpoint
	HasLog   bool   // commits may follow that, which To lacks
	identity string
	from     *snapshot.Manifest
	state    localState
}

// PlanRecovery reads and locks the directory of a stopped node. It uses Dir, Cluster.CopiesDir, BuildFlow and Log. The
// caller closes the result.
func PlanRecovery(c Config) (*Recovery, error) {
	r := &Recovery{node: &Node{Config: c}}
	if err := r.plan(); err != nil {
		return nil, errors.Join(fmt.Errorf("recover from %s: %w", c.Dir, err), r.Close())
	}
	return r, nil
}

// lockStopped locks the directory of a node, and returns that of its Raft log.
func lockStopped(dir string) (log string, unlock func() error, err error) {
	log = filepath.Join(dir, "control")
	if found, _ := fs.Glob(os.DirFS(dir), "control*"); found == nil { // a crash may have left it with a suffix
		return "", nil, errors.New("it has no Raft log; name the directory of a node (-data)")
	}
	lock, err := snapshot.LockDir(dir)
	if err != nil {
		return "", nil, err
	}
	return log, lock.Unlock, nil
}

// Rejoin makes a stopped node leave its cluster. It keeps its state and replicas, and joins the recovered cluster.
func Rejoin(dir string) error {
	log, unlock, err := lockStopped(dir)
	if err != nil {
		return fmt.Errorf("%s: %w", dir, err)
	}
	return errors.Join(control.Rejoin(log), unlock())
}

func (r *Recovery) plan() error {
	log, unlock, err := lockStopped(r.node.Dir)
	if err != nil {
		return err
	}
	r.closes = append(r.closes, unlock)
	if r.Survivor, err = control.ReadSurvivor(log); err != nil {
		return err
	}
	known := map[string]bool{}
	for _, name := range slices.Sorted(maps.Keys(r.State.Jobs)) {
		j := r.State.Jobs[name]
		dir := filepath.Join(r.node.jobDir(name), "state-"+j.Identity)
		state, err := r.readState(dir, j.Identity)
		if err != nil {
			return fmt.Errorf("job %s: %w", name, err)
		}
		r.Jobs, known[dir] = append(r.Jobs, r.planJob(j, state)), true
	}

	dirs, _ := filepath.Glob(filepath.Join(r.node.jobsDir(), "*", "state-*")) // fails only for an invalid pattern
	for _, dir := range slices.DeleteFunc(dirs, func(dir string) bool { return known[dir] }) {
		o := Orphan{Dir: dir, identity: strings.TrimPrefix(filepath.Base(dir), "state-")}
		if o.state, err = r.readState(dir, o.identity); err != nil {
			return err
		}
		if i := slices.IndexFunc(o.state.manifests, o.state.isWhole); i >= 0 {
			o.from = o.state.manifests[i]
			_, o.HasLog = o.state.lastCommit(o.from)
			o.To = filepath.Join(r.node.Dir, "recovered", filepath.Base(filepath.Dir(dir))+"-"+o.identity)
		}
		r.Orphans = append(r.Orphans, o)
	}
	return nil
}

// localState is what one node has of a job's state.
type localState struct {
	stores    []*snapshot.Store    // its own directory, and replicas
	manifests []*snapshot.Manifest // the latest first
	latest    snapshot.Generation  // of all attempts that the stores have seen
}

func (r *Recovery) readState(own, identity string) (s localState, err error) {
	dirs := []string{own}
	for _, dir := range []string{filepath.Join(r.node.Dir, "copies"), r.node.Cluster.CopiesDir} {
		if dir == "" {
			continue
		}
		receiver, err := replica.NewReceiver(dir, nil, r.node.Log)
		if err != nil {
			return s, err
		}
		for _, c := range receiver.Replicas(identity) {
			dirs = append(dirs, c.Dir)
		}
		_ = receiver.Close() // it has no listener
	}
	for _, dir := range dirs {
		of, all, err := snapshot.ReadManifests(dir)
		if err != nil { // the node has no such directory, or it is incomplete or damaged
			continue
		}
		store, err := snapshot.View(snapshot.Config{Dir: dir, Flow: of.Flow, Logger: r.node.Log})
		if err != nil {
			return s, err
		}
		r.closes, s.stores = append(r.closes, store.Close), append(s.stores, store)
		s.manifests, s.latest = append(s.manifests, all...), max(s.latest, store.Generation())
	}
	whole := slices.DeleteFunc(slices.Clone(s.manifests), func(m *snapshot.Manifest) bool { return m.Excerpt != nil })
	s.manifests = append(whole, s.manifests...) // an excerpt stays only if there is nothing better
	slices.SortStableFunc(s.manifests, func(a, b *snapshot.Manifest) int { return cmp.Compare(b.ID, a.ID) })
	s.manifests = slices.CompactFunc(s.manifests, func(a, b *snapshot.Manifest) bool { return a.ID == b.ID })
	return s, nil
}

// storeOf returns the directory that has one part of a checkpoint, or nil.
func (s localState) storeOf(m *snapshot.Manifest, id string) *snapshot.Store {
	for _, store := range s.stores {
		if damage, err := store.Check(m); store.ID() == id && damage == nil && err == nil {
			return store
		}
	}
	return nil
}

func (s localState) isWhole(m *snapshot.Manifest) bool {
	return m.Excerpt == nil && !slices.ContainsFunc(m.Stores(), func(id string) bool { return s.storeOf(m, id) == nil })
}

// lastCommit returns the number that a start gives to the commits after a checkpoint, and reports whether there may be
// any. The number is 0 if a log is elsewhere or damaged.
func (s localState) lastCommit(m *snapshot.Manifest) (number uint64, mayExist bool) {
	if m.Log == nil {
		return 0, false
	}
	var ends []snapshot.LogEnd
	for _, id := range m.Log.Stores {
		store := s.storeOf(m, id)
		if store == nil || m.Log.InBucket {
			return 0, true
		}
		end, err := store.LogEnd(m.LogBase())
		if err != nil {
			return 0, true
		}
		ends = append(ends, end)
	}
	if len(ends) == 0 {
		return 0, true
	}
	shortest := slices.MinFunc(ends, func(a, b snapshot.LogEnd) int { return cmp.Compare(a.Last, b.Last) })
	if shortest.Previous == m.ID { // it has at most a marker
		return 0, false
	}
	return shortest.Last, true
}

// resumePoint returns the checkpoint from which a job goes on, and its manifest if it is whole here.
//
// The log may lack the confirmation of a checkpoint whose output is visible. So a later one than the log has is
// preferred, unless a later attempt has begun: that may have discarded its output. If none is whole here, other
// survivors must have the rest. Then the last but one counts, because the last may have reached only this node.
func (s localState) resumePoint(j *controlv1.Job) (uint64, *snapshot.Manifest) {
	confirmed := control.LatestCheckpoint(j).GetId()
	for _, m := range s.manifests {
		epoch := uint64(m.Generation >> 32)
		isCurrent := m.Generation == s.latest && (epoch > j.Job.Run || epoch == j.Job.Run && !isOver(j.Job))
		if (m.ID == confirmed || m.ID > confirmed && isCurrent) && s.isWhole(m) {
			return m.ID, m
		}
	}
	if len(s.manifests) > 1 && s.manifests[1].ID > confirmed {
		return s.manifests[1].ID, nil
	}
	return confirmed, nil
}

// planJob changes a job to how it goes on.
func (r *Recovery) planJob(j *controlv1.Job, s localState) RecoveredJob {
	record, self := j.Job, cmp.Or(r.Name, j.Job.Lead)
	id, m := s.resumePoint(j)
	p := RecoveredJob{Name: record.Name, Checkpoint: id, Outputs: r.outputsOf(record)}
	if m != nil {
		p.Taken = m.Created
		p.Commit, p.HasLog = s.lastCommit(m)
		j.Checkpoints = []*controlv1.Checkpoint{{Id: id, Run: uint64(m.Generation >> 32), Holders: []string{self}}}
	} else if id != 0 {
		p.HasLog = !slices.ContainsFunc(s.manifests, func(m *snapshot.Manifest) bool {
			return m.ID == id && m.Log == nil
		})
		j.Checkpoints = []*controlv1.Checkpoint{{Id: id, Run: record.Run, Holders: record.Nodes}}
	}
	if place.IsOnTrial(j) { // its nodes are gone
		j.Trial = nil
	}
	record.Run = max(record.Run, uint64(s.latest>>32)) + epochGap
	if isOver(record) {
		return p
	}
	j.Refusals, record.Lead, record.Nodes, record.Reason = nil, self, []string{self}, "the cluster was recovered"
	if p.Runs = r.Missing == 0; !p.Runs {
		record.State = nodev1.Job_STATE_STOPPED
		record.Reason = "the cluster was recovered from a damaged log; check the flags of the job, and submit it again"
	}
	return p
}

// outputsOf describes the sinks of a job.
func (r *Recovery) outputsOf(j *nodev1.Job) (all []string) {
	g, _, err := r.node.BuildFlow(j, slog.New(slog.DiscardHandler))
	if err != nil {
		return []string{"all sinks of flow " + j.Flow + ", which this program cannot build"}
	}
	for _, step := range g.Steps {
		if step.Sink == nil {
			continue
		}
		text := fmt.Sprintf("step %q", step.Name)
		if w, ok := operator.As[operator.ResourceWriter](step.Sink); ok && w.Resource() != "" {
			text += " to " + w.Resource()
		}
		all = append(all, text)
	}
	return all
}

// Apply carries the plan out. After an error it can be planned and applied again.
func (r *Recovery) Apply(ctx context.Context) error {
	for _, o := range r.Orphans {
		if err := o.keep(ctx, r.node.Log); err != nil {
			return fmt.Errorf("keep the state in %s: %w", o.Dir, err)
		}
	}
	return r.Recover(r.State)
}

// keep copies the latest checkpoint to a state directory that a new job can take over, and moves the original next to
// it, where no node takes it for that of a forgotten job.
func (o Orphan) keep(ctx context.Context, log *slog.Logger) error {
	if o.To == "" {
		return nil
	}
	stores := map[string]*snapshot.Store{}
	for _, id := range o.from.Stores() {
		stores[id] = o.state.storeOf(o.from, id)
	}
	in, out := io.Pipe()
	defer in.Close()
	go func() {
		read := func(r snapshot.Ref) ([]byte, error) { return stores[r.Store].Read(r, nil) }
		out.CloseWithError(snapshot.WriteArchive(ctx, out, o.identity, o.from, read))
	}()
	if err := os.RemoveAll(o.To); err != nil {
		return err
	}
	if _, err := snapshot.Import(ctx, snapshot.Config{Dir: o.To, Logger: log}, in); err != nil {
		return err
	}
	return durable.Rename(o.Dir, o.To+".old")
}

// Close releases the directory.
func (r *Recovery) Close() (err error) {
	for _, release := range slices.Backward(r.closes) {
		err = errors.Join(err, release())
	}
	return err
}
