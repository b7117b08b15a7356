package process

import (
	"fmt"
	"math"
	"reflect"
	"time"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	stored "github.com/flyball-stream/flyball/dataflow/internal/stored"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// A Frame is the last rows of a key, or those of a span of time.
type Frame struct {
	Rows   int
	Span   time.Duration
	ByTime bool
}

// String describes the frame. Stored state has the description.
func (f Frame) String() string {
	if f.ByTime {
		return fmt.Sprintf("last %v", f.Span)
	}
	return fmt.Sprintf("last %d rows", f.Rows)
}

// A FrameSpec is the frame and the aggregate of dataflow.Over, without their types.
type FrameSpec struct {
	Frame
	Expire      time.Duration // see dataflow.Expire; 0 without it
	Aggregate   string
	Accumulator any // a nil pointer to one
	Zero        func(to unsafe.Pointer)
	Add         func(to, record unsafe.Pointer)
	Merge       func(to, from unsafe.Pointer)
	Subtract    func(to, from unsafe.Pointer) // may be nil
}

// Kind returns the kind of the step.
//
//go:noinline
func (f *FrameSpec) Kind() string { return fmt.Sprintf("%s over the %v", f.Aggregate, f.Frame) }

// frames is the state of dataflow.Over: for each key, a queue with a slot for each record of its frame.
//
// It is the two-stacks queue that sliding windows use, in tables. The slots from First up to Back
// have the aggregate from their record up to Back. Those from Back up to End have only their own
// record, and the key's head has the aggregate of them all. When a slot must leave and First is
// Back, these become the former. So a slot is written twice, whatever the size of the frame, and
// a checkpoint has only the slots that have changed.
//
// Accumulators that grow with their records, such as sets, would then take memory for the square
// of the frame. So if they are large, only each Stride-th slot before Back gets an aggregate, and
// the others keep their own record. An aggregate with Subtract needs none: First stays at Back.
type frames struct {
	Handle
	*FrameSpec
	life time.Duration // how long a key stays after its last record; 0 is forever
	emit func(record, accumulator unsafe.Pointer)

	heads, slots     *state.Table
	slotKeys         *entryKeys
	head, slot       *raw.Type      // a frameHead or a Timestamp, and an accumulator
	headAcc, slotAcc uintptr        // offsets of the accumulators
	sum, suffix      unsafe.Pointer // an accumulator and a slot
	encoding         *codec.Untyped // of accumulators; nil if each slot gets an aggregate
}

// frameHead is stored for each key.
type frameHead = stored.FrameHead

// Install makes m the operator of Over. Its input has batches of the type of the nil pointer batch.
//
//go:noinline
func (f *FrameSpec) Install(m *Operator, batch operator.Batch, emit func(record, acc unsafe.Pointer)) {
	mayStride := f.Subtract == nil && (f.ByTime || f.Rows > fewSlots) &&
		codec.HasReferences(reflect.TypeOf(f.Accumulator).Elem())
	q := &frames{FrameSpec: f, life: f.Expire, emit: emit, Handle: NewHandle("frames", f.Accumulator,
		WithGroup("frames"), WithProperty("aggregate", f.Aggregate), WithProperty("frame", f.Frame.String()),
		WithLayout("with strides", mayStride),
	)}
	withAccumulator := func(name string, t reflect.Type) (*raw.Type, uintptr) {
		both := reflect.StructOf([]reflect.StructField{{Name: name, Type: t}, {Name: "Accumulator", Type: q.value}})
		return raw.TypeOf(both), both.Field(1).Offset
	}
	q.head, q.headAcc = withAccumulator("Slots", reflect.TypeFor[frameHead]())
	q.slot, q.slotAcc = withAccumulator("At", reflect.TypeFor[operator.Timestamp]())
	q.sum, q.suffix = raw.TypeOf(q.value).New(), q.slot.New()
	if mayStride {
		q.encoding, _ = codec.OfType(q.value) // Over has reported the error
	}

	m.states = append(m.states, q)
	m.HandleTimers(q.sweep)
	m.AddInput(batch, q.process)
	if f.ByTime {
		q.life, m.inputs[0].afterPeers = max(f.Span, f.Span+1), q.afterPeers
	}
}

func (q *frames) bind(s *Scope, b *state.Backend) (err error) {
	q.owner = s
	if q.heads, err = s.whole.open(b, q.valueTable("frames"), q.head.Reflect()); err != nil {
		return err
	}
	if q.slotKeys, err = numberedKeys[int64](s.keys); err != nil {
		return err
	}
	slots := q.valueTable("slots")
	slots.name = "frames/slots"
	q.slots, err = q.slotKeys.open(b, slots, q.slot.Reflect())
	return err
}

// slotKey returns the key and the hash of the entry for slot n of the current key.
func (q *frames) slotKey(n int64) (unsafe.Pointer, uint64) {
	return q.slotKeys.of(&q.owner.key, unsafe.Pointer(&n)), state.SubHash(q.owner.hash, uint64(n))
}

// process adds a record to the frame of its key, unless it is late.
func (q *frames) process(record unsafe.Pointer) error {
	s := q.owner
	if s.At < s.EventNow {
		return nil
	}
	p, created := q.heads.Update(s.entry, s.hash)
	h, back := (*frameHead)(p), unsafe.Add(p, q.headAcc)
	if created {
		q.Zero(back)
	}
	for h.First < h.End && q.isOutside(h) {
		q.pop(h, back)
	}

	slot, _ := q.slots.Update(q.slotKey(h.End))
	*(*operator.Timestamp)(slot) = s.At
	q.Zero(unsafe.Add(slot, q.slotAcc))
	q.Add(unsafe.Add(slot, q.slotAcc), record)
	q.Add(back, record)
	if h.First == h.End {
		h.Oldest = s.At
	}
	h.End, h.Latest = h.End+1, s.At

	if !h.HasTimer {
		q.setTimer(h)
	}
	if !q.ByTime {
		q.emit(record, q.aggregateOf(p))
	}
	return nil
}

// afterPeers emits the result of a record when all records of its time are in the frame.
func (q *frames) afterPeers(record unsafe.Pointer) error {
	q.emit(record, q.aggregateOf(q.heads.Get(q.owner.entry, q.owner.hash)))
	return nil
}

// isOutside reports whether the first slot is outside the frame of the record in progress.
func (q *frames) isOutside(h *frameHead) bool {
	if q.ByTime {
		return h.Oldest < q.owner.At.Add(-q.Span)
	}
	return h.End-h.First >= int64(q.Rows)
}

// pop removes the first slot.
func (q *frames) pop(h *frameHead, back unsafe.Pointer) {
	switch {
	case h.First < h.Back:
	case q.Subtract != nil:
		q.Subtract(back, q.accumulatorOf(h.First))
		h.Back++
	default:
		h.Stride = q.strideFor(h.End-h.First, back)
		q.unfold(h)
		q.Zero(back)
	}
	q.slots.Delete(q.slotKey(h.First))
	h.First++
	if q.ByTime && h.First < h.End {
		h.Oldest = *(*operator.Timestamp)(q.slots.Get(q.slotKey(h.First)))
	}
}

const (
	// slotBytes is about the most that the aggregates in slots take for each record, when encoded.
	slotBytes = 256
	// fewSlots is the number of slots up to which each gets an aggregate.
	fewSlots = 16
)

// strideFor returns the stride for some slots, given the aggregate of them all. It measures the
// encoding, because the size in memory changes with a restore, and so would the sums of floats.
func (q *frames) strideFor(slots int64, all unsafe.Pointer) int32 {
	if q.encoding == nil || slots <= fewSlots {
		return 0
	}
	encoded, _ := q.encoding.Append(nil, all) // an error fails the next checkpoint
	return int32(min(int64(len(encoded)/slotBytes), slots, math.MaxInt32))
}

// accumulatorOf returns the accumulator in a slot, for reading.
func (q *frames) accumulatorOf(n int64) unsafe.Pointer {
	return unsafe.Add(q.slots.Get(q.slotKey(n)), q.slotAcc)
}

// unfold gives each Stride-th slot behind the first the aggregate from its record to the end.
func (q *frames) unfold(h *frameHead) {
	h.Back = h.End
	stride := int64(max(h.Stride, 1))
	for n := h.End - stride; n > h.First; n -= stride {
		if stride > 1 {
			q.sumSlots(n+1, n+stride)
		}
		slot, _ := q.slots.Update(q.slotKey(n))
		if stride > 1 {
			q.Merge(unsafe.Add(slot, q.slotAcc), q.sum)
		}
		if n+stride < h.End {
			q.Merge(unsafe.Add(slot, q.slotAcc), unsafe.Add(q.suffix, q.slotAcc))
		}
		q.slot.Copy(q.suffix, slot)
	}
}

// sumSlots merges the accumulators of the slots from one up to another into q.sum.
func (q *frames) sumSlots(from, to int64) {
	q.Zero(q.sum)
	for n := from; n < to; n++ {
		q.Merge(q.sum, q.accumulatorOf(n))
	}
}

// aggregateOf returns the accumulator of the frame with a head. The caller may only read it.
func (q *frames) aggregateOf(head unsafe.Pointer) unsafe.Pointer {
	h, back := (*frameHead)(head), unsafe.Add(head, q.headAcc)
	if h.First == h.Back {
		return back
	}
	q.sumSlots(h.First, min(h.NextAggregate(h.First)+1, h.Back))
	q.Merge(q.sum, back)
	return q.sum
}

// setTimer sets a timer for the end of the key's life, if that has one.
func (q *frames) setTimer(h *frameHead) {
	end := h.Latest.Add(q.life)
	if h.HasTimer = q.life > 0 && end < operator.MaxTimestamp-1; h.HasTimer {
		q.owner.SetEventTimer(end.Time())
	}
}

// sweep handles the timer of a key. It removes the frame, unless the key has had later records.
func (q *frames) sweep(time.Time) error {
	s := q.owner
	if s.Ended || q.heads.Get(s.entry, s.hash) == nil { // the timer may be from a longer life
		return nil
	}
	p, _ := q.heads.Update(s.entry, s.hash)
	h := (*frameHead)(p)
	if q.life == 0 || h.Latest.Add(q.life) > s.At {
		q.setTimer(h)
		return nil
	}
	for n := h.First; n < h.End; n++ {
		q.slots.Delete(q.slotKey(n))
	}
	q.heads.Delete(s.entry, s.hash)
	return nil
}
