package dataflow

import (
	"errors"
	"fmt"
	"time"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/internal/process"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// A Frame says which records of its key [Over] aggregates for a record.
type Frame struct{ of process.Frame }

// LastRows is the frame of a record and the n-1 before it, as SQL's ROWS n-1 PRECEDING.
func LastRows(n int) Frame { return Frame{process.Frame{Rows: n}} }

// LastTime is the frame of all records from d before a record's time up to that time, both
// included, as SQL's RANGE d PRECEDING. Records of the same time have the same frame.
func LastTime(d time.Duration) Frame { return Frame{process.Frame{Span: d, ByTime: true}} }

// String returns a string such as "last 10 rows" or "last 1h0m0s".
func (f Frame) String() string { return f.of.String() }

// Over emits f(v, r) for each record v, where r is the aggregate of the record's frame. It
// is SQL's OVER with an order by event time. The result has the record's event time.
//
// Records are processed as with [InOrder]. Late records are dropped and counted as "late".
//
// The aggregate must have Merge. The state is an accumulator for each record in a key's
// frame. The time for a record does not depend on the size of the frame, unless the
// aggregate has no Subtract and its accumulator grows, like the set of agg.Distinct.
// A frame of [LastTime] is removed when it is empty. One of [LastRows] stays forever, unless
// the step has the option [Expire]. State of another frame is not restored.
func Over[K comparable, T, A, R, U any](
	k Keyed[K, T], name string, frame Frame, a agg.Aggregate[T, A, R], f func(v T, r R) U, opts ...Option,
) Stream[U] {
	k.g.Need(name, "function", f)
	k.g.failIf(name, errors.Join(a.Validate(), checkState[A]("accumulator"), checkOver(frame.of, a.Merge != nil, opts)))
	k.g.WarnIfTiny(name, "the frame", frame.of.Span)
	spec := process.FrameSpec{
		Frame: frame.of, Expire: expiryOf(opts), Aggregate: a.Name, Accumulator: (*A)(nil),
		Zero:  func(to unsafe.Pointer) { *(*A)(to) = a.Zero() },
		Add:   func(to, v unsafe.Pointer) { *(*A)(to) = a.Add(*(*A)(to), *(*T)(v)) },
		Merge: func(to, from unsafe.Pointer) { *(*A)(to) = a.Merge(*(*A)(to), *(*A)(from)) },
	}
	if a.Subtract != nil {
		spec.Subtract = func(to, from unsafe.Pointer) { *(*A)(to) = a.Subtract(*(*A)(to), *(*A)(from)) }
	}

	pool := operator.NewPool[U]()
	return Stream[U]{addOver(k.port, name, pool, func() *process.Operator {
		m, c := newProcessor(nil, pool, k.hash)
		spec.Install(m, (*operator.Keyed[K, T])(nil), func(v, acc unsafe.Pointer) {
			c.Emit(f(*(*T)(v), a.Result(*(*A)(acc))))
		})
		return m
	}, asVerb(opts, plan.Over, spec.Kind())), pool}
}

//go:noinline
func addOver(in port, name string, pool operator.Shape, new func() *process.Operator, opts []Option) port {
	return addProcessor(&plan.Step{Name: name}, pool, new, []port{in}, append(takes(opts, expire), InOrder()))
}

//go:noinline
func checkOver(f process.Frame, hasMerge bool, opts []Option) error {
	life, expires := settingOf(opts, expire).(time.Duration)
	switch {
	case f.ByTime && f.Span < 0:
		return fmt.Errorf("the frame is the %v; want a duration of 0 or more", f)
	case !f.ByTime && f.Rows < 1:
		return fmt.Errorf("the frame is the %v; use LastRows with 1 or more, or LastTime", f)
	case !hasMerge:
		return errors.New("the aggregate has no Merge, which lets records leave the frame; add one")
	case expires && f.ByTime:
		return errors.New("option Expire: a frame of LastTime expires by itself; leave the option out")
	case expires && life <= 0:
		return fmt.Errorf("option Expire: the duration is %v; it must be positive", life)
	}
	return nil
}
