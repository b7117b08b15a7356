package steps

import (
	"cmp"
	"strings"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// A Threshold describes the step that passes the rows whose value is beyond a bound, such as an average. Its left input
// begins with that value, and its rows have the rest. The right input has the bound: at a barrier, at most one for each
// key. Rows are stored in the order of their values, so a new bound costs only the rows that cross it.
type Threshold struct {
	Query string
	// Op compares a value with the bound. It is <, <=, > or >=.
	Op string
	// MatchesNull is as in [Join].
	MatchesNull []bool
}

// Add adds the step.
func (d *Threshold) Add(rows Keyed, name string, bounds Keyed, opts ...dataflow.Option) Stream {
	return dataflow.Connect(rows, name, bounds, func() *threshold {
		return &threshold{
			Threshold: d, all: newTree("rows", query(d.Query)), bounds: newTree("bounds"),
			shown: dataflow.NewValue[cutoff]("shown"),
		}
	}, visited(opts)...)
}

// Admission returns that of both inputs. A row whose first value has failed is in doubt.
func (d *Threshold) Admission() Admission {
	return Admission{prepare: func(r *flawed) bool {
		r.doubtIf(r.values[0])
		return r.hasKey()
	}}
}

// A threshold sorts so that the rows which pass come last. It stores a row as the sort key of its value, a zero, and
// its columns. A bound is a sort key and a byte, which puts it before or behind the rows with an equal value.
//
// Invariant: the step has emitted exactly the stored rows from the cutoff on.
type threshold struct {
	*Threshold
	visitor
	all, bounds *tree
	shown       dataflow.Value[cutoff]
	buf         []byte
	rows        row.Builder
}

type cutoff struct {
	Bound     string // at the last barrier, or ""
	IsChanged bool   // since then
}

const (
	// inDoubt begins a bound that has a doubt, which follows. All rows pass it, and get that doubt.
	inDoubt = "\x00"
	// failedKey is the sort key of a failed value, which passes each bound.
	failedKey = "\xfe"
	// behindAll is greater than all sort keys.
	behindAll = "\xff"
)

func (x cutoff) from() string { return cmp.Or(x.Bound, behindAll) }

// doubtAt returns the encoded doubt of a bound, or "".
func doubtAt(bound string) row.Row {
	if doubt, ok := strings.CutPrefix(bound, inDoubt); ok {
		return row.Row(doubt)
	}
	return ""
}

// setKey sets buf to the sort key of a row's first value, and returns the others. It reports whether the row can match.
func (t *threshold) setKey(c *context, r row.Row) (rest row.Row, ok bool) {
	v, rest := r.Next()
	if isFailed(v) {
		t.buf = append(t.buf[:0], failedKey...)
	} else {
		t.buf = row.AppendOrder(t.buf[:0], v, t.Op[0] == '<', false)
	}
	return rest, !v.IsNull() && mayMatch(c.Key(), t.MatchesNull)
}

// ProcessLeft implements [dataflow.CoProcessor].
func (t *threshold) ProcessLeft(c *context, in Change) error {
	from := must(t.shown.Get(c)).from()
	switch t.reason {
	case listing:
		t.emit(c, from, behindAll, 1)
		return nil
	case settling:
		return t.settle(c, from)
	}
	rest, ok := t.setKey(c, in.Row)
	if !ok {
		return nil
	}
	t.buf = append(append(t.buf, 0), rest...)
	t.all.put(c, cell{text(t.buf), in.Weight, int64(len(t.buf) - len(rest))})
	if text(t.buf) >= from {
		c.Emit(Change{rest + doubtAt(from), in.Weight})
	}
	return nil
}

// ProcessRight implements [dataflow.CoProcessor].
func (t *threshold) ProcessRight(c *context, in Change) error {
	switch doubt, ok := t.setKey(c, in.Row); {
	case !ok:
		return nil
	case doubt != "":
		t.buf = append(append(t.buf[:0], inDoubt...), doubt...)
	case t.Op == "<" || t.Op == ">":
		t.buf = append(t.buf, 1)
	default:
		t.buf = append(t.buf, 0)
	}
	t.bounds.put(c, cell{key: text(t.buf), weight: in.Weight})
	shown := must(t.shown.Get(c))
	if shown.IsChanged {
		return nil
	}
	t.touch(c.Key())
	return t.shown.Set(c, cutoff{shown.Bound, true})
}

func (t *threshold) settle(c *context, before string) error {
	var now cutoff
	t.bounds.walk(c, t.bounds.root(c).Page, "", func(x cell) bool {
		if x.weight < 0 {
			t.err = errNegative
		}
		now.Bound = strings.Clone(x.key)
		return doubtAt(x.key) == ""
	})
	switch {
	case doubtAt(now.from()) != doubtAt(before):
		t.emit(c, before, behindAll, -1)
		t.emit(c, now.from(), behindAll, 1)
	case now.from() < before:
		t.emit(c, now.from(), before, 1)
	default:
		t.emit(c, before, now.from(), -1)
	}
	if now.Bound == "" {
		return t.shown.Clear(c)
	}
	return t.shown.Set(c, now)
}

// emit emits or retracts the rows between two bounds.
func (t *threshold) emit(c *context, from, to string, sign int64) {
	t.all.walk(c, t.all.root(c).Page, from, func(x cell) bool {
		if x.key < to {
			c.Emit(Change{t.rows.End(append(t.rows.Begin(), x.key[x.note:]...)) + doubtAt(from), sign * x.weight})
		}
		return x.key < to
	})
}
