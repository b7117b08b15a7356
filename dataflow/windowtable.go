package dataflow

import (
	"errors"
	"fmt"
	"time"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/internal/process"
	tablesteps "github.com/flyball-stream/flyball/dataflow/internal/steps/table"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/window"
)

// WindowTable makes a table of the results of [AggregateEarly], with a row for each key and
// window. A revision replaces its row at once, without waiting for the watermark, and a
// withdrawn one deletes it. A revision that changes nothing makes no update.
//
// A row is deleted when the watermark is keep past the end of its window, with that event time.
// Revisions that come later are dropped and counted as "late", so keep should be at least the
// allowed lateness of the windows. When the input ends, so does event time: all rows are deleted,
// except those of [window.Global].
//
// Keep may change between runs, and applies to the stored rows, too.
//
// WindowTable adds two steps: one called name, and before it one called name/key, which brings
// each revision to the subtask of its row.
func WindowTable[K comparable, R any](
	s Stream[Revision[K, R]], name string, keep time.Duration, opts ...Option,
) Table[window.ID[K], R] {
	s.g.mustBeOpen(name)
	hash, err := codec.HashFor[window.ID[K]]()
	s.g.failIf(name, errors.Join(err, checkKeep(keep)))
	s.g.WarnIfTiny(name, "the time to keep rows", keep)
	byID := rekey(s.port, name+"/key", func(pool *operator.KeyedPool[window.ID[K], Revision[K, R]]) operator.Operator {
		return operator.KeyBy(pool, Revision[K, R].ID, hash)
	})
	updates := Process(keyedAt[window.ID[K], Revision[K, R]](byID, hash), name, func() *windowRows[K, R] {
		due := process.WithDue(func(key, _ unsafe.Pointer) operator.Timestamp {
			return operator.Timestamp((*window.ID[K])(key).End).Add(keep)
		})
		rows := NewValue[R]("rows", process.WithProperty("rows", "of windows"), TableRows(), due)
		return &windowRows[K, R]{keep: keep, rows: rows}
	}, windowTableOptions(opts, keep)...)
	return Table[window.ID[K], R]{updates, hash}
}

func checkKeep(keep time.Duration) error {
	if keep < 0 {
		return fmt.Errorf("windows are kept for %v after their end; want 0 or more", keep)
	}
	return nil
}

// windowTableOptions returns opts and an option that describes the step of WindowTable. It does
// not take InOrder, because early revisions have the event time of their window's end.
func windowTableOptions(opts []Option, keep time.Duration) []Option {
	opts = asVerb(opts, plan.WindowTable, fmt.Sprintf("table of windows, keep %v", keep))
	return append(opts, func(s *plan.Step) { s.Takes, s.MakesOrder = nil, true })
}

// windowRows is the processor of [WindowTable]. Each row that will be deleted has a timer.
type windowRows[K comparable, R any] struct {
	keep    time.Duration
	rows    Value[R]
	changes tablesteps.Changes[window.ID[K], R]
}

func (w *windowRows[K, R]) Open(*operator.Runtime) error { return w.changes.Init() }

func (w *windowRows[K, R]) Process(c *Context[window.ID[K], Update[window.ID[K], R]], r Revision[K, R]) error {
	switch due := operator.Timestamp(c.key.End).Add(w.keep); {
	case due >= operator.MaxTimestamp-1: // the window never ends
	case r.IsWithdrawn():
		c.DeleteTimer(due.Time())
	case due <= c.s.EventNow:
		c.Count("late", 1)
		return nil
	default:
		c.SetTimer(due.Time())
	}
	return w.replace(c, r.Value, !r.IsWithdrawn())
}

func (w *windowRows[K, R]) OnTimer(c *Context[window.ID[K], Update[window.ID[K], R]], _ time.Time) error {
	if due := operator.Timestamp(c.key.End).Add(w.keep); due > c.s.At && !c.AtEnd() { // keep was shorter
		if due < operator.MaxTimestamp-1 {
			c.SetTimer(due.Time())
		}
		return nil
	}
	var none R
	return w.replace(c, none, false)
}

// replace sets the row of the current key, or deletes it unless has is true.
func (w *windowRows[K, R]) replace(c *Context[window.ID[K], Update[window.ID[K], R]], row R, has bool) error {
	before, had, err := w.rows.Lookup(c)
	u, changed := w.changes.Update(c.key, before, had, row, has)
	if err != nil || !changed {
		return err
	}
	c.Emit(u)
	if !has {
		return w.rows.Clear(c)
	}
	return w.rows.Set(c, row)
}
