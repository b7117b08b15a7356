//go:build linux

package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/postgres"
	"github.com/flyball-stream/flyball/test/kit/pgserver"
	"github.com/flyball-stream/flyball/test/kit/port"
	"github.com/flyball-stream/flyball/test/kit/wait"
)

// TestMain runs the service itself if the variable RELEASE is set.
func TestMain(m *testing.M) {
	release, isReplica := os.LookupEnv("RELEASE")
	if !isReplica {
		os.Exit(m.Run())
	}
	if build := releases[release]; build != nil {
		Meter = dataflow.Define("meter", dataflow.ExactlyOnce, build)
	}
	go func() { // the test has ended
		_, _ = io.Copy(io.Discard, os.Stdin)
		os.Exit(3)
	}()
	main()
}

// releases has the flows of other builds than the example's.
var releases = map[string]func(*dataflow.Graph, Params){
	// It has a further table, and fails for the customer in the variable POISON.
	"mirrored": func(g *dataflow.Graph, p Params) {
		usage := usageIn(postgres.Follow(g, "db", p.Postgres))
		publish(usage, p)
		checked := dataflow.MapRows(usage, "checked", func(k Period, u Usage) (Usage, bool) {
			if k.Customer == os.Getenv("POISON") {
				panic(operator.Permanent(errors.New("poisoned")))
			}
			return u, true
		})
		postgres.WriteTable(checked, "mirror",
			postgres.Target{Database: p.Postgres, Table: "mirror", Others: postgres.DeleteOthers})
	},
	// It would lose the position of the feed.
	"refused": func(g *dataflow.Graph, p Params) { publish(usageIn(postgres.Follow(g, "other", p.Postgres)), p) },
	// It keeps the table ballast in its state.
	"heavy": func(g *dataflow.Graph, p Params) {
		feed := postgres.Follow(g, "db", p.Postgres)
		publish(usageIn(feed), p)
		ballast := postgres.ReadTable[int64, struct{ Data string }](feed, "ballast", "ballast", postgres.FixedKeys())
		dataflow.Serve(ballast, "served")
	},
}

// A fleet is a database, a receiver of webhooks, and replicas behind a load balancer.
type fleet struct {
	t        testing.TB
	server   *pgserver.Server
	db       *pgxpool.Pool
	receiver *httptest.Server
	poison   string

	isRefusing atomic.Bool  // the receiver answers 500
	refused    atomic.Int64 // webhooks
	outages    atomic.Int64 // odd while the database is away

	mu       sync.Mutex
	replicas []*replica
	keys     map[string][]string // the idempotency keys of each customer's webhooks
}

type replica struct {
	*exec.Cmd
	url, log  string
	ended     chan struct{}
	isRemoved atomic.Bool // it gets no further requests, and those under way may fail
}

