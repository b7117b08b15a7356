//go:build linux

package sinktest

import (
	"fmt"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/postgres"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/pgtest"
	"github.com/flyball-stream/flyball/test/kit/lossy"
)

// A lossTest writes the lines of a file to table t, whose database loses commits.
type lossTest struct {
	t     *testing.T
	db    pgtest.DB
	cfg   actors.Config
	path  string
	build func(*dataflow.Graph)
}

func newLossTest(t *testing.T, table string, write func(dataflow.Stream[item], postgres.Target)) *lossTest {
	t.Parallel()
	x := &lossTest{t: t, db: pgtest.New(t, table), path: filepath.Join(t.TempDir(), "in.csv")}
	x.cfg = actors.Config{Dir: t.TempDir(), CheckpointInterval: time.Hour, CommitGap: time.Millisecond, Retain: 1}
	x.build = func(g *dataflow.Graph) { write(file.ReadCSV(g, "in", x.path, file.Follow[item]()), target(x.db, "t")) }
	x.add("id,name")
	return x
}

func (x *lossTest) add(line string) {
	f, err := os.OpenFile(x.path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	must(x.t, err)
	defer f.Close()
	_, err = fmt.Fprintln(f, line)
	must(x.t, err)
}

// write adds a line, and waits until the table has some names.
func (x *lossTest) write(j *job, line, want string) *job {
	x.t.Helper()
	x.add(line)
	return j.awaitValue(x.db, "SELECT string_agg(name, '' ORDER BY name) FROM t", want)
}

// backUp copies the table and the ledger, and returns the function that restores them.
func (x *lossTest) backUp() (restore func()) {
	x.db.Exec("CREATE TABLE old_t AS TABLE t; CREATE TABLE old_ledger AS TABLE flyball_ledger")
	return func() {
		x.db.Exec(`DELETE FROM t; INSERT INTO t TABLE old_t;
			DELETE FROM flyball_ledger; INSERT INTO flyball_ledger TABLE old_ledger`)
	}
}

func (x *lossTest) start() *job { return start(x.t, x.cfg, x.build) }

// follow starts the flow with a remedy.
func (x *lossTest) follow(err error, purpose string) *job {
	x.t.Helper()
	cfg := x.cfg
	cfg.From, cfg.Consent = lossy.Remedy(x.t, err, purpose)
	return start(x.t, cfg, x.build)
}

// refuseReturn returns the error of a start with the number of a remedy, once that has been followed.
func (x *lossTest) refuseReturn(remedy error) error { return x.follow(remedy, lossy.Rewrite).wait() }

func TestLostAppends(t *testing.T) {
	x := newLossTest(t, itemsTable, func(s dataflow.Stream[item], to postgres.Target) {
		postgres.Write(s, "out", to)
	})
	j := x.write(x.write(x.start(), "1,a", "a"), "2,b", "ab")
	restore := x.backUp()
	x.write(j, "3,c", "abc")
	restore()
	x.add("4,d")
	lost := j.wait()
	wantPermanent(t, lost, "has lost commits in a failover")
	x.write(x.follow(lost, lossy.Rewrite), "5,e", "abcde").end()

	x.write(x.follow(x.refuseReturn(lost), lossy.Accept), "6,f", "abccddeef").end()

	restore()
	x.write(x.follow(x.start().wait(), lossy.Skip), "7,g", "abg").end()
	x.write(x.start(), "8,h", "abgh").end()
}

// TestLostUpdates has no choice in Others, and follows each remedy that needs none.
func TestLostUpdates(t *testing.T) {
	const table = "CREATE TABLE t (id bigint PRIMARY KEY, name text)"
	x := newLossTest(t, table, func(s dataflow.Stream[item], to postgres.Target) {
		byID := dataflow.KeyBy(s, "key", func(i item) int64 { return i.ID })
		rows := dataflow.Upsert(byID, "rows", func(i item) (item, bool) { return i, i.Name != "" })
		postgres.WriteTable(rows, "out", to)
	})
	j := x.write(x.write(x.start(), "1,a", "a"), "2,b", "ab")
	restore := x.backUp()
	x.write(j, "1,", "b")
	restore()
	x.add("3,c")
	lost := j.wait()
	wantPermanent(t, lost, "postgres.DeleteOthers")
	x.write(x.follow(lost, lossy.Rewrite), "4,d", "bcd").end()

	x.write(x.follow(x.refuseReturn(lost), lossy.Accept), "5,e", "bcde").end()

	restore()
	x.write(x.follow(x.start().wait(), lossy.Skip), "6,f", "abcdef").end()
}

// writeMany writes as many large rows as the ID of an item says.
func writeMany(s dataflow.Stream[item], to postgres.Target) {
	postgres.Write(dataflow.FlatMap(s, "many", func(i item) iter.Seq[item] {
		return slices.Values(slices.Repeat([]item{{i.ID, strings.Repeat(i.Name, 10_000)}}, int(i.ID)))
	}), "out", to)
}

// TestLostCommitKeepsSpill lets a trigger take back one transaction, for which the sink gets no error.
func TestLostCommitKeepsSpill(t *testing.T) {
	x := newLossTest(t, itemsTable, writeMany)
	x.add("1,a")
	j := x.start().awaitValue(x.db, "SELECT count(*) FROM t", "1")
	x.db.Exec(`CREATE SEQUENCE commits;
		CREATE FUNCTION lose() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER AS $$ BEGIN
			IF nextval('commits') = 1 THEN
				DELETE FROM t WHERE id > 1;
				UPDATE flyball_ledger SET checkpoint = OLD.checkpoint WHERE step = OLD.step;
			END IF;
			RETURN NULL;
		END $$;
		CREATE CONSTRAINT TRIGGER lose AFTER UPDATE ON flyball_ledger INITIALLY DEFERRED
		FOR EACH ROW WHEN (NEW.checkpoint > OLD.checkpoint) EXECUTE FUNCTION lose()`)
	x.add("1000,b")
	j.awaitValue(x.db, "SELECT count(*) || ' ' || (SELECT last_value FROM commits) FROM t", "1001 2").end()
}

// TestLostSpill loses the spilled pieces of a checkpoint while its commit waits.
func TestLostSpill(t *testing.T) {
	for purpose, want := range map[string]string{lossy.Rewrite: "1002", lossy.Skip: "2"} {
		t.Run(want, func(t *testing.T) {
			x := newLossTest(t, itemsTable, writeMany)
			x.add("1,a")
			j, holder := x.start().awaitValue(x.db, "SELECT count(*) FROM t", "1"), x.db.Connect()
			_, err := holder.Exec(t.Context(), "BEGIN; LOCK t IN SHARE MODE")
			must(t, err)
			x.add("1000,b")
			j.awaitValue(x.db, "SELECT count(*) FROM pg_locks WHERE relation = 't'::regclass AND NOT granted", "1")
			_, err = holder.Exec(t.Context(), "DELETE FROM flyball_spill; COMMIT")
			must(t, err)

			j = x.follow(j.wait(), purpose)
			x.add("1,c")
			j.awaitValue(x.db, "SELECT count(*) FROM t WHERE name LIKE 'c%'", "1")
			wantRows(t, x.db, "SELECT count(*) FROM t", want)
		})
	}
}
