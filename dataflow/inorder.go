package dataflow

import (
	"fmt"
	"slices"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/internal/process"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// InOrder makes a step process its records in the order of event time. It is an option of
// [Process], [Connect] and the verbs that are built on them, such as [Match], [Attach] and
// [Improving]. A processor can then be written as for a sorted file. Its results depend
// neither on speed nor on parallelism, unless records are late, or records of one key and
// input have equal times and come from different splits.
//
// The step holds each record until the watermark has passed it. At equal times, the left
// input comes before the right one, and the records of an input keep the order of their
// arrival. Timers fire in between: a timer for the time t after all records before t, and
// before those of t. [Context.Watermark] is the time of the record or timer, and state with
// a [TTL] expires by it. [Context.AtEnd] is false until the key's last record has been processed.
//
// A late record is processed at once, and counted as "late". The processor can tell it by
// its [Context.Time], which is before [Context.Watermark].
//
// [JoinTables], [JoinBy], [Regroup] and [Rank] take the option, too. Each version of a row is
// then made of the rows that their tables had at its time, if those are in order themselves.
// The updates of one row keep their order whatever their times are. These verbs get the option
// by themselves if their tables are made with it, and if [AsOf] or a step with InOrder follows.
//
// Held records are state, so their type must be one that a [Value] can have. They span the
// disorder of the sources and their [MaxDrift]. The option may be added between runs.
// Removing it requires a restore that allows state to be dropped, and loses the records that wait.
// A step that makes a table from others is rebuilt instead, also if it had the option only by itself.
func InOrder() Option {
	return newSetting(inOrder, []int(nil), "Process, Connect, the verbs that are built on them, and those "+
		"that make tables; put Sort in front of other steps")
}

// inOrder names the setting of [InOrder]. Its value lists the input ports that it leaves out.
const inOrder = "InOrder"

// inOrderExcept is [InOrder] for all inputs but one, whose records are processed at once.
func inOrderExcept(port int) Option { return newSetting(inOrder, []int{port}, "") }

// applyInOrder adjusts a step of a processor that has the option InOrder, and returns which of its
// inputs are held. It returns nil for other steps.
func (g *Graph) applyInOrder(s *plan.Step) (held []bool) {
	option, ok := s.Settings[inOrder].(verbSetting)
	if !ok {
		return nil
	}
	s.TakesUntimed = s.TakesUntimed || s.Has(plan.TakesReference)
	s.Kind += " in order"
	s.IsInOrder, s.ByEventTime, s.AnyOrder, s.MakesOrder = true, true, true, true

	for i, in := range s.Inputs {
		held = append(held, !slices.Contains(option.value.([]int), i))
		if !held[i] || len(g.errs) > 0 { // the input may be of another flow
			continue
		}
		view := operator.ViewOf(g.plan.Steps[in.From].Outputs[in.Port].New())
		if _, err := codec.OfType(view.Value.Reflect()); err != nil {
			g.Fail(s.Name, fmt.Errorf("records wait in state until it is their turn: %w", err))
		}
	}
	return held
}

// Sort emits the records of each key in the order of event time, as [InOrder] describes.
// Late records pass at once, and are counted as "late".
//
// The order holds for the steps that follow as long as the records of a key stay together:
// in a sink, or behind a [KeyBy] or [KeepKey] of the same key.
func Sort[K comparable, T any](k Keyed[K, T], name string, opts ...Option) Stream[T] {
	opts = append(asVerb(opts, plan.Sort, "sort"), InOrder())
	return Process(k, name, func() passOn[K, T] { return passOn[K, T]{} }, opts...)
}

type passOn[K comparable, T any] struct{}

// Process emits v.
func (passOn[K, T]) Process(c *Context[K, T], v T) error {
	c.Emit(v)
	return nil
}

// allowInOrder lets a step with keyed inputs and an operator of its own take [InOrder]. The operator must emit all
// results of a batch before it returns, and must not act on watermarks. Hash is that of the keys.
//
//go:noinline
func allowInOrder(p port, hash func(key unsafe.Pointer) uint64) {
	g, s, step := p.g, p.g.plan.Steps[p.step], &process.Config{}
	g.processors[p.step], step.Held = step, g.applyInOrder(s)
	new := s.New
	s.New = func() operator.Operator {
		if step.Held == nil {
			return new()
		}
		return process.NewSortedStep(new(), step, hash, g.plan, s)
	}
}
