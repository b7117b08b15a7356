package operator

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	"github.com/flyball-stream/flyball/dataflow/internal/render"
)

// An Origin is the position in the input of the piece that a reader is at. A piece
// is the input of one record, whether it is valid or not.
type Origin struct {
	// Place is the file, partition or address. If it is empty, the ID of the split
	// is used.
	Place string
	// Line is the number of the piece's first line, starting at 1, or 0 if the
	// input has no lines.
	Line int64
	// Offset is the position of the piece's start, in bytes or in units of the
	// source.
	Offset int64
	// Raw is the unchanged input, or nil if the reader does not have it. The Intake
	// copies it.
	Raw []byte
}

// A DeadLetter is a piece of input that cannot be read as a record, or whose record
// has no valid event time.
type DeadLetter struct {
	Step   string // name of the source's step
	Split  string
	Place  string // see [Origin]
	Line   int64
	Offset int64
	Raw    []byte
	Error  string
}

// HasSecret reports whether Raw may have the value of a field that is tagged flyball:"secret". Error never has one.
func (l DeadLetter) HasSecret() bool { return strings.HasSuffix(l.Error, render.SecretInput) }

// A Fetch is the request and the result of one call of [Reader.Read].
type Fetch struct {
	// Batch receives the records. Its type must match the source.
	Batch Batch
	// Refused receives the pieces of input that are not valid records, each with
	// the latest event time of the records before it. It is nil if there are none.
	Refused *Records[DeadLetter]
	// Refusal is the Error of the first of Refused as a [Redacter]. It wraps nothing.
	Refusal error
	// Most limits the number of pieces; 0 means [BatchSize]. It is low for records
	// that take long to process.
	Most int
	// Now returns the processing time.
	Now func() Timestamp
	// Loading asks the reader of a [Catcher] to set CaughtUp when it has caught up.
	Loading, CaughtUp bool
	// Polling asks the reader of a [Poller] to set AtEnd when it is at the end of its split.
	Polling bool
	AtEnd   time.Time
	// Arrival is when a random one of the records arrived, or 0; see [Intake.Arrived].
	Arrival Timestamp
	// HasWaited says that the reader has run out of input; see [Intake.Wait].
	HasWaited bool
}

// Release returns the batches to their pools. It is for a Fetch that will not be
// processed.
func (f *Fetch) Release() {
	if f.Batch != nil {
		f.Batch.Release()
	}
	if f.Refused != nil {
		f.Refused.Release()
	}
}

// deadLetters is the pool for the batches of all sources.
var deadLetters = NewPool[DeadLetter]()

// DeadLetters returns the shape of a stream of dead letters.
func DeadLetters() *Pool[DeadLetter] { return deadLetters }

// An EventClock determines the event times of a source's records.
type EventClock[T any] struct {
	// Of returns the event time of a record, or [MinTimestamp] if it has none. If
	// Of is nil, the source passes the event times to the Intake.
	Of func(*T) Timestamp
	// Ahead limits how far an event time may be ahead of the processing time; 0
	// means no limit.
	Ahead time.Duration
	// Required makes the Intake refuse records without a valid event time.
	Required bool
}

// An Intake collects the records of one reader. It determines their event times and
// sets aside pieces of input that are not valid records. Only one goroutine uses
// it.
type Intake[T any] struct{ intake }

// An intake is an [Intake] without the type of its records. It has only exported methods,
// because the compiler repeats each method of an embedded type for each T.
type intake struct {
	view         View
	timeOf       func(record unsafe.Pointer) Timestamp // see EventClock for this and the next two
	ahead        time.Duration
	required     bool
	origin       func() Origin
	fetch        *Fetch
	records      *UntypedRecords
	latest       Timestamp // latest event time so far
	refusedBytes int       // memory of the refused pieces
	limit        int       // number of pieces that make it full
	nextMeasure  int       // number of pieces at which the memory is measured again
	dated        int       // number of records at the last call of Arrived
}

// NewIntake makes an intake for one reader. The function origin returns the
// position of the piece that the reader is at. The intake calls it within Append
// and Refuse. It may be nil.
func NewIntake[T any](clock EventClock[T], origin func() Origin) *Intake[T] {
	return &Intake[T]{intake{
		view: ViewOf((*Records[T])(nil)), origin: origin, latest: MinTimestamp,
		timeOf: *(*func(unsafe.Pointer) Timestamp)(unsafe.Pointer(&clock.Of)), // all pointers are passed alike
		ahead:  clock.Ahead, required: clock.Required,
	}}
}

