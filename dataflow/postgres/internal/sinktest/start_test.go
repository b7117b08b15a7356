//go:build linux

package sinktest

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/postgres"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/pgtest"
	"github.com/flyball-stream/flyball/dataflow/secret"
)

// unprivileged returns the database for a new user without privileges.
func unprivileged(t *testing.T, db pgtest.DB) postgres.Database {
	file := filepath.Join(t.TempDir(), "password")
	must(t, os.WriteFile(file, []byte(pgtest.Password), 0o600))
	_, url := db.User()
	return postgres.Database{URL: url, Password: secret.Ref("@" + file)}
}

// TestRemedies runs the statements in the errors until a user without privileges can write.
func TestRemedies(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t, `CREATE SCHEMA "Shop"; CREATE TABLE "Shop".t (id int, name text, n serial, more int NOT NULL);
		ALTER TABLE "Shop".t ENABLE ROW LEVEL SECURITY;
		DO $$BEGIN EXECUTE format('REVOKE TEMPORARY ON DATABASE %I FROM PUBLIC', current_database()); END$$`)
	to := postgres.Target{Database: unprivileged(t, db), Table: `"Shop".t`, Key: "id"}
	for _, want := range []string{
		"GRANT USAGE ON SCHEMA", "DROP NOT NULL", "CREATE UNIQUE INDEX", "GRANT SELECT, INSERT, UPDATE, DELETE",
	} {
		err := upsert(t, to, set(1, item{1, "a"}))
		wantPermanent(t, err, want)
		mend(t, db, err)
	}
	must(t, upsert(t, to, set(1, item{1, "a"})))

	to = postgres.Target{Database: unprivileged(t, db), Table: to.Table}
	for range 2 {
		mend(t, db, insert(t, to, item{2, "b"}))
	}
	must(t, insert(t, to, item{2, "b"}))
	wantRows(t, db, `SELECT id, name FROM "Shop".t ORDER BY id`, "1|a", "2|b")

	to.Database.Password = ""
	wantPermanent(t, insert(t, to, item{}), "password authentication failed")
}

func TestUnfitTables(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	for definition, want := range map[string]string{
		"TABLE other ()":                                                               "does not exist",
		"VIEW t AS SELECT 1 id, '' AS name":                                            "no primary key",
		"TABLE t (id int, name text)":                                                  "ADD PRIMARY KEY",
		"TABLE t (id int PRIMARY KEY, nm text)":                                        "item.Name matches none",
		"TABLE t (id date PRIMARY KEY, name text)":                                     "does not suit column id",
		"TABLE t (id int PRIMARY KEY DEFERRABLE, name text)":                           "is deferrable",
		"TABLE t (id int PRIMARY KEY, name text GENERATED ALWAYS AS ('a') STORED)":     "is generated",
		"TABLE t (id int PRIMARY KEY, name int GENERATED ALWAYS AS IDENTITY)":          "only be updated to DEFAULT",
		"TABLE t (id int, name text); CREATE UNIQUE INDEX ON t (id) WHERE name <> 'a'": "no primary key",
	} {
		db.Exec("DROP SCHEMA public CASCADE; CREATE SCHEMA public; CREATE " + definition)
		wantPermanent(t, upsert(t, target(db, "t"), set(1, item{1, "a"})), want)
	}
}

func TestMistakes(t *testing.T) {
	numbers := func(g *dataflow.Graph) dataflow.Stream[int64] { return gen.Sequence(g, "in", 1) }
	for want, build := range map[string]func(*dataflow.Graph){
		"table is empty": func(g *dataflow.Graph) { postgres.Write(numbers(g), "out", postgres.Target{}) },
		"only appends":   func(g *dataflow.Graph) { postgres.Write(numbers(g), "out", postgres.Target{Key: "id"}) },
		"has a password": func(g *dataflow.Graph) {
			db := postgres.Database{URL: "password=x"}
			postgres.Write(numbers(g), "out", postgres.Target{Database: db, Table: "t"})
		},
		"mix up the updates": func(g *dataflow.Graph) {
			postgres.WriteTable(tableOf(g, "in", set(1, "")), "out", postgres.Target{Table: "t"},
				dataflow.Parallelism(3))
		},
	} {
		f := graphOf(build)
		if _, err := f.Build(f.Params()); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}

// TestTableChanges changes the target while the flow runs. No change may make it drop records.
func TestTableChanges(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t, "CREATE TABLE t (id int PRIMARY KEY, name text)")
	cfg := actors.Config{Dir: t.TempDir(), CheckpointInterval: 20 * time.Millisecond}
	build := func(g *dataflow.Graph) {
		type update = dataflow.Update[int64, item]
		updates := gen.Records(g, "in", -1, func(i int64) update { return set(i, item{i, "a"}) },
			gen.Rate[update](200), gen.Splits[update](1))
		postgres.WriteTable(dataflow.TableOf(updates), "out", target(db, "t"), dataflow.OnRefused(dataflow.Drop))
	}
	j := start(t, cfg, build)
	writes := func() {
		before := db.Value("SELECT count(*) FROM t")
		j.await("a commit", func() bool { return db.Value("SELECT count(*) FROM t") != before })
	}
	writes()
	db.Exec("ALTER TABLE t ALTER id TYPE bigint, ALTER name TYPE varchar(9), ADD more int")
	writes()
	migration, err := db.Connect().Begin(t.Context())
	must(t, err)
	_, err = migration.Exec(t.Context(), `ALTER TABLE t ADD need int NOT NULL DEFAULT 0;
		ALTER TABLE t ALTER need DROP DEFAULT`)
	must(t, err)
	lock := fmt.Sprint("a lock of process ", migration.Conn().PgConn().PID())
	j.await(lock, func() bool { return strings.Contains(j.why(), lock) })
	must(t, migration.Commit(t.Context()))
	mend(t, db, j.wait())

	j = start(t, cfg, build)
	writes()
	j.stop()
	must(t, j.wait())
	wantRows(t, db, "SELECT count(*) = max(id) + 1 FROM t", "t")
}

// TestMigration changes the table between two runs. The last checkpoint has rows for the old one, which are committed.
func TestMigration(t *testing.T) {
	t.Parallel()
	db, cfg := pgtest.New(t, itemsTable), actors.Config{Dir: t.TempDir(), CheckpointInterval: -1}
	must(t, start(t, cfg, func(g *dataflow.Graph) {
		postgres.Write(gen.Records(g, "in", 1, func(i int64) item { return item{i, "a"} }), "out", target(db, "t"))
	}).wait())
	for _, c := range []struct{ change, table string }{{"DROP name", "t"}, {"RENAME TO u", "u"}} {
		db.Exec("ALTER TABLE t " + c.change)
		must(t, start(t, cfg, func(g *dataflow.Graph) {
			postgres.Write(gen.Sequence(g, "in", 1), "out", target(db, c.table))
		}).wait())
	}
	wantRows(t, db, "TABLE u", "0")
}

// TestTransactionTimeout checks that a commit is free of a limit that a large one would meet each time.
func TestTransactionTimeout(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t, `CREATE TABLE t (n int, timeout text DEFAULT current_setting('transaction_timeout'));
		DO $$BEGIN EXECUTE format('ALTER DATABASE %I SET transaction_timeout = 900000', current_database()); END$$`)
	must(t, insert(t, target(db, "t"), 1))
	wantRows(t, db, "TABLE t", "1|0")
}
