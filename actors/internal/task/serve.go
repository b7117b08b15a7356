package task

import (
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// ReadRow is a message to a task that asks for a row of an [operator.Server].
type ReadRow struct {
	message.ReadRow
	Answer chan<- message.Row // has a buffer
}

// served is the checkpoint from which the servers of a task answer.
//
// Invariant: a task answers for a key group only if it has owned the group since that checkpoint. A group that moves
// arrives with its state at the barrier and without the earlier rows, so its new owner answers once the checkpoint of
// the move is durable. Its old owner stops at the barrier, so the answers for a key never go back.
type served struct {
	checkpoint uint64
	owned      []bool // by key group, behind the barrier of the checkpoint; nil in a task that has just joined
}

// stageServer says whether a server has rows to show. While results are held back, it answers with the earlier values
// that it keeps. These are no state, so it cannot if it was restored, or has got key groups, with partial rows.
type stageServer struct {
	isUnavailable bool
	isSealed      bool // a complete barrier has passed since it became unavailable
}

// serveCheckpoint lets the servers answer from a checkpoint that is durable. It does nothing if a later barrier has
// passed, because they cannot tell the two apart.
func (t *Task) serveCheckpoint(checkpoint uint64) {
	if checkpoint != t.checkpoints.captured {
		return
	}
	t.served = served{checkpoint, t.owned}
	for _, s := range t.chain.stages {
		if server, ok := s.op.(operator.Server); ok {
			server.Committed()
			s.isUnavailable = s.isUnavailable && !s.isSealed
		}
	}
}

// readRow answers a request at once, also if only to say that it cannot.
func (t *Task) readRow(m ReadRow) error {
	var row message.Row
	defer func() { m.Answer <- row }()
	group := state.GroupOf(m.Hash, uint64(t.env.KeyGroups))
	if !t.isRunning() || t.served.owned == nil || !t.served.owned[group] || !t.owned[group] {
		return nil
	}

	for _, s := range t.chain.stages {
		server, ok := s.op.(operator.Server)
		if !ok || s.step.Name != m.Step {
			continue
		}
		if s.isUnavailable {
			row.IsPartial = true
			return nil
		}
		err := s.call(func() (err error) {
			row.Data, row.Found, err = server.Row(m.Key, m.Hash)
			return err
		})
		row.IsAnswered, row.Checkpoint = err == nil, t.served.checkpoint
		return message.AtStep(err, m.Step, message.State)
	}
	return nil
}
