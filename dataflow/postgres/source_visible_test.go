//go:build linux

package postgres_test

import (
	"context"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/dataflow/postgres"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/pgtest"
	"github.com/flyball-stream/flyball/test/kit/pgserver"
)

// commitBehindStandby runs a transaction that the stream gets while its commit waits for an absent standby. It follows
// the remedy once the flow waits, too.
func (f *feedFlow) commitBehindStandby(statements string) {
	f.t.Helper()
	configure := func(names string) {
		pgserver.SQL(f.t, f.URL, "ALTER SYSTEM SET synchronous_standby_names = '"+names+"'", "SELECT pg_reload_conf()")
	}
	configure("absent")
	f.awaitThat("setting", func() bool { return pgserver.SQL(f.t, f.URL, "SHOW synchronous_standby_names") == "absent" })
	// The checkpointer puts the setting into effect, at the latest between two checkpoints.
	pgserver.SQL(f.t, f.URL, "CHECKPOINT", "CHECKPOINT")

	ctx, cancel := context.WithCancel(f.t.Context())
	conn, done := f.Connect(), make(chan struct{})
	var err error
	go func() {
		defer close(done)
		_, err = conn.Exec(ctx, "SET LOCAL synchronous_commit = on;"+statements)
	}()
	defer func() {
		cancel()
		<-done
	}()

	f.awaitWait("a synchronous standby")
	configure("")
	<-done
	if err != nil {
		f.t.Fatal(err)
	}
}

// The stream has a transaction before the catalog shows it, if only for a moment on a server without standbys.
func TestMigrationThatIsNotVisibleYet(t *testing.T) {
	t.Parallel()
	type row struct {
		Word string
		N    int
	}
	const query = "SELECT word, n FROM items"
	f := newFeedFlow(t, pgtest.At(t, pgserver.Start(t).URL()))
	f.Exec(`CREATE EXTENSION citext; CREATE TABLE items (id int PRIMARY KEY, word text, n int);
		INSERT INTO items VALUES (1, 'a', 1);` + strings.ReplaceAll(feedParts, "items", "parts"))
	feedTable[int, row](f, "items", postgres.FixedKeys())
	feedTable[int, feedItem](f, "parts")
	f.opts = append(f.opts, postgres.NoReviews())
	f.startConsistent()

	f.commitBehindStandby("ALTER TABLE items ALTER word TYPE citext; INSERT INTO items VALUES (2, 'b', 2)")
	f.awaitRows("items", query)

	f.commitBehindStandby(strings.ReplaceAll(newPartition, "items", "parts"))
	f.awaitRows("parts", "TABLE parts")
	if n := f.counter("suspect_tables"); n != 0 {
		t.Errorf("a new partition makes its table suspect: %s", f.troubles())
	}

	// No result may mix the new row with values from before the rewrite.
	f.commitBehindStandby("ALTER TABLE items ALTER n TYPE int USING n * 100; INSERT INTO items VALUES (3, 'c', 300)")
	f.awaitFailure("has been rewritten")
	if lines := f.lines("items"); len(lines) != 2 {
		t.Errorf("the flow has published %v", lines)
	}
}

// The first description of a table in a session may follow a rewrite, too.
func TestRewriteBeforeFirstChange(t *testing.T) {
	t.Parallel()
	f := newItemFlow(t, pgtest.New(t))
	f.opts = append(f.opts, postgres.NoReviews())
	f.startConsistent()
	f.awaitRows("items", "TABLE items")
	f.Exec("ALTER TABLE items ALTER n TYPE int USING n + 100; INSERT INTO items VALUES (3, 100)")
	f.awaitThat("reaction", func() bool { return f.hasEnded() || len(f.lines("items")) > 2 })
	if lines := f.lines("items"); len(lines) != 2 {
		t.Fatalf("the flow has published %v", lines)
	}
	f.awaitFailure("has been rewritten")
}

func (f *feedFlow) hasEnded() bool {
	select {
	case <-f.done:
		return true
	default:
		return false
	}
}
