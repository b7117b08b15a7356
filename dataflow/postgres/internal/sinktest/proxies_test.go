//go:build linux

package sinktest

import (
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/postgres"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/pgtest"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/pgserver"
)

// A sample has values whose text depends on settings.
type sample struct {
	ID    int64
	Ratio float32
	At    time.Time
	Span  time.Duration
	Data  []byte
	Names []*string
}

// The tables of the schema public must stay empty.
const sampleTables = `
	CREATE TABLE samples (id bigint PRIMARY KEY, ratio real, at timestamptz, span interval, data bytea,
		names text[]);
	CREATE TABLE copy (LIKE samples INCLUDING ALL); CREATE TABLE found (LIKE samples);
	CREATE SCHEMA "my app"; CREATE TABLE "my app".samples (LIKE samples INCLUDING ALL);
	CREATE TABLE "my app".copy (LIKE samples INCLUDING ALL); CREATE TABLE "my app".found (LIKE samples)`

// sampling copies the table samples to copy, and looks up each of its rows for the table found.
func sampling(from, to postgres.Database) func(*dataflow.Graph) {
	return func(g *dataflow.Graph) {
		rows := postgres.ReadTable[int64, sample](postgres.Follow(g, "feed", from), "in", "samples", postgres.FixedKeys())
		postgres.WriteTable(rows, "copy", postgres.Target{Database: to, Table: "copy"})
		type update = dataflow.Update[int64, sample]
		matches := postgres.Lookup[sample](rows.Updates(), "find", postgres.Index{Database: to, Table: "samples"},
			func(u update) int64 { return u.Key })
		found := dataflow.Map(matches, "row", func(m postgres.Match[update, sample]) sample { return m.Row })
		postgres.Write(found, "found", postgres.Target{Database: to, Table: "found"})
	}
}

func addSample(db pgtest.DB) {
	db.Exec(`INSERT INTO "my app".samples SELECT count(*), 1234567, '2024-02-03 04:05:06+00', '-1:02:03', '\x00ff5c',
		'{Zoë,NULL}' FROM "my app".samples`)
}

func (j *job) awaitSamples(db pgtest.DB) {
	j.t.Helper()
	want := db.Rows(`TABLE "my app".samples ORDER BY id`)
	for _, table := range []string{`"my app".copy`, `"my app".found`} {
		j.awaitValue(db, fmt.Sprintf("SELECT count(*) >= %d FROM %s", len(want), table), "t")
		wantRows(j.t, db, "TABLE "+table+" ORDER BY id", want...)
	}
}

const (
	inApp          = "&search_path=%22my%20app%22"
	inAppByOptions = "&options=-c%20search_path%3D%22my%5C%20app%22"
)

// TestSettingsBehindProxies reads a snapshot and a change through a proxy that drops settings, and writes through that
// or a pooler.
func TestSettingsBehindProxies(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ pooler, parameters string }{
		"proxy":                 {"", inApp},
		"pooler":                {"server_reset_query_always = 0", inApp},
		"pooler that ignores":   {"ignore_startup_parameters = options", inAppByOptions + "&pgbouncer=true"},
		"pooler that discards":  {"server_reset_query_always = 1", inAppByOptions},
		"pooler with a session": {"default_pool_size = 1\nmin_pool_size = 1", inApp},
	} {
		t.Run(name, func(t *testing.T) {
			db := pgtest.New(t, sampleTables)
			db.Exec("ALTER ROLE " + userOf(db.Owner) + " SET client_encoding = LATIN1")
			from := via(db, db.NewProxy().Address)
			to := from
			if c.pooler != "" {
				to.URL = pgserver.StartPooler(t, db.Owner, c.pooler).URL
			}
			from.URL, to.URL = from.URL+c.parameters, to.URL+c.parameters
			addSample(db)
			j := start(t, newState(t), sampling(from, to))
			for range 3 {
				j.awaitSamples(db)
				addSample(db)
			}
			if j.restarts() > 0 {
				t.Error("the flow has restarted")
			}
		})
	}
}

func userOf(address string) string {
	u, _ := url.Parse(address)
	return u.User.Username()
}

