//go:build linux

package main

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/test/kit/long"
)

var keptOrders = flag.Int("orders", 10_000, "number of orders for TestKeepSpeed")

const salesSQL = `
CREATE TABLE customers (id int PRIMARY KEY, region int NOT NULL);
CREATE TABLE sales (id serial PRIMARY KEY, customer int NOT NULL, day date NOT NULL, price numeric(10,2) NOT NULL);
INSERT INTO customers SELECT i, i %% 20 FROM generate_series(0, %[1]d / 20) i;
INSERT INTO sales (customer, day, price)
	SELECT random() * (%[1]d / 20), date '2026-01-01' + i %% 365, random() * 100 FROM generate_series(1, %[1]d) i;
ANALYZE customers, sales;
CREATE MATERIALIZED VIEW daily AS
	SELECT region, day, count(*), sum(price) FROM sales JOIN customers c ON c.id = customer GROUP BY 1, 2;
CREATE UNIQUE INDEX ON daily (region, day)`

// TestKeepSpeed logs how long an application waits to read its own write, at 100 transactions a second:
//
//	go test -run TestKeepSpeed -v . -long -orders 1000000
func TestKeepSpeed(t *testing.T) {
	long.Only(t)
	a := newAdmin(t, fmt.Sprintf(salesSQL, *keptOrders))
	began := time.Now()
	a.live("daily")
	t.Logf("%d orders are live after %v; fsync is %s", *keptOrders, time.Since(began), a.answer("SHOW fsync"))

	sell := func() string {
		return fmt.Sprintf("INSERT INTO sales VALUES (DEFAULT, %d, '2026-12-31', 1)", rand.N(*keptOrders/20))
	}
	writing, stop := context.WithCancel(a.ctx)
	var writer sync.WaitGroup
	defer writer.Wait()
	defer stop()
	conn := a.session("")
	writer.Go(func() {
		for tick := time.Tick(10 * time.Millisecond); writing.Err() == nil; <-tick {
			if _, err := conn.Exec(a.ctx, sell()); err != nil {
				t.Error(err)
				return
			}
		}
	})

	measure := func(statement string, n int) {
		took := make([]time.Duration, n)
		for i := range took {
			time.Sleep(rand.N(50 * time.Millisecond)) // so that the calls are not in step with the job's commits
			a.do(sell())
			began := time.Now()
			a.do(statement)
			took[i] = time.Since(began).Round(100 * time.Microsecond)
		}
		slices.Sort(took)
		t.Logf("%s, %d times: least %v, median %v, p99 %v", statement, n, took[0], took[n/2], took[n*99/100])
	}
	measure(callWait, 500)
	measure("REFRESH MATERIALIZED VIEW CONCURRENTLY daily", 5)
	t.Log(strings.TrimSpace(a.run(0, a.keep("-verify"))))
}
