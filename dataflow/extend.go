package dataflow

import (
	"github.com/flyball-stream/flyball/dataflow/internal/process"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

type hiddenBuilder = process.HiddenBuilder

// builder is the [process.Builder] of a graph.
type builder struct{ g *Graph }

func (b builder) Groups() int { return b.g.plan.Groups }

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
