package steps

import (
	"slices"
	"time"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/internal/process"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// A visitor lets a processor work on keys without a record: at a barrier, and for a fill. The processor embeds it, and
// its method for the first input looks at reason before anything else.
//
// The changed keys are not state. A barrier leaves none, and state is captured and moved only at barriers.
type visitor struct {
	reason  reason
	changed []row.Row
	bytes   int64
	keys    row.Builder
	// hasRoot says that the empty key must be settled once, even if it has had no record.
	hasRoot bool
	err     error // fails the step
}

type reason int

const (
	arrived  reason = iota // a record has come
	settling               // the key has changed since the last barrier
	listing                // emit all rows that the key has emitted so far
)

func (v *visitor) self() *visitor { return v }

// touch has a key settled at the next barrier.
func (v *visitor) touch(key row.Row) {
	v.changed = append(v.changed, v.keys.End(append(v.keys.Begin(), key...)))
	v.bytes += int64(len(key)) + 2*int64(unsafe.Sizeof(key))
}

// visited returns opts and an option for a processor with a visitor.
func visited(opts []dataflow.Option) []dataflow.Option {
	return append(slices.Clip(opts), func(s *plan.Step) {
		inner, pool := s.New, operator.NewKeyedPool[row.Row, Change]()
		s.New = func() operator.Operator {
			p := inner().(*process.Operator)
			return &visiting{Operator: p, v: p.User.(interface{ self() *visitor }).self(), pool: pool}
		}
	})
}

// visiting is the operator of a processor with a visitor.
type visiting struct {
	*process.Operator
	v    *visitor
	pool operator.Shape
	rt   *operator.Runtime
}

// Open implements [operator.Opener].
func (o *visiting) Open(rt *operator.Runtime) error {
	o.rt = rt
	rt.State.Derive(state.Derivation{Memory: func() int64 { return o.v.bytes }})
	return o.Operator.Open(rt)
}

// Barrier implements [operator.Barrierer].
func (o *visiting) Barrier(out operator.Outbox) error {
	v, b := o.v, o.rt.State
	if v.hasRoot && b.Owns(state.GroupOf(Hash(""), uint64(b.Groups()))) {
		v.hasRoot = false
		v.touch("")
	}
	keys := v.changed
	v.changed, v.bytes = nil, 0
	return o.visit(settling, keys, out)
}

// Finish implements [operator.Finisher].
func (o *visiting) Finish(out operator.Outbox) error { return o.Barrier(out) }

// EmitRows implements [operator.RowEmitter].
func (o *visiting) EmitRows(group int, out operator.Outbox) error {
	var keys []row.Row
	if err := o.RangeKeys(group, func(key unsafe.Pointer) { keys = append(keys, own(*(*row.Row)(key))) }); err != nil {
		return err
	}
	slices.Sort(keys)
	return o.visit(listing, slices.Compact(keys), out)
}

// visit passes keys to the processor as records without a weight.
func (o *visiting) visit(why reason, keys []row.Row, out operator.Outbox) error {
	o.v.reason = why
	defer func() { o.v.reason = arrived }()
	for len(keys) > 0 && o.v.err == nil {
		b := o.pool.New().(*operator.Keyed[row.Row, Change])
		for ; len(keys) > 0 && len(b.Keys) < cap(b.Keys); keys = keys[1:] {
			b.Keys, b.Hashes = append(b.Keys, keys[0]), append(b.Hashes, Hash(keys[0]))
			b.Values, b.Times = append(b.Values, Change{Row: keys[0]}), append(b.Times, operator.MinTimestamp)
		}
		if err := o.Process(0, b, out); err != nil {
			return err
		}
		if o.rt.Stopped != nil && o.v.err == nil {
			o.v.err = o.rt.Stopped()
		}
	}
	return o.v.err
}

// A Closing returns the latest event time that a row with a key can have. A step with one emits the result of a key
// once, when the watermark is past that time, and forgets the key.
type Closing func(key row.Row) time.Time

// open sets the timer for a key without state. It returns false if the key has closed, and counts the row as late.
func (until Closing) open(c *context) bool {
	last := until(c.Key())
	if last.Before(c.Watermark()) {
		c.Count("late", 1)
		return false
	}
	c.SetTimer(last.Add(1))
	return true
}
