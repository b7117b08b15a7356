package dataflowtest

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/state"
	"github.com/flyball-stream/flyball/dataflow/state/statetest"
)

// harness runs a stage in one goroutine, with one subtask for each step.
type harness struct {
	nodes    []*node // steps, in the order of the graph
	sources  []*node
	outputs  []*recorder
	now      operator.Timestamp
	captures []*capture // blocks of the checkpoint in progress, by node
	mode

	keepsKeys bool        // the stage has a KeepKey
	key       *currentKey // of all nodes
}

// A mode says how a harness keeps state.
type mode struct {
	moves bool            // key groups move; see movingStep
	disk  *statetest.Disk // if not nil, tables evict each entry as soon as they may
}

// newBackend returns a backend for the mode.
func (m mode) newBackend(cfg state.Config) *state.Backend {
	if m.disk != nil {
		cfg = m.disk.Spilling(cfg)
	}
	return state.NewBackend(cfg)
}

// node is one step of the stage.
type node struct {
	step             *plan.Step
	op               operator.Operator // nil for sources and sinks
	holder           operator.Holder   // op, if it implements Holder
	writer           operator.Writer   // nil unless the step is a sink
	state            *state.Backend
	inputWatermarks  []operator.Timestamp // the watermark of each input
	watermark        operator.Timestamp
	emittedWatermark operator.Timestamp // the last one that the consumers have got
	consumers        [][]target         // by output port
	key              *currentKey        // nil unless the step is keyed and its keys are checked
	shapes           []operator.Shape   // of the inputs, if key is set
}

// target is an input port of a node.
type target struct {
	node *node
	port int
}

// stageCheckpoint is a checkpoint of a harness.
type stageCheckpoint struct {
	stores     []*stateStore // state of each node
	watermarks [][]operator.Timestamp
	now        operator.Timestamp
}

// newHarness makes a harness that resumes from a checkpoint, or starts from the
// beginning if from is nil.
func newHarness(g *plan.Graph, from *stageCheckpoint, how mode) (*harness, error) {
	m := &harness{mode: how, key: &currentKey{}}
	if from != nil {
		m.now = from.now
	}

	m.keepsKeys = keepsKeys(g)
	for i, s := range g.Steps {
		n, err := m.addStep(s, i, from)
		if err != nil {
			return nil, fmt.Errorf("step %q: %w", s.Name, err)
		}
		for port, in := range s.Inputs {
			up := m.nodes[in.From]
			up.consumers[in.Port] = append(up.consumers[in.Port], target{n, port})
		}
		m.nodes = append(m.nodes, n)
	}

	if len(m.outputs) == 0 {
		return nil, errors.New("the stage expects nothing: pass its streams to Expect")
	}
	return m, m.replay()
}

// replay fills the copies of shared tables with the restored rows.
func (m *harness) replay() error {
	for _, n := range m.nodes {
		if r, ok := n.op.(operator.Replayer); ok {
			if err := n.wrapError(r.Replay(n)); err != nil {
				return err
			}
		}
	}
	return nil
}

func (m *harness) addStep(s *plan.Step, i int, from *stageCheckpoint) (*node, error) {
	n := &node{
		step: s, watermark: operator.MinTimestamp, emittedWatermark: operator.MinTimestamp,
		inputWatermarks: slices.Repeat([]operator.Timestamp{operator.MinTimestamp}, len(s.Inputs)),
		consumers:       make([][]target, len(s.Outputs)),
	}

	if s.SharesTable {
		n.inputWatermarks[1] = operator.MaxTimestamp
	}

	var stored state.Restore
	if from != nil {
		copy(n.inputWatermarks, from.watermarks[i])
		stored = from.stores[i]
	}
	if len(s.Inputs) > 0 {
		n.watermark = slices.Min(n.inputWatermarks)
	}

	switch {
	case s.Source != nil:
		m.sources = append(m.sources, n)
		return n, nil
	case s.Sink != nil:
		return n, m.addOutput(n)
	}

	if hasKeys(s) && m.keepsKeys {
		n.key = m.key
		for _, in := range s.Inputs {
			n.shapes = append(n.shapes, m.nodes[in.From].step.Outputs[in.Port])
		}
	}
	n.state = m.newBackend(state.Config{Step: s.Name, Restore: stored})
	n.op = s.New()
	if m.moves && hasKeys(s) {
		n.op = newMovingStep(m, s)
	}
	n.holder, _ = n.op.(operator.Holder)
	if o, ok := n.op.(operator.Opener); ok {
		return n, o.Open(m.newRuntime(n))
	}
	return n, nil
}

