//go:build linux

package judge

import (
	"math/rand/v2"
	"net/url"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/postgres"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/pgtest"
	"github.com/flyball-stream/flyball/test/kit/pgserver"
	"github.com/flyball-stream/flyball/test/kit/process"
)

// bill looks up a price for each number, and writes the charges and their sums.
func bill(g *dataflow.Graph, s spec) {
	type price struct{ ID, Cents int64 }
	type charge struct{ N, Product, Cents int64 }
	db := postgres.Database{URL: s.URL}
	numbers := gen.Sequence(g, "in", -1, gen.Rate[int64](2000), gen.Splits[int64](1))
	priced := postgres.Lookup[price](numbers, "price", postgres.Index{Database: db, Table: "prices"},
		func(n int64) int64 { return n % 37 })
	charges := dataflow.Map(priced, "charge", func(m postgres.Match[int64, price]) charge {
		return charge{m.Record, m.Row.ID, m.Row.Cents}
	})
	byProduct := dataflow.KeyBy(charges, "by-product", func(c charge) int64 { return c.Product })
	totals := dataflow.Fold(byProduct, "sum", agg.Sum(func(c charge) int64 { return c.Cents }))
	postgres.Write(charges, "charges", postgres.Target{Database: db, Table: "charges"})
	postgres.WriteTable(totals, "totals", postgres.Target{Database: db, Table: "totals"})
}

// bucketAt keeps checkpoints in a database.
func bucketAt(address string) *actors.Bucket {
	u, _ := url.Parse(address)
	store, err := postgres.Blobs(u)
	if err != nil {
		panic(err)
	}
	return &actors.Bucket{Store: store, URL: address}
}

// TestPgBouncer has sinks, a lookup and the checkpoints behind a pooler. It kills the flow with its disk, the pooler
// and the sessions in drawn order. Each state that a reader sees must match a prefix of the input.
func TestPgBouncer(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t, `CREATE TABLE prices (id bigint PRIMARY KEY, cents bigint);
		INSERT INTO prices SELECT i, i * i FROM generate_series(0, 36) i;
		CREATE TABLE charges (n bigint, product bigint, cents bigint);
		CREATE TABLE totals (product bigint PRIMARY KEY, cents bigint)`)
	pooler := pgserver.StartPooler(t, db.Writer)
	start := func() *process.Process {
		return process.Start(t, spec{URL: pooler.URL, Dir: t.TempDir(), Commits: true, Bills: true}, 10*time.Minute)
	}
	const judge = `WITH want AS (
			SELECT n, n % 37 AS product, (n % 37) * (n % 37) AS cents FROM generate_series(0, (SELECT max(n) FROM charges)) n)
		SELECT ARRAY(SELECT w::text FROM want w ORDER BY n) = ARRAY(SELECT c::text FROM charges c ORDER BY n)
			AND ARRAY(SELECT (product, sum(cents))::text FROM want GROUP BY product ORDER BY product)
				= ARRAY(SELECT t::text FROM totals t ORDER BY product), (SELECT count(*) FROM charges)`
	child := start()
	awaitCommits := func() {
		seen := map[string]bool{}
		child.Await(t, "commits", func() bool {
			state := db.Value(judge)
			if !strings.HasPrefix(state, "t|") || child.Ended() {
				t.Fatalf("the tables are wrong, or the flow has ended: %s\n%s", state, child.Said())
			}
			seen[state] = true
			return len(seen) > 4
		})
	}

	for _, fault := range rand.New(rand.NewPCG(uint64(*seed), 0)).Perm(max(*faults, 8)) {
		awaitCommits()
		switch fault % 4 {
		case 0:
			pooler.Kill()
			pooler.Start()
		case 1:
			const end = `SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity
				WHERE datname = current_database() AND usename <> session_user`
			if db.Value(end) == "0" {
				t.Fatal("the pooler has no session")
			}
		default:
			child.Signal(syscall.SIGKILL)
			child.Wait(t, new(report))
			child = start()
		}
	}
	awaitCommits()
	child.Signal(syscall.SIGTERM)
	var r report
	child.Wait(t, &r)
	if r.Err != "" || !strings.HasPrefix(db.Value(judge), "t|") {
		t.Errorf("at the end: %+v, %s", r, db.Value(judge))
	}
}
