package window

import (
	"fmt"
	"slices"
	"time"
)

// A Revision is a result of one key's window [Start, End) that a later one may replace. The latest revision of a key
// and its bounds is the valid one.
type Revision[K comparable, R any] struct {
	Key        K
	Start, End time.Time
	Value      R // zero if the revision is withdrawn
	Timing     Timing
}

// An ID identifies the window of a key. Its bounds are nanoseconds since the Unix epoch, so that it can be a key.
type ID[K comparable] struct {
	Key        K
	Start, End int64
}

// ID returns what the revisions that replace each other have in common.
func (r Revision[K, R]) ID() ID[K] { return ID[K]{r.Key, r.Start.UnixNano(), r.End.UnixNano()} }

// IsWithdrawn reports whether the revision takes back the previous one without replacing it.
func (r Revision[K, R]) IsWithdrawn() bool { return r.Timing == Withdrawn }

// Timing says why a [Revision] was emitted. In JSON and text it is "early", "on time", "late" or "withdrawn".
type Timing uint8

// The timings of a [Revision].
const (
	Early     Timing = iota + 1 // the watermark has not reached the end of the window
	OnTime                      // the watermark has just reached it
	Late                        // records have come since then, within the allowed lateness
	Withdrawn                   // the session has grown or merged, so no window has these bounds any more
)

var timings = []string{"", "early", "on time", "late", "withdrawn"}

// String returns the name of the timing.
func (t Timing) String() string {
	if int(t) >= len(timings) {
		return fmt.Sprintf("timing %d", uint8(t))
	}
	return timings[t]
}

// MarshalText returns the name of the timing.
func (t Timing) MarshalText() ([]byte, error) { return []byte(t.String()), nil }

// UnmarshalText sets the timing from its name.
func (t *Timing) UnmarshalText(text []byte) error {
	i := slices.Index(timings, string(text))
	if i < 0 {
		return fmt.Errorf("window: unknown timing %q; want one of %q", text, timings[1:])
	}
	*t = Timing(i)
	return nil
}
