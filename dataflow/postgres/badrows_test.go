//go:build linux

package postgres_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/dataflow/postgres"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/pgtest"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/position"
)

// A NULL for an int holds the copy back, and each way to be rid of it releases the copy.
func TestBadRowsHoldResults(t *testing.T) {
	t.Parallel()
	f := newFeedFlow(t, pgtest.New(t, `CREATE TABLE items (id int PRIMARY KEY, n int, note text DEFAULT '');
		ALTER TABLE items ALTER note SET STORAGE EXTERNAL;
		CREATE TABLE copy (LIKE items INCLUDING ALL);
		INSERT INTO items VALUES (1, NULL), (2, 0)`))
	f.tables = append(f.tables, func(feed *postgres.Feed) {
		type row struct {
			N    int
			Note string
		}
		postgres.WriteTable(postgres.ReadTable[int, row](feed, "items", "items", postgres.FixedKeys()), "copy",
			postgres.Target{Database: f.from, Table: "copy", Others: postgres.DeleteOthers})
	})
	rows := func(table string) string {
		return f.Value("SELECT coalesce(string_agg(concat_ws(' ', id, n, length(note)), ',' ORDER BY id), '') FROM " + table)
	}
	published := rows("copy")
	awaitHold := func(count int64, example string) {
		t.Helper()
		f.awaitThat(fmt.Sprint(count, " bad rows"), func() bool {
			holds := f.job.Stats().Holds
			return len(holds) == 1 && holds[0].BadRows == count && strings.Contains(holds[0].Example, example)
		})
		if got := rows("copy"); got != published {
			t.Fatalf("while a row is bad, the copy has gone from %s to %s", published, got)
		}
	}
	awaitCopy := func() {
		t.Helper()
		published = rows("items")
		f.awaitThat("equal copy", func() bool { return rows("copy") == published && len(f.job.Stats().Holds) == 0 })
	}

	f.start()
	awaitHold(1, "key (1)")
	f.Exec("UPDATE items SET n = 1")
	awaitCopy()

	f.Exec("UPDATE items SET n = NULL; INSERT INTO items VALUES (3, 3)")
	awaitHold(2, "NULL")
	f.Exec("DELETE FROM items WHERE id = 1")
	awaitHold(1, "key (2)")
	f.crash()
	f.start()
	awaitHold(1, "key (2)")
	f.Exec("TRUNCATE items; INSERT INTO items VALUES (4, 4)")
	awaitCopy()

	f.Exec("UPDATE items SET n = NULL, note = repeat('x', 10000)")
	awaitHold(1, "key (4)")
	f.Exec("UPDATE items SET n = 5") // the change lacks the note
	awaitCopy()

	f.Exec(fmt.Sprintf("INSERT INTO items SELECT generate_series(10, 10 + %d)", position.MaxBadRows))
	f.awaitFailure("other rows do not fit", "-reread items")
	f.Exec("DELETE FROM items WHERE id > 10; UPDATE items SET n = 6")
	f.config.Reread = []string{"items"}
	f.start()
	awaitCopy()
}

// TestBadChange follows the remedy for a change that no correction of its row can undo.
func TestBadChange(t *testing.T) {
	t.Parallel()
	f := newFeedFlow(t, pgtest.New(t, "CREATE TABLE items (id int PRIMARY KEY, n int)"))
	feedChanges[int, struct{ N int }](f, "items", nil)
	f.startConsistent()
	f.Exec("INSERT INTO items VALUES (1, NULL); UPDATE items SET n = 1")
	f.awaitFailure("the flow must accept or skip it")

	f.tables = nil
	feedChanges[int, struct{ N *int }](f, "items", nil)
	f.start()
	f.awaitThat("both changes", func() bool { return f.count("items", "insert") == 1 && f.count("items", "update") == 1 })
}