// Begin starts to fill f, whose batch must be a *Records[T].
func (in *intake) Begin(f *Fetch) {
	in.fetch, in.records, in.refusedBytes, in.nextMeasure = f, in.view.Records(f.Batch), 0, 0
	in.limit, in.dated = BatchSize, 0
	if f.Most > 0 {
		in.limit = min(in.limit, f.Most)
	}
}

// Wait calls wait, which blocks until there is input. The flow then knows that the
// next records are no backlog, however many they are, and commits them at its usual
// pace. If the batch is empty, its memory returns to the pool meanwhile, because
// thousands of readers may be waiting.
func (in *intake) Wait(wait func() error) error {
	in.fetch.HasWaited = true
	r := in.records
	if r.Len() > 0 || r.pool == nil {
		return wait()
	}
	in.Trim()
	defer func() {
		b := r.pool.get()
		r.Values, r.Times = b.Values, b.Times
	}()
	return wait()
}

// Loading reports whether the flow waits for the reader to catch up; see [Catcher].
func (in *intake) Loading() bool { return in.fetch.Loading }

// CatchUp says that the reader has taken all records that its split had when it was opened.
// The reader must then return without waiting for input.
func (in *intake) CatchUp() { in.fetch.CaughtUp = true }

// Polling reports whether the flow wants to know when the reader is at the end of its split; see [Poller].
func (in *intake) Polling() bool { return in.fetch.Polling }

// ReachEnd says that the reader has taken all records that its split had at a time of the
// clock. The reader must then return without waiting for input.
func (in *intake) ReachEnd(at time.Time) { in.fetch.AtEnd = at }

// Trim returns the memory of an almost empty batch to the pool and keeps a copy of
// the right size. Call it at the end of a read, because thousands of readers may
// hold one record each.
func (in *intake) Trim() {
	r, n := in.records, in.records.Len()
	if r.pool == nil || r.Values.Cap < r.pool.limit || n > r.pool.limit/8 {
		return
	}
	full := r.pool.bare()
	full.Values, full.Times = r.Values, r.Times
	r.Values, r.Times = raw.Slice{}, append([]Timestamp(nil), full.Times...)
	in.view.Value.AppendAll(&r.Values, full.Values)
	full.Release()
}

// Append adds a record. The event time at is used if the [EventClock] has no
// function for it; [MinTimestamp] means none. A record with an invalid event time
// is refused.
func (in *Intake[T]) Append(v T, at Timestamp) {
	r := (*Records[T])(unsafe.Pointer(in.records))
	r.Values = append(r.Values, v)
	admit(&in.intake, at)
}

// Slots returns memory for n more records. The caller sets them in place and then
// calls Take. The slice is valid until the next call of another method.
func (in *Intake[T]) Slots(n int) []T {
	values := &in.records.Values
	in.view.Value.Grow(values, n)
	return raw.Typed[T](*values)[values.Len : values.Len+n]
}

// Take adds the first n records of Slots, as Append does for records without an
// event time. A refused record gets the position that the reader is at. So a reader
// with an Origin adds one record at a time, or finds the record by Len, which
// includes it during the call of Origin.
func (in *intake) Take(n int) {
	t, values := in.view.Value, &in.records.Values
	slots := t.Sub(*values, values.Len, values.Len+n)
	for i := takeValid(in, slots); i < n; i++ {
		if to, from := t.Extend(values), t.At(slots, i); to != from { // an earlier record was refused and left a gap
			t.Copy(to, from)
		}
		admit(in, MinTimestamp)
	}
}

// takeValid adds the records in slots up to the first whose event time must be checked, and returns their number.
func takeValid(in *intake, slots raw.Slice) int {
	r := in.records
	if in.required && (in.timeOf == nil || in.ahead > 0) {
		return 0
	}
	times := slices.Grow(r.Times, slots.Len)[:len(r.Times)+slots.Len]
	added := times[len(r.Times):]
	if in.timeOf == nil {
		for i := range added {
			added[i] = MinTimestamp
		}
	} else {
		for i := range added {
			at := in.timeOf(unsafe.Add(slots.Data, uintptr(i)*in.view.Value.Size()))
			if in.required && (at == MinTimestamp || isOutOfRange(at)) {
				added = added[:i]
				break
			}
			added[i], in.latest = at, max(in.latest, at)
		}
	}
	r.Values.Len, r.Times = r.Values.Len+len(added), times[:len(r.Times)+len(added)]
	return len(added)
}

// TakeAt adds the first record of Slots with its event time, as Append does.
func (in *intake) TakeAt(at Timestamp) {
	in.view.Value.Extend(&in.records.Values)
	admit(in, at)
}

