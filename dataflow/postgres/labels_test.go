//go:build linux

package postgres_test

import (
	"testing"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/postgres"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/pgtest"
)

// The first change with a renamed label stops the flow or starts a reread, without a periodic review.
func TestRenamedLabel(t *testing.T) {
	t.Parallel()
	const rename = "ALTER TYPE level RENAME VALUE 'low' TO 'lo';"
	for name, migration := range map[string]string{
		"value":        rename + "INSERT INTO items VALUES (9, 'lo', '{}')",
		"array":        rename + "INSERT INTO items VALUES (9, 'new', '{{new, lo}}')",
		"old row":      rename + "DELETE FROM items WHERE id = 1",
		"renamed back": rename + "INSERT INTO items VALUES (9, 'lo', '{}'); ALTER TYPE level RENAME VALUE 'lo' TO 'low'",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFeedFlow(t, pgtest.New(t, `CREATE TYPE level AS ENUM ('low', 'a "b"', '', 'NULL')`,
				"CREATE TABLE items (id int PRIMARY KEY, one level NOT NULL, many level[] NOT NULL)",
				"ALTER TABLE items REPLICA IDENTITY FULL; INSERT INTO items VALUES (1, 'low', '{low}')"))
			f.opts = []dataflow.ReadOption[postgres.Event]{postgres.NoReviews()}
			feedTable[int, struct{ One, Many string }](f, "items")
			const query = "SELECT one, many FROM items"
			f.startConsistent()
			f.Exec("ALTER TYPE level ADD VALUE 'new'")
			f.Exec("INSERT INTO items VALUES (2, 'new', enum_range(NULL::level) || NULL::level), (3, '', '[0:0]={low}')")
			f.awaitRows("items", query)

			f.Exec(migration)
			f.awaitFailure("lo", "-reread")
			f.opts = append(f.opts, postgres.AutoReread())
			f.start()
			f.awaitRows("items", query)
		})
	}
}
