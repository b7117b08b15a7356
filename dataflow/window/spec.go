package window

import (
	"errors"
	"fmt"
	"time"
)

// Spec says how a keyed stream is cut into windows. Make one with a function such as [Tumbling]; the
// zero Spec is not valid.
type Spec struct {
	Kind     Kind
	Size     time.Duration // length of tumbling and sliding windows
	Slide    time.Duration // time from the start of a sliding window to the start of the next
	Offset   time.Duration // shift of window bounds from the Unix epoch
	Gap      time.Duration // silence that ends a session
	Lateness time.Duration // time after its end for which a window still accepts records
	// Processing windows use the machine's clock instead of the records' event times.
	Processing bool
	Unit       Unit   // length of calendar windows
	Zone       string // name of their time zone
}

// Tumbling returns windows that follow each other without a gap: [0, size), [size, 2*size) and so on, counted from the
// Unix epoch in UTC.
func Tumbling(size time.Duration) Spec { return Spec{Kind: TumblingKind, Size: size, Slide: size} }

// Sliding returns windows of the given size, one of which begins every slide. A record belongs to size/slide windows
// but is added to one partial result only. There is a partial result for each greatest common divisor of the two, so a
// size that is a multiple of the slide costs least.
//
// If the slide exceeds the size, some records are in no window. They are dropped and counted as "between windows".
func Sliding(size, slide time.Duration) Spec {
	return Spec{Kind: SlidingKind, Size: size, Slide: slide}
}

// Cumulative returns windows that grow by step until they have the given size, and then begin anew: [0, step),
// [0, 2*step) and so on up to [0, size), then [size, size+step). They give early results that do not depend on the
// clock. Size must be a multiple of step.
func Cumulative(size, step time.Duration) Spec {
	return Spec{Kind: CumulativeKind, Size: size, Slide: step}
}

// Session returns windows that begin with a record and end when no record has come for gap. Two records exactly one gap
// apart belong to two sessions.
func Session(gap time.Duration) Spec { return Spec{Kind: SessionKind, Gap: gap} }

// Global returns the one window of all time. It closes at the end of the input.
func Global() Spec { return Spec{Kind: GlobalKind} }

// AllowLateness returns windows that accept records for d after the watermark has passed their end. Each such record
// emits the window's result again. That result is as late as the record, so windows downstream need the same allowance
// to accept it.
func (s Spec) AllowLateness(d time.Duration) Spec { s.Lateness = d; return s }

// ProcessingTime returns windows of the time at which records are processed, by the machine's clock. They fire when
// the clock passes their end; at the end of the input all open windows fire at once. There are no late records and no
// joins. The event time of a result is the last instant of its window, or the watermark if that is later, so that no
// step downstream finds it late.
func (s Spec) ProcessingTime() Spec { s.Processing = true; return s }

// WithOffset returns windows whose bounds are shifted by d, for example for days that do not begin at midnight UTC.
func (s Spec) WithOffset(d time.Duration) Spec { s.Offset = d; return s }

// ByEventTime reports whether records need event times to be assigned to windows.
func (s Spec) ByEventTime() bool { return !s.Processing && s.Kind != GlobalKind }

// Merges reports whether windows are combined from partial results, so that an aggregate needs Merge.
func (s Spec) Merges() bool {
	return s.Kind == SlidingKind || s.Kind == CumulativeKind || s.Kind == SessionKind
}

// Fixed reports whether the event time of a record alone determines its windows.
func (s Spec) Fixed() bool { return !s.Processing && s.Kind != SessionKind }

// Validate returns all mistakes in s.
func (s Spec) Validate() error {
	errs := []error{s.checkLengths()}
	if s.Lateness < 0 {
		errs = append(errs, fmt.Errorf("window: the allowed lateness %v must not be negative", s.Lateness))
	}
	if s.Processing && s.Lateness != 0 {
		errs = append(errs, fmt.Errorf("window: nothing is late in processing time; leave out the allowed lateness %v",
			s.Lateness))
	}
	if s.Processing && s.Kind == GlobalKind {
		errs = append(errs, errors.New("window: the global window has no end that a clock could reach; "+
			"leave out ProcessingTime"))
	}
	return errors.Join(errs...)
}

// String describes the windows, as in "sliding 1h0m0s/5m0s late 10s". Stored state depends on the string.
func (s Spec) String() string {
	text := s.describe()
	if s.Offset != 0 {
		text += fmt.Sprintf(" offset %v", s.Offset)
	}
	if s.Lateness != 0 {
		text += fmt.Sprintf(" late %v", s.Lateness)
	}
	if s.Processing {
		text += " processing time"
	}
	return text
}