// admit sets the event time of the last record, or refuses the record.
func admit(in *intake, at Timestamp) {
	r := in.records
	last := in.view.Value.At(r.Values, r.Len()-1)
	if in.timeOf != nil {
		at = in.timeOf(last)
	}

	// Most event times are valid, and need no call of checkTime.
	suspect := at == MinTimestamp || isOutOfRange(at) || in.ahead > 0
	if in.required && suspect {
		if err := checkTime(in, at); err != nil {
			refuse(in, err, last)
			r.Values.Len--
			return
		}
	}

	in.latest = max(in.latest, at)
	r.Times = append(r.Times, at)
}

// isOutOfRange reports whether at stands for a time that no Timestamp can have; see TimestampOf.
func isOutOfRange(at Timestamp) bool { return at == MinTimestamp+1 || at >= MaxTimestamp-1 }

// checkTime returns an error if a record cannot have the given event time.
func checkTime(in *intake, at Timestamp) error {
	switch {
	case at == MinTimestamp:
		return errors.New("the record has no event time")
	case isOutOfRange(at):
		return errors.New("the event time is outside the years 1678 to 2261")
	case in.ahead > 0 && at > in.fetch.Now().Add(in.ahead):
		return fmt.Errorf("the event time %s is more than %v in the future",
			at.Time().Format(time.RFC3339Nano), in.ahead)
	}
	return nil
}

// Refuse sets aside the piece that the reader is at, with the error err.
func (in *intake) Refuse(err error) { refuse(in, err, nil) }

// Unrefuse takes back all pieces that have been refused in this read. It is for a reader whose earlier records must be
// committed before a refusal ends the flow, and which offers the piece again afterwards.
func (in *intake) Unrefuse() {
	if in.fetch.Refused != nil {
		in.fetch.Refused.Release()
	}
	in.fetch.Refused, in.fetch.Refusal, in.refusedBytes = nil, nil, 0
}

// refuse sets aside the piece that the reader is at. Record is nil if the piece could not
// be parsed.
func refuse(in *intake, err error, record unsafe.Pointer) {
	var l DeadLetter
	if in.origin != nil {
		o := in.origin()
		l.Place, l.Line, l.Offset, l.Raw = o.Place, o.Line, o.Offset, append([]byte(nil), o.Raw...)
		if record != nil { // the error comes from the intake, so it lacks the position that a reader's errors have
			err = fmt.Errorf("read %q: line %d, byte %d: %w", o.Place, o.Line, o.Offset, err)
		}
	} else if record != nil {
		l.Raw = []byte(Describe(in.view.Value.Value(record)))
	}

	if record == nil {
		err = ConcealInput(err, in.view.Value.Reflect(), l.Raw)
	}
	if isConcealed(err) || render.HasSecret(in.view.Value.Reflect()) {
		err = &concealed{err.Error() + render.SecretInput, err}
	}
	l.Error = err.Error()
	if in.fetch.Refused == nil {
		text, values := Redact(err)
		in.fetch.Refused, in.fetch.Refusal = deadLetters.Get(), &quotingError{errors.New(l.Error), text, values}
	}
	in.fetch.Refused.Append(l, in.latest)
	in.refusedBytes += len(l.Raw) + len(l.Error)
}

// Len returns the number of pieces taken, including refused ones.
func (in *intake) Len() int {
	n := in.records.Len()
	if in.fetch.Refused != nil {
		n += in.fetch.Refused.Len()
	}
	return n
}

// Room returns the number of pieces that may still be taken.
func (in *intake) Room() int { return max(0, in.limit-in.Len()) }

// Full reports whether the reader should return: it has taken enough pieces, or
// they use [BatchBytes]. Full does not measure the memory after each piece, so a
// few large records may exceed the limit.
func (in *intake) Full() bool { return in.Len() >= in.nextMeasure && isFull(in) }

// isFull measures the memory and decides when to measure it next.
func isFull(in *intake) bool {
	n, bytes := in.Len(), in.Bytes()
	if n >= in.limit || in.records.Full() || bytes >= BatchBytes {
		return true
	}
	room := 1 // the size of the first record is unknown
	if n > 0 {
		room = max(1, min(maxUnmeasured, (BatchBytes-bytes)/max(1, bytes/n)))
	}
	in.nextMeasure = min(in.limit, n+room)
	return false
}

// Bytes returns the memory used by the records and the refused pieces.
func (in *intake) Bytes() int { return in.records.Bytes() + in.refusedBytes }

// Values returns the records taken since Begin. The caller must not change them.
func (in *Intake[T]) Values() []T { return raw.Typed[T](in.records.Values) }
