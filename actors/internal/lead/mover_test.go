package lead

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// twoHosts returns a plan with four key groups, its first assignment, and a target that gives all groups to host 1.
func twoHosts(t *testing.T) (p *plan.Plan, current, target *plan.Assignment) {
	p, err := plan.Compile(&plan.Graph{Flow: "count", Groups: 4, Steps: []*plan.Step{
		{Name: "in", Outputs: []operator.Shape{nil}},
		{Name: "count", Inputs: []plan.Input{{From: 0, Partitioning: plan.Hash}}},
	}}, plan.Config{Parallelism: 2})
	if err != nil {
		t.Fatal(err)
	}
	current = plan.Assign(p, 2)
	target = current.Clone()
	target.Vertices[1].Owners = []uint16{1, 1, 1, 1}
	return p, current, target
}

// add adds a checkpoint that writes some entries of each key group.
func (s *stored) add(kind snapshot.SegmentKind, entries uint32) {
	s.checkpoint++
	for g := range uint16(4) {
		s.runs = s.runs.With([]snapshot.Ref{{
			Segment:    snapshot.Segment{Step: "count", State: "n", KeyGroup: g, Kind: kind, Entries: entries},
			Checkpoint: s.checkpoint, Bytes: entries,
		}})
	}
}

// TestLoader follows the checkpoints before a move.
func TestLoader(t *testing.T) {
	p, current, target := twoHosts(t)
	s := &stored{runs: snapshot.Runs{}, states: map[string][]string{"count": {"n"}}}
	l := loader{memory: map[int]int64{1: 1000}}
	many := uint32(shortLoadSteps * maxMovedEntries.Get())
	var next *plan.Assignment // nil if one step reaches the target
	halfway := current.Clone()
	halfway.Vertices[1].Owners[0] = 1
	for i, c := range []struct {
		do   func()
		want string // host and key groups, checkpoints of the segments, expected memory, and whether the load is long
	}{
		{func() { s.add(snapshot.Base, many) }, "1 [0 1] [1 1] map[1:500] true"},
		{func() { s.add(snapshot.Delta, 5); s.add(snapshot.Delta, 5) }, "1 [0 1] [2 3 2 3] map[] false"},
		{func() {}, "none"},
		{func() { s.add(snapshot.Delta, 5); s.add(snapshot.Base, many) }, "1 [0 1] [5 5] map[] true"},
		{func() { l.handleFailed() }, "1 [0 1] [5 5] map[1:500] true"},
		{func() { s.add(snapshot.Delta, many) }, "1 [0 1] [6 6] map[] false"}, // the state changes too fast
		{func() { s.add(snapshot.Delta, 5); next = halfway }, "1 [0] [7] map[] false"},
		{func() {}, "none"},
		{func() { s.add(snapshot.Delta, 5); next = nil }, "1 [0 1] [8 7 8] map[] false"},
		{func() { target = current.Clone() }, "drop"},
		{func() { s.add(snapshot.Delta, 5) }, "none"},
	} {
		c.do()
		got := "none"
		switch x := l.next(p, route{current, cmp.Or(next, target), target}, *s); {
		case x == nil:
		case len(x.state.Steps) == 0 && x.expected != nil:
			got = "drop"
		default:
			step, checkpoints := x.state.Steps[0], []uint64(nil)
			for _, ref := range step.Segments {
				checkpoints = append(checkpoints, ref.Checkpoint)
			}
			got = fmt.Sprint(step.Host, step.Groups, checkpoints, x.expected, x.isLong)
		}
		if got != c.want {
			t.Errorf("%d: got %q, want %q", i, got, c.want)
		}
	}
}

// TestReopenedGroupsAreStoredFirst takes two steps. If a task has reopened its backend in the first, a checkpoint comes
// before the second, so that no key group is handed over whole.
func TestReopenedGroupsAreStoredFirst(t *testing.T) {
	for _, reopens := range []bool{false, true} {
		p, current, target := twoHosts(t)
		m := newMover(p, current)
		m.target, m.loader.target = target, target
		for step := range 2 {
			m.start(m.current.Step(p, target, 1, func(int, int) int { return 1 }))
			version, tasks := m.next.Version, m.tasks()
			for _, task := range tasks {
				m.handlePrepared(task, version)
			}
			for i, task := range tasks {
				m.handleAdopted(message.AssignmentAdopted{Task: task, Version: version, Reopened: reopens && i == 2})
			}
			m.handleCommitted()
			if _, ok := m.finish(); !ok || m.needsCheckpoint() != (reopens && step == 0) {
				t.Errorf("reopens %v, step %d: ended %v, needs a checkpoint %v", reopens, step, ok, m.needsCheckpoint())
			}
		}
	}
}

// TestMoverWaitsForAllTasks takes a step. It ends only when its checkpoint is committed and all tasks have adopted it.
func TestMoverWaitsForAllTasks(t *testing.T) {
	p, current, target := twoHosts(t)
	target.Replace(p, current.Vertices[1].Tasks[1].ID, 0)
	m := newMover(p, current)
	m.target = target
	m.start(m.route(snapshot.Runs{}, 1).next)
	version, tasks := m.next.Version, m.tasks()
	for i, task := range tasks {
		if m.handlePrepared(task, version-1) || m.handlePrepared(task, version) != (i == 4) {
			t.Fatalf("wrong decision after %d of 5 tasks are prepared", i+1)
		}
	}

	m.handleAdopted(message.AssignmentAdopted{Task: tasks[0], Version: version})
	m.handleCommitted()
	for _, task := range tasks[1:] {
		if _, ok := m.finish(); ok {
			t.Fatalf("the step has ended without task %d", task.Number)
		}
		m.handleAdopted(message.AssignmentAdopted{Task: task, Version: version})
	}
	if left, ok := m.finish(); !ok || !reflect.DeepEqual(left, []int{3}) || !m.isDone() {
		t.Errorf("got %v, %v, want that task 3 has left and the target is reached", left, ok)
	}
}

// TestHoldAfterNext asks for a hold while checkpoints are always due. It begins after a checkpoint that has started
// later and is committed, and after the savepoints.
func TestHoldAfterNext(t *testing.T) {
	task, now := message.TaskID{}, time.Unix(1000, 0)
	c := newCoordinator(CheckpointConfig{Interval: time.Millisecond, Tolerate: 1, Next: 1}, []message.TaskID{task})
	end := func(err error) {
		now = now.Add(time.Second)
		c.tick(now)
		c.handleAcked(task, c.id, false)
		c.handleSaved(c.id, err)
	}
	c.tick(now)
	c.requestCheckpoint()
	c.holdAfterNext()
	end(nil)
	end(errors.New("no space"))
	c.requestSavepoint(Savepoint{})
	end(nil)
	if c.isHeld || c.current() != 4 {
		t.Fatalf("checkpoint %d is under way, want the savepoint 4", c.current())
	}
	end(nil)
	if !c.isHeld || c.current() != 0 {
		t.Errorf("checkpoint %d is under way, want a hold", c.current())
	}
}
