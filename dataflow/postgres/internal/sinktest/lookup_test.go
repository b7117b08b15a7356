//go:build linux

package sinktest

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/postgres"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/pgtest"
)

type named struct{ Name string }

func index(db pgtest.DB, table, key string) postgres.Index {
	return postgres.Index{Database: postgres.Database{URL: db.Writer}, Table: table, Key: key}
}

// find returns the name that a lookup finds for each key, or "-".
func find[K comparable](t *testing.T, in postgres.Index, keys ...K) (names []string, err error) {
	var matches *dataflowtest.Collected[postgres.Match[K, named]]
	err = run(t, func(g *dataflow.Graph) {
		found := postgres.Lookup[named](dataflowtest.FromSlice(g, "in", keys), "find", in, func(k K) K { return k })
		matches = dataflowtest.Collect(found, "out")
	})
	for _, m := range matches.Values() {
		if !m.Found {
			m.Row.Name += "-"
		}
		names = append(names, m.Row.Name)
	}
	return names, err
}

func TestLookupKeys(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t, `CREATE EXTENSION citext;
		CREATE TABLE t (id int PRIMARY KEY, name text, code varchar(3) UNIQUE, mail citext UNIQUE, a int, b text,
			UNIQUE (a, b));
		INSERT INTO t VALUES (1, 'one', 'abc', 'Ann@x', 1, 'NULL'), (2, '', '"\,', 'bo@x', 1, ''),
			(3, NULL, '', '', 2, '');
		CREATE VIEW v AS SELECT a, name, 1 / (id - 1) AS ratio FROM t`)
	want := func(names ...string) func([]string, error) {
		return func(got []string, err error) {
			t.Helper()
			if err != nil || !slices.Equal(got, names) {
				t.Errorf("got %q, %v, want %q", got, err, names)
			}
		}
	}
	type pair struct {
		A int
		B string
	}
	want("", "one", "-", "-", "one")(find[int64](t, index(db, "t", ""), 2, 1, 7, 1<<40, 1))
	want("-", "one", "-")(find(t, index(db, "t", ""), "1 OR true", "1", "\x00"))
	want("-", "one", "", "-")(find(t, index(db, "t", "code"), "abcd", "abc", `"\,`, "' OR true --"))
	want("one", "one")(find(t, index(db, "t", "mail"), "ann@X", "ANN@x"))
	want("", "one", "-")(find(t, index(db, "t", ""), pair{1, ""}, pair{1, "NULL"}, pair{2, "NULL"}))

	_, err := find(t, index(db, "t", ""), int64(3))
	wantPermanent(t, err, `key "3" of public.t: column name`)
	_, err = find(t, index(db, "v", "a"), int64(1))
	wantPermanent(t, err, "several rows")
	_, err = find(t, index(db, "v", "ratio"), int64(1))
	wantPermanent(t, err, "division by zero")
}

func TestLookupRemedies(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t, `CREATE TABLE t (id int, name text); INSERT INTO t VALUES (1, 'one');
		ALTER TABLE t ENABLE ROW LEVEL SECURITY`)
	in := postgres.Index{Database: unprivileged(t, db), Table: "t", Key: "id"}
	for _, want := range []string{"CREATE UNIQUE INDEX", "GRANT SELECT"} {
		_, err := find(t, in, int64(1))
		wantPermanent(t, err, want)
		mend(t, db, err)
	}
	if got, err := find(t, in, int64(1)); err != nil || !slices.Equal(got, []string{"one"}) {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestLookupCache(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t, `CREATE TABLE t (id int PRIMARY KEY, name text);
		INSERT INTO t SELECT i, 'row ' || i FROM generate_series(0, 999) i`)
	const n = 20_000
	for _, c := range []struct {
		ttl         time.Duration
		bytes       int64
		least, most int64 // hits
	}{{0, 0, 0, 0}, {time.Hour, 0, n - 1000, n - 1000}, {time.Hour, 10_000, 0, n / 2}, {time.Nanosecond, 0, 0, 0}} {
		in := index(db, "t", "")
		in.CacheFor, in.CacheBytes = c.ttl, c.bytes
		var matches *dataflowtest.Collected[postgres.Match[int64, named]]
		j := start(t, actors.Config{}, func(g *dataflow.Graph) {
			found := postgres.Lookup[named](gen.Sequence(g, "in", n, gen.Splits[int64](1)), "find", in,
				func(i int64) int64 { return i % 1000 }, dataflow.Concurrency(1))
			matches = dataflowtest.Collect(found, "out")
		})
		must(t, j.wait())
		all := matches.Values()
		for i, m := range all {
			if m.Record != int64(i) || m.Row.Name != fmt.Sprint("row ", i%1000) {
				t.Fatalf("match %d is %+v", i, m)
			}
		}
		if hits := j.count("cache_hits"); len(all) != n || hits < c.least || hits > c.most {
			t.Errorf("%+v: got %d matches and %d hits", c, len(all), hits)
		}
	}
}

// TestLookupWiderKey asks for a key that the column has taken only since the start of the flow.
func TestLookupWiderKey(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t, "CREATE TABLE t (id int PRIMARY KEY, name text)")
	widen := sync.OnceFunc(func() { db.Exec("ALTER TABLE t ALTER id TYPE bigint; INSERT INTO t VALUES (2^40, 'a')") })
	var matches *dataflowtest.Collected[postgres.Match[int64, named]]
	must(t, run(t, func(g *dataflow.Graph) {
		key := func(int64) int64 { widen(); return 1 << 40 }
		found := postgres.Lookup[named](gen.Sequence(g, "in", 1), "find", index(db, "t", ""), key)
		matches = dataflowtest.Collect(found, "out")
	}))
	if got := matches.Values(); len(got) != 1 || !got[0].Found {
		t.Errorf("got %+v", got)
	}
}
