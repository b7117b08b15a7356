//go:build linux

package sinktest

import (
	"fmt"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/postgres"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/pgtest"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// audit records the keys up to 6 that a table has at the end of each transaction that adds or deletes one.
func audit(db pgtest.DB, table string) {
	db.Exec(fmt.Sprintf(`CREATE TABLE audit (xid bigint PRIMARY KEY, keys text);
		CREATE FUNCTION audit() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN
			DELETE FROM audit WHERE xid = txid_current();
			INSERT INTO audit SELECT txid_current(), string_agg(id::text, '' ORDER BY id) FROM %s WHERE id <= 6;
			RETURN NULL; END$$;
		CREATE TRIGGER audit AFTER INSERT OR DELETE ON %[1]s EXECUTE FUNCTION audit()`, table))
}

const audited = "SELECT string_agg(keys, ' ' ORDER BY xid) FROM (SELECT keys, min(xid) xid FROM audit GROUP BY 1) a"

// TestKillAtEndOfFill kills a run whose only checkpoint has a whole fill, which replaces the keys 135 by 1245. Whatever
// the next run does, each transaction must leave the rows of one release.
func TestKillAtEndOfFill(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		isNew  bool
		before string      // the fill
		after  func(*team) // the kill
		want   string
	}{
		"same flow":    {want: "1245"},
		"new sink":     {isNew: true, before: "INSERT INTO copy VALUES (1), (3), (5)", want: "1245"},
		"other column": {before: "ALTER TABLE copy DROP name, ADD name text", want: "1245"},
		"renamed sink": {after: func(m *team) { m.isRenamed = true }, want: "1245"},
		"other flow":   {after: func(m *team) { m.multiple = 5 }, want: "1245 12346"},
		"other target": {
			before: "CREATE TABLE other (LIKE items INCLUDING ALL)",
			after:  func(m *team) { m.to.Table = "other" }, want: "NULL",
		},
		"refused row": {
			before: "ALTER TABLE copy ADD CHECK (id <> 4)",
			after:  func(m *team) { m.multiple = 4 }, want: "12356",
		},
		"refused deletion": {
			before: "CREATE TABLE child (id bigint REFERENCES copy); INSERT INTO child VALUES (3)",
			after:  func(m *team) { m.multiple = 4 }, want: "12356",
		},
	} {
		t.Run(name, func(t *testing.T) {
			if name == "other column" || name == "renamed sink" || name == "refused deletion" {
				long.Only(t)
			}
			t.Parallel()
			m := newTeam(t)
			m.to.Others = postgres.DeleteOthers
			if c.isNew {
				m.start().await("the rows", func() bool {
					return m.Value("SELECT count(*) FROM log") == fmt.Sprint(*fillRows)
				})
				m.to.Table = "copy"
			} else {
				m.to.Table = "copy"
				m.start()
				m.awaitEqual()
			}
			m.stop()
			m.Exec(c.before)
			audit(m.DB, "copy")

			interval := m.cfg.CheckpointInterval
			m.multiple, m.cfg.CheckpointInterval = 3, time.Hour
			m.killBeforeCommit()
			wantRows(t, m.DB, audited, "NULL")
			m.cfg.CheckpointInterval = interval
			if c.after != nil {
				c.after(m)
			}
			m.start()
			m.awaitEqual()
			m.stop()
			wantRows(t, m.DB, audited, c.want)
		})
	}
}

// TestSupersededParents changes a flow whose first checkpoint is not committed. Its appended rows refer to those of its
// table, which must therefore be written.
func TestSupersededParents(t *testing.T) {
	t.Parallel()
	for _, isPinned := range []bool{false, true} {
		db := pgtest.New(t, `CREATE TABLE t (id bigint PRIMARY KEY, n bigint); INSERT INTO t VALUES (6);
			CREATE TABLE child (id bigint REFERENCES t CONSTRAINT stop CHECK (id = 6))`)
		audit(db, "t")
		to, cfg := target(db, "t"), actors.Config{Dir: t.TempDir(), CheckpointInterval: time.Hour}
		to.Others = postgres.DeleteOthers
		release := func(version int) func(*dataflow.Graph) {
			return func(g *dataflow.Graph) {
				ones := gen.Records(g, "in", -1, func(int64) int64 { return 1 }, gen.Rate[int64](200))
				rows := dataflow.Upsert(dataflow.KeyBy(ones, "key", func(i int64) int64 { return i }), "rows",
					func(i int64) (int64, bool) { return i, true })
				postgres.WriteTable(rows, "out", to, dataflow.Version(version), dataflow.OnRefused(dataflow.Drop))
				postgres.Write(ones, "child", target(db, "child"))
			}
		}
		j := start(t, cfg, release(1))
		j.await("a record", func() bool { s := j.Stats(); return s.Total().Read > 0 })
		j.stop()
		wantPermanent(t, j.wait(), `"stop"`)

		db.Exec("ALTER TABLE child DROP CONSTRAINT stop")
		want := "1"
		if isPinned { // the old row cannot go
			db.Exec("INSERT INTO child VALUES (6)")
			want = "16"
		}
		runUntil(t, db, cfg, release(2), "SELECT min(id) = 1 FROM child")
		wantRows(t, db, audited, want)
	}
}
