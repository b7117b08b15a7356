//go:build linux

package databases

import (
	"bytes"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/sqldb"
	"github.com/flyball-stream/flyball/test/kit/broker"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/lossy"
	"github.com/flyball-stream/flyball/test/kit/proxy"
)

const (
	itemsTable = "CREATE TABLE items (id BIGINT, name VARCHAR(9))"
	keptTable  = "CREATE TABLE kept (id BIGINT PRIMARY KEY, name VARCHAR(9))"
	allItems   = "SELECT * FROM items"
	allKept    = "SELECT * FROM kept"
)

func appending(in *feed[item], db sqldb.Database) func(*dataflow.Graph) {
	return func(g *dataflow.Graph) { sqldb.Write(in.read(g), "out", db.Table("items")) }
}

func keeping(in *feed[change[int, string]], to sqldb.Target, opts ...dataflow.Option) func(*dataflow.Graph) {
	return func(g *dataflow.Graph) { sqldb.WriteTable(tableOf(in.read(g)), "out", to, opts...) }
}

func (d *database) committed() uint64 {
	text, err := d.rows("SELECT checkpoint FROM flyball_ledger")
	must(d.t, err)
	n, err := strconv.ParseUint(text, 10, 64)
	must(d.t, err)
	return n
}

// backUp copies a table and the ledger, and returns the function that restores them.
func (d *database) backUp(table string) (restore func()) {
	d.exec("CREATE TABLE copy1 AS SELECT * FROM "+table, "CREATE TABLE copy2 AS SELECT * FROM flyball_ledger")
	return func() {
		d.transact("DELETE FROM flyball_ledger", "INSERT INTO flyball_ledger SELECT * FROM copy2",
			"DELETE FROM "+table, "INSERT INTO "+table+" SELECT * FROM copy1")
	}
}

// following returns a configuration with the remedy that an error offers for a purpose.
func following(t *testing.T, cfg actors.Config, err error, purpose string) actors.Config {
	t.Helper()
	cfg.From, cfg.Consent = lossy.Remedy(t, err, purpose)
	return cfg
}

func testRewind(t *testing.T, d *database) {
	d.exec(itemsTable)
	in, cfg := &feed[item]{records: []item{{1, "a"}}}, newState(t)
	j := start(t, cfg, appending(in, d.Database)).await(d, allItems, "1|a")
	cfg.From = d.committed()
	in.add(item{2, "b"})
	j.await(d, allItems, "1|a 2|b").stop()

	cfg = following(t, cfg, start(t, cfg, appending(in, d.Database)).wait(), lossy.Accept)
	start(t, cfg, appending(in, d.Database)).await(d, allItems, "1|a 2|b 2|b")
	d.want("SELECT count(*) FROM flyball_ledger", "1")
}

func testRestore(t *testing.T, d *database) {
	d.exec(itemsTable)
	in, cfg := &feed[item]{records: []item{{1, "a"}}}, newState(t)
	cfg.CheckpointInterval, cfg.CommitGap, cfg.Retain = time.Hour, time.Millisecond, 1
	flow := appending(in, d.Database)
	j := start(t, cfg, flow).await(d, allItems, "1|a")
	restore := d.backUp("items")
	in.add(item{2, "b"})
	j.await(d, allItems, "1|a 2|b")
	restore()
	in.add(item{3, "c"})
	back := following(t, cfg, j.wait(), lossy.Rewrite)
	wantError(t, start(t, cfg, flow).wait(), "restored from a backup")

	j = start(t, back, flow).await(d, allItems, "1|a 2|b 3|c")
	in.add(item{4, "d"})
	j.await(d, allItems, "1|a 2|b 3|c 4|d").stop()

	restore()
	skipping := following(t, cfg, start(t, cfg, flow).wait(), lossy.Skip)
	in.add(item{5, "e"})
	start(t, skipping, flow).await(d, "SELECT * FROM items WHERE id <> 4", "1|a 5|e").stop()
	in.add(item{6, "f"})
	start(t, cfg, flow).await(d, "SELECT * FROM items WHERE id <> 4", "1|a 5|e 6|f")
}

