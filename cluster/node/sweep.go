package node

import (
	"path/filepath"
	"slices"
	"time"

	"github.com/flyball-stream/flyball/cluster/internal/member"
	"github.com/flyball-stream/flyball/cluster/link"
	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
)

// A sweeper frees the resources of jobs and nodes that are gone. A job that does not run is only a record and files,
// and one that was forgotten or refused is nothing. Only the goroutine of followCluster uses a sweeper.
type sweeper struct{ node *Node }

const (
	// restTime is how long a job that is over keeps its journal and history in memory after their last use. The
	// request that has ended the job still writes to them.
	restTime = time.Minute
	// logPrefix and the identity of a job name the file with its journal.
	logPrefix = "log-"
)

func (s sweeper) sweep() {
	n := s.node
	state := n.control.State()
	for _, j := range n.allJobs() {
		if committed := state.GetJobs()[j.currentRecord().Name]; committed != nil {
			s.rest(j, committed)
		} else {
			s.drop(j)
		}
	}
	for _, p := range n.network.Peers() {
		if s.isGone(p, state) {
			s.forgetNode(p.Name)
		}
	}
	for _, name := range state.GetRemovedNodes() {
		if n.members.Forget(name) {
			s.forgetNode(name)
		}
	}
}

// drop deletes the entry of a job that the cluster does not have, unless it is in use.
//
// Invariant: a name has one lock at a time. A goroutine may still have the dropped entry when the name gets a new one,
// so drop marks the entry while it holds the lock, and [job.acquire] refuses it from then on.
func (s sweeper) drop(j *job) {
	select {
	case j.lock <- struct{}{}:
		defer func() { <-j.lock }()
	default:
		return
	}
	n, name := s.node, j.currentRecord().Name
	n.mu.Lock()
	defer n.mu.Unlock()
	if j.users == 0 && j.isBlank() && n.control.State().GetJobs()[name] == nil {
		j.isDropped.Store(true)
		delete(n.jobs, name)
	}
}

// rest closes the history of a job that has been over for some time, and moves its journal to the disk.
func (s sweeper) rest(j *job, committed *controlv1.Job) {
	n := s.node
	j.doIfDue(func() bool {
		j.mu.Lock()
		defer j.mu.Unlock()
		if !isOver(j.record) || j.epoch != nil || j.host != nil {
			j.usedAt = n.clock.Wall()
		}
		return !j.usedAt.IsZero() && n.clock.Wall().Sub(j.usedAt) >= restTime
	}, func() {
		j.mu.Lock()
		j.usedAt = time.Time{}
		j.mu.Unlock()
		j.closeHistory()
		path := filepath.Join(n.jobDir(committed.Job.Name), logPrefix+committed.Identity)
		if err := j.journal.Spill(path); err != nil {
			n.Log.Warn("the log of a job stays in memory", "job", committed.Job.Name, "err", err)
		}
	})
}

// isGone reports whether a peer has been removed, or has been away for so long that membership no longer looks for it,
// and nothing waits for it. Nodes whose names change with each start would otherwise be dialed forever.
//
// The link of a removed node may end only after the member list has forgotten the node.
func (s sweeper) isGone(p link.State, state *controlv1.State) bool {
	n, isRemoved := s.node, slices.Contains(state.GetRemovedNodes(), p.Name)
	if p.Connected || !isRemoved && p.Away < member.SearchTime {
		return false
	}
	if _, isMember := n.findMember(p.Name); isMember {
		return false
	}
	if isRemoved {
		return true
	}
	for _, j := range state.GetJobs() {
		if slices.Contains(j.Job.Nodes, p.Name) {
			return false
		}
	}
	return !slices.Contains(n.Cluster.Join, p.Address) && !n.control.HasVote(p.Name)
}

// forgetNode deletes this node's records of a peer. A peer that comes back counts as new.
func (s sweeper) forgetNode(name string) {
	n := s.node
	n.network.Forget(name)
	n.exchange.Forget(name)
	n.peers.forget(name)
}
