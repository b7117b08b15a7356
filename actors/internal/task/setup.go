package task

import (
	"fmt"
	"slices"

	"github.com/flyball-stream/flyball/actors/internal/channel"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/meter"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// New returns a subtask of an assignment without channels. The caller adds its inputs and then calls Wire. When stop is
// closed, the task stops waiting for credit and for disks.
//
// If the assignment is not the first one of the attempt, the task joins the others at the barrier of the assignment.
func New(env *Environment, a *plan.Assignment, id message.TaskID, stop <-chan struct{}) *Task {
	v, members := env.Plan.Vertices[id.Vertex], &a.Vertices[id.Vertex]
	t := &Task{
		ID: id, Vertex: v, Meter: meter.New(), env: env, subtask: id.Subtask, stop: stop, assignment: a,
		log: env.Log.With("vertex", v.Name, "subtask", id.Subtask), move: move{joins: a.Version > 1},
	}
	t.fill.isOn = env.Restored.Manifest.IsFilling()
	t.questions.waiting = make(chan *question, maxQuestions)
	t.setGroups(members.Groups(members.Index(id.Number)))
	t.chain.task, t.mayFollow = t, env.Plan.Graph.MayFollow(v.Steps[0])
	t.checkpoints.task, t.served.task = t, t
	t.Outlets = newOutlets(env, v)
	t.turns = turns{turn: turn{env: env, meter: t.Meter, stop: stop}}
	return t
}

// Wire builds the chain of steps between the inputs and the outputs of the task. Outputs has the channels of each edge,
// in the order of the receiving tasks. Hops is the number of tasks, without the source, on the longest path of a record
// through this task. The policy divides the latency goal by it.
func (t *Task) Wire(outputs map[*plan.Edge][]*channel.Out, hops int) {
	steps := t.env.Plan.Graph.Steps
	stages := map[int]*stage{} // by step
	for _, i := range t.Vertex.Steps {
		s := t.newStage(steps[i])
		stages[i] = s
		if len(t.chain.stages) > 0 {
			in := s.step.Inputs[0]
			previous := stages[in.From]
			previous.outputs[in.Port] = append(previous.outputs[in.Port], s)
			previous.next = append(previous.next, s)
		}
		t.chain.stages = append(t.chain.stages, s)
	}
	for _, e := range t.Vertex.Out {
		o := newOutputBuffer(t, e, outputs[e])
		t.chain.outputs = append(t.chain.outputs, o)
		from := stages[e.Step]
		o.from = from
		from.outputs[e.Port] = append(from.outputs[e.Port], o)
	}
	t.chain.orderConsumers()
	connectJoined(t.chain.outputs, steps)

	head := t.chain.head()
	t.merger.watermark = head.watermark
	if head.step.Source != nil {
		t.source = newSource(t)
	}
	t.restoreCommitTime()
	t.limitIntake(0)
	t.regulator = newRegulator(t, hops)
	t.publishWiring()
}

// SetMailbox sets the mailbox that passes messages to Receive. All tasks must have their mailboxes before the
// first one receives Start.
func (t *Task) SetMailbox(m channel.Mailbox) {
	t.mailbox = m
	for _, in := range t.inputs {
		in.Mailbox = m
	}
	if t.source != nil {
		t.source.mailbox = m
	}
}

func (t *Task) newStage(step *plan.Step) *stage {
	s := &stage{
		step: step, index: int32(len(t.chain.stages)), env: t.env, meter: t.Meter, ctx: t.env.Ctx,
		kind: message.User, outputs: make([][]consumer, len(step.Outputs)),
		watermark: operator.MinTimestamp, announced: operator.MinTimestamp, task: t, probes: t.newProbes(step),
	}
	s.calls, s.fill = t.firstCalls(step.Name), t.planFill(s)
	s.stageCompleteness = t.restoreCompleteness(s)
	s.isUnavailable, s.outlet = s.isPartial, t.Outlets[step.Name]

	switch {
	case t.move.joins: // the inputs, or the owners of its key groups, tell the event time
	case t.hasKeyedInputs():
		s.watermark, s.groups = t.env.Restored.GroupWatermarks(step.Name, t.groups)
	default:
		s.watermark = t.env.Restored.Watermark(step.Name)
	}
	for _, in := range step.Inputs {
		s.shapes = append(s.shapes, t.env.Plan.Graph.Steps[in.From].Outputs[in.Port])
	}
	switch {
	case step.Sink != nil:
		s.kind = message.Sink
	case step.Source != nil:
		s.kind = message.Source
	default:
		s.newOperator()
	}
	s.stageWaiting = t.waitingOf(s)
	return s
}

// newOperator gives the step an operator that is not open yet.
func (s *stage) newOperator() {
	s.op = s.step.New()
	s.holder, _ = s.op.(operator.Holder)
	s.alarm, _ = s.op.(operator.Alarm)
	s.caller, _ = s.op.(operator.Caller)
}

// hasKeyedInputs reports whether the task receives only records of its key groups.
func (t *Task) hasKeyedInputs() bool {
	for _, e := range t.Vertex.In {
		if e.Partitioning != plan.Hash {
			return false
		}
	}
	return len(t.Vertex.In) > 0
}

// open opens the sink of a step, or restores its state and opens its operator.
func (t *Task) open(s *stage) error {
	if s.step.Sink != nil {
		return t.openSink(s)
	}
	if s.op == nil {
		return nil
	}
	if t.move.joins { // its state comes from other tasks
		return t.openOperator(s, state.Config{})
	}
	defer t.countRestore(t.env.Clock.Mono())
	return t.openOperator(s, state.Config{Owned: t.groups, Restore: t.env.Restored.Step(s.step.Name, t.groups)})
}

// countRestore adds the time since began to that for which the task has restored state.
func (t *Task) countRestore(began int64) {
	t.restoreTime += t.env.Clock.Mono() - began
	longest := &t.env.Conditions.RestoreTime
	for old := longest.Load(); old < t.restoreTime && !longest.CompareAndSwap(old, t.restoreTime); {
		old = longest.Load()
	}
}

// stopped returns [operator.ErrStopped] once the task has to stop.
func (t *Task) stopped() error {
	select {
	case <-t.stop:
		return operator.ErrStopped
	default:
		return nil
	}
}

// openOperator opens the operator of a step with the key groups and the state of cfg.
func (t *Task) openOperator(s *stage, cfg state.Config) error {
	e := t.env
	cfg.Step = s.step.Name
	s.backend = e.newBackend(cfg, t.isRestoring)
	err := s.open(&operator.Runtime{
		Step: s.step.Name, Subtask: t.subtask, Parallelism: t.parallelism(),
		State: s.state, Watermark: s.watermark, Groups: s.groups, Now: e.Clock.Now,
		Log:   e.Log.With("flow", e.Flow, "step", s.step.Name, "subtask", t.subtask),
		Trace: e.tracerOf(s.step.Name), Background: background{t, s}, Report: e.siteOf(s.step.Name).Report,
		Stopped: t.stopped, OwnsKey: t.ownsKey(), OwnWatermark: t.ownTime, CommitClock: stageClock{s},
		Publishes: s.step.Publishes, IsPartial: s.isPartial || t.fill.isOn,
		Count: func(name string, n int) { e.Counters.Add(s.step.Name, name, int64(n)) },
	})
	if err != nil {
		return err
	}
	s.startDeferral()

	schemas := s.state.Schemas()
	for _, sc := range schemas {
		if !slices.Contains(e.Restored.Declared[s.step.Name], sc.State) {
			return message.AtStep(fmt.Errorf("open state %q: it did not exist when the step's state was compared "+
				"with the checkpoint; keep state in a Value, a List or a MapState", sc.State),
				s.step.Name, message.State)
		}
	}
	if len(schemas) == 0 && !s.step.SharesTable { // the backend counts the memory of a copy
		s.release()
	}
	return nil
}

// setGroups sets the key groups that the task owns.
func (t *Task) setGroups(groups []int) {
	t.groups = groups
	t.questions.groups.Store(&groups)
	if !t.hasKeyedInputs() {
		return
	}
	t.owned = make([]bool, t.env.KeyGroups)
	for _, g := range groups {
		t.owned[g] = true
	}
}

// ownsKey returns a function that reports whether the task owns the key group of a hash, or nil if the task may get any
// key.
func (t *Task) ownsKey() func(hash uint64) bool {
	if t.owned == nil {
		return nil
	}
	return func(hash uint64) bool { return t.owned[state.GroupOf(hash, uint64(len(t.owned)))] }
}

// parallelism returns the number of tasks of the vertex.
func (t *Task) parallelism() int { return len(t.assignment.Vertices[t.Vertex.ID].Tasks) }

// allTasks returns the number of tasks of the attempt, on all hosts.
func (t *Task) allTasks() (n int) {
	for _, m := range t.assignment.Vertices {
		n += len(m.Tasks)
	}
	return n
}

// keyedTasks returns the number of those that may have keyed state.
func (t *Task) keyedTasks() (n int) {
	for _, v := range t.env.Plan.Vertices {
		if slices.ContainsFunc(v.In, func(e *plan.Edge) bool { return e.Partitioning == plan.Hash }) {
			n += len(t.assignment.Vertices[v.ID].Tasks)
		}
	}
	return n
}

func (t *Task) openSink(s *stage) error {
	e := t.env
	err := operator.Call(func() (err error) {
		s.sink, err = s.step.Sink.Open(e.Ctx, operator.Place{
			Flow: e.Flow, State: e.StateID, Step: s.step.Name,
			Subtask: t.subtask, Parallelism: t.parallelism(),
			Generation: uint64(e.Generation), Restored: e.Restored.ID(), Interim: e.LogBytes > 0,
		})
		return err
	})
	if err != nil {
		s.sink = nil // Close must not close it
		return message.AtStep(fmt.Errorf("open sink: %w", err), s.step.Name, message.Sink)
	}
	warnOfNearMisses(e, s.step, operator.RoleWriter, s.sink)
	s.emitter, _ = s.sink.(operator.Emitter)
	if f, ok := operator.As[operator.Filler](s.sink); ok {
		s.written = func() { t.checkpoints.reportFilled(s.step.Name, f) }
	}
	return nil
}