// testIdleRestore restores the database under a job that has nothing more to write.
func testIdleRestore(t *testing.T, d *database) {
	d.exec(itemsTable)
	in, cfg := &feed[item]{records: []item{{1, "a"}}}, newState(t)
	cfg.CheckpointInterval, cfg.CommitGap = time.Hour, time.Millisecond
	flow := appending(in, d.Database)
	j := start(t, cfg, flow).await(d, allItems, "1|a")
	restore := d.backUp("items")
	in.add(item{2, "b"})
	j.await(d, allItems, "1|a 2|b")
	restore()
	j.await(d, allItems, "1|a 2|b") // the state has the output of its last commit

	in.add(item{3, "c"})
	j.await(d, allItems, "1|a 2|b 3|c")
	restore()
	start(t, following(t, cfg, j.wait(), lossy.Rewrite), flow).await(d, allItems, "1|a 2|b 3|c")
}

// testUndecided restores a table without a choice for its other rows, and follows each remedy that needs none.
func testUndecided(t *testing.T, d *database) {
	d.exec(keptTable)
	in, cfg := new(feed[change[int, string]]), newState(t)
	flow := keeping(in, d.Table("kept"))
	in.add(set(1, "a"))
	j := start(t, cfg, flow).await(d, allKept, "1|a")
	restore := d.backUp("kept")
	in.add(del[string](1), set(2, "b"))
	j.await(d, allKept, "2|b").stop()

	restore()
	back := following(t, cfg, start(t, cfg, flow).wait(), lossy.Rewrite)
	start(t, back, flow).await(d, allKept, "2|b").stop()

	in.add(set(3, "c"))
	back = following(t, cfg, start(t, back, flow).wait(), lossy.Accept)
	start(t, back, flow).await(d, allKept, "2|b 3|c").stop()

	restore()
	start(t, following(t, cfg, start(t, cfg, flow).wait(), lossy.Skip), flow).await(d, allKept, "1|a 2|b 3|c")
}

func testDropped(t *testing.T, d *database) {
	in, cfg := new(feed[change[int, string]]), newState(t)
	to := sqldb.Target{Database: d.Database, Table: "kept", Others: sqldb.DeleteOthers, Create: true}
	in.add(set(1, "a"))
	j := start(t, cfg, keeping(in, to)).await(d, allKept, "1|a")
	in.add(set(2, "b"))
	j.await(d, allKept, "1|a 2|b").stop()
	d.exec("DROP TABLE kept")
	j = start(t, cfg, keeping(in, to)).await(d, allKept, "1|a 2|b")
	d.exec("DROP TABLE kept") // while the flow runs
	in.add(set(3, "c"))
	j.await(d, allKept, "1|a 2|b 3|c")
}

// testDroppedInCheck drops a table after the sink has read its columns, and before it reads its indexes.
func testDroppedInCheck(t *testing.T, d *database) {
	d.exec(keptTable)
	var isDropped atomic.Bool
	p := proxy.Intercept(t, d.address, func(client, server net.Conn) {
		for buffer := make([]byte, 1<<16); ; {
			n, err := client.Read(buffer)
			if bytes.Contains(buffer[:n], []byte("information_schema.statistics")) && !isDropped.Swap(true) {
				if _, err := d.pool.Exec("DROP TABLE kept"); err != nil {
					t.Error(err)
				}
			}
			if _, failed := server.Write(buffer[:n]); err != nil || failed != nil {
				return
			}
		}
	})
	in, to := new(feed[change[int, string]]), d.via(p.Address).Table("kept")
	to.Create = true
	in.add(set(1, "a"))
	start(t, newState(t), keeping(in, to)).await(d, allKept, "1|a")
	if !isDropped.Load() {
		t.Error("the table was not dropped")
	}
}

