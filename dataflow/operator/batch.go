package operator

import (
	"fmt"
	"math"
	"reflect"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/dataflow/internal/render"
)

// A Timestamp is an event time or a processing time, in nanoseconds since the Unix
// epoch, UTC.
type Timestamp int64

// MinTimestamp is the event time of records without one, and the watermark of a
// channel that has not sent any. MaxTimestamp is the watermark after the last
// record.
const (
	MinTimestamp Timestamp = math.MinInt64
	MaxTimestamp Timestamp = math.MaxInt64
)

// TimestampOf converts t. Times outside the years 1678 to 2261 become
// MinTimestamp+1 or MaxTimestamp-1.
func TimestampOf(t time.Time) Timestamp {
	const year = 366 * 24 * 60 * 60
	if s := t.Unix(); s > -290*year && s < 290*year { // from 1679 to 2260 in any zone
		return Timestamp(t.UnixNano())
	}
	if y := t.Year(); y < 1678 {
		return MinTimestamp + 1
	} else if y > 2261 {
		return MaxTimestamp - 1
	}
	return Timestamp(t.UnixNano())
}

// Time converts t to a time in UTC.
func (t Timestamp) Time() time.Time { return time.Unix(0, int64(t)).UTC() }

// Add returns t+d, limited to the range of Timestamp.
func (t Timestamp) Add(d time.Duration) Timestamp {
	s := t + Timestamp(d)
	switch {
	case d > 0 && s < t:
		return MaxTimestamp
	case d < 0 && s > t:
		return MinTimestamp
	}
	return s
}

// BatchSize is the number of records in a full batch. It is large enough that the
// cost of passing a batch between tasks is small for each record, and small enough
// that a batch fits into the second-level cache.
const BatchSize = 512

// BatchBytes is the memory at which a batch is full, however few records it has. It
// gives credits an upper bound in bytes.
const BatchBytes = 64 << 10

// A Batch holds records of one type. It is either a *[Records] or a *[Keyed]. It
// has one owner at a time and is not safe for concurrent use.
type Batch interface {
	// Len returns the number of records.
	Len() int
	// Bytes returns the memory of the records, including strings, slices and other
	// data that they point to. It examines each record if their size varies.
	Bytes() int
	// Stamps returns the event times of the records.
	Stamps() []Timestamp
	// Clone copies the records to another batch from the same pool.
	Clone() Batch
	// Release empties the batch and returns it to its pool. The caller must not use
	// the batch afterwards. Release panics if the batch has already been released.
	Release()
}

// Records is a batch of records without keys. Values and Times have the same
// length.
type Records[T any] struct {
	header
	Values []T
	Times  []Timestamp
}

// Append adds a record.
func (r *Records[T]) Append(v T, at Timestamp) {
	r.Values = append(r.Values, v)
	r.Times = append(r.Times, at)
}

// Truncate keeps the first n records of a batch whose records may have been rearranged. It is not a
// method, because methods are compiled for each type of record.
func Truncate[T any](r *Records[T], n int) {
	if n < len(r.Values) {
		r.measured, r.bytes = 0, 0 // they may include records that were dropped
	}
	clear(r.Values[n:])
	r.Values, r.Times = r.Values[:n], r.Times[:n]
}

// Keyed is a batch of records with keys. The four slices have the same length.
// KeyBy computes the hash of each key once. The hash determines the key group, the
// subtask and the position in the state's table.
type Keyed[K comparable, T any] struct {
	keyedHeader
	Values []T
	Times  []Timestamp
	Keys   []K
	Hashes []uint64
}

// A header is the beginning of each batch, and has the methods that all batches have.
//
// Invariant: each [Records] has the memory layout of an [UntypedRecords], and each
// [Keyed] that of an [UntypedKeyed], which begins like an UntypedRecords. So a header
// reaches the rest of its batch by a conversion, and its code is compiled once.
type header struct {
	pool     *pool // nil if the batch came from no pool
	self     Batch // the batch with its type, if it came from a pool
	measured int   // number of records that are included in bytes
	bytes    int
	borrowed bool
	shared   bool // see Share
	released bool
}

