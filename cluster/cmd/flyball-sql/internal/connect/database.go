package connect

import (
	"cmp"

	_ "github.com/go-sql-driver/mysql" // the driver "mysql"
	_ "modernc.org/sqlite"             // the driver "sqlite"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/sql/connector"
	"github.com/flyball-stream/flyball/dataflow/sql/connector/rowformat"
	"github.com/flyball-stream/flyball/dataflow/sqldb"
)

// A driver is the connector 'mysql' or 'sqlite'.
type driver struct {
	writeOnly
	name, example string // of the driver, and of a DSN
}

// HasBags implements [connector.Keeper].
func (driver) HasBags() bool { return false }

func (d driver) targetOf(t *connector.Table) sqldb.Target {
	o := t.Options
	o.Required("dsn", d.example)
	return sqldb.Target{
		Database: sqldb.Database{Driver: d.name, DSN: o.Text("dsn")},
		Table:    cmp.Or(o.Text("table"), t.Name),
		Create:   o.OneOf("create", "table", "nothing") != "nothing",
	}
}

func (d driver) Append(rows dataflow.Stream[row], t *connector.Table, opts ...dataflow.Option) error {
	if to := d.targetOf(t); t.Options.Err() == nil {
		sqldb.Dynamic[row](rowformat.Cells(t)).Write(rows, t.Step, to, sinkOptions[dataflow.Option](t, opts)...)
	}
	return t.Options.Err()
}

func (d driver) Upsert(rows dataflow.Table[row, row], t *connector.Table, opts ...dataflow.Option) error {
	to := d.targetOf(t)
	to.Others = map[string]sqldb.OtherRows{
		"delete": sqldb.DeleteOthers, "keep": sqldb.KeepOthers,
	}[t.Options.OneOf("others", "delete", "keep")]
	if t.Options.Err() == nil {
		sqldb.Dynamic[row](rowformat.Cells(t)).WriteTable(rows, t.Step, to, sinkOptions[dataflow.Option](t, opts)...)
	}
	return t.Options.Err()
}