// TestPoolStaysClean looks at the only session of a pool as the application does. A source is refused there.
func TestPoolStaysClean(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t, sampleTables)
	pooler := pgserver.StartPooler(t, db.Owner, "default_pool_size = 1", "min_pool_size = 1")
	session := func() string {
		return pgserver.SQL(t, pooler.URL, "SELECT pg_backend_pid()", "TABLE pg_prepared_statements",
			"SELECT name, setting FROM pg_settings WHERE source <> 'default'",
			"SELECT objid FROM pg_locks WHERE pid = pg_backend_pid() AND objid > 0")
	}
	before := session()
	pooled := postgres.Database{URL: pooler.URL + inApp}
	wantPermanent(t, start(t, newState(t), sampling(pooled, pooled)).wait(), "direct address")
	conn, err := pooled.Connect(t.Context())
	must(t, err)
	conn.Close(t.Context())

	addSample(db)
	start(t, newState(t), sampling(postgres.Database{URL: db.Owner + inApp}, pooled)).awaitSamples(db)
	for line := range strings.Lines(session()) {
		if !strings.Contains(before+"\n", line) {
			t.Errorf("the session has got %s", line)
		}
	}
}

// TestRefusedLogins wants one line that has the cause, although pgx tries twice.
func TestRefusedLogins(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t, itemsTable)
	pooled := pgserver.StartPooler(t, db.Owner, "pool_mode = statement").URL
	misspell := func(address string) string {
		u, _ := url.Parse(address)
		u.Path += "_missing"
		return u.String()
	}
	for address, want := range map[string]string{
		pooled:             "set pool_mode = transaction",
		misspell(pooled):   "does not exist",
		misspell(db.Owner): "does not exist",
	} {
		db.Writer = address
		err := insert(t, target(db, "t"), item{1, "a"})
		wantPermanent(t, err, want)
		if strings.Contains(err.Error(), "\n") || strings.Contains(err.Error(), "TLS") {
			t.Errorf("the cause is buried in %q", err)
		}
	}
}

// TestSpillThroughOneSession commits more than the outbox holds, while the pool has no second session.
func TestSpillThroughOneSession(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t, itemsTable)
	db.Writer = pgserver.StartPooler(t, db.Owner, "default_pool_size = 1", "min_pool_size = 1").URL
	j := start(t, actors.Config{CheckpointInterval: -1}, func(g *dataflow.Graph) {
		name := strings.Repeat("x", 10_000)
		postgres.Write(gen.Records(g, "in", 2500, func(i int64) item { return item{i, name} }), "out", target(db, "t"))
	})
	must(t, j.wait())
	wantRows(t, db, "SELECT count(*), count(DISTINCT id), pg_table_size('flyball_spill') > 1e5 FROM t", "2500|2500|t")
}

// TestFullPool names a pool whose only session the application has.
func TestFullPool(t *testing.T) {
	long.Only(t)
	t.Parallel()
	db := pgtest.New(t, chargeTables)
	db.Writer = pgserver.StartPooler(t, db.Owner, "default_pool_size = 1", "min_pool_size = 1").URL
	j := start(t, newState(t), counting(db, 1<<60)).awaitValue(db, "SELECT count(*) > 0 FROM t", "t")
	application := pgtest.At(t, db.Writer).Connect()
	_, err := application.Exec(t.Context(), "BEGIN")
	must(t, err)
	j.await("the cause", func() bool { return strings.Contains(j.why(), "no free connection to its server") })
	application.Close(t.Context())
	j.end()
	wantRows(t, db, "SELECT count(*) = count(DISTINCT n) AND count(*) = max(n) + 1 FROM t", "t")
}

// TestSecondStateBehindPooler starts new states beside a running one, after its stop, and after it was cut off.
func TestSecondStateBehindPooler(t *testing.T) {
	t.Parallel()
	direct := pgtest.New(t, chargeTables)
	direct.Writer = direct.Owner
	db, pooler := direct, pgserver.StartPooler(t, direct.Owner)
	db.Writer = pooler.URL
	first := start(t, newState(t), counting(db, 1)).awaitValue(db, "TABLE t", "0")
	for _, j := range []*job{start(t, newState(t), counting(db, 1)), start(t, newState(t), counting(direct, 1))} {
		wantPermanent(t, j.refusal(), "through a pooler")
	}
	first.end()

	second := start(t, newState(t), counting(db, 1))
	must(t, second.refusal())
	pooler.Kill()
	second.Cancel()
	second.wait()
	db.Exec("UPDATE flyball_ledger SET committed = committed - interval '13 s'")
	must(t, start(t, newState(t), counting(direct, 1)).refusal())
}
