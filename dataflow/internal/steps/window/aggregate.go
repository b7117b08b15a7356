// Package window has the operators of windows. Package dataflow/window says how time is cut, and states what the
// operators guarantee.
//
//   - [NewAggregate] aggregates the windows of a keyed stream. [NewCombine] and [NewSplitter] aggregate in front of it,
//     before records are sent to the subtasks that own their keys.
//   - [NewJoin] and [NewCoGroup] match the records of two streams by key and window.
//
// The package must keep its name: schemas of stored state contain it, as in "window.cell[int]".
package window

import (
	"reflect"
	"time"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/state"
	"github.com/flyball-stream/flyball/dataflow/window"
)

// NewAggregate returns the operator that aggregates the windows of spec, which must be valid.
//
// Its input is a Keyed[K, T] with the hashes of hash. Results go to output port 0, in batches of out. Their event
// time is the last instant of their window, or the watermark if a window of processing time ends before it. Late
// records go to port 1, in batches of late, and are counted under "late". The state is named "windows". Windows of
// processing time have another state, "fired", and no late records. Sliding and session windows call a.Merge.
// Windows with fixed bounds also take the output of [NewSplitter] at [PartialPort].
func NewAggregate[K comparable, T, A, R any](
	spec window.Spec, a agg.Aggregate[T, A, R], hash func(K) uint64,
	out *operator.Pool[window.Pane[K, R]], late *operator.Pool[T],
) operator.Operator {
	result := a.Result
	return newAggregate(layoutOf(spec), functionsOf(&a), aggregateTypes{
		in: (*operator.Keyed[K, T])(nil), partials: (*operator.Keyed[K, window.Partial[T, A]])(nil),
		out: out, late: late,
		stored: (*aggregateState[K, A])(nil), hash: raw.ByPointer(hash),
		setPane: func(pane, key, acc unsafe.Pointer, start, end operator.Timestamp) {
			p := (*window.Pane[K, R])(pane)
			p.Key, p.Value = *(*K)(key), result(*(*A)(acc))
			setBounds(&p.Start, &p.End, start, end)
		},
	})
}

//go:noinline
func setBounds(start, end *time.Time, from, to operator.Timestamp) {
	*start, *end = from.Time(), to.Time()
}

// aggregateTypes has all that the operators of an aggregate need to know about its type arguments. The kind of windows
// is a value and not a type, so a generic operator of each kind would be compiled for each aggregate of a flow.
type aggregateTypes struct {
	in, partials operator.Batch // nil pointers
	out, late    operator.Shape
	stored       any // a nil *aggregateState
	hash         func(key unsafe.Pointer) uint64
	setPane      func(pane, key, acc unsafe.Pointer, start, end operator.Timestamp)
}

// aggregateState lists the types that the operators keep, for [fieldType].
type aggregateState[K comparable, A any] struct {
	Slot     *slot[K]
	Cell     *cell[A]
	Numbered *numbered[K]
	Sitting  *sitting[A]
	Suffix   *suffix[A]
}

// fieldType returns the type that a field of a struct points at, given a pointer to the struct.
func fieldType(list any, name string) reflect.Type {
	f, _ := reflect.TypeOf(list).Elem().FieldByName(name)
	return f.Type.Elem()
}

func newAggregate(spec layout, f functions, t aggregateTypes) operator.Operator {
	a := aggregation{
		spec: spec, agg: newAccumulators(f), types: t,
		in: operator.ViewOf(t.in), partials: operator.ViewOf(t.partials),
		out: operator.NewUntypedOutlet(t.out, 0), late: newLateOutlet(t.late, 1),
	}
	a.keys = newKeys(a.in.Key.Reflect(), t.hash)

	var op windower
	switch {
	case spec.overlapping:
		op = newSliding(a)
	case spec.growing:
		op = newSession(a)
	default:
		op = newTumbling(a)
	}
	if spec.Processing {
		return &processing{inner: op, hash: t.hash, meaning: a.meaning(), panes: operator.ViewOf(t.out.New())}
	}
	return op
}

// An aggregation is what the aggregating operators have in common.
type aggregation struct {
	spec         layout
	agg          *accumulators
	keys         *keys
	types        aggregateTypes
	in, partials operator.View

	rt         *operator.Runtime
	cells      table
	watermark  operator.Timestamp
	groupTimes *operator.GroupTimes // restored key groups that are ahead of the watermark; nil if none is
	out        operator.UntypedOutlet
	late       lateOutlet
	reviser    *reviser // nil unless results are revisions
}

// meaning returns the properties that the stored state depends on.
func (a *aggregation) meaning() []state.Property {
	return append(a.spec.meaning(), state.Property{Name: "aggregate", Value: a.agg.name})
}

// openCells opens the state. Key and value name its types in aggregateState.
func (a *aggregation) openCells(b *state.Backend, key, value string) error {
	return a.cells.open(b, a.keys, state.TableSpec{
		Name: "windows", Meaning: a.meaning(),
		Key: fieldType(a.types.stored, key), Value: fieldType(a.types.stored, value),
	}, state.Presenter{Items: a.spec.presentCell})
}

func (a *aggregation) begin(rt *operator.Runtime) {
	a.rt, a.watermark, a.groupTimes = rt, rt.Watermark, rt.Groups
}

// Derives reports that the operator reads all entries of the key groups that it gets; see [operator.Derives].
func (a *aggregation) Derives() bool { return true }

// watermarkOf returns the watermark that a key has reached, given its hash.
func (a *aggregation) watermarkOf(hash uint64) operator.Timestamp {
	return a.groupTimes.Watermark(hash, a.watermark)
}

// record returns the key and the value of record i.
func (a *aggregation) record(in *operator.UntypedKeyed, i int) (key, value unsafe.Pointer) {
	return a.in.Key.At(in.Keys, i), a.in.Value.At(in.Values, i)
}

// noTimeError returns the error for the record at value, which has no event time.
func (a *aggregation) noTimeError(value unsafe.Pointer) error {
	return a.spec.noTimeError(a.in.Value.Value(value))
}

// emit emits the result of a window with the window's last instant as event time.
func (a *aggregation) emit(
	key unsafe.Pointer, start, end operator.Timestamp, acc unsafe.Pointer, out operator.Outbox,
) error {
	if a.reviser != nil {
		return a.reviser.result(key, bounds{start, end}, acc, out)
	}
	pane, err := a.out.Add(end.Add(-1), out)
	if err == nil {
		a.types.setPane(pane, key, acc, start, end)
	}
	return err
}

func (a *aggregation) flush(out operator.Outbox) error {
	if err := a.out.Flush(out); err != nil {
		return err
	}
	return a.late.flush(a.rt, out)
}
