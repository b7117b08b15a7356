// Package changes has the step that makes a table from the changes of a database's rows. The connectors for Kafka and
// PostgreSQL share it.
package changes

import (
	"errors"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// Rules say what a change of type C does to a row of type V.
type Rules[C, V any] struct {
	// Row returns the new row within the change, or nil if the change deletes the row. It also reports whether the new
	// row lacks values, which have not changed.
	Row func(change *C) (row *V, isPartial bool)
	// Complete copies these values from the stored row, which is nil if there is none. Count adds to a counter of the
	// step. An error other than [ErrIgnore] stops the flow for good.
	Complete func(change *C, stored *V, count func(name string, n int)) error
}

// ErrIgnore is returned by [Rules.Complete] for a change that is to have no effect.
var ErrIgnore = errors.New("the change is ignored")

// Table adds the step name/rows, which stores the newest row of each key in its state "row".
func Table[K comparable, C, V any](changes dataflow.Keyed[K, C], name string, r Rules[C, V]) dataflow.Table[K, V] {
	return dataflow.TableOf(dataflow.Process(changes, name+"/rows", func() *rows[K, C, V] {
		return &rows[K, C, V]{rules: r, row: dataflow.NewValue[V]("row")}
	}, func(s *plan.Step) { s.Takes = nil })) // the log defines the table's order, so InOrder is no remedy
}

type rows[K comparable, C, V any] struct {
	rules  Rules[C, V]
	row    dataflow.Value[V]
	equal  func(a, b V) bool
	change C // the rules take pointers, and a local variable would be allocated for each record
}

// Open selects the comparison of rows.
func (r *rows[K, C, V]) Open(*operator.Runtime) (err error) {
	if r.equal, err = codec.EqualFor[V](); r.equal == nil {
		r.equal = func(a, b V) bool { return any(a) == any(b) }
	}
	return err
}

// Process applies a change. A change that leaves the row equal causes no update.
func (r *rows[K, C, V]) Process(c *dataflow.Context[K, dataflow.Update[K, V]], change C) error {
	before, there, err := r.row.Lookup(c)
	if err != nil {
		return err
	}
	r.change = change
	after, isPartial := r.rules.Row(&r.change)
	if after == nil {
		if !there {
			return nil // for example the tombstone after a deletion
		}
		c.Emit(dataflow.Update[K, V]{Key: c.Key(), Kind: dataflow.Deleted, Before: before})
		return r.row.Clear(c)
	}

	if isPartial {
		var stored *V
		if there {
			stored = new(before)
		}
		if err := r.rules.Complete(&r.change, stored, c.Count); err == ErrIgnore {
			return nil
		} else if err != nil {
			return operator.Permanent(err)
		}
	}

	u := dataflow.Update[K, V]{Key: c.Key(), Kind: dataflow.Changed, Before: before, After: *after}
	if !there {
		u.Kind = dataflow.Inserted
	} else if r.equal(before, *after) {
		return nil
	}

	c.Emit(u)
	return r.row.Set(c, *after)
}
