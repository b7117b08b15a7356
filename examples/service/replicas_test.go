//go:build linux

package main

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/test/kit/long"
)

var (
	seed   = flag.Uint64("seed", 1, "seed of TestReplicas")
	script = flag.String("events", "", "events of TestReplicas, separated by commas, in place of drawn ones")
)

// events are the things that happen to three replicas under requests. Each leaves three of the example's release.
var events = map[string]func(*fleet){
	"deploy":                    func(f *fleet) { f.deploy("") },
	"kill":                      killLeader,
	"deploy with waiting POSTs": func(f *fleet) { withWaitingPOSTs(f, func() { f.deploy("") }) },
	"kill with waiting POSTs":   func(f *fleet) { withWaitingPOSTs(f, func() { killLeader(f) }) },
	"deploy in a publication": func(f *fleet) {
		f.stop(beginPublication(f))
		f.add(1, "")
		f.deploy("")
	},
	"kill in a publication": func(f *fleet) {
		f.signal(beginPublication(f), syscall.SIGKILL)
		f.add(1, "")
	},
	"pause":                  func(f *fleet) { pause(f, f.leader()) },
	"pause in a publication": func(f *fleet) { pause(f, beginPublication(f)) },
	"database restart":       func(f *fleet) { restartDatabase(f, f.server.Stop) },
	"database crash":         func(f *fleet) { restartDatabase(f, f.server.Crash) },
	"migration and rollback": func(f *fleet) {
		for _, table := range []string{"events", "customers"} {
			f.sql("ALTER TABLE %s ADD COLUMN c%d text DEFAULT 'new'", table, f.number("SELECT txid_current()"))
		}
		deployMirror(f)
		f.deploy("")
	},
	"bad release": func(f *fleet) {
		f.poison = fmt.Sprint("poison", f.number("SELECT txid_current()"))
		deployMirror(f)
		f.sql("INSERT INTO customers VALUES ('%s', 'pro')", f.poison)
		f.sql("INSERT INTO events (customer, units) VALUES ('%s', 1)", f.poison)
		for _, r := range f.all() {
			f.await("the failure", func() (bool, any) { return strings.Contains(r.said(), "outcome=failed"), nil })
		}
		f.poison = ""
		f.deploy("")
	},
	"refused release": func(f *fleet) {
		r := f.launch("refused")
		<-r.ended
		said := r.said()
		if r.ProcessState.Success() || strings.Contains(said, "leading") || !strings.Contains(said, `\"db\"`) {
			f.t.Fatal("the release is not refused before it leads")
		}
	},
}

func killLeader(f *fleet) {
	f.signal(f.leader(), syscall.SIGKILL)
	f.add(1, "")
}

func withWaitingPOSTs(f *fleet, during func()) {
	before := f.refused.Load()
	f.isRefusing.Store(true)
	f.await("a refused POST", func() (bool, any) { return f.refused.Load() > before, nil })
	during()
	f.awaitOutput()
	f.isRefusing.Store(false)
}

// beginPublication changes the totals of all bulk customers. It returns the leader while that writes them.
func beginPublication(f *fleet) *replica {
	leader, ctx := f.leader(), context.Background()
	tx, err := f.db.Begin(ctx)
	if err == nil {
		_, err = tx.Exec(ctx, "SELECT FROM totals WHERE customer = 'bulk1' FOR UPDATE")
	}
	if err != nil {
		f.t.Fatal(err)
	}
	defer tx.Rollback(ctx)
	f.sql("UPDATE plans SET quota = quota + 1 WHERE name = 'bulk'")
	f.await("the publication", func() (bool, any) {
		return f.number(fmt.Sprintf("SELECT count(*) FROM pg_stat_activity WHERE %d = ANY(pg_blocking_pids(pid))",
			tx.Conn().PgConn().PID())) > 0, nil
	})
	return leader
}

