package dataflow

import (
	"time"

	"github.com/flyball-stream/flyball/dataflow/internal/process"
)

// A StateOption adjusts the state of one handle.
type StateOption func(*handle)

type handle = process.Handle

// TTL gives state a time to live: a key's state, or an entry of a [MapState], expires d of
// event time after the greatest event time at which it was written. The state is removed
// when the watermark reaches the time of expiry. A late record counts as a record at the
// watermark.
//
// Expiry does not depend on how far one split or input is read ahead of another. A record
// does not see state that has expired at its own event time, nor state that was first
// written d or more after that time. If it writes, it starts a new value, list or entry,
// and the others remain for the records of their times. So a key may hold one for each d
// of event time between the watermark and its latest record.
//
// If state was stored before it had a TTL, it starts to expire with its next write.
// Removing a TTL from a handle requires a restore that allows state to be dropped, and
// drops the state that records ahead of the watermark have started.
func TTL(d time.Duration) StateOption { return process.WithTTL(d, false) }

// ProcessingTTL is like [TTL], in processing time.
func ProcessingTTL(d time.Duration) StateOption { return process.WithTTL(d, true) }

// declare returns the declaration of a handle for values of the type that value points at.
func declare(name string, value any, opts []StateOption) process.Handle {
	h := process.NewHandle(name, value)
	for _, o := range opts {
		h.Apply(o)
	}
	return h
}
