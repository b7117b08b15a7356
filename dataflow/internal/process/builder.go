package process

import "github.com/flyball-stream/flyball/dataflow/plan"

// A Builder lets the packages below dataflow add steps with operators and key hashes of their own to a graph. Streams
// have the type any here, because this package cannot import their types.
type Builder interface {
	// Add adds a step. It returns a function that reports whether an output port has a consumer, which is known when
	// the graph is complete.
	Add(s Step) (consumed func(port int) bool)
	// Parallelism returns the parallelism of the step that makes a Stream.
	Parallelism(stream any) int
	// Groups returns the number of key groups.
	Groups() int
	// At sets the position of the next steps, mistakes and warnings. The zero value stands for the caller's line in Go.
	At(p plan.Position)
	// Advise adds to [plan.Graph.Advice].
	Advise(text string)
	// Steps returns the steps that have been added.
	Steps() []*plan.Step
	// AllowDuplicates makes an exactly-once flow at least once. A script chooses its guarantee by its sinks.
	AllowDuplicates()
	// IsFormer reports whether the steps must be defined as before a [plan.Correction]. A flow that asks is built in
	// both ways, and match then sets [plan.Step.Former] in the corrected graph.
	IsFormer(match func(corrected, former *plan.Graph)) bool
	// WantedPlanner returns the argument of dataflow.Flow.WithPlanner, or 0. SetPlanner reports the result.
	WantedPlanner() int
	SetPlanner(p plan.Planner)
}

// A Step is a step with the streams that it reads and makes.
type Step struct {
	*plan.Step
	// From has the Stream or Keyed of each input port.
	From []any
	// To has a pointer to a Stream or Keyed for each output port. Add sets them, and the outputs of the step.
	To []any
	// Hash is the func(K) uint64 of the keys of a Keyed in To.
	Hash any
	// Options are applied to the step.
	Options []func(*plan.Step)
}

// A HiddenBuilder is embedded in dataflow.Graph. It has no exported methods, so users do not see its [Builder].
type HiddenBuilder struct{ b Builder }

// Hide returns the value to embed.
func Hide(b Builder) HiddenBuilder { return HiddenBuilder{b} }

func (h *HiddenBuilder) builder() Builder { return h.b }

// BuilderOf returns the builder of a *dataflow.Graph, which must not be nil.
func BuilderOf(graph interface{ builder() Builder }) Builder { return graph.builder() }
