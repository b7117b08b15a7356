package window

import (
	"reflect"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/internal/raw"
)

// functions are those of an [agg.Aggregate], for accumulators and records that are passed by pointer. Each stores its
// result in its first argument. They are nil where the aggregate's are.
type functions struct {
	name            string
	commutative     bool
	acc             reflect.Type // pointer to an accumulator
	start           func(acc unsafe.Pointer)
	add             func(acc, record unsafe.Pointer)
	merge, subtract func(acc, other unsafe.Pointer)
}

func functionsOf[T, A, R any](a *agg.Aggregate[T, A, R]) functions {
	f := functions{
		name: a.Name, commutative: a.Commutative, acc: reflect.TypeOf((*A)(nil)),
		add: inPlace(a.Add), merge: inPlace(a.Merge), subtract: inPlace(a.Subtract),
	}
	if start := a.New; start != nil {
		f.start = func(acc unsafe.Pointer) { *(*A)(acc) = start() }
	}
	return f
}

//go:noinline
func inPlace[A, B any](f func(A, B) A) func(a, b unsafe.Pointer) {
	if f == nil {
		return nil
	}
	return func(a, b unsafe.Pointer) { *(*A)(a) = f(*(*A)(a), *(*B)(b)) }
}

// accumulators computes with the accumulators of one aggregate.
type accumulators struct {
	functions
	*raw.Type
	shares bool // accumulators share memory with their copies
}

func newAccumulators(f functions) *accumulators {
	return &accumulators{f, raw.TypeOf(f.acc.Elem()), codec.HasReferences(f.acc.Elem())}
}

// init makes a zero value the accumulator of no records.
func (g *accumulators) init(acc unsafe.Pointer) {
	if g.start != nil {
		g.start(acc)
	}
}

// reset makes any accumulator that of no records.
func (g *accumulators) reset(acc unsafe.Pointer) {
	g.Zero(acc)
	g.init(acc)
}

// set makes to an accumulator with the records of a. Later merges into it leave a unchanged.
func (g *accumulators) set(to, a unsafe.Pointer) {
	if g.shares {
		g.reset(to)
		g.merge(to, a)
	} else {
		g.Copy(to, a)
	}
}

// combine stores the merger of a and b in to, which is neither of them, and leaves both unchanged.
func (g *accumulators) combine(to, a, b unsafe.Pointer) {
	g.set(to, a)
	g.merge(to, b)
}