// testLoad checks that readers see the old rows or all new ones, although a load and a fill take many commits.
func testLoad(t *testing.T, d *database) {
	const n = 20_000
	d.exec(keptTable, "INSERT INTO kept VALUES (-1, 'other')")
	var text bytes.Buffer
	text.WriteString("id,name\n")
	for i := range n {
		fmt.Fprintf(&text, "%d,a\n", i)
	}
	path, cfg := filepath.Join(t.TempDir(), "items.csv"), newState(t)
	must(t, os.WriteFile(path, text.Bytes(), 0o600))
	cfg.CheckpointInterval /= 50
	for version := range 2 {
		j := start(t, cfg, func(g *dataflow.Graph) {
			keyed := dataflow.KeyBy(file.ReadCSV(g, "in", path, file.Follow[item]()), "by-id",
				func(i item) int64 { return i.ID })
			names := dataflow.Upsert(keyed, "names", func(i item) (string, bool) { return i.Name, true })
			to := sqldb.Target{Database: d.Database, Table: "kept", Others: sqldb.DeleteOthers}
			sqldb.WriteTable(names, "out", to, dataflow.Version(version+1))
		})
		j.until(func() (bool, any) {
			got, err := d.rows("SELECT count(*), min(id) FROM kept")
			if got != "1|-1" && got != fmt.Sprint(n, "|0") {
				t.Fatalf("a reader sees %s, %v", got, err)
			}
			return got != "1|-1", got
		}).stop()
		d.exec("DELETE FROM kept", "INSERT INTO kept VALUES (-1, 'other')")
	}
}

func testSecondState(t *testing.T, d *database) {
	d.exec(itemsTable)
	flow := appending(&feed[item]{records: []item{{1, "a"}}}, d.Database)
	first := start(t, newState(t), flow).await(d, allItems, "1|a")
	second, named := newState(t), newState(t)
	wantError(t, start(t, second, flow).wait(), "with another state")
	wantError(t, start(t, second, flow).wait(), "with another state")
	named.Identity.Name = "other"
	var log logBuffer
	second.Logger = slog.New(slog.NewTextHandler(&log, nil))
	named.Logger = second.Logger
	start(t, named, flow).await(d, allItems, "1|a 1|a")
	first.stop()
	start(t, second, flow).await(d, allItems, "1|a 1|a 1|a")
	if text := log.take(); strings.Count(text, "writes that output again") != 1 {
		t.Errorf("want one warning of the stopped state in the log:\n%s", text)
	}
}

func testLock(t *testing.T, d *database) {
	d.exec(keptTable)
	in := new(feed[change[int, string]])
	in.add(set(1, "a"))
	j := start(t, newState(t), keeping(in, d.Table("kept"))).await(d, allKept, "1|a")
	tx, err := d.pool.Begin()
	must(t, err)
	defer tx.Rollback()
	_, err = tx.Exec("UPDATE kept SET name = 'locked'")
	must(t, err)
	in.add(set(1, "b"))
	j.awaitCause("holds a lock")
	must(t, tx.Commit())
	j.await(d, allKept, "1|b")
}

func testDeadlock(t *testing.T, d *database) {
	d.exec(keptTable, itemsTable)
	in := new(feed[change[int, string]])
	in.add(set(1, "a"))
	j := start(t, newState(t), keeping(in, d.Table("kept"))).await(d, allKept, "1|a")
	tx, err := d.pool.Begin()
	must(t, err)
	defer tx.Rollback()
	_, err = tx.Exec("INSERT INTO items VALUES (1, '')" + strings.Repeat(", (1, '')", 100)) // the smaller one loses
	must(t, err)
	_, err = tx.Exec("UPDATE kept SET name = 'locked'")
	must(t, err)
	in.add(set(1, "b"))
	j.await(d, "SELECT count(*) FROM information_schema.processlist WHERE db = DATABASE() AND info LIKE 'INSERT%'", "1")
	_, err = tx.Exec("SELECT * FROM flyball_ledger FOR UPDATE")
	must(t, err)
	must(t, tx.Commit())
	if stats := j.await(d, allKept, "1|b").Stats(); stats.Restarts() > 0 {
		t.Error("the flow has restarted")
	}
}