// Len returns the number of records.
func (h *header) Len() int { return recordsOf(h).Values.Len }

// Full reports whether the batch has reached [BatchSize] or [BatchBytes]. It
// measures only the records appended since the last call.
func (h *header) Full() bool {
	n := recordsOf(h).Values.Len
	if h.pool == nil {
		return n >= BatchSize
	}
	return n >= h.pool.limit || h.pool.hasPointers && h.Bytes() >= h.pool.fullBytes
}

// Bytes returns the memory of the records, with their keys and hashes if they have
// some. It measures only the records that are new since they were last measured, or all
// if some were removed.
func (h *header) Bytes() int {
	n := recordsOf(h).Values.Len
	if h.measured > n {
		h.measured, h.bytes = 0, 0
	}
	h.bytes += h.pool.sizeOf(recordsOf(h), h.measured, n)
	h.measured = n
	return h.bytes
}

// Stamps returns the event times.
func (h *header) Stamps() []Timestamp { return recordsOf(h).Times }

// Clone copies the batch.
func (h *header) Clone() Batch {
	c := h.pool.get()
	h.pool.append(c, recordsOf(h), 0, h.Len())
	return c.self
}

// Release returns the batch to its pool.
func (h *header) Release() { h.pool.put(recordsOf(h)) }

// Borrowed reports whether the batch is borrowed; see [Borrower].
func (h *header) Borrowed() bool { return h.borrowed }

// Borrow marks the batch as borrowed.
func (h *header) Borrow() { h.borrowed = true }

// A keyedHeader is the header of a batch with keys.
type keyedHeader struct{ header }

// maxKeyText limits the bytes of a key in stats.
const maxKeyText = 60

// KeyHashes returns the hash of the key of each record.
func (h *keyedHeader) KeyHashes() []uint64 { return keyedOf(recordsOf(&h.header)).Hashes }

// KeyText returns the key of a record as text for people. It shortens long keys, and masks the record's secrets.
func (k *Keyed[K, T]) KeyText(record int) string {
	return keyText(k.Keys[record], &k.Values[record])
}

//go:noinline
func keyText(key, record any) string {
	text, isMasked := render.Masked(key)
	if !isMasked {
		text = fmt.Sprint(key)
	}
	text = render.MaskIn(text, reflect.ValueOf(record))
	if len(text) > maxKeyText {
		text = text[:maxKeyText] + "…"
	}
	return strings.ToValidUTF8(text, "?")
}

// A Sharer is an operator that does not change the batches of its input, and releases each before Process returns nil.
// So it needs no copy of a batch that other steps get after it.
type Sharer interface{ LeavesInput() }

// Share returns b for a [Sharer]. The next call of Release has no effect.
func Share(b Batch) Batch {
	(*header)(reflect.ValueOf(b).UnsafePointer()).shared = true
	return b
}

// TakeBehind removes the records from a batch without keys whose event times are more than limit
// behind the latest earlier record. Latest is the latest time before the batch. It returns them in a
// batch of the same pool, each with that latest time, or nil if there are none.
func TakeBehind(b Batch, latest Timestamp, limit time.Duration) Batch {
	r := (*UntypedRecords)(reflect.ValueOf(b).UnsafePointer())
	t, kept := r.pool.Value, 0
	var behind *UntypedRecords
	for i, at := range r.Times {
		if at >= latest.Add(-limit) {
			latest = max(latest, at)
			if kept < i {
				t.Copy(t.At(r.Values, kept), t.At(r.Values, i))
				r.Times[kept] = at
			}
			kept++
			continue
		}
		if behind == nil {
			behind = r.pool.get()
			behind.borrowed = r.borrowed
		}
		t.Append(&behind.Values, t.At(r.Values, i))
		behind.Times = append(behind.Times, latest)
	}
	if behind == nil {
		return nil
	}
	t.Truncate(&r.Values, kept)
	r.Times, r.measured, r.bytes = r.Times[:kept], 0, 0
	return behind.self
}
