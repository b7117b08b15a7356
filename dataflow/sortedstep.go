package dataflow

import (
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/process"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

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