func (m *harness) newRuntime(n *node) *operator.Runtime {
	return &operator.Runtime{
		Step: n.step.Name, Parallelism: 1, State: n.state, Watermark: n.watermark,
		Now: func() operator.Timestamp { return m.now }, Count: func(string, int) {}, OwnsKey: m.key.is,
	}
}

func (m *harness) addOutput(n *node) (err error) {
	if u, ok := n.step.Sink.(interface{ Unwrap() any }); ok {
		if r, ok := u.Unwrap().(interface{ recorder() *recorder }); ok {
			m.outputs = append(m.outputs, r.recorder())
		}
	}
	n.writer, err = n.step.Sink.Open(context.Background(), operator.Place{Step: n.step.Name, Parallelism: 1})
	return err
}

// Emit passes a batch to the consumers of an output port.
func (n *node) Emit(port int, b operator.Batch) error {
	to := n.consumers[port]
	for i, t := range to {
		each := b
		if i < len(to)-1 {
			each = b.Clone()
		}
		if err := t.node.process(t.port, each); err != nil {
			return err
		}
	}
	if len(to) == 0 {
		b.Release()
	}
	return nil
}

func (n *node) process(port int, b operator.Batch) (err error) {
	if e, ok := n.writer.(operator.Emitter); ok {
		err = e.WriteEmit(context.Background(), b, n)
	} else if n.writer != nil {
		err = n.writer.Write(context.Background(), b)
	} else if n.key != nil {
		err = n.processEach(port, b)
	} else {
		err = n.op.Process(port, b, n)
	}
	if err != nil {
		return n.wrapError(err)
	}
	return n.passWatermark()
}

// stepError names the step that an error comes from.
type stepError struct {
	step string
	err  error
}

func (e *stepError) Error() string { return fmt.Sprintf("step %q: %v", e.step, e.err) }
func (e *stepError) Unwrap() error { return e.err }

// wrapError adds the name of the step to err, unless it already names one.
func (n *node) wrapError(err error) error {
	if _, isKnown := errors.AsType[*stepError](err); err == nil || isKnown {
		return err
	}
	return &stepError{n.step.Name, err}
}

// watermark raises the watermark of all sources.
func (m *harness) watermark(at operator.Timestamp) error {
	for _, s := range m.sources {
		if err := s.advance(max(s.watermark, at)); err != nil {
			return err
		}
	}
	return nil
}

// passWatermark emits the watermark, but not beyond the records that the operator
// holds back. The watermark at the end of the input is emitted by advance.
func (n *node) passWatermark() error {
	at := n.watermark
	if n.emittedWatermark == at || at == operator.MaxTimestamp {
		return nil
	}
	at = at.Add(-n.step.Delay)
	if n.holder != nil {
		at = min(at, n.holder.Holds())
	}
	if at <= n.emittedWatermark {
		return nil
	}
	return n.emitWatermark(at)
}

// emitWatermark sends a watermark to the consumers of all output ports.
func (n *node) emitWatermark(at operator.Timestamp) error {
	n.emittedWatermark = at
	for _, to := range n.consumers {
		for _, t := range to {
			t.node.inputWatermarks[t.port] = max(t.node.inputWatermarks[t.port], at)
			if err := t.node.updateWatermark(); err != nil {
				return err
			}
		}
	}
	return nil
}

// updateWatermark advances the node if the lowest watermark of its inputs has
// risen.
func (n *node) updateWatermark() error {
	if low := slices.Min(n.inputWatermarks); low > n.watermark {
		return n.advance(low)
	}
	return nil
}

// advance passes a watermark to the operator and emits it. At the end of the input,
// it calls Finish first.
func (n *node) advance(at operator.Timestamp) error {
	n.watermark = at
	if w, ok := n.op.(operator.Watermarker); ok {
		if err := n.wrapError(w.Watermark(at, n)); err != nil {
			return err
		}
	}
	if at < operator.MaxTimestamp {
		return n.passWatermark()
	}
	if a, ok := n.op.(operator.Auditor); ok {
		if err := n.wrapError(a.Audit().Example); err != nil {
			return err
		}
	}
	if f, ok := n.op.(operator.Finisher); ok {
		if err := n.wrapError(f.Finish(n)); err != nil {
			return err
		}
	}
	return n.emitWatermark(at)
}

// barrier sends a checkpoint barrier through all steps.
func (m *harness) barrier() error {
	for _, n := range m.nodes {
		if b, ok := n.op.(operator.Barrierer); ok {
			if err := n.wrapError(b.Barrier(n)); err != nil {
				return err
			}
			if err := n.passWatermark(); err != nil {
				return err
			}
		}
	}
	return nil
}

