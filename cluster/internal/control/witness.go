package control

import (
	"errors"

	"github.com/hashicorp/raft"

	"github.com/flyball-stream/flyball/dataflow/failpoint"
	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
)

// A Witness learns what a node sees of Raft, so that a simulator can check the invariants of the whole group. Nodes are
// named by their identities. Any goroutine may call the methods, which must not wait.
type Witness interface {
	// Recalled reports what the node has read from its disk at its start: its term, the term of its latest vote, and
	// the end of its log.
	Recalled(node string, term, voteTerm, lastIndex uint64)
	// Voted reports a vote that the node has received.
	Voted(voter, candidate string, term uint64)
	// Led reports that the node acts as the leader of a term.
	Led(leader string, term uint64)
	// Followed reports that another node has accepted the term of this one, and has the committed entries up to an
	// index.
	Followed(follower string, term, committed uint64)
	// Applied reports the state of the node after an entry.
	Applied(state *controlv1.State)
}

var (
	// Points on the leader, before it appends a command to the log.
	proposeCheckpointPoint = failpoint.New("control.propose-checkpoint")
	proposeEpochPoint      = failpoint.New("control.propose-epoch")
)

// passProposal passes the point of a command, if it has one. These steps can be held up, and cannot fail.
func (c *Control) passProposal(command *controlv1.Command) {
	switch {
	case command.GetCompleteCheckpoint() != nil:
		_ = proposeCheckpointPoint.At(c.Dir)
	case command.GetStartRun() != nil:
		_ = proposeEpochPoint.At(c.Dir)
	}
}

// newRaft is [raft.NewRaft] with the node's log, and with its witness if it has one.
func (c *Control) newRaft(
	config *raft.Config, machine raft.FSM, snapshots raft.SnapshotStore, transport inboxTransport,
) (*raft.Raft, error) {
	if c.Witness == nil {
		return raft.NewRaft(config, machine, c.store, c.store, snapshots, transport)
	}
	term, termErr := c.store.GetUint64([]byte(termKey))
	voteTerm, voteErr := c.store.GetUint64([]byte(voteTermKey))
	if err := errors.Join(termErr, voteErr); err != nil {
		return nil, err
	}
	r, err := raft.NewRaft(config, witnessedMachine{machine, c}, c.store, c.store, snapshots,
		witnessedTransport{transport, c})
	if err == nil {
		c.Witness.Recalled(c.id, term, voteTerm, r.LastIndex())
	}
	return r, err
}

type witnessedMachine struct {
	raft.FSM
	c *Control
}

// Apply implements [raft.FSM].
func (m witnessedMachine) Apply(l *raft.Log) any {
	result := m.FSM.Apply(l)
	m.c.Witness.Applied(m.c.State())
	return result
}

// A witnessedTransport sees all entries that the node sends, because raft has no pipeline with one RPC in flight.
type witnessedTransport struct {
	inboxTransport
	c *Control
}

// RequestVote implements [raft.Transport].
func (t witnessedTransport) RequestVote(
	id raft.ServerID, to raft.ServerAddress, q *raft.RequestVoteRequest, a *raft.RequestVoteResponse,
) error {
	err := t.answeredTransport.RequestVote(id, to, q, a)
	if err == nil && a.Granted {
		t.c.Witness.Voted(string(id), t.c.id, q.Term)
	}
	return err
}

// AppendEntries implements [raft.Transport].
func (t witnessedTransport) AppendEntries(
	id raft.ServerID, to raft.ServerAddress, q *raft.AppendEntriesRequest, a *raft.AppendEntriesResponse,
) error {
	t.c.Witness.Led(t.c.id, q.Term)
	err := t.answeredTransport.AppendEntries(id, to, q, a)
	if err == nil && a.Success {
		t.c.Witness.Followed(string(id), q.Term, min(q.PrevLogEntry+uint64(len(q.Entries)), q.LeaderCommitIndex))
	}
	return err
}