func newFleet(t testing.TB, settings ...string) *fleet {
	f := &fleet{t: t, server: pgserver.Start(t, settings...), keys: map[string][]string{}}
	var err error
	if f.db, err = pgxpool.New(context.Background(), f.server.URL()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(f.db.Close)
	f.sql("%s CREATE TABLE mirror (LIKE totals INCLUDING ALL)", schema)
	f.receiver = httptest.NewServer(http.HandlerFunc(f.receive))
	t.Cleanup(f.receiver.Close)
	return f
}

func (f *fleet) receive(w http.ResponseWriter, req *http.Request) {
	var c Charge
	if json.NewDecoder(req.Body).Decode(&c) != nil || f.isRefusing.Load() {
		f.refused.Add(1)
		w.WriteHeader(http.StatusInternalServerError)
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if key := req.Header.Get("Idempotency-Key"); !slices.Contains(f.keys[c.Customer], key) {
		f.keys[c.Customer] = append(f.keys[c.Customer], key)
	}
}

func (f *fleet) sql(format string, args ...any) string {
	f.t.Helper()
	return pgserver.SQL(f.t, f.server.URL(), fmt.Sprintf(format, args...))
}

// number returns the result of a query.
func (f *fleet) number(query string) (n int64) {
	f.t.Helper()
	f.await(query, func() (bool, any) {
		err := f.db.QueryRow(context.Background(), query).Scan(&n)
		return err == nil, err
	})
	return n
}

func (f *fleet) await(what string, check func() (bool, any)) {
	f.t.Helper()
	if err := wait.Until(nil, check); err != nil {
		f.t.Fatalf("waiting for %s: %v", what, err)
	}
}

// launch starts a process with a new disk.
func (f *fleet) launch(release string, args ...string) *replica {
	dir, address := f.t.TempDir(), port.Reserve(f.t)
	r := &replica{
		Cmd: exec.Command(os.Args[0], append([]string{"-listen", address}, args...)...), url: "http://" + address,
		log: filepath.Join(dir, "log"), ended: make(chan struct{}),
	}
	r.Env = append(os.Environ(), "RELEASE="+release, "TMPDIR="+dir, "POISON="+f.poison, "ADMIN_PASSWORD=secret",
		"DATABASE_URL="+f.server.URL()+"?pool_max_conns=4", "WEBHOOK_URL="+f.receiver.URL)
	log, logErr := os.Create(r.log)
	_, pipeErr := r.StdinPipe()
	r.Stdout, r.Stderr = log, log
	if err := errors.Join(logErr, pipeErr, r.Start(), log.Close()); err != nil {
		f.t.Fatal(err)
	}
	go func() {
		_ = r.Wait() // ProcessState has it
		close(r.ended)
	}()
	f.t.Cleanup(func() {
		_ = r.Process.Kill()
		<-r.ended
		if f.t.Failed() {
			said := r.said()
			f.t.Logf("replica %d %s:\n%s", r.Process.Pid, release, said[max(0, len(said)-6000):])
		}
	})
	return r
}

func (r *replica) said() string {
	text, _ := os.ReadFile(r.log)
	return string(text)
}

// add starts replicas at the same time, and gives them requests once they listen.
func (f *fleet) add(n int, release string) {
	f.t.Helper()
	var added []*replica
	for range n {
		added = append(added, f.launch(release))
	}
	for _, r := range added {
		serves := func() (bool, any) { return strings.Contains(r.said(), "serving url"), "" }
		if err := wait.Until(r.ended, serves); err != nil {
			f.t.Fatalf("replica %d does not serve: %v", r.Process.Pid, err)
		}
		f.admit(r)
	}
}

func (f *fleet) admit(r *replica) {
	f.mu.Lock()
	defer f.mu.Unlock()
	r.isRemoved.Store(false)
	f.replicas = append(f.replicas, r)
}

// signal takes a replica out of the load balancer, and sends it a signal.
func (f *fleet) signal(r *replica, s syscall.Signal) {
	f.mu.Lock()
	defer f.mu.Unlock()
	r.isRemoved.Store(true)
	f.replicas = slices.DeleteFunc(slices.Clone(f.replicas), func(other *replica) bool { return other == r })
	if err := r.Process.Signal(s); err != nil {
		f.t.Errorf("replica %d: %v", r.Process.Pid, err)
	}
}

func (f *fleet) all() []*replica {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.replicas
}

// stop stops a replica, which must succeed unless it was poisoned.
func (f *fleet) stop(r *replica) {
	f.t.Helper()
	f.signal(r, syscall.SIGTERM)
	<-r.ended
	if !r.ProcessState.Success() && !strings.Contains(r.said(), "poisoned") {
		f.t.Fatalf("replica %d: %v", r.Process.Pid, r.ProcessState)
	}
}

// deploy replaces the replicas one by one.
func (f *fleet) deploy(release string) {
	for _, old := range f.all() {
		f.add(1, release)
		f.stop(old)
	}
}

// client keeps no connection, which a replica could close just when it is used.
var client = &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}

func (r *replica) request(method, path, key string, answer any) error {
	req, _ := http.NewRequest(method, r.url+path, nil)
	req.Header.Set("Idempotency-Key", key)
	req.SetBasicAuth("admin", "secret")
	resp, err := client.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	switch {
	case resp.StatusCode >= 300:
		return fmt.Errorf("%s %s: %s", method, path, resp.Status)
	case answer == nil:
		return nil
	}
	return json.NewDecoder(resp.Body).Decode(answer)
}

func (r *replica) status() (s cluster.Status) {
	_ = r.request("GET", "/admin/status", "", &s) // callers wait for another one
	return s
}

// leader waits for a leader with complete results.
func (f *fleet) leader() (leader *replica) {
	f.t.Helper()
	f.await("a leader", func() (bool, any) {
		for _, leader = range f.all() {
			if s := leader.status(); s.Leads && s.Ready {
				return true, nil
			}
		}
		return false, nil
	})
	return leader
}

// awaitOutput inserts an event, and returns the time from its commit until its total shows it.
func (f *fleet) awaitOutput() time.Duration {
	f.t.Helper()
	const used = "SELECT coalesce(sum(used), 0) FROM totals WHERE customer = 'bob'"
	before := f.number(used)
	f.number("INSERT INTO events (customer, units) VALUES ('bob', 1) RETURNING id")
	began := time.Now()
	f.await("output", func() (bool, any) { return f.number(used) > before, nil })
	return time.Since(began)
}
