package dataflowtest

import (
	"fmt"
	"testing"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/state/statetest"
)

// Operator tests a stage, which is a part of a flow. The function stage adds the
// steps to the stream that it gets, and passes their output to [Expect]. Operator
// plays the script several times:
//
//   - record by record;
//   - in batches that are as large as possible;
//   - in both ways, with a checkpoint and a restart between all calls;
//   - with a slow checkpoint, which is written a little between each two calls while
//     later records change the state. A second run then starts from this checkpoint and
//     must give the same output as the first;
//   - in both ways, with two subtasks for each keyed step, which exchange key groups
//     between all calls. Together they must emit the same as a single subtask;
//   - with state on disk, as with the flag -disk: each entry leaves memory as soon as it
//     may, and comes back through its codec.
//
// Each of these is a subtest and must give the expected output. Stage is called for
// every run and must always add the same steps.
func Operator[T any](t *testing.T, script *Script[T], stage func(s dataflow.Stream[T])) {
	t.Helper()
	play(t, script.events, func(g *dataflow.Graph) {
		stage(scripted[T](g, "in"))
	})
}

// Operator2 is like [Operator] for a stage with two inputs.
//
// In a flow either input may be read far ahead of the other. So Operator2 also plays the
// script with the records of each input as early as possible, and compares the output in
// any order. A difference fails the test if the script has [Script2.EitherAhead], or if
// neither late records nor a step that depends on the order of records, such as
// [dataflow.Connect], explain it. Otherwise the test logs it as a warning.
func Operator2[A, B any](
	t *testing.T, script *Script2[A, B],
	stage func(left dataflow.Stream[A], right dataflow.Stream[B]),
) {
	t.Helper()
	p := &player{build: func(g *dataflow.Graph) { stage(scripted[A](g, "left"), scripted[B](g, "right")) }}
	play(t, script.events, p.build)
	p.playAhead(t, script.events, script.eitherAhead)
}

func play(t *testing.T, events []event, build func(*dataflow.Graph)) {
	t.Helper()
	p := &player{build: build}
	moving, onDisk := &player{build, mode{moves: true}}, &player{build, mode{disk: &statetest.Disk{}}}
	items, batches := calls(events, false), calls(events, true)
	ways := []struct {
		name string
		play func() error
	}{
		{"item by item", func() error { return p.playAll(items) }},
		{"in batches", func() error { return p.playAll(batches) }},
		{"item by item with restarts", func() error { return p.playWithRestarts(items) }},
		{"in batches with restarts", func() error { return p.playWithRestarts(batches) }},
		{"with slow checkpoints", func() error { return p.playWithSlowCheckpoints(items) }},
		{"item by item with moving keys", func() error { return moving.playAll(items) }},
		{"in batches with moving keys", func() error { return moving.playAll(batches) }},
		{"with state on disk", func() error { return onDisk.playAll(items) }},
	}

	for _, w := range ways {
		t.Run(w.name, func(t *testing.T) {
			t.Helper()
			if err := w.play(); err != nil {
				t.Error(err)
			}
		})
	}
}

// player runs the calls of a script in different ways.
type player struct {
	build func(*dataflow.Graph)
	mode  mode // of its harnesses
}

func (p *player) newHarness(from *stageCheckpoint) (*harness, error) {
	g, err := graphOf(dataflow.ExactlyOnce, p.build)
	if err != nil {
		return nil, err
	}
	return newHarness(g, from, p.mode)
}

func graphOf(guarantee dataflow.Guarantee, build func(*dataflow.Graph)) (*plan.Graph, error) {
	f := dataflow.Define("stage", guarantee,
		func(g *dataflow.Graph, _ struct{}) { build(g) })
	return f.Build(f.Params())
}

// atCall adds the index of a call to its error.
func atCall(i int, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("at call %d: %w", i, err)
}

// checkOutputs returns an error if an output differs from its expectation.
func checkOutputs(outputs []*recorder) error {
	for _, r := range outputs {
		if d := r.difference(); d != "" {
			return fmt.Errorf("%s", d)
		}
	}
	return nil
}

// playAll makes all calls on one harness.
func (p *player) playAll(calls []call) error {
	m, err := p.newHarness(nil)
	if err != nil {
		return err
	}
	return m.playAll(calls)
}

