package task

import (
	"github.com/flyball-stream/flyball/actors/internal/channel"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// Shared tables
//
// A step with [plan.Step.SharesTable] keeps a copy of a table that is not in checkpoints. The tasks before it store the
// table by key group. Each of them replays its rows when it starts, and behind the barrier at which a receiver joins,
// and then sends a [channel.ReplayMark].
//
// Invariant: a task processes no record before its copy has all rows of the checkpoint or barrier at which it starts.
// It holds back its other inputs until each input of the table has brought the mark. A sender replays when it has all
// its key groups and before it takes further updates, so the replays together are the table at the barrier.
//
// This cannot deadlock. A replay needs nothing from upstream, only credit. The receivers grant that, because a barrier
// blocks an input of the table only behind the mark, or until the other barriers of the switch arrive, which their
// senders have sent before any replay.

// isTable reports whether an input port of the task brings the updates of a shared table.
func (t *Task) isTable(port int) bool {
	return port == 1 && t.env.Plan.Graph.Steps[t.Vertex.Steps[0]].SharesTable
}

// awaitReplays makes the task hold back its records until it has the whole of its shared table.
func (t *Task) awaitReplays() {
	for _, in := range t.inputs {
		if in.isTable {
			in.owesReplay = true
			t.owedReplays++
		}
	}
}

// endReplay records that an input has replayed its rows. The task may not have needed them.
func (t *Task) endReplay(in *input) error {
	if !in.owesReplay {
		return nil
	}
	in.owesReplay = false
	t.owedReplays--
	if t.owedReplays > 0 {
		return nil
	}
	return t.processHeld()
}

// replay sends the rows of the task's key groups to the copies, if it stores a shared table.
func (t *Task) replay() error {
	head := t.chain.head()
	r, ok := head.op.(operator.Replayer)
	if !ok {
		return nil
	}
	if err := head.call(func() error { return r.Replay(head) }); err != nil {
		return err
	}
	return t.chain.sendMark(channel.Mark{Kind: channel.ReplayMark})
}
