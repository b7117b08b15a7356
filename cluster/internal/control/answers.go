package control

import (
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// A configuration counts as soon as it is in a log, committed or not. If the leader takes a vote away and the other
// voters are silent, the cluster needs these from then on, even when the server that has lost its vote is back. Gossip
// lists a silent node until it is lost, so the leader checks which servers have answered its own requests.

// errTooFewAnswers defers a change.
var errTooFewAnswers = errors.New("no quorum of the remaining voters answers")

// answers has the time at which each server has last answered this node as a leader.
type answers struct {
	mu   sync.Mutex
	last map[raft.ServerID]time.Time
}

// record notes the result of a request. A failure voids the earlier answer, because the server may have died since.
//
// TODO: A server that falls silent without an error counts until its answer is too old. To close that gap, each change
// would have to wait for a round of new answers.
func (a *answers) record(id raft.ServerID, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if err != nil {
		delete(a.last, id)
	} else {
		a.last[id] = time.Now()
	}
}

// recent returns the servers that have answered within some time, and forgets the others.
func (a *answers) recent(d time.Duration) []raft.ServerID {
	a.mu.Lock()
	defer a.mu.Unlock()
	maps.DeleteFunc(a.last, func(_ raft.ServerID, at time.Time) bool { return time.Since(at) > d })
	return slices.Collect(maps.Keys(a.last))
}

// An answeredTransport keeps the answers to entries and heartbeats.
type answeredTransport struct {
	ballotTransport
	answers *answers
}

// AppendEntries implements [raft.Transport].
func (t answeredTransport) AppendEntries(
	id raft.ServerID, to raft.ServerAddress, q *raft.AppendEntriesRequest, a *raft.AppendEntriesResponse,
) error {
	err := t.ballotTransport.AppendEntries(id, to, q, a)
	t.answers.record(id, err)
	return err
}

// keepsQuorum reports whether a change takes no vote, or leaves a quorum of some servers that answer.
func keepsQuorum(now []raft.Server, next change, answering []raft.ServerID) bool {
	voters := votersOf(now)
	left := slices.DeleteFunc(slices.Clone(voters), func(s raft.Server) bool { return s.ID == next.ID })
	if next.action == addVoter || next.action == addFollower || len(left) == len(voters) {
		return true
	}
	need := len(left)/2 + 1
	return len(slices.DeleteFunc(left, func(s raft.Server) bool { return !slices.Contains(answering, s.ID) })) >= need
}
