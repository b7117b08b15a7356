package process

import (
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// A DueOf returns the event time at which a key's stored value needs a timer at the latest. It follows from a duration
// that may have been longer when the timers were set. The processor must ignore timers that it does not need.
type DueOf func(key, value unsafe.Pointer) operator.Timestamp

// WithDue says when the keys of a Value need their timers.
func WithDue(dueOf DueOf) func(*Handle) { return func(h *Handle) { h.dueOf = dueOf } }

// A dueStore is state with a value for each key. Its function is nil unless timers follow from the values.
type dueStore interface {
	dueValues() (*state.Table, DueOf)
}

func (v *ValueCell) dueValues() (*state.Table, DueOf) { return v.table, v.dueOf }

func (q *frames) dueValues() (*state.Table, DueOf) {
	if q.ByTime || q.life == 0 { // a frame cannot change
		return nil, nil
	}
	return q.heads, func(_, head unsafe.Pointer) operator.Timestamp { return (*frameHead)(head).Latest.Add(q.life) }
}

// sampleSize is the number of stored entries by which a start tells that an argument has changed. Such a change
// concerns most entries, and a start without one should not read all.
const sampleSize = 10_000

// advanceTimers gives each key a timer for its due time, if a duration has become shorter since the last run.
func (s *Scope) advanceTimers(values *state.Table, dueOf DueOf) (err error) {
	timers := &s.eventClock.timers
	enter := func(k key) bool {
		s.key, s.hash, err = k, s.keys.hash(k), s.keys.restore(s.typedKey, k)
		return err == nil
	}

	isShorter, seen := false, 0
	timers.table.Range(func(timer, _ unsafe.Pointer) bool {
		if !enter(timers.keys.streamKey(timer)) {
			return false
		}
		if value := values.Get(s.entry, s.hash); value != nil {
			isShorter, seen = *(*operator.Timestamp)(timer) > dueOf(s.typedKey, value), seen+1
		}
		return !isShorter && seen < sampleSize
	})
	if !isShorter {
		return err
	}

	values.Range(func(entry, value unsafe.Pointer) bool {
		if !enter(s.whole.streamKey(entry)) {
			return false
		}
		if due := dueOf(s.typedKey, value); due < operator.MaxTimestamp-1 {
			timers.set(s, max(due, s.keyWatermark(s.watermark)), 0)
		}
		return true
	})
	return err
}
