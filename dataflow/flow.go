package dataflow

import (
	"errors"
	"fmt"
	"path/filepath"
	"reflect"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/dataflow/internal/process"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// Guarantee is the promise that a flow makes about its output when tasks, processes or
// machines fail.
type Guarantee int

// The guarantees. In ExactlyOnce and AtLeastOnce flows, state contains the effect of
// every record exactly once, except for the repeats that a queue passes to an AtLeastOnce
// flow. BestEffort flows may lose records.
const (
	// ExactlyOnce flows show every effect of every record once. Their sources must be
	// replayable or drop repeats by ID, and their sinks transactional or idempotent.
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
	planner   *int          // see WithPlanner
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
// line. It may call the build function several times; the graph is that of the last call.
func (f *Flow) Build(params any) (g *plan.Graph, err error) {
	var e edition
	g, err = f.buildEdition(params, &e)
	if err != nil || e.match == nil {
		return g, err
	}
	return f.buildWithFormer(params, e.match)
}

// buildEdition calls the build function once.
func (f *Flow) buildEdition(params any, e *edition) (g *plan.Graph, err error) {
	if got := reflect.TypeOf(params); got != reflect.PointerTo(f.params) {
		return nil, fmt.Errorf("build flow %q: parameters must be a *%[3]v, not %[2]v", f.name, got, f.params)
	}

	b := newGraph(f.name, f.guarantee)
	b.dir, b.edition, b.planner = f.dir, e, f.planner
	f.groups.apply(b)
	defer func() {
		if v := recover(); v != nil {
			g, err = nil, b.recordPanic(v)
		}
	}()

	f.check(b)
	f.warnOfDefinition(b)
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

// Goals are targets for a run. If any goal is set, the governor controls the number of
// records in flight and the timing of checkpoints to meet it. The value 0 means no goal.
type Goals struct {
	// Latency is the time from reading a record until the last step has emitted its last
	// result. If the flow commits between checkpoints, it counts until that result is
	// committed, and commits are at least a quarter of it apart; see [operator.CommitCost].
	Latency time.Duration
	// Recovery is the time from a failure until the lost work has been redone.
	Recovery time.Duration
	// Memory is the memory that the process may use, in bytes.
	Memory int64
	// Disk is the space that keyed state may use on a disk when Memory is used up, in
	// bytes; in a cluster, on each node. It needs a memory goal. Without it, a flow stops
	// when its state outgrows the memory.
	Disk int64
}

// goals are the goals of a flow, with the line that set them.
type goals struct {
	Goals
	at plan.Position
}

// check returns an error if a goal is negative.
func (g *goals) check() error {
	if g.Latency >= 0 && g.Recovery >= 0 && g.Memory >= 0 && g.Disk >= 0 {
		return nil
	}
	return &BuildError{At: g.at, Err: fmt.Errorf("goals of latency %v, recovery %v, memory %d and disk %d: "+
		"want 0 (no goal) or more", g.Latency, g.Recovery, g.Memory, g.Disk)}
}

// WithGoals returns a copy of the flow with other goals. They are the defaults of the
// flags -latency, -recovery, -memory and -disk.
//
//	var Late = dataflow.Define("late", dataflow.ExactlyOnce, late).
//		WithGoals(dataflow.Goals{Latency: 100 * time.Millisecond})
func (f *Flow) WithGoals(g Goals) *Flow {
	with := *f
	with.goals = goals{g, caller()}
	return &with
}

// Goals returns the flow's goals.
func (f *Flow) Goals() Goals { return f.goals.Goals }

// maxKeyGroups is the most key groups that stored state can number.
const maxKeyGroups = 1 << 15

// keyGroups is the number of key groups of a flow and the line that set it.
type keyGroups struct {
	n  int
	at plan.Position
}

// WithKeyGroups returns the flow with n key groups, from 1 to 32,768. The default is 128.
//
// Each key belongs to one key group, and each group to one subtask. So no keyed step can have more subtasks than the
// flow has key groups, and keyed state is saved, restored and moved between subtasks in whole groups. Choose more
// groups if a step needs more than 128 subtasks, or if the flow will have more than about 4 million keys: a group
// should have no more than 30,000. More groups than that cost memory, about 350 bytes each in every table of state,
// and make the lists in checkpoints longer.
//
// Choose the number before the first run. It is fixed for the life of the flow's state: a flow with another number does
// not resume from it.
func (f *Flow) WithKeyGroups(n int) *Flow {
	with := *f
	with.groups = keyGroups{n, caller()}
	return &with
}

// apply sets the number of key groups of a graph that has no steps yet.
func (k keyGroups) apply(g *Graph) {
	if k.n < 1 || k.n > maxKeyGroups {
		err := fmt.Errorf("%d key groups: want 1 to %d", k.n, maxKeyGroups)
		g.errs = append(g.errs, &BuildError{At: k.at, Err: err})
	}
	g.plan.Groups = k.n
}

// WithPlanner returns a copy of the flow whose SQL script has a version of the planner, unless it sets one. The version
// may be -1 for the newest, or 0 for state that names no planner. The flow then resumes only from state of that
// version, and an error names the version of any other. Programs that run scripts, such as flyball-sql, choose it
// by themselves.
func (f *Flow) WithPlanner(version int) *Flow {
	with := *f
	with.planner = &version
	return &with
}

// In returns a copy of the flow that resolves relative paths in its parameters from a
// directory. The default is the working directory of each process.
func (f *Flow) In(dir string) *Flow {
	in := *f
	in.dir = dir
	return &in
}

// Path resolves a path for a connector. A relative path is resolved from the directory
// set by [Flow.In], if any. Empty and absolute paths are returned unchanged, and so is
// "-", which stands for standard input or output.
func (g *Graph) Path(path string) string {
	if g == nil || g.dir == "" || path == "" || path == "-" || filepath.IsAbs(path) {
		return path
	}
	// filepath.Join would remove a trailing slash and change the meaning of "." for a sink.
	return strings.TrimSuffix(g.dir, "/") + "/" + strings.TrimPrefix(path, "./")
}
