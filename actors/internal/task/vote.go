package task

import (
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A ballot lets the subtasks of a publishing step agree on whether one of them has bad rows. Each sends its vote to
// the others when a barrier has aligned, and takes no input until it has theirs.
//
// This cannot deadlock. A subtask votes before it waits, and its senders have sent the barrier to all subtasks.
type ballot struct {
	barrier *message.Barrier // that waits for votes, or nil
	tallies map[uint64]tally // by checkpoint; a vote may overtake the barrier
}

type tally struct {
	votes    int
	isFlawed bool
}

// needsVote reports whether the subtasks may differ in their assessment of the barrier that has aligned.
func (t *Task) needsVote() bool {
	head := t.chain.head()
	_, audits := head.op.(operator.Auditor)
	wasComplete := head.completeness == message.Complete || t.chain.badRows != nil
	hasPeers := t.parallelism() > 1 && !t.move.joins
	return audits && wasComplete && hasPeers && head.step.Publishes && head.step.MayBeIncomplete
}

// vote sends the task's vote on a barrier.
func (t *Task) vote(b message.Barrier) error {
	own := message.Vote{Checkpoint: b.Checkpoint, IsFlawed: t.chain.badRows != nil}
	for _, to := range t.assignment.Vertices[t.Vertex.ID].Tasks {
		if to.ID != t.ID.Number {
			t.env.SendToTask(message.TaskID{Number: to.ID, Vertex: t.Vertex.ID, Subtask: to.Subtask, Host: to.Host}, own)
		}
	}
	t.ballot.barrier = &b
	return t.countVote(own)
}

// countVote counts a vote, and lets the barrier pass after the last one.
func (t *Task) countVote(v message.Vote) error {
	x := &t.ballot
	if x.tallies == nil {
		x.tallies = map[uint64]tally{}
	}
	sum := x.tallies[v.Checkpoint]
	sum = tally{sum.votes + 1, sum.isFlawed || v.IsFlawed}
	x.tallies[v.Checkpoint] = sum
	if x.barrier == nil || x.barrier.Checkpoint != v.Checkpoint || sum.votes < t.parallelism() {
		return nil
	}
	b := *x.barrier
	x.barrier = nil
	delete(x.tallies, v.Checkpoint)
	if sum.isFlawed {
		t.chain.head().setCompleteness(message.Flawed)
	}
	return t.endAlignment(b)
}
