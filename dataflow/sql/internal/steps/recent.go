package steps

import (
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// Recent adds a step that retracts each row when the watermark is span past it. The keys of its input are whole rows,
// each as one bytea.
func Recent(in Keyed, name, definition string, span time.Duration, opts ...dataflow.Option) Stream {
	return dataflow.Process(in, name, func() *recent {
		return &recent{
			span: span, copies: dataflow.NewValue[int64]("rows", query(definition)),
			due: dataflow.NewMapState[int64, int64]("due"),
		}
	}, visited(opts)...)
}

type recent struct {
	visitor
	span   time.Duration
	copies dataflow.Value[int64]
	due    dataflow.MapState[int64, int64] // those that leave at a time
	rows   row.Builder
}

// Process implements [dataflow.Processor].
func (r *recent) Process(c *context, _ Change) error {
	copies := must(r.copies.Get(c))
	if r.reason == listing {
		r.emit(c, copies)
		return nil
	}
	at := c.Time().Add(r.span)
	c.SetTimer(at)
	r.emit(c, 1)
	check(r.due.Put(c, at.UnixNano(), get(c, r.due, at.UnixNano())+1))
	return r.copies.Set(c, copies+1)
}

// OnTimer retracts rows, unless only the end of the input has ended event time.
func (r *recent) OnTimer(c *context, at time.Time) error {
	if c.AtEnd() {
		return nil
	}
	n := get(c, r.due, at.UnixNano())
	r.emit(c, -n)
	check(r.due.Delete(c, at.UnixNano()))
	if left := must(r.copies.Get(c)) - n; left > 0 {
		return r.copies.Set(c, left)
	}
	return r.copies.Clear(c)
}

func (r *recent) emit(c *context, weight int64) {
	c.Emit(Change{r.rows.End(append(r.rows.Begin(), c.Key().At(0).S...)), weight})
}
