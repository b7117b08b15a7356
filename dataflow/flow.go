package dataflow

import (
	"errors"
	"fmt"
	"reflect"

	"github.com/flyball-stream/flyball/dataflow/internal/process"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// Guarantee is the promise that a flow makes about its output when tasks, processes or
// machines fail.
type Guarantee int

// The guarantees. In ExactlyOnce and AtLeastOnce flows, state contains the effect of
// every record exactly once. BestEffort flows may lose records.
const (
	// ExactlyOnce flows show every effect of every record once. Their sources must be
	// replayable and their sinks transactional or idempotent.
	ExactlyOnce Guarantee = iota
	// AtLeastOnce flows may show some output again after a failure.
	AtLeastOnce
	// BestEffort flows may read from sources that cannot be replayed, such as standard
	// input. They lose the records in flight when the process ends.
	BestEffort
)

// String returns the guarantee as text, such as "exactly-once".
func (g Guarantee) String() string {
	switch g {
	case ExactlyOnce:
		return "exactly-once"
	case AtLeastOnce:
		return "at-least-once"
	case BestEffort:
		return "best-effort"
	}
	return fmt.Sprintf("Guarantee(%d)", int(g))
}

// A Flow is a named dataflow program. It can be built any number of times, each time from
// a set of parameters. [Define] makes one.
type Flow struct {
	name      string
	guarantee Guarantee
	params    reflect.Type
	build     func(*Graph, any)
	goals     goals
	groups    keyGroups
	dir       string        // base of relative paths; empty: the working directory
	at        plan.Position // line of its definition
}

// Define makes a flow. P is the struct of its parameters, which become flags of the
// command line.
//
// The function build adds the steps. Every process that runs the flow calls it, so it
// must add the same steps whenever the parameters are the same.
func Define[P any](name string, guarantee Guarantee, build func(g *Graph, p P)) *Flow {
	f := &Flow{
		name: name, guarantee: guarantee, params: reflect.TypeFor[P](),
		groups: keyGroups{n: state.DefaultGroups}, at: caller(),
	}
	if build != nil {
		f.build = func(g *Graph, p any) { build(g, *p.(*P)) }
	}
	return f
}

// Name returns the flow's name, which identifies the flow in a state directory.
func (f *Flow) Name() string { return f.name }

// Guarantee returns the flow's guarantee.
func (f *Flow) Guarantee() Guarantee { return f.guarantee }

// Params returns a pointer to a new, zero parameter struct of the flow.
func (f *Flow) Params() any { return reflect.New(f.params).Interface() }

// Build builds the flow's graph from params, a pointer as returned by [Flow.Params]. It
// returns all mistakes in the definition at once, each as a [BuildError] with its source
// line.
func (f *Flow) Build(params any) (g *plan.Graph, err error) {
	if got := reflect.TypeOf(params); got != reflect.PointerTo(f.params) {
		return nil, fmt.Errorf("build flow %q: parameters must be a *%[3]v, not %[2]v", f.name, got, f.params)
	}

	b := newGraph(f.name, f.guarantee)
	b.dir = f.dir
	f.groups.apply(b)
	defer func() {
		if v := recover(); v != nil {
			g, err = nil, b.recordPanic(v)
		}
	}()

	f.check(b)
	if err := f.goals.check(); err != nil {
		b.errs = append(b.errs, err)
	}
	if f.build != nil {
		f.build(b, params)
	}
	return b.build(f.guarantee)
}

// check records mistakes in the flow's own definition.
func (f *Flow) check(g *Graph) {
	fail := func(err error) {
		if err != nil {
			g.errs = append(g.errs, &BuildError{At: f.at, Err: err})
		}
	}
	if err := process.CheckName(f.name); err != nil {
		fail(fmt.Errorf("flow %q: %w", f.name, err))
	}
	if f.guarantee < ExactlyOnce || f.guarantee > BestEffort {
		fail(fmt.Errorf("the flow's guarantee %v is not ExactlyOnce, AtLeastOnce or BestEffort",
			f.guarantee))
	}
	if f.build == nil {
		fail(errors.New("the flow's build function is nil"))
	}
}

// recordPanic records v, the value that the build function panicked with, and returns all
// mistakes. A [BuildError] is recorded unchanged, because [Graph.mustBeOpen] panics with one.
func (g *Graph) recordPanic(v any) error {
	var buildErr *BuildError
	if err, ok := v.(error); !ok || !errors.As(err, &buildErr) {
		at, p := describePanic(v)
		buildErr = &BuildError{At: at, Err: fmt.Errorf("the build function: %w", p)}
	}
	g.errs = append(g.errs, buildErr)
	return g.buildError()
}
