package steps

import (
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// Copies adds the step for a sink without a key. The keys of its input are whole rows, each as one bytea. Its table has
// each distinct row, followed by the number of its copies.
func (d *Net) Copies(in Keyed, name string, opts ...dataflow.Option) dataflow.Stream[Update] {
	return dataflow.Process(in, name, func() *copies {
		return &copies{
			visitor: visitor{pending: "added"},
			emitted: dataflow.NewValue[int64]("copies", query(d.Query)), added: dataflow.NewValue[int64]("added"),
		}
	}, append(visited(opts), publishes)...)
}

type copies struct {
	visitor
	emitted dataflow.Value[int64]
	added   dataflow.Value[int64] // since the last complete barrier
	rows    row.Builder
}

// Process implements [dataflow.Processor].
func (n *copies) Process(c *dataflow.Context[row.Row, Update], in Change) error {
	added, isChanged, err := n.added.Lookup(c)
	check(err)
	if n.reason == arrived {
		if !isChanged {
			n.touch(c.Key())
		}
		return n.added.Set(c, added+in.Weight)
	}

	before := must(n.emitted.Get(c))
	switch after := before + added; {
	case n.reason == listing:
		n.emit(c, in.Row, 0, before)
		return nil
	case after < 0:
		return errNegative
	case after == 0:
		check(n.emitted.Clear(c))
	default:
		check(n.emitted.Set(c, after))
	}
	n.emit(c, in.Row, before, before+added)
	return n.added.Clear(c)
}

// emit emits the update between two numbers of copies, if they differ.
func (n *copies) emit(c *dataflow.Context[row.Row, Update], key row.Row, before, after int64) {
	counted := func(count int64) row.Row {
		return n.rows.End(row.Append(append(n.rows.Begin(), key.At(0).S...), row.IntOf(count)))
	}
	switch {
	case before == after:
	case before == 0:
		c.Emit(Update{Key: key, Kind: dataflow.Inserted, After: counted(after)})
	case after == 0:
		c.Emit(Update{Key: key, Kind: dataflow.Deleted, Before: counted(before)})
	default:
		c.Emit(Update{Key: key, Kind: dataflow.Changed, Before: counted(before), After: counted(after)})
	}
}
