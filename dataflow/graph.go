package dataflow

import (
	"errors"
	"fmt"
	"path"
	"reflect"
	"runtime"
	"runtime/debug"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/internal/process"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// A Graph collects the steps of a flow while its build function runs. Only one goroutine
// may use it, and only until the build function returns.
type Graph struct {
	hiddenBuilder

	plan   *plan.Graph              // the steps that have been added
	errs   []error                  // mistakes in them
	byName map[string]plan.Position // line of each step, by name
	dir    string                   // see Flow.In
	at     plan.Position            // see process.Builder.At
	built  bool                     // no more steps can be added

	edition *edition // see process.Builder.IsFormer
	planner *int     // see Flow.WithPlanner

	processors map[int]*process.Config // the steps of Process and Connect, by index
	inner      map[int]bool            // the steps that a verb adds before its own; see passOptions
}

func newGraph(flow string, guarantee Guarantee) *Graph {
	g := &Graph{
		plan: &plan.Graph{
			Flow: flow, Guarantee: guarantee.String(), ExactlyOnce: guarantee == ExactlyOnce,
		},
		byName: map[string]plan.Position{}, processors: map[int]*process.Config{}, inner: map[int]bool{},
	}
	g.hiddenBuilder = process.Hide(builder{g})
	return g
}

// A BuildError is a mistake in a flow's definition, with its line in the user's code.
type BuildError struct {
	Step string // empty if the mistake is not in a step
	At   plan.Position
	Err  error
}

// Error returns the message, which starts with the line in the user's code.
func (e *BuildError) Error() string {
	if e.Step == "" {
		return fmt.Sprintf("%s: %v", e.At, e.Err)
	}
	return fmt.Sprintf("%s: step %q: %v", e.At, e.Step, e.Err)
}

// Unwrap returns the cause.
func (e *BuildError) Unwrap() error { return e.Err }

// Fail records a mistake in the step being defined. [Flow.Build] returns it together with
// all others. Connectors use it for their own checks.
func (g *Graph) Fail(step string, err error) {
	g.mustBeOpen(step)
	g.errs = append(g.errs, &BuildError{step, g.position(), err})
}

// failIf records err as a mistake, unless it is nil.
func (g *Graph) failIf(step string, err error) {
	g.mustBeOpen(step)
	if err != nil {
		g.Fail(step, err)
	}
}

// Need records a mistake if value is nil, and reports whether it is not nil. The value
// is a function, a pointer or an interface. The message names it by the argument what,
// such as "function".
func (g *Graph) Need(step, what string, value any) bool {
	g.mustBeOpen(step)
	if !isNil(value) {
		return true
	}
	g.Fail(step, fmt.Errorf("the %s is nil", what))
	return false
}

func isNil(value any) bool {
	v := reflect.ValueOf(value)
	switch v.Kind() {
	case reflect.Invalid:
		return true
	case reflect.Func, reflect.Pointer:
		return v.IsNil()
	}
	return false
}

// mustBeOpen panics if the graph is nil, which means that it belongs to a zero stream, or
// if it has been built. Neither can record a mistake. [Flow.Build] turns the panic into
// an error with the user's line.
func (g *Graph) mustBeOpen(step string) {
	switch {
	case g == nil:
		panic(&BuildError{step, caller(), errZero})
	case g.built:
		panic(&BuildError{step, caller(), errBuilt})
	}
}

var (
	errZero = errors.New("the stream or graph is a zero value; use a stream that " +
		"a source or another step returned")
	errBuilt = errors.New("the stream belongs to a flow that was built before; create all " +
		"streams again in each call of the build function")
	errForeign = errors.New("the streams belong to different flows")
)

// Warn adds a warning about the step being defined. The user sees it before the flow
// runs.
func (g *Graph) Warn(step, text string) { g.warn(step, g.position(), text) }

func (g *Graph) warn(step string, at plan.Position, text string) {
	g.plan.Warnings = append(g.plan.Warnings, plan.Warning{Step: step, At: at, Text: text})
}

// add appends a step with the inputs ins and returns its index. It records mistakes and
// adds the step nevertheless, so that building goes on and all mistakes are reported
// together.
func (g *Graph) add(s *plan.Step, ins []port, opts []Option) int {
	g.mustBeOpen(s.Name)
	s.At = g.position()
	for _, in := range ins {
		switch {
		case in.g == nil:
			g.Fail(s.Name, errZero)
		case in.g != g:
			g.Fail(s.Name, errForeign)
		}
		s.Inputs = append(s.Inputs, plan.Input{From: in.step, Port: in.port, Partitioning: in.partitioning})
	}

	for _, o := range opts {
		if g.Need(s.Name, "option", o) {
			o(s)
		}
	}

	g.passOptions(s, s)
	g.failIf(s.Name, checkHotKeys(s))
	g.failIf(s.Name, checkSettings(s))
	if err := process.CheckName(s.Name); err != nil {
		g.errs = append(g.errs, &BuildError{s.Name, s.At, err})
	} else if at, taken := g.byName[s.Name]; taken {
		g.errs = append(g.errs, &BuildError{s.Name, s.At, fmt.Errorf(
			"the step at %s has the same name; give each step its own", at)})
	}

	if s.Parallelism < 0 || s.Parallelism > g.plan.Groups {
		g.errs = append(g.errs, &BuildError{s.Name, s.At, fmt.Errorf(
			"parallelism %d is not between 1 and the flow's %d key groups",
			s.Parallelism, g.plan.Groups)})
	}
	g.byName[s.Name] = s.At
	g.plan.Steps = append(g.plan.Steps, s)
	return len(g.plan.Steps) - 1
}

// position returns the place at which the flow's author has written the step being defined.
func (g *Graph) position() plan.Position {
	if g.at.Line > 0 {
		return g.at
	}
	return caller()
}

const module = "github.com/flyball-stream/flyball/dataflow"

// caller returns the source line of the flow's author: the nearest caller outside this
// package and the connectors below it.
func caller() plan.Position {
	var pcs [24]uintptr
	frames := runtime.CallersFrames(pcs[:runtime.Callers(2, pcs[:])])
	for {
		f, more := frames.Next()
		if !isOwnFrame(f) || !more {
			return plan.Position{File: f.File, Line: f.Line}
		}
	}
}

// isOwnFrame reports whether a frame belongs to this package or one below it, and not to
// a test.
func isOwnFrame(f runtime.Frame) bool {
	here := strings.HasPrefix(f.Function, module+".") || strings.HasPrefix(f.Function, module+"/")
	return here && !strings.HasSuffix(f.File, "_test.go")
}

// describePanic returns the line where the user's code panicked, and the panic as an
// error with its stack. It must be called by the deferred function that recovered v.
func describePanic(v any) (plan.Position, *operator.Panic) {
	p := &operator.Panic{Value: v, Stack: debug.Stack()}
	pcs := make([]uintptr, 64)
	frames := runtime.CallersFrames(pcs[:runtime.Callers(2, pcs)])

	library, panicking := "", false
	for {
		f, more := frames.Next()
		switch {
		case !more:
			return caller(), p
		case f.Function == "runtime.gopanic":
			library, panicking = strings.TrimSuffix(path.Dir(f.File), "runtime"), true
		// The frames before gopanic belong to the recovery, and the frames of the
		// standard library were called by the code that panicked.
		case !panicking || isStandardLibrary(f, library):
		case !isOwnFrame(f):
			return plan.Position{File: f.File, Line: f.Line}, p
		}
	}
}

// isStandardLibrary reports whether a frame belongs to Go's standard library, whose files
// are below the directory library.
//
// In a binary built with -trimpath, library is empty, and file names begin with import paths:
// "example.com/flow/main.go" in a module, "slices/sort.go" in the library.
func isStandardLibrary(f runtime.Frame, library string) bool {
	if library != "" {
		return strings.HasPrefix(f.File, library)
	}
	if info, ok := debug.ReadBuildInfo(); ok && strings.HasPrefix(f.File, info.Main.Path+"/") {
		return false
	}
	first, _, _ := strings.Cut(f.File, "/")
	return !strings.Contains(first, ".") && !strings.HasPrefix(f.Function, "main.")
}

type hiddenBuilder = process.HiddenBuilder

// builder is the [process.Builder] of a graph.
type builder struct{ g *Graph }

func (b builder) Groups() int { return b.g.plan.Groups }

func (b builder) At(p plan.Position) { b.g.at = p }

func (b builder) Advise(text string) {
	b.g.plan.Advice = append(b.g.plan.Advice, plan.Warning{At: b.g.position(), Text: text})
}

func (b builder) Steps() []*plan.Step { return b.g.plan.Steps }

func (builder) Parallelism(stream any) int {
	return parallelismOf(stream.(interface{ output() port }).output())
}

func (b builder) Add(s process.Step) func(port int) bool {
	var inputs []port
	for _, from := range s.From {
		inputs = append(inputs, from.(interface{ output() port }).output())
	}
	var opts []Option
	for _, o := range s.Options {
		opts = append(opts, o)
	}

	g := b.g
	s.KeyHash = s.Hash
	at := g.add(s.Step, inputs, opts)
	for i, to := range s.To {
		s.Outputs = append(s.Outputs, to.(binder).bind(port{g: g, step: at, port: i}, s.Hash))
	}
	return func(port int) bool { return g.consumed(at, port) }
}

func (p port) output() port { return p }

// A binder is a stream that can be made the output at a port. Bind returns the pool of its batches.
type binder interface {
	bind(p port, hash any) operator.Shape
}

func (s *Stream[T]) bind(p port, _ any) operator.Shape {
	*s = Stream[T]{p, operator.NewPool[T]()}
	return s.pool
}

func (k *Keyed[K, T]) bind(p port, hash any) operator.Shape {
	p.partitioning = plan.Hash
	*k = Keyed[K, T]{p, operator.NewKeyedPool[K, T](), hash.(func(K) uint64)}
	return k.pool
}

func (b builder) AllowDuplicates() {
	if p := b.g.plan; p.ExactlyOnce {
		p.Guarantee, p.ExactlyOnce = AtLeastOnce.String(), false
	}
}