func pause(f *fleet, leader *replica) {
	f.signal(leader, syscall.SIGSTOP)
	f.leader()
	f.awaitOutput()
	f.signal(leader, syscall.SIGCONT)
	f.await("a standby", func() (bool, any) {
		s := leader.status()
		return !s.Leads && s.Ready, nil
	})
	f.admit(leader)
}

func restartDatabase(f *fleet, stop func()) {
	f.outages.Add(1)
	stop()
	f.server.Start()
	f.db.Reset()
	f.awaitOutput()
	time.Sleep(time.Second) // pgxpool checks a connection only after a second without use
	f.outages.Add(1)
}

func deployMirror(f *fleet) {
	f.deploy("mirrored")
	f.awaitOutput()
	f.await("the new table", func() (bool, any) {
		const differences = "(TABLE totals EXCEPT TABLE mirror) UNION (TABLE mirror EXCEPT TABLE totals)"
		return f.number("SELECT count(*) FROM ("+differences+") d") == 0, nil
	})
}

// TestReplicas lets events happen to the service. With -long it draws 50.
func TestReplicas(t *testing.T) {
	t.Parallel()
	f, bulk := newFleet(t), long.Cases(2000, 2000, 200_000)
	f.sql(`INSERT INTO plans VALUES ('small', 3), ('bulk', 10);
		INSERT INTO customers SELECT 'bulk' || i, 'bulk' FROM generate_series(1, %d) i;
		INSERT INTO events (customer, units) SELECT name, 1 FROM customers WHERE plan = 'bulk'; ANALYZE`, bulk)
	f.add(3, "")
	f.leader()
	if n := f.number("SELECT count(*) FROM totals"); n != int64(bulk) {
		t.Fatalf("the flow is ready with %d of %d totals", n, bulk)
	}

	ctx, cancel := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	for _, name := range []string{"x", "y"} {
		clients.Go(func() { f.use(ctx, name) })
	}
	clients.Go(func() { f.observe(ctx) })
	t.Cleanup(clients.Wait)
	defer cancel()
	for i, name := range drawEvents() {
		began := time.Now()
		events[name](f)
		f.awaitOutput()
		t.Logf("%d: %s, %v", i+1, name, time.Since(began).Round(time.Millisecond))
	}
	cancel()
	clients.Wait()
	f.checkEnd()
}

func drawEvents() (drawn []string) {
	if *script != "" {
		return strings.Split(*script, ",")
	}
	if long.Cases(0, 0, 1) == 0 {
		return []string{
			"deploy with waiting POSTs", "pause in a publication", "refused release", "database crash", "kill",
		}
	}
	all := slices.Sorted(maps.Keys(events))
	drawn = slices.Repeat(all, 4)
	rand.New(rand.NewPCG(*seed, 0)).Shuffle(len(drawn), func(i, j int) { drawn[i], drawn[j] = drawn[j], drawn[i] })
	return drawn[:50]
}

// use sends requests for pairs of customers, such as x7a and x7b, in turns. Both go over their quota.
func (f *fleet) use(ctx context.Context, name string) {
	for pair := 0; ctx.Err() == nil; pair++ {
		a, b := fmt.Sprint(name, pair, "a"), fmt.Sprint(name, pair, "b")
		_, err := f.db.Exec(ctx, "INSERT INTO customers VALUES ($1, 'small'), ($2, 'small')", a, b)
		for i := 0; i < 5 && err == nil; i++ {
			f.send(ctx, "POST", "/usage/"+a+"?units=1", i)
			f.send(ctx, "POST", "/usage/"+b+"?units=1", i)
			f.send(ctx, "GET", "/usage/"+a, i)
		}
		time.Sleep(50 * time.Millisecond)
	}
}

// send repeats a request until it succeeds. It may fail only with its replica or the database.
func (f *fleet) send(ctx context.Context, method, path string, key int) {
	for ctx.Err() == nil {
		time.Sleep(10 * time.Millisecond)
		all, outages := f.all(), f.outages.Load()
		r := all[rand.IntN(len(all))]
		err := r.request(method, path, fmt.Sprint(key), nil)
		if err == nil {
			return
		}
		if !r.isRemoved.Load() && outages%2 == 0 && outages == f.outages.Load() && ctx.Err() == nil {
			f.t.Errorf("replica %d: %v", r.Process.Pid, err)
		}
	}
}

