//go:build linux

package databases

import (
	"crypto/rand"
	"database/sql"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	_ "github.com/go-sql-driver/mysql"
	_ "modernc.org/sqlite"

	"github.com/flyball-stream/flyball/dataflow/sqldb"
	"github.com/flyball-stream/flyball/test/kit/broker"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// A database is an empty database for one test.
type database struct {
	sqldb.Database
	t             *testing.T
	pool          *sql.DB
	address, name string // empty for SQLite
}

func (d *database) isSQLite() bool { return d.Driver == "sqlite" }

// either returns the text for the database's dialect.
func (d *database) either(mysql, sqlite string) string {
	if d.isSQLite() {
		return sqlite
	}
	return mysql
}

func newSQLite(t *testing.T) *database {
	path := filepath.Join(t.TempDir(), "test.db")
	d := &database{Database: sqldb.Database{Driver: "sqlite", DSN: path}, t: t}
	d.pool = open(t, "sqlite", path+"?_pragma=busy_timeout(120000)")
	d.exec("PRAGMA journal_mode = WAL")
	return d
}

func newMySQL(t *testing.T, address string) *database {
	d := &database{t: t, address: address, name: "test_" + strings.ToLower(rand.Text())}
	admin := open(t, "mysql", "root@tcp("+address+")/")
	_, err := admin.Exec("CREATE DATABASE " + d.name + " CHARACTER SET utf8mb4")
	must(t, err)
	t.Cleanup(func() { _, _ = admin.Exec("DROP DATABASE " + d.name) }) // the server may be gone
	d.Database = d.via(address)
	d.pool = open(t, "mysql", d.DSN+"?time_zone=%27%2B00:00%27")
	return d
}

// via returns the database behind a proxy.
func (d *database) via(address string) sqldb.Database {
	return sqldb.Database{Driver: "mysql", DSN: "root@tcp(" + address + ")/" + d.name}
}

func open(t *testing.T, driver, dsn string) *sql.DB {
	pool, err := sql.Open(driver, dsn)
	must(t, err)
	t.Cleanup(func() { pool.Close() })
	return pool
}

// servers returns the kinds of servers to test.
func servers() []broker.Kind {
	if long.All() {
		return []broker.Kind{broker.MariaDB, broker.MySQL}
	}
	return []broker.Kind{broker.MariaDB}
}

// suite runs tests on one kind of database, at the same time.
func suite(t *testing.T, newDatabase func(*testing.T) *database, tests map[string]func(*testing.T, *database)) {
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, newDatabase(t))
		})
	}
}

var (
	common = map[string]func(*testing.T, *database){
		"Types": testTypes, "Mistakes": testMistakes, "Collation": testCollation, "CoarseKeys": testCoarseKeys,
		"SecondIndex": testSecondIndex, "Refusals": testRefusals, "TimeKeys": testTimeKeys, "Wide": testWide,
		"Flights": testFlights, "Rewind": testRewind, "Restore": testRestore,
		"Dropped": testDropped, "SecondState": testSecondState, "Lock": testLock,
		"Load": testLoad, "Rename": testRename, "EarlyRename": testEarlyRename, "Undecided": testUndecided,
		"IdleRestore": testIdleRestore, "SweptKeys": testSweptKeys,
	}
	ofServers = map[string]func(*testing.T, *database){
		"Engines": testEngines, "LostAnswer": testLostAnswer, "Rotation": testRotation, "Deadlock": testDeadlock,
		"Prefix": testPrefix, "Packet": testPacket, "DroppedInCheck": testDroppedInCheck,
	}
)

func TestSQLite(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	suite(t, newSQLite, common)
}

func TestServers(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	for _, kind := range servers() {
		t.Run(string(kind), func(t *testing.T) {
			address := broker.Shared(t, kind)
			newDatabase := func(t *testing.T) *database { return newMySQL(t, address) }
			suite(t, newDatabase, common)
			suite(t, newDatabase, ofServers)
		})
	}
}

// transact executes statements in one transaction.
func (d *database) transact(statements ...string) {
	d.t.Helper()
	tx, err := d.pool.Begin()
	must(d.t, err)
	for _, s := range statements {
		if _, err := tx.Exec(s); err != nil {
			d.t.Fatalf("%s: %v", s, errors.Join(err, tx.Rollback()))
		}
	}
	must(d.t, tx.Commit())
}

func (d *database) exec(statements ...string) {
	d.t.Helper()
	for _, s := range statements {
		if _, err := d.pool.Exec(s); err != nil {
			d.t.Fatalf("%s: %v", s, err)
		}
	}
}

// rows returns the sorted rows of a query, in a form such as "1|a 2|NULL".
func (d *database) rows(query string) (string, error) {
	rows, err := d.pool.Query(query)
	if err != nil {
		return "", err
	}
	defer rows.Close()
	columns, _ := rows.Columns() // Err has the error
	var all []string
	for rows.Next() {
		values, into := make([]sql.NullString, len(columns)), make([]any, len(columns))
		for i := range into {
			into[i] = &values[i]
		}
		if err := rows.Scan(into...); err != nil {
			return "", err
		}
		texts := make([]string, len(values))
		for i, v := range values {
			texts[i] = v.String
			if !v.Valid {
				texts[i] = "NULL"
			}
		}
		all = append(all, strings.Join(texts, "|"))
	}
	slices.Sort(all)
	return strings.Join(all, " "), rows.Err()
}

func (d *database) want(query, want string) {
	d.t.Helper()
	if got, err := d.rows(query); got != want || err != nil {
		d.t.Fatalf("%s:\n got %s, %v\nwant %s", query, got, err, want)
	}
}

// mend runs the statements that an error advises.
func (d *database) mend(err error) {
	d.t.Helper()
	wantError(d.t, err, "run: ")
	for _, match := range regexp.MustCompile(`run: (.*)`).FindAllStringSubmatch(err.Error(), -1) {
		d.exec(match[1])
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantError(t *testing.T, err error, part string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), part) {
		t.Fatalf("got the error %v; want one with %q", err, part)
	}
}

// replaceFile changes a file at once.
func replaceFile(t *testing.T, path, text string) {
	must(t, os.WriteFile(path+".new", []byte(text), 0o600))
	must(t, os.Rename(path+".new", path))
}
