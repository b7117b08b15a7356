//go:build linux

package databases

import (
	"fmt"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/postgres"
	"github.com/flyball-stream/flyball/dataflow/sqldb"
	"github.com/flyball-stream/flyball/test/kit/broker"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/pgserver"
)

// An adapter gives the suite for table sinks a sink and an empty database.
type adapter struct {
	*database
	named  tableVerb[named]
	titled tableVerb[titled]

	truncate string   // empties the table t
	maintain []string // rewrite the table t, and keep its rows
	// settle returns when the server can tell a new table from the existing ones. It may be nil.
	settle func()
	// downgrade gives the ledger the form of release 0.6.0.
	downgrade string
}

// A tableVerb adds the sink under test to a flow.
type tableVerb[V any] func(rows dataflow.Table[int64, V], step, table string, others choice, opts ...dataflow.Option)

// These are the rows of two releases of a flow.
type (
	named  struct{ Name string }
	titled struct{ Name, Title string }
)

// A choice is a value of Target.Others.
type choice string

const unset, keepOthers, deleteOthers choice = "Unset", "KeepOthers", "DeleteOthers"

func verbOfSQLDB[V any](db sqldb.Database) tableVerb[V] {
	return func(rows dataflow.Table[int64, V], step, table string, others choice, opts ...dataflow.Option) {
		to := db.Table(table)
		to.Others = map[choice]sqldb.OtherRows{keepOthers: sqldb.KeepOthers, deleteOthers: sqldb.DeleteOthers}[others]
		sqldb.WriteTable(rows, step, to, opts...)
	}
}

func verbOfPostgres[V any](url string) tableVerb[V] {
	return func(rows dataflow.Table[int64, V], step, table string, others choice, opts ...dataflow.Option) {
		postgres.WriteTable(rows, step, postgres.Target{
			Database: postgres.Database{URL: url}, Table: table,
			Others: map[choice]postgres.OtherRows{
				keepOthers: postgres.KeepOthers, deleteOthers: postgres.DeleteOthers,
			}[others],
		}, opts...)
	}
}

const removeNotes = "UPDATE flyball_ledger SET layout = json_remove(layout, '$.note') WHERE layout <> ''"

func adaptSQLite(t *testing.T) adapter {
	d := newSQLite(t)
	d.DSN += "?_pragma=foreign_keys(1)"
	return adapter{
		database: d, named: verbOfSQLDB[named](d.Database), titled: verbOfSQLDB[titled](d.Database),
		truncate: "DELETE FROM t", downgrade: removeNotes,
		maintain: []string{"VACUUM", "ALTER TABLE t ADD added TEXT", "ALTER TABLE t DROP added"},
	}
}

// adaptMySQL gives the sink a user with only the documented privileges.
func adaptMySQL(t *testing.T, address string) adapter {
	d := newMySQL(t, address)
	d.exec(itemsTable)
	must(t, write(t, d.Table("items"), item{})) // it creates the ledger
	user := "'" + d.name + "'@'localhost'"
	d.exec("DROP TABLE items", "DELETE FROM flyball_ledger", "CREATE USER "+user,
		"GRANT SELECT, INSERT, UPDATE, DELETE ON "+d.name+".* TO "+user)
	t.Cleanup(func() { d.exec("DROP USER " + user) })
	d.DSN = d.name + "@tcp(" + address + ")/" + d.name
	return adapter{
		database: d, named: verbOfSQLDB[named](d.Database), titled: verbOfSQLDB[titled](d.Database),
		truncate: "TRUNCATE t", downgrade: removeNotes,
		maintain: []string{"OPTIMIZE TABLE t", "ALTER TABLE t MODIFY name VARCHAR(41), MODIFY id DECIMAL(19)"},
		settle:   func() { d.exec("DO SLEEP(1.1 - MICROSECOND(NOW(6)) / 1e6)") }, // its catalog counts seconds
	}
}

func adaptPostgres(t *testing.T) adapter {
	url := pgserver.Database(t)
	config, err := pgx.ParseConfig(url)
	must(t, err)
	config.DefaultQueryExecMode = pgx.QueryExecModeExec // a migration would outdate a prepared query
	pool := stdlib.OpenDB(*config)
	t.Cleanup(func() { pool.Close() })
	return adapter{
		database: &database{t: t, pool: pool},
		named:    verbOfPostgres[named](url), titled: verbOfPostgres[titled](url),
		truncate: "TRUNCATE t", maintain: []string{"VACUUM FULL t", "ALTER TABLE t ALTER name TYPE varchar(39)"},
		downgrade: "UPDATE flyball_ledger SET flow = flow::jsonb - 'storage' WHERE step LIKE '%(target)'",
	}
}

// onEachDatabase runs a function for each kind of database, with one that makes adapters.
func onEachDatabase(t *testing.T, f func(*testing.T, func(*testing.T) adapter)) {
	t.Run("postgres", func(t *testing.T) { f(t, adaptPostgres) })
	t.Run("sqlite", func(t *testing.T) { f(t, adaptSQLite) })
	for _, kind := range servers() {
		t.Run(string(kind), func(t *testing.T) {
			address := broker.Shared(t, kind)
			f(t, func(t *testing.T) adapter { return adaptMySQL(t, address) })
		})
	}
}

// TestTableSinks runs the suite that each sink of a table must pass.
func TestTableSinks(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	tests := map[string]func(*world){
		"Backfills": testBackfills, "Unset": testUnset, "KilledBackfills": testKilledBackfills,
		"EarlyResults": testEarlyResults, "Superseded": testSuperseded, "Replaced": testReplaced,
		"ReplacedWhileIdle": testReplacedWhileIdle, "Maintenance": testMaintenance, "Restored": testRestored,
		"Reloaded": testReloaded, "SoleMaintenance": testSoleMaintenance,
		"GoingBack": testGoingBack, "EarlierLedger": testEarlierLedger, "StoppedState": testStoppedState,
		"Children": testChildren, "TwoSinks": testTwoSinks, "UniqueValues": testUniqueValues,
		"EmptyResult": testEmptyResult, "ManyDeletions": testManyDeletions,
	}
	for i := range uint64(long.Cases(1, 1, 20)) {
		tests[fmt.Sprint("Drawn", *seed+i)] = func(w *world) { testDrawn(w, *seed+i) }
	}
	onEachDatabase(t, func(t *testing.T, adapt func(*testing.T) adapter) {
		t.Parallel()
		for name, test := range tests {
			t.Run(name, func(t *testing.T) {
				if name == "KilledBackfills" || name == "ManyDeletions" && strings.Contains(t.Name(), "postgres") {
					long.Only(t) // the drawn runs kill backfills, too, and PostgreSQL stages all changes alike
				}
				t.Parallel()
				test(newWorld(t, adapt(t)))
			})
		}
	})
}
