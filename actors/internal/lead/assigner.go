package lead

import (
	"cmp"
	"slices"

	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// An assigner decides which reader of a source gets which split. Each reader first gets one. After that, a reader
// gets the next split when it asks for one: the split that is furthest behind in event time or, for sources without
// event times, the next in order. Splits of a source that never ends are assigned as they are found, because no
// split may wait for the end of another one.
type assigner struct {
	readers   []*reader
	immediate bool // assign each split as soon as it is found
	timed     bool // order splits by event time

	unassigned []message.Split // in the order of assignment
	requests   []*reader       // the readers that have asked, in order, and once for each split

	// finished has the splits that earlier attempts have read to their end. The tasks keep the splits that end
	// in this attempt.
	finished     []message.Split
	lastFinished operator.Timestamp // highest watermark of these splits
}

// A reader is a task that reads a source.
type reader struct {
	task     message.TaskID
	splits   int  // assigned so far
	returned int  // of these, given back
	hasEnded bool // the task has ended its input, and takes no splits

	progress *member            // in event time; nil if the source is not aligned
	limit    operator.Timestamp // to which the task may advance
	paused   bool               // the task has reached its limit
	follower

	isDrained bool // it is a clock, and has been told to end
}

// open returns the number of splits that the task has. Some may have ended.
func (r *reader) open() int { return r.splits - r.returned }

func newAssigner(immediate, timed bool, readers []*reader) assigner {
	return assigner{immediate: immediate, timed: timed, readers: readers, lastFinished: operator.MinTimestamp}
}

// add adds splits that are in the restored checkpoint or that a host has found. If splits have the same event time,
// the ones that an earlier attempt has begun to read come first.
func (a *assigner) add(splits ...message.Split) {
	for _, s := range splits {
		if s.Done {
			a.finished, a.lastFinished = append(a.finished, s), max(a.lastFinished, s.Watermark)
		} else {
			a.unassigned = append(a.unassigned, s)
		}
	}

	slices.SortStableFunc(a.unassigned, func(x, y message.Split) int {
		if c := cmp.Compare(x.Watermark, y.Watermark); a.timed && c != 0 {
			return c
		}
		return compareBool(x.Offset == nil, y.Offset == nil)
	})
}

// request records that a reader can read another split.
func (a *assigner) request(r *reader) { a.requests = append(a.requests, r) }

// assign takes the next unassigned split and returns it with its reader, which is nil if no split is due.
func (a *assigner) assign() (*reader, message.Split) {
	if len(a.unassigned) == 0 {
		a.requests = a.requests[:0] // the readers learn that no split is left, and ask again when there are more
		return nil, message.Split{}
	}

	to := slices.MinFunc(a.readers, func(x, y *reader) int {
		return cmp.Or(compareBool(x.hasEnded, y.hasEnded), cmp.Compare(x.open(), y.open()))
	})
	if !a.immediate && (to.open() > 0 || to.hasEnded) {
		if len(a.requests) == 0 {
			return nil, message.Split{}
		}
		to, a.requests = a.requests[0], a.requests[1:]
	}

	s := a.unassigned[0]
	a.unassigned = a.unassigned[1:]
	to.splits++
	return to, s
}

// unassignedStart returns the event time at which the unassigned splits start, or MaxTimestamp if there are none.
func (a *assigner) unassignedStart() operator.Timestamp {
	if len(a.unassigned) == 0 {
		return operator.MaxTimestamp
	}
	return a.unassigned[0].Watermark
}

// compareBool orders false before true.
func compareBool(x, y bool) int {
	switch {
	case x == y:
		return 0
	case y:
		return -1
	}
	return 1
}
