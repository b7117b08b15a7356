//go:build linux

package sinktest

import (
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/postgres"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/pgtest"
	"github.com/flyball-stream/flyball/test/kit/pgserver"
)

// TestLockHolderAwaitsStandby lets the sink wait for a migration whose commit waits for an absent standby. The cause is
// that standby, and the test follows its remedy.
func TestLockHolderAwaitsStandby(t *testing.T) {
	t.Parallel()
	db := pgtest.At(t, pgserver.Start(t).URL())
	db.Exec("CREATE TABLE t (id int PRIMARY KEY, name text)")
	j := start(t, actors.Config{Dir: t.TempDir(), CheckpointInterval: 20 * time.Millisecond}, func(g *dataflow.Graph) {
		items := gen.Records(g, "in", -1, func(i int64) item { return item{i, "a"} }, gen.Rate[item](200))
		postgres.Write(items, "out", target(db, "t"))
	})
	writes := func() {
		before := db.Value("SELECT count(*) FROM t")
		j.await("a commit", func() bool { return db.Value("SELECT count(*) FROM t") != before })
	}
	awaitCause := func(cause string) { j.await(cause, func() bool { return strings.Contains(j.why(), cause) }) }
	setStandbys := func(names string) {
		// The checkpointer puts the setting into effect, at the latest between two checkpoints.
		pgserver.SQL(t, db.URL, "ALTER SYSTEM SET synchronous_standby_names = '"+names+"'", "SELECT pg_reload_conf()",
			"CHECKPOINT", "CHECKPOINT")
	}
	writes()

	migration, err := db.Connect().Begin(t.Context())
	must(t, err)
	_, err = migration.Exec(t.Context(), "SET LOCAL synchronous_commit = on; ALTER TABLE t ADD more int")
	must(t, err)
	awaitCause("a lock of process")

	setStandbys("absent")
	committed := make(chan error, 1)
	go func() { committed <- migration.Commit(t.Context()) }()
	awaitCause("a synchronous standby")

	setStandbys("")
	must(t, <-committed)
	writes()
	j.stop()
	must(t, j.wait())
}