func testLostAnswer(t *testing.T, d *database) {
	d.exec(itemsTable)
	var loses atomic.Bool
	p := proxy.Intercept(t, d.address, func(client, server net.Conn) {
		for buffer := make([]byte, 1<<16); ; {
			n, err := client.Read(buffer)
			if bytes.HasSuffix(buffer[:n], []byte("COMMIT")) && loses.CompareAndSwap(true, false) {
				client.Close()
			}
			if _, failed := server.Write(buffer[:n]); err != nil || failed != nil {
				return
			}
		}
	})
	in := &feed[item]{records: []item{{1, "a"}}}
	j := start(t, newState(t), appending(in, d.via(p.Address))).await(d, allItems, "1|a")
	loses.Store(true)
	in.add(item{2, "b"})
	j.until(func() (bool, any) { return !loses.Load(), nil })
	in.add(item{3, "c"})
	j.await(d, "SELECT count(*) FROM items WHERE id = 3", "1")
	d.want(allItems, "1|a 2|b 3|c")
}

func testRotation(t *testing.T, d *database) {
	user, path, p := "'"+d.name+"'@'localhost'", filepath.Join(t.TempDir(), "dsn"), proxy.New(t, d.address)
	d.exec(itemsTable, "CREATE USER "+user+" IDENTIFIED BY 'hunter1'",
		"GRANT SELECT, INSERT, UPDATE, DELETE ON "+d.name+".* TO "+user)
	t.Cleanup(func() { d.exec("DROP USER " + user) })
	setPassword := func(s string) { replaceFile(t, path, d.name+":"+s+"@tcp("+p.Address+")/"+d.name) }
	in := &feed[item]{records: []item{{1, "a"}}}
	flow := appending(in, sqldb.Database{Driver: "mysql", DSN: "@" + path})

	setPassword("hunter2")
	wantError(t, start(t, newState(t), flow).wait(), "Access denied")
	setPassword("hunter1")
	d.mend(start(t, newState(t), flow).wait()) // the user cannot create the ledger
	j := start(t, newState(t), flow).await(d, allItems, "1|a")

	d.exec("ALTER USER " + user + " IDENTIFIED BY 'hunter2'")
	p.Stop()
	in.add(item{2, "b"})
	j.awaitCause("does not answer")
	p.Start()
	j.awaitCause("refuses the login")
	if stats := fmt.Sprintf("%+v", j.Stats()); strings.Contains(stats, "hunter") {
		t.Errorf("the stats show the password: %s", stats)
	}
	setPassword("hunter2")
	j.await(d, allItems, "1|a 2|b")
}

// testRename renames sinks whose last commit has ended a fill.
func testRename(t *testing.T, d *database) {
	d.exec(keptTable, itemsTable)
	in, cfg := new(feed[change[int, string]]), newState(t)
	in.add(set(1, "a"))
	flow := func(suffix string, version int, former string) func(*dataflow.Graph) {
		return func(g *dataflow.Graph) {
			changes := in.read(g)
			to := sqldb.Target{Database: d.Database, Table: "kept", Others: sqldb.DeleteOthers}
			sqldb.WriteTable(tableOf(changes), "kept"+suffix, to,
				dataflow.Version(version), dataflow.Alias("kept"+former))
			items := dataflow.Map(changes, "item", func(c change[int, string]) item {
				return item{int64(c.Key), c.Row}
			})
			sqldb.Write(items, "items"+suffix, d.Table("items"), dataflow.Alias("items"+former))
		}
	}
	start(t, cfg, flow("1", 1, "0")).await(d, allKept, "1|a").stop()
	d.exec("DELETE FROM kept")
	j := start(t, cfg, flow("1", 2, "0")).await(d, allKept, "1|a")
	j.Cancel()
	j.wait()
	in.add(set(2, "b"))
	j = start(t, cfg, flow("2", 2, "1")).await(d, allKept, "1|a 2|b")
	in.add(set(3, "c"))
	j.await(d, allKept, "1|a 2|b 3|c").await(d, allItems, "1|a 2|b 3|c")
}

