//go:build linux

package main

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/parquet"
	"github.com/flyball-stream/flyball/dataflow/postgres"
	"github.com/flyball-stream/flyball/test/kit/pgserver"
)

// A receiver has the order of each idempotency key.
type receiver struct{ orders sync.Map }

func (a *receiver) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var o Order
	if err := json.NewDecoder(r.Body).Decode(&o); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	a.orders.Store(r.Header.Get("Idempotency-Key"), o)
}

// sums returns the number of alerts and the sum of their orders' IDs.
func (a *receiver) sums() string {
	var n, ids int64
	for _, o := range a.orders.Range {
		n, ids = n+1, ids+o.(Order).ID
	}
	return fmt.Sprintf("%d|%d", n, ids)
}

// TestRegions runs the flow twice, with changes before and during each run, and compares its three outputs with SQL.
func TestRegions(t *testing.T) {
	url, dir := pgserver.Database(t), t.TempDir()
	pgserver.SQL(t, url, tables)
	conn, err := postgres.Database{URL: url}.Connect(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(context.Background())
	var alerts receiver
	server := httptest.NewServer(&alerts)
	defer server.Close()

	trades := func() {
		for n := range 200 {
			if err := trade(t.Context(), conn, n+1); err != nil {
				t.Fatal(err)
			}
		}
	}
	for range 2 {
		trades()
		r := start(t, "-postgres-url", url, "-alerts", server.URL, "-archive", filepath.Join(dir, "out/orders"),
			"-state", filepath.Join(dir, "state"), "-parallelism", "2", "-interval", "100ms")
		r.awaitTotals(url)
		trades()
		r.awaitTotals(url)
		r.stop()
	}

	want := pgserver.SQL(t, url, fmt.Sprint("SELECT count(*), sum(id) FROM orders WHERE cents >= ", largeCents))
	if got := alerts.sums(); got != want {
		t.Errorf("the number of alerts and the sum of their IDs are %s, want %s", got, want)
	}

	var archive *dataflowtest.Collected[Entry]
	dataflowtest.Run(t, func(g *dataflow.Graph) {
		archive = dataflowtest.Collect(parquet.Read[Entry](g, "archive", filepath.Join(dir, "out")), "entries")
	})
	var orders, cents int64
	for _, e := range archive.Values() {
		sign := map[string]int64{"insert": 1, "delete": -1}[e.Change]
		orders, cents = orders+sign, cents+sign*e.Cents
	}
	want = pgserver.SQL(t, url, "SELECT count(*), sum(cents) FROM orders")
	if got := fmt.Sprintf("%d|%d", orders, cents); got != want {
		t.Errorf("the archive adds up to %s orders and cents, want %s", got, want)
	}
}

// A run is the program at work.
type run struct {
	t        *testing.T
	cancel   context.CancelFunc
	code     chan int
	messages strings.Builder
}

func start(t *testing.T, args ...string) *run {
	ctx, cancel := context.WithCancel(t.Context())
	r := &run{t: t, cancel: cancel, code: make(chan int, 1)}
	go func() {
		r.code <- cluster.Run(ctx, cluster.Options{
			Flows: []*dataflow.Flow{Regions}, Args: append([]string{"regions", "-stop-timeout", "2m"}, args...),
			Stderr: &r.messages,
		})
	}()
	return r
}

// awaitTotals waits until the table totals has what SQL computes.
func (r *run) awaitTotals(url string) {
	want := pgserver.SQL(r.t, url, `SELECT region, count(*), sum(cents)
		FROM orders JOIN customers c ON c.id = customer GROUP BY region ORDER BY region`)
	tick, deadline := time.Tick(50*time.Millisecond), time.After(3*time.Minute)
	for got := ""; got != want; got = pgserver.SQL(r.t, url, "TABLE totals ORDER BY region") {
		select {
		case <-tick:
		case code := <-r.code:
			r.t.Fatalf("exit code %d, printed:\n%s", code, &r.messages)
		case <-deadline:
			r.t.Fatalf("the totals are\n%s\nwant\n%s", got, want)
		}
	}
}

func (r *run) stop() {
	r.cancel()
	if code := <-r.code; code != cluster.ExitOK {
		r.t.Fatalf("exit code %d, printed:\n%s", code, &r.messages)
	}
}
