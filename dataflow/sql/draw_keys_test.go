package sql_test

import (
	"fmt"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/sql/connector"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// These forms have keys, or nearly so.
func init() {
	grammar["updating"] = append(grammar["updating"],
		"SELECT @.id a, ^.b, @.n, ^.s FROM t1 @ <kind> JOIN <from> ^ ON <on>",
		"SELECT ^.a, @.id b, ^.n, ^.s FROM <from> ^ <kind> JOIN t2 @ ON @.id = <int ^ @>",
	)
}

// drawnSinkOf is sinkOf for the nth drawn query. Every other one goes to a keeper.
func drawnSinkOf(n int, name, query string) string {
	if n%2 == 0 {
		return sinkOf(name, query)
	}
	return fmt.Sprintf("CREATE TABLE %s WITH (connector = 'keeper') AS %s;\n", name, query)
}

// A keeper is a world whose sinks get derived keys, or are bags.
type keeper struct{ *world }

func (keeper) HasBags() bool { return true }

func (k keeper) Upsert(rows dataflow.Table[row.Row, row.Row], t *connector.Table, opts ...dataflow.Option) error {
	if !t.IsBag {
		return k.world.Upsert(rows, t, opts...)
	}
	k.tables[t.Name] = t
	dataflow.Write(dataflow.Map(rows.Updates(), t.Step+"/record", func(u dataflow.Update[row.Row, row.Row]) (r record) {
		for sign, counted := range map[int64]row.Row{-1: u.Before, 1: u.After} {
			if values, n := counted.Values(), len(t.Columns); counted != "" {
				r = record{row.Of(values[:n]...), r.Weight + sign*values[n].N}
			}
		}
		return r
	}), t.Step, &writer{w: k.world, table: t.Name}, opts...)
	return nil
}