func (m *harness) playAll(calls []call) error {
	for i, c := range calls {
		if err := c.apply(m); err != nil {
			return atCall(i, err)
		}
	}
	return checkOutputs(m.outputs)
}

// playWithRestarts makes each call on a new harness, which resumes from a
// checkpoint.
func (p *player) playWithRestarts(calls []call) error {
	var last *stageCheckpoint
	var outputs []*recorder

	for i, c := range calls {
		m, err := p.newHarness(last)
		if err != nil {
			return atCall(i, err)
		}
		for n, r := range outputs {
			m.outputs[n].got = r.got
		}

		if err := c.apply(m); err != nil {
			return atCall(i, err)
		}
		if last, err = m.checkpoint(last); err != nil {
			return atCall(i, err)
		}
		outputs = m.outputs
	}
	return checkOutputs(outputs)
}

// checkpoint takes a complete checkpoint.
func (m *harness) checkpoint(prev *stageCheckpoint) (*stageCheckpoint, error) {
	if err := m.capture(); err != nil {
		return nil, err
	}
	if err := m.finish(); err != nil {
		return nil, err
	}
	return m.publish(prev, m.newCheckpoint()), nil
}

// maxOverlaps limits the number of slow checkpoints in a test.
const maxOverlaps = 64

// playWithSlowCheckpoints repeats the script with a slow checkpoint that starts
// before different calls.
func (p *player) playWithSlowCheckpoints(calls []call) error {
	stride := 1 + len(calls)/maxOverlaps
	for at := 1; at < len(calls); at += stride {
		if err := p.playWithSlowCheckpoint(calls, at); err != nil {
			return fmt.Errorf("checkpoint before call %d: %w", at, err)
		}
	}
	return nil
}

// playWithSlowCheckpoint plays the script with a slow checkpoint that starts before
// the call with index at. Then it plays the remaining calls again, from that
// checkpoint.
func (p *player) playWithSlowCheckpoint(calls []call, at int) error {
	m, err := p.newHarness(nil)
	if err != nil {
		return err
	}
	o := &slowCheckpoint{m: m, at: at}

	for i, c := range calls {
		if err := o.beforeCall(i); err != nil {
			return atCall(i, err)
		}
		if err := c.apply(m); err != nil {
			return atCall(i, err)
		}
	}

	if err := m.finish(); err != nil {
		return err
	}
	if err := checkOutputs(m.outputs); err != nil {
		return err
	}
	return p.replay(m, m.publish(o.base, o.slow), calls, o)
}

// slowCheckpoint is a run with a slow checkpoint. Before it, the run takes a
// successful checkpoint and one that fails.
type slowCheckpoint struct {
	m          *harness
	at         int
	base, slow *stageCheckpoint
	before     []int // number of records of each output before the slow checkpoint
}

// beforeCall does the work on checkpoints that is due before a call.
func (o *slowCheckpoint) beforeCall(call int) (err error) {
	switch call {
	case o.at:
		o.before, o.slow = counts(o.m.outputs), o.m.newCheckpoint()
		return o.m.capture()
	case o.at / 2:
		o.base, err = o.m.checkpoint(nil)
	case o.at * 3 / 4:
		if err = o.m.capture(); err == nil {
			_, err = o.m.encode(1)
		}
		o.m.abort()
	}

	if err == nil && call > o.at {
		_, err = o.m.encode(1)
	}
	return err
}

func counts(outputs []*recorder) []int {
	n := make([]int, len(outputs))
	for i, r := range outputs {
		n[i] = len(r.got)
	}
	return n
}

// replay plays the calls after a slow checkpoint on a new harness and compares the
// output with the first run.
func (p *player) replay(first *harness, from *stageCheckpoint, calls []call, o *slowCheckpoint) error {
	m, err := p.newHarness(from)
	if err != nil {
		return err
	}
	for i, c := range calls[o.at:] {
		if err := c.apply(m); err != nil {
			return fmt.Errorf("after the restart: %w", atCall(o.at+i, err))
		}
	}
	for i, r := range m.outputs {
		if d := r.compare(r.got, first.outputs[i].got[o.before[i]:], true); d != "" {
			return fmt.Errorf("after the restart, %s", d)
		}
	}
	return nil
}
