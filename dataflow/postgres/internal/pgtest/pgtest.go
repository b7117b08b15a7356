//go:build linux

package pgtest

import (
	"context"
	"crypto/rand"
	"flag"
	"fmt"
	"net/url"
	"os/exec"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/test/kit/pgserver"
)

// A DB is a database as its superuser sees it. It outlasts restarts of its server.
type DB struct {
	URL string
	// Roles has the URLs for flows.
	pgserver.Roles

	t    testing.TB
	idle *idleSession
}

// IsPooled says that the URL Writer of each new database names a pooler.
var IsPooled = flag.Bool("pooled", false, "put PgBouncer before sinks, lookups and the store")

// New returns a new database with unusual defaults, in which it has run the statements.
func New(t testing.TB, statements ...string) DB {
	t.Helper()
	db := At(t, pgserver.Database(t))
	db.Roles = pgserver.Restrict(t, db.URL)
	if *IsPooled {
		db.Writer = pgserver.StartPooler(t, db.Writer).URL
	}
	for _, s := range statements {
		db.Exec(s)
	}
	return db
}

// At returns the database at a URL, such as a [pgserver.Server]'s. Flows use the same URL.
func At(t testing.TB, url string) DB {
	db := DB{URL: url, Roles: pgserver.Roles{Owner: url, Writer: url}, t: t, idle: new(idleSession)}
	t.Cleanup(db.idle.close)
	return db
}

// Connect returns a connection that ends with the test at the latest.
func (db DB) Connect() *pgx.Conn {
	db.t.Helper()
	conn := db.connect()
	db.t.Cleanup(func() { conn.Close(context.Background()) })
	return conn
}

func (db DB) connect() *pgx.Conn {
	db.t.Helper()
	conn, err := pgx.Connect(context.Background(), db.URL)
	if err != nil {
		db.t.Fatal(err)
	}
	return conn
}

// Exec runs a statement. Without arguments it may be several.
func (db DB) Exec(sql string, args ...any) {
	db.t.Helper()
	db.idle.close() // the statement may change the defaults of sessions
	conn := db.connect()
	defer conn.Close(context.Background())
	if _, err := conn.Exec(context.Background(), sql, args...); err != nil {
		db.t.Fatalf("%s: %v", sql, err)
	}
}

// Rows returns the rows of a query in the server's text, with "|" between columns and "NULL" for null. Times are in
// UTC.
func (db DB) Rows(sql string, args ...any) []string {
	db.t.Helper()
	ctx := context.Background()
	conn := db.takeSession()
	defer db.releaseSession(conn)
	options := []any{pgx.QueryExecModeDescribeExec, pgx.QueryResultFormats{pgx.TextFormatCode}}
	rows, _ := conn.Query(ctx, sql, append(options, args...)...)
	var lines []string
	for rows.Next() {
		var cells []string
		for _, v := range rows.RawValues() {
			if v == nil {
				v = []byte("NULL")
			}
			cells = append(cells, string(v))
		}
		lines = append(lines, strings.Join(cells, "|"))
	}
	if err := rows.Err(); err != nil {
		db.t.Fatalf("%s: %v", sql, err)
	}
	return lines
}

// Value returns the rows of a query as one string, a line for each.
func (db DB) Value(sql string, args ...any) string {
	db.t.Helper()
	return strings.Join(db.Rows(sql, args...), "\n")
}

// Password is the password of the users that [DB.User] creates.
const Password = pgserver.Password

// User creates a user without privileges, and returns its name and its URL of the database, which has no password.
func (db DB) User() (name, userURL string) {
	db.t.Helper()
	name = "user_" + strings.ToLower(rand.Text())
	db.Exec("CREATE ROLE " + name + " LOGIN PASSWORD '" + Password + "'")
	db.t.Cleanup(func() { db.Exec("DROP OWNED BY " + name + " CASCADE; DROP ROLE " + name) })
	u, err := url.Parse(db.URL)
	if err != nil {
		db.t.Fatal(err)
	}
	u.User = url.User(name)
	return name, u.String()
}

// Version returns the major version of the server's programs.
func Version(t testing.TB) (major int) {
	t.Helper()
	out, err := exec.Command(pgserver.Program(t, "pg_config"), "--version").Output()
	if err == nil {
		_, err = fmt.Sscanf(string(out), "PostgreSQL %d", &major)
	}
	if err != nil {
		t.Fatal(err)
	}
	return major
}

// NeedVersion skips the test on an older server.
func NeedVersion(t testing.TB, major int) {
	t.Helper()
	if Version(t) < major {
		t.Skipf("needs PostgreSQL %d", major)
	}
}

// WithICU is [New] for statements that need ICU, which some builds of older servers lack.
func WithICU(t testing.TB, statements ...string) DB {
	t.Helper()
	db := New(t)
	if db.Value("SELECT EXISTS (SELECT FROM pg_collation WHERE collprovider = 'i')") == "f" {
		t.Skip("needs PostgreSQL with ICU")
	}
	for _, s := range statements {
		db.Exec(s)
	}
	return db
}
