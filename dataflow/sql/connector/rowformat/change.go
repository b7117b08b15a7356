package rowformat

import (
	"errors"
	"iter"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/internal/changes"
	"github.com/flyball-stream/flyball/dataflow/internal/process"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/sql/connector"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// A Change sets or deletes the row of a key.
type Change struct {
	Key    connector.Row
	Row    connector.Row // empty for a deletion
	OldKey connector.Row // empty unless the row had another key
	Millis int64         // the event time of a deletion, since 1970; 0 if it has none
}

// ChangeOptions is [connector.ReadOptions] for changes.
func ChangeOptions(t *connector.Table) []dataflow.ReadOption[Change] {
	opts := connector.ReadOptions(t, func(c Change) row.Row { return c.Row })
	if t.EventTime == nil {
		return opts
	}
	return append(opts, dataflow.EventTime(func(c Change) (at time.Time) {
		if c.Row != "" {
			at = t.EventTime(c.Row)
		} else if c.Millis != 0 {
			at = time.UnixMilli(c.Millis)
		}
		return at
	}, t.Disorder))
}

// Store adds the steps that keep the rows of a table.
func Store(s dataflow.Stream[Change], t *connector.Table) connector.Source {
	s = dataflow.FlatMap(s, t.Step+"/moves", func(c Change) iter.Seq[Change] {
		return func(yield func(Change) bool) {
			if c.OldKey == "" || yield(Change{Key: c.OldKey}) {
				yield(c)
			}
		}
	})
	keyed := dataflow.KeyBy(s, t.Step+"/key", func(c Change) row.Row { return c.Key })
	if t.EventTime != nil {
		rowOf := func(c Change) (row.Row, bool) { return c.Row, c.Row != "" }
		return connector.Source{Table: new(dataflow.Upsert(keyed, t.Step+"/rows", rowOf, t.Stored...))}
	}
	table := changes.Table(s.Graph(), keyed, t.Step, changes.Rules[Change, row.Row]{
		Row: func(c *Change) (*row.Row, bool) {
			if c.Row == "" {
				return nil, false
			}
			return &c.Row, isPartial(c.Row)
		},
		Complete: func(c *Change, stored *row.Row, _ func(string, int, string)) error {
			if stored == nil {
				return errPartial
			}
			c.Row = complete(c.Row, *stored)
			return nil
		},
	})
	steps := process.BuilderOf(s.Graph()).Steps()
	adjustRows(t)(steps[len(steps)-1])
	return connector.Source{Table: &table}
}

func adjustRows(t *connector.Table) dataflow.Option {
	return func(s *plan.Step) {
		for _, o := range t.Stored {
			o(s)
		}
	}
}

// unchanged stands for a large value that a database has not logged. It is no value of SQL, and is never stored.
var unchanged = row.Value{Kind: row.Bool, N: 2}

var errPartial = errors.New("the change leaves out a large value, and the earlier one is not known; have the " +
	"database log whole rows (REPLICA IDENTITY FULL)")

func isPartial(r row.Row) bool {
	var v row.Value
	for r != "" && v != unchanged {
		v, r = r.Next()
	}
	return v == unchanged
}

func complete[R ~string](partial, stored R) R {
	values := row.Row(partial).Values()
	for i, v := range row.Row(stored).Values() {
		if values[i] == unchanged {
			values[i] = v
		}
	}
	return R(row.Of(values...))
}