// falseStates returns the sum of all totals, and names those properties of each true state that the output lacks.
const falseStates = `
WITH t AS (SELECT customer, sum(used) AS used FROM totals WHERE customer > 'x' GROUP BY 1)
SELECT (SELECT sum(used) FROM totals), concat_ws(', ',
	(SELECT 'pairs' FROM t GROUP BY left(customer, -1)
		HAVING sum(CASE right(customer, 1) WHEN 'a' THEN used ELSE -used END) NOT IN (0, 1) LIMIT 1),
	(SELECT 'too much' FROM t WHERE used > (SELECT count(*) FROM events e WHERE e.customer = t.customer) LIMIT 1),
	(SELECT 'two quotas' FROM totals WHERE customer LIKE 'bulk%' HAVING min(quota) < max(quota)),
	(SELECT 'charges'
		FROM (SELECT customer, 1 AS n FROM charges UNION ALL SELECT customer, -1 FROM totals WHERE used > quota) c
		GROUP BY customer HAVING sum(n) <> 0 LIMIT 1))`

// observe reads the output as a client would, for a fifth of the time.
func (f *fleet) observe(ctx context.Context) {
	var looks, before int64
	for ctx.Err() == nil {
		var sum int64
		var faults string
		began := time.Now()
		if f.db.QueryRow(ctx, falseStates).Scan(&sum, &faults) == nil {
			if faults != "" || sum < before {
				f.t.Errorf("false state (%s) with the sum %d after %d", faults, sum, before)
				return
			}
			looks, before = looks+1, sum
		}
		time.Sleep(min(4*time.Since(began)+10*time.Millisecond, time.Second))
	}
	f.t.Logf("the observer has seen %d states", looks)
	if looks == 0 {
		f.t.Fail()
	}
}

// checkEnd compares the output with SQL, and retires the flow.
func (f *fleet) checkEnd() {
	f.awaitOutput()
	const want = `(SELECT customer, to_char(at AT TIME ZONE 'UTC', 'YYYY-MM'), sum(units), quota
		FROM events JOIN customers c ON c.name = customer JOIN plans p ON p.name = plan GROUP BY 1, 2, 4)`
	if diff := f.sql("(%s EXCEPT TABLE totals) UNION ALL (TABLE totals EXCEPT %[1]s) LIMIT 10", want); diff != "" {
		f.t.Errorf("totals differ from SQL:\n%s", diff)
	}
	over := f.sql("SELECT customer FROM totals WHERE used > quota ORDER BY 1")
	if charged := f.sql("SELECT customer FROM charges ORDER BY 1"); charged != over || over == "" {
		f.t.Errorf("charged are %q, want %q", charged, over)
	}
	f.await("one webhook for each charge", func() (bool, any) {
		f.mu.Lock()
		defer f.mu.Unlock()
		var got []string
		for _, customer := range slices.Sorted(maps.Keys(f.keys)) {
			got = append(got, slices.Repeat([]string{customer}, len(f.keys[customer]))...)
		}
		return slices.Equal(got, strings.Fields(over)), fmt.Sprint(len(got), " of ", len(strings.Fields(over)))
	})
	f.t.Log("events, charges, size of the store:", f.sql("SELECT count(*), (SELECT count(*) FROM charges), "+
		"pg_size_pretty(pg_total_relation_size('flyball_blobs')) FROM events"))

	const left = "SELECT count(*), EXISTS (TABLE flyball_blobs) FROM pg_replication_slots"
	if got := f.sql(left); got != "1|t" {
		f.t.Errorf("slots and objects: %s", got)
	}
	for _, r := range f.all() {
		f.stop(r)
	}
	<-f.launch("", "forget", "-yes").ended
	if got := f.sql(left); got != "0|f" {
		f.t.Errorf("slots and objects after forget: %s", got)
	}
}