// maxWakes limits the number of alarms during one pause.
const maxWakes = 1 << 20

// wait advances processing time by d and calls Wake at the times that the operators
// request.
func (m *harness) wait(d time.Duration) error {
	until := m.now.Add(d)
	for range maxWakes {
		n, at := m.nextAlarm()
		if at > until {
			m.now = until
			return nil
		}
		m.now = max(m.now, at)
		if err := n.wrapError(n.op.(operator.Alarm).Wake(m.now, n)); err != nil {
			return err
		}
		if err := n.passWatermark(); err != nil {
			return err
		}
	}
	return fmt.Errorf("steps were woken %d times while %v passed", maxWakes, d)
}

func (m *harness) nextAlarm() (first *node, at operator.Timestamp) {
	at = operator.MaxTimestamp
	for _, n := range m.nodes {
		if a, ok := n.op.(operator.Alarm); ok {
			if next := a.Next(); next < at {
				first, at = n, next
			}
		}
	}
	return first, at
}

// end ends the input.
func (m *harness) end() error { return m.watermark(operator.MaxTimestamp) }

// capture begins a checkpoint of all steps.
func (m *harness) capture() error {
	m.captures = make([]*capture, len(m.nodes))
	for i, n := range m.nodes {
		if n.state == nil {
			continue
		}
		m.captures[i] = &capture{}
		if err := n.wrapError(n.state.Capture(m.captures[i], false)); err != nil {
			return err
		}
	}
	return nil
}

// encode writes up to budget bytes of each step's checkpoint, and reports whether
// the checkpoint is complete.
func (m *harness) encode(budget int) (done bool, err error) {
	done = true
	for _, n := range m.nodes {
		if n.state == nil {
			continue
		}
		d, err := n.state.Encode(budget)
		if err != nil {
			return false, n.wrapError(err)
		}
		done = done && d
	}
	return done, nil
}

// finish writes the rest of the checkpoint.
func (m *harness) finish() error {
	for {
		if done, err := m.encode(1 << 20); done || err != nil {
			return err
		}
	}
}

// newCheckpoint returns a checkpoint without state. It must be called when the
// capture begins, because it has the time and the watermarks.
func (m *harness) newCheckpoint() *stageCheckpoint {
	next := &stageCheckpoint{now: m.now}
	for _, n := range m.nodes {
		next.watermarks = append(next.watermarks, append([]operator.Timestamp(nil), n.inputWatermarks...))
	}
	return next
}

// publish completes the capture in progress. It adds the state of all nodes to next, the
// checkpoint that newCheckpoint has returned: the state of the previous checkpoint, updated
// with the captured blocks.
func (m *harness) publish(prev, next *stageCheckpoint) *stageCheckpoint {
	for i, n := range m.nodes {
		stored := newStateStore()
		if prev != nil {
			stored = prev.stores[i]
		}
		if n.state != nil {
			stored = stored.withBlocks(m.captures[i].blocks, n.state.Schemas())
			n.state.Complete()
		}
		next.stores = append(next.stores, stored)
	}
	return next
}

// abort discards the capture in progress.
func (m *harness) abort() {
	for _, n := range m.nodes {
		if n.state != nil {
			n.state.Abort()
		}
	}
}

// A currentKey is the key of the record that a keyed step processes. The stage runs in one subtask, which owns all
// keys, so that KeepKey could return another one unnoticed.
type currentKey struct {
	hash    uint64
	isKnown bool // false while a step emits records for another reason than a record, such as a timer
}

// is reports whether a record that is emitted now may have a key with the given hash.
func (k *currentKey) is(hash uint64) bool { return !k.isKnown || hash == k.hash }

// keepsKeys reports whether a graph has a KeepKey with a consumer.
func keepsKeys(g *plan.Graph) bool {
	isKept := func(in plan.Input) bool { return in.Partitioning == plan.Kept }
	return slices.ContainsFunc(g.Steps, func(s *plan.Step) bool { return slices.ContainsFunc(s.Inputs, isKept) })
}

// processEach processes the records of a keyed batch one by one, so that it is known from which key an output comes.
func (n *node) processEach(port int, b operator.Batch) error {
	before := *n.key
	defer func() { *n.key = before }()
	hashes := reflect.ValueOf(b).Elem().FieldByName("Hashes").Interface().([]uint64)
	for i, hash := range hashes {
		one := n.shapes[port].New()
		n.shapes[port].Copy(one, b, i, 1)
		*n.key = currentKey{hash, true}
		if err := n.op.Process(port, one, n); err != nil {
			return err
		}
	}
	b.Release()
	return nil
}
