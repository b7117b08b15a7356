package steps

import (
	"slices"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/analytic"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// A stretch is a run of entries of a partition whose results are to be computed.
type stretch struct {
	first, last string             // the keys of its ends
	rows        analytic.Partition // its rows, and the rows within their reach
	before      int                // the number of rows before the first entry
	failed      []row.Value        // by call, the failed value that is its result in all rows, or NULL; may be nil
}

// readAll returns the stretch of a whole partition, and an outline if the partition should have one.
func (p *partition) readAll(c *context) (s stretch, o *outline, err error) {
	var marks survey
	entries := must(p.members.Len(c))
	if entries >= minOutlined && !p.window.NeedsAll() {
		o = newOutline()
		marks = o.survey(p.window, 0)
	}
	s.rows = p.window.After(analytic.Carry{})
	s.rows.Grow(entries)
	for key, r := range p.members.All(c) {
		e := r.entry(key)
		if e.Copies < 0 {
			return s, nil, errNegative
		}
		if e.Copies > 0 {
			s.failed = p.noteFlaws(s.failed, e.Row)
		}
		if s.failed != nil {
			o = nil
		} else if o != nil {
			marks.pass(key, e)
		}
		s.rows.Add(e)
		s.last = key
	}
	if o != nil {
		marks.end(true)
	}
	return s, o, nil
}

// readAround returns the stretch around the first of the changed entries of a partition, and the changes beyond it.
//
// A change concerns the rows that reach it. It also concerns all later rows, until the carry at a mark is the same as
// before, and the rows that reach behind that mark. A stretch takes in each further change that it comes upon, so the
// stretches of a barrier together read each entry at most a few times.
func (p *partition) readAround(c *context, o *outline, changed []string) (s stretch, rest []string, err error) {
	w, firstChange := p.window, changed[0]
	s.first = p.walkBack(c, firstChange, w.Readers)
	start := p.walkBack(c, s.first, w.Inputs)
	i := o.markAt(start)
	if w.Carries() {
		start = o.marks[i].key
	}
	s.rows = w.After(o.marks[i].carry)

	marks, isAtEnd := o.survey(w, i), true
	var readers, inputs analytic.Walk // of the last entry that differs, and of the last one of the stretch
	differs := false                  // the entry has changed, or the carry before it may have
	for key, r := range p.members.From(c, start) {
		e := r.entry(key)
		if e.Copies < 0 {
			return s, nil, errNegative
		}
		differs = !marks.pass(key, e) && differs
		if len(changed) > 0 && key == changed[0] {
			changed, differs = changed[1:], true
		}
		if differs {
			readers = w.Readers(e, analytic.Forth)
		}
		if key < s.first {
			s.before += int(e.Copies)
		} else if key < firstChange || differs || readers.Includes(e) {
			s.last, inputs = key, w.Inputs(e, analytic.Forth)
		} else if !inputs.Includes(e) {
			isAtEnd = false
			break
		}
		s.rows.Add(e)
	}
	marks.end(isAtEnd)
	return s, changed, nil
}

// A walker is [analytic.Window.Readers] or [analytic.Window.Inputs].
type walker func(analytic.Entry, analytic.Direction) analytic.Walk

// walkBack returns the key of the earliest entry of a walk from a key, or that key if the walk has none.
func (p *partition) walkBack(c *context, key string, from walker) string {
	r, _, err := p.members.Get(c, key)
	walk := from(must(r, err).entry(key), analytic.Back)
	for earlier, r := range p.members.Before(c, key) {
		if !walk.Includes(r.entry(earlier)) {
			break
		}
		key = earlier
	}
	return key
}

// noteFlaws sets the failed value of each call that has none, and cannot take a row. Failed is nil for as long as no
// call has one.
func (p *partition) noteFlaws(failed []row.Value, in row.Row) []row.Value {
	if !in.MayHaveFailed() {
		return failed
	}
	if failed == nil {
		failed = make([]row.Value, len(p.Aggregates.calls))
	}
	doubt := doubtOf(own(in).Decode(p.values))
	for i, call := range p.Aggregates.calls {
		failed[i] = firstFailed(failed[i], doubt, call.failedInput(p.values[len(p.Order):]))
	}
	if !slices.ContainsFunc(failed, isFailed) {
		return nil
	}
	return failed
}
