package task

import (
	"fmt"
	"slices"

	"github.com/flyball-stream/flyball/actors/internal/channel"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// The switch
//
// Key groups, splits and tasks move at the barrier of one checkpoint, the switch. Each task captures its part of that
// checkpoint under the old assignment, sends the barrier on, and from then on runs by the new one.
//
// Invariant: the barrier divides the records of each key group. The old owner processes all that were sent before it,
// the new owner all that were sent behind it, and the new owner starts with the state that the old one had at the
// barrier. It follows from two facts. A sender changes its routes in the same call in which it sends the barrier, and
// a channel keeps the order. So an old owner that has aligned the barriers has seen the last record of its groups.
//
// There is no moment at which all tasks switch, and these races remain:
//
//   - A barrier could reach a task that does not know the assignment, or need a channel that does not exist. So the
//     leader injects it only when every task, old and new, has answered [NextAssignment]. The new channels are idle
//     until then, and the barrier is the first item on each.
//   - Records may reach the new owner before their state, which travels as a [message.Handover] and not on a channel.
//     So the new owner holds back all its inputs while move.awaited is above 0. The state may as well come before the
//     barrier, and then waits in move.received. A task sends the groups that it loses before it waits for those that
//     it gets, so two tasks that exchange groups do not wait for each other.
//   - The old owner's sink may still be writing records of a key when the new owner's sink gets the next ones. So the
//     new owner also awaits a [message.Flushed].
//   - Event time may go back on a channel, because the sender may have got records from a task that was not as far.
//     So each task continues its inputs from its own watermark, and announces its event time again. Sources announce
//     none until the leader has assigned the splits that were given back. A task with a forward input, such as that of
//     a union, has followed only some of the senders, and so starts without a watermark, too.
//
// The checkpoint of the switch has each key group once, in the part of its old owner. A manifest lists state by key
// group, so any assignment can restore it, as it can restore the one before. That is why nothing is ever undone: if
// this checkpoint fails, the attempt does, and the next one starts with the target.
//
// Other ways would cost more. A stop and a restore pause all tasks for as long as the whole state takes to load. An old
// owner that forwards records, or a new one that fetches keys on demand, spreads a group over two tasks for a time,
// which each checkpoint and each watermark would have to allow for. Here only the new owners pause, and only for the
// changes since the checkpoint that their host has loaded; see handover.go.

// NextAssignment is a message to a task that the barrier of the next checkpoint will put another assignment in force.
type NextAssignment struct {
	*plan.Assignment
	Inputs  []*channel.In                 // the new input channels
	Outputs map[*plan.Edge][]*channel.Out // all channels behind the barrier, in the order of the receiving tasks
	// HoldsSource says that no source may end its input, and Returns how many open splits the source gives back.
	HoldsSource bool
	Returns     int
}

// move is a task's part in a change of the assignment.
type move struct {
	next          *NextAssignment // nil if none is prepared
	joins         bool            // the task joins at the next barrier
	since         uint64          // the latest durable checkpoint at that barrier
	hasLeft       bool            // the task only waits for its last output to be committed
	awaited       int             // handovers and flushes of key groups that must arrive before the task goes on
	received      []message.Handover
	reopened      bool // see [message.AssignmentAdopted]
	hasNewOutputs bool // since the latest barrier
	flushed       int  // key groups whose earlier records the sinks of other tasks have written
}

// isRunning reports whether the task may process records and time.
func (t *Task) isRunning() bool { return t.isOpen && !t.move.hasLeft && t.move.awaited == 0 }

// prepare gets the task ready for the next assignment.
func (t *Task) prepare(next NextAssignment) error {
	t.move.next = &next
	for _, in := range next.Inputs {
		in.Mailbox = t.mailbox
		t.AddInput(in)
		t.inputs[in.Number].joins = true
	}
	if t.source != nil {
		t.source.supply.isHeld = next.HoldsSource
	}
	leaving, _ := t.changeOfGroups(next.Assignment, t.Vertex.ID)
	for _, s := range t.chain.stages {
		for _, groups := range leaving {
			if s.state != nil {
				s.state.PrepareDetach(groups)
			}
		}
	}
	t.env.SendToLeader(message.AssignmentPrepared{Task: t.ID, Version: next.Version})
	return nil
}

// switchAssignment puts the next assignment in force. The task has just sent the barrier on.
func (t *Task) switchAssignment(b message.Barrier) error {
	next := t.move.next
	if next == nil || next.Version != b.Assignment {
		return fmt.Errorf("barrier %d needs assignment %d, which is not prepared", b.Checkpoint, b.Assignment)
	}
	leaving, arriving := t.changeOfGroups(next.Assignment, t.Vertex.ID)
	arriving += t.awaitedFlushes(next.Assignment)
	t.move.next, t.move.since, t.assignment = nil, b.Durable, next.Assignment
	members := &t.assignment.Vertices[t.Vertex.ID]
	t.move.hasLeft, t.move.awaited = members.Index(t.ID.Number) < 0, arriving

	if slices.ContainsFunc(t.Vertex.In, func(e *plan.Edge) bool { return e.Partitioning == plan.Forward }) {
		t.forgetEventTime()
	}
	t.continueInputs()
	t.continueOutputs(next.Outputs, b)
	t.publishWiring()
	if t.source != nil && next.HoldsSource {
		t.returnSplits(next.Returns)
	}

	for to, groups := range leaving {
		if err := t.handOver(groups, to); err != nil {
			return err
		}
	}
	t.setGroups(members.Groups(members.Index(t.ID.Number)))
	t.recordState()
	t.served.offer()
	if t.move.awaited > 0 {
		return t.takeOver() // the state may have arrived before the last barrier
	}
	return t.adopt()
}

// changeOfGroups returns the key groups that the task loses by the next assignment, by their new owner, and how many
// it gets. The groups belong to a keyed vertex, which is the task's vertex or forwards its records to it.
func (t *Task) changeOfGroups(next *plan.Assignment, keyed int) (leaving map[message.TaskID][]int, arriving int) {
	before, after := &t.assignment.Vertices[t.Vertex.ID], &next.Vertices[t.Vertex.ID]
	leaving = map[message.TaskID][]int{}
	for g, owner := range next.Vertices[keyed].Owners {
		from, to := before.Tasks[t.assignment.Vertices[keyed].Owners[g]], after.Tasks[owner]
		switch t.ID.Number {
		case from.ID:
			if to != from {
				id := message.TaskID{Number: to.ID, Vertex: t.Vertex.ID, Subtask: to.Subtask, Host: to.Host}
				leaving[id] = append(leaving[id], g)
			}
		case to.ID:
			arriving++
		}
	}
	return leaving, arriving
}

// continueOutputs replaces the output channels, and sends the barrier on the new ones.
func (t *Task) continueOutputs(outputs map[*plan.Edge][]*channel.Out, b message.Barrier) {
	b.Completeness = message.Complete // it follows no records
	for _, o := range t.chain.outputs {
		for _, c := range outputs[o.edge] {
			if slices.Contains(o.channels, c) {
				continue
			}
			t.move.hasNewOutputs = true
			c.SendMark(channel.Mark{Kind: channel.BarrierMark, Barrier: b})
			if t.chain.hasEnded {
				c.SendMark(channel.Mark{Kind: channel.EndMark})
			}
		}
		o.setChannels(outputs[o.edge])
	}
	t.regulator.resizeOutputs()
}

// continueInputs removes the inputs from tasks that have left, and lets the others start from the watermark of the
// task.
func (t *Task) continueInputs() {
	t.inputs = slices.DeleteFunc(t.inputs, func(in *input) bool {
		_, _, stays := t.assignment.Task(in.Task)
		return !stays
	})
	for i, in := range t.inputs {
		in.Number = i
		if in.joins && !in.isTable {
			in.time.watermark = t.merger.watermark
		}
		in.joins = false
		in.time.rebase(t.merger.watermark)
	}
	t.aligner.inputs = len(t.inputs)
}

// adopt ends the task's part in the change of the assignment. The task has all its key groups.
func (t *Task) adopt() error {
	t.env.SendToLeader(message.AssignmentAdopted{Task: t.ID, Version: t.assignment.Version, Reopened: t.move.reopened})
	t.move.reopened = false
	t.served.offer()
	t.regulator.grant()
	if t.move.hasNewOutputs {
		t.move.hasNewOutputs = false
		if err := t.replay(); err != nil {
			return err
		}
	}
	return t.announceAgain()
}

// announceAgain announces the event time of the task to the next tasks. It may be earlier than before, because the task
// may have got records that were held back elsewhere.
func (t *Task) announceAgain() error {
	if t.move.hasLeft || t.chain.hasEnded || t.source != nil && t.source.supply.isHeld {
		return nil
	}
	for _, o := range t.chain.outputs {
		o.watermark = operator.MinTimestamp
	}
	for _, s := range t.chain.stages {
		s.announced = operator.MinTimestamp
		if err := s.announceWatermark(); err != nil {
			return err
		}
	}
	return nil
}

// wiring has the channels of a task, for other goroutines.
type wiring struct {
	inputs  []*channel.In
	outputs [][]*channel.Out
}

func (t *Task) publishWiring() {
	w := &wiring{}
	for _, in := range t.inputs {
		w.inputs = append(w.inputs, in.In)
	}
	for _, o := range t.chain.outputs {
		w.outputs = append(w.outputs, o.channels)
	}
	t.wiring.Store(w)
}

// prepareToJoin opens the steps of a task that joins a running attempt, as far as they do not depend on the key groups
// that it gets. That may take long, and nothing waits for it yet.
func (t *Task) prepareToJoin() error {
	for _, s := range slices.Backward(t.chain.stages) {
		if len(t.groups) > 0 && s.opensWithGroups() {
			continue
		}
		if err := t.open(s); err != nil {
			return err
		}
	}
	if t.source != nil {
		t.source.supply.isHeld = true
	}
	t.env.SendToLeader(message.AssignmentPrepared{Task: t.ID, Version: t.assignment.Version})
	return nil
}

// opensWithGroups reports whether the operator of a step must know the state or the event time of its key groups when
// it is opened.
func (s *stage) opensWithGroups() bool {
	switch s.op.(type) {
	case operator.Stateful, operator.Watermarker:
		return true
	}
	return false
}

// join starts the task at the barrier of its first assignment. Its part of the checkpoint is empty.
func (t *Task) join(b message.Barrier) error {
	t.move.joins, t.move.awaited = false, len(t.groups)+t.firstFlushes()
	t.checkpoints.captured, t.checkpoints.durable = b.Checkpoint, b.Checkpoint
	t.awaitReplays()
	if err := t.chain.sendMark(channel.Mark{Kind: channel.BarrierMark, Barrier: b}); err != nil {
		return err
	}
	t.env.SendToLeader(message.Acked{Task: t.ID, Checkpoint: b.Checkpoint, Part: snapshot.TaskSnapshot{
		Vertex: t.Vertex.Name, Subtask: t.subtask,
	}})

	if t.source != nil {
		t.returnSplits(0)
	}
	if t.move.awaited > 0 {
		return t.takeOver()
	}
	if err := t.adopt(); err != nil {
		return err
	}
	return t.begin()
}

// When a key group moves, another writer of a sink gets its records. The old writer may still have earlier ones on the
// way, until Persist returns. So the new writer's task processes nothing until the old writer's task says so with a
// [message.Flushed]. Otherwise the records of a key could reach a topic or a table in the wrong order.

// orderedVertices returns the keyed vertices whose key groups determine which records the sinks of the task get, and
// whose order the sinks can keep.
func (t *Task) orderedVertices() (ids []int) {
	if !slices.ContainsFunc(t.chain.stages, (*stage).keepsOrder) {
		return nil
	}

	for todo := []*plan.Vertex{t.Vertex}; len(todo) > 0; todo = todo[1:] {
		v := todo[0]
		if t.assignment.Vertices[v.ID].Owners != nil && !slices.Contains(ids, v.ID) {
			ids = append(ids, v.ID)
		}
		for _, e := range v.In {
			if e.Partitioning == plan.Forward {
				todo = append(todo, e.From)
			}
		}
	}
	return ids
}

// keepsOrder reports whether the step has a sink whose writers share a destination.
func (s *stage) keepsOrder() bool {
	if s.step.Sink == nil {
		return false
	}
	sharded, ok := operator.As[operator.Sharded](s.step.Sink)
	return !ok || !sharded.Sharded()
}

// successors returns how many key groups the sinks of the task lose to each other task by the next assignment.
func (t *Task) successors(next *plan.Assignment) map[message.TaskID]int {
	groups := map[message.TaskID]int{}
	for _, v := range t.orderedVertices() {
		leaving, _ := t.changeOfGroups(next, v)
		for to, moved := range leaving {
			groups[to] += len(moved)
		}
	}
	return groups
}

// awaitedFlushes returns how many key groups the sinks of the task get by the next assignment.
func (t *Task) awaitedFlushes(next *plan.Assignment) (groups int) {
	for _, v := range t.orderedVertices() {
		_, arriving := t.changeOfGroups(next, v)
		groups += arriving
	}
	return groups
}

// firstFlushes is awaitedFlushes for a task that joins.
func (t *Task) firstFlushes() (groups int) {
	index := t.assignment.Vertices[t.Vertex.ID].Index(t.ID.Number)
	for _, v := range t.orderedVertices() {
		groups += len(t.assignment.Vertices[v].Groups(index))
	}
	return groups
}

// returnSplits gives splits back to the leader at the barrier of a new assignment: some open ones, or all if the task
// leaves. Until the leader has assigned all splits again, the source announces no event time, because it may get one
// that is not as far.
func (t *Task) returnSplits(count int) {
	s := t.source
	var returned []message.Split
	if t.move.hasLeft {
		count, s.life = len(s.splits), s.life.halt()
		returned, s.finished = s.finished, nil
	}
	for _, split := range slices.Clone(s.splits[len(s.splits)-min(count, len(s.splits)):]) {
		split.Watermark, split.Withheld = split.time.watermark(), split.time.withheld()
		if split.reader != nil {
			s.closeReader(split)
		}
		s.removeSplit(split)
		returned = append(returned, split.Split)
	}

	if !s.life.hasEnded() {
		s.time.watermark, s.time.isIdle = operator.MinTimestamp, false
		t.forgetEventTime()
	}
	s.env.SendToLeader(message.SplitsReturned{Task: s.taskID, Splits: returned})
}

// forgetEventTime makes a task start without a watermark, because it may get records that other tasks would have got.
func (t *Task) forgetEventTime() {
	if t.chain.hasEnded {
		return
	}
	t.merger.watermark = operator.MinTimestamp
	for _, s := range t.chain.stages {
		s.watermark, s.announced, s.groups = operator.MinTimestamp, operator.MinTimestamp, nil
	}
}
