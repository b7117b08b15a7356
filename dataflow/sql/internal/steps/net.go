package steps

import (
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// A Net describes the step before a sink, which adds up the changes between two complete barriers.
type Net struct {
	Query string
	At    fault.Pos
	Table string
}

func (d *Net) duplicate(key row.Row) error {
	return operator.Permanent(operator.Errorf("%v: the query has several rows for the key %s of table %s; add columns "+
		"to the key, or choose one row with GROUP BY or DISTINCT ON", d.At.Position(), operator.Private(key.String()),
		d.Table))
}

// Updates adds the step for a sink with a key.
func (d *Net) Updates(in Keyed, name string, opts ...dataflow.Option) dataflow.Stream[Update] {
	return dataflow.Process(in, name, func() *updates {
		return &updates{
			Net: d, visitor: visitor{pending: "before"}, rows: newBag("rows", query(d.Query)),
			before: dataflow.NewValue[row.Row]("before"), duplicates: dataflow.NewValue[bool](duplicatesState),
		}
	}, append(visited(opts), publishes)...)
}

func publishes(s *plan.Step) { s.Publishes = true }

const duplicatesState = "duplicates"

type updates struct {
	*Net
	visitor
	rows       bag
	before     dataflow.Value[row.Row] // of a key that has changed; "" for no row
	duplicates dataflow.Value[bool]    // for a key with several rows
}

// Process implements [dataflow.Processor].
func (n *updates) Process(c *dataflow.Context[row.Row, Update], in Change) error {
	before, isChanged, err := n.before.Lookup(c)
	check(err)
	if n.reason == arrived {
		if !isChanged {
			n.touch(c.Key())
			check(n.before.Set(c, n.rows.head(c).First.Row))
		}
		return n.add(c, in)
	}

	h := n.rows.head(c)
	u := Update{Key: in.Row, Kind: dataflow.Changed, Before: before, After: h.First.Row}
	switch {
	case n.reason == listing:
		if isChanged { // the change has not been emitted
			u.After = before
		}
		if u.After != "" {
			c.Emit(Update{Key: u.Key, After: u.After})
		}
		return nil
	case h.Weight < h.Len:
		return errNegative
	case h.Weight > 1: // among early results
		n.touch(c.Key())
		return nil
	case u.Before == "":
		u.Kind = dataflow.Inserted
	case u.After == "":
		u.Kind = dataflow.Deleted
	}
	if u.Before != u.After {
		c.Emit(u)
	}
	return n.before.Clear(c)
}

func (n *updates) add(c dataflow.Scope, in Change) error {
	before := n.rows.add(c, entry{Row: in.Row, Weight: in.Weight})
	switch was, is := before > 1, before+in.Weight > 1; {
	case is && !was:
		return n.duplicates.Set(c, true)
	case was && !is:
		return n.duplicates.Clear(c)
	}
	return nil
}

// Weights adds the step for a sink of changes. The keys of its input are whole rows, each as one bytea. It emits each
// row that has changed once, followed by its weight.
func (d *Net) Weights(in Keyed, name string, opts ...dataflow.Option) Stream {
	return dataflow.Process(in, name, func() *weights {
		return &weights{
			visitor: visitor{hasRoot: true, pending: "weights"},
			sums:    dataflow.NewValue[int64]("weights", query(d.Query)),
		}
	}, append(visited(opts), publishes)...)
}

type weights struct {
	visitor
	// sums is empty at a complete barrier, but for the empty key. That entry stands for the sink's output: another
	// query would not retract its rows, and so is refused.
	sums dataflow.Value[int64]
	rows row.Builder
}

// Process implements [dataflow.Processor].
func (n *weights) Process(c *context, in Change) error {
	sum, found, err := n.sums.Lookup(c)
	switch check(err); {
	case c.Key() == "":
		return n.sums.Set(c, 0)
	case n.reason == arrived:
		if !found {
			n.touch(c.Key())
		}
		return n.sums.Set(c, sum+in.Weight)
	case sum != 0:
		c.Emit(Change{n.rows.End(row.Append(append(n.rows.Begin(), c.Key().At(0).S...), row.IntOf(sum))), 1})
	}
	return n.sums.Clear(c)
}

// Unique adds a step that passes rows which only append, and fails for a second row with a key that has not closed.
func (d *Net) Unique(in Keyed, name string, until Closing, opts ...dataflow.Option) Stream {
	return dataflow.Process(in, name, func() *unique {
		return &unique{d, until, dataflow.NewValue[bool]("seen", query(d.Query))}
	}, opts...)
}

type unique struct {
	*Net
	until Closing
	seen  dataflow.Value[bool]
}

// Process implements [dataflow.Processor].
func (n *unique) Process(c *context, in Change) error {
	if must(n.seen.Get(c)) {
		return n.duplicate(c.Key())
	}
	if !n.until.open(c) {
		return nil
	}
	c.Emit(in)
	return n.seen.Set(c, true)
}

// OnTimer closes a key.
func (n *unique) OnTimer(c *context, _ time.Time) error { return n.seen.Clear(c) }