// TestHungServer checks that the sink gives up a connection that is open but dead, and one that the server has ended.
func TestHungServer(t *testing.T) {
	long.Only(t)
	t.Parallel()
	server := broker.Start(t, broker.MariaDB)
	d := newMySQL(t, server.Address)
	d.exec(itemsTable)
	in := &feed[item]{records: []item{{1, "a"}}}
	j := start(t, newState(t), appending(in, d.Database)).await(d, allItems, "1|a")
	server.Freeze()
	in.add(item{2, "b"})
	j.awaitCause("does not answer")
	server.Thaw()
	j.await(d, allItems, "1|a 2|b")

	for _, id := range otherSessions(d) {
		d.exec("KILL " + id)
	}
	in.add(item{3, "c"})
	if stats := j.await(d, allItems, "1|a 2|b 3|c").Stats(); stats.Restarts() > 0 {
		t.Error("the flow has restarted")
	}
}

// otherSessions returns the IDs of the flow's sessions.
func otherSessions(d *database) []string {
	d.pool.SetMaxOpenConns(1)
	ids, err := d.rows("SELECT id FROM information_schema.processlist WHERE db = DATABASE() AND id <> CONNECTION_ID()")
	must(d.t, err)
	return strings.Fields(ids)
}

// TestLongCommitKeepsLock lets a commit take longer than the server keeps an idle session.
func TestLongCommitKeepsLock(t *testing.T) {
	long.Only(t)
	t.Parallel()
	d := newMySQL(t, broker.Start(t, broker.MariaDB).Address)
	d.exec(itemsTable)
	in := &feed[item]{records: []item{{1, "a"}}}
	j := start(t, newState(t), appending(in, d.Database)).await(d, allItems, "1|a")
	d.exec("CREATE TRIGGER slow_item BEFORE INSERT ON items FOR EACH ROW DO SLEEP(20)",
		"CREATE TRIGGER slow_entry BEFORE UPDATE ON flyball_ledger FOR EACH ROW DO SLEEP(20)")

	before := otherSessions(d)
	in.add(item{2, "b"})
	j.await(d, allItems, "1|a 2|b")
	if after := otherSessions(d); len(before) != 2 || !slices.Equal(before, after) {
		t.Errorf("the flow had the sessions %s, and has %s", before, after)
	}
}

// testEarlyRename renames a sink after the first checkpoint. Its next commit is no first result.
func testEarlyRename(t *testing.T, d *database) {
	d.exec(keptTable)
	in, cfg := new(feed[change[int, string]]), newState(t)
	to := sqldb.Target{Database: d.Database, Table: "kept", Others: sqldb.DeleteOthers}
	in.add(set(1, "a"))
	cfg.CheckpointInterval = time.Hour
	j := start(t, cfg, keeping(in, to))
	j.until(func() (bool, any) {
		stats := j.Stats()
		read := stats.Total().Read
		return read == 1, read
	}).stop()
	d.want(allKept, "1|a")

	in.add(set(2, "b"))
	cfg.CheckpointInterval = 50 * time.Millisecond
	start(t, cfg, func(g *dataflow.Graph) {
		sqldb.WriteTable(tableOf(in.read(g)), "renamed", to, dataflow.Alias("out"))
	}).await(d, "SELECT count(*) FROM kept WHERE id = 2", "1")
	d.want(allKept, "1|a 2|b")
}
