package spatial

import (
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/internal/process"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// Points is a stream of events that each happen at one point and one event time, such as orders or earthquakes.
type Points[T any] struct {
	input[T]
	stream dataflow.Stream[located[T]]
}

func (p Points[T]) rest() *remainder[T] { return restOf(p.remainder) }

// located is a record with its canonical point.
type located[T any] struct {
	Point  Point
	Record T
}

// Locate gives every record v the point f(v) in a space. For records whose point is not valid, see [Invalid].
func Locate[T any](s dataflow.Stream[T], name string, space Space, f func(T) Point, opts ...dataflow.Option) Points[T] {
	read := func(g *grid, v T) (located[T], remark, error) {
		p := f(v)
		if !g.isValid(p) {
			return located[T]{}, usual, g.checkPoint(p)
		}
		p = g.canonical(p)
		return located[T]{p, v}, g.remarkOn(p), nil
	}
	in, stream := addReader(verb{s.Graph(), name, opts}, "locate", s, space, f, read)
	return Points[T]{in, stream}
}

// byTile adds the step that sends each point to the subtask that owns its tile. The step has no state and takes none of
// the verb's options, so that it runs in the task of the step before it.
func byTile[T any](v verb, p Points[T]) (keyed dataflow.Keyed[int32, located[T]]) {
	step := &plan.Step{Name: v.name + "/points", Verb: plan.Spatial, Kind: "key by tile"}
	step.New = func() operator.Operator {
		out := step.Outputs[0].(*operator.KeyedPool[int32, located[T]])
		return operator.KeyBy(out, func(l located[T]) int32 { return p.grid.tile(l.Point) }, p.grid.hash)
	}
	v.builder().Add(process.Step{Step: step, From: []any{p.stream}, To: []any{&keyed}, Hash: p.grid.hash})
	return keyed
}
