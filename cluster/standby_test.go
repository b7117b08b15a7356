package cluster_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/cluster/internal/lease"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/blob"
	"github.com/flyball-stream/flyball/dataflow/blob/blobtest"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/platform"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// A cable connects one replica to the store. While it is cut, requests wait, and take effect later.
type cable struct {
	blob.Store
	isCut   atomic.Bool
	isLate  atomic.Bool // the next write of the lease cuts the cable
	hasLost atomic.Bool // requests for the lease fail
	cost    operator.CommitCost
}

func (c *cable) CommitCost() operator.CommitCost { return c.cost }

func (c *cable) await(ctx context.Context) {
	for c.isCut.Load() && ctx.Err() == nil {
		time.Sleep(10 * time.Millisecond)
	}
}

func (c *cable) Put(ctx context.Context, name string, body io.ReaderAt, size int64) error {
	if name == "lease" && c.isLate.Swap(false) {
		ctx = context.WithoutCancel(ctx) // it is on its way
		c.isCut.Store(true)
	}
	c.await(ctx)
	return c.Store.Put(ctx, name, body, size)
}

func (c *cable) Get(ctx context.Context, name string, offset, n int64) (io.ReadCloser, error) {
	if name == "lease" && c.hasLost.Load() {
		return nil, errors.New("connection refused")
	}
	c.await(ctx)
	return c.Store.Get(ctx, name, offset, n)
}

func (c *cable) List(ctx context.Context, prefix string) iter.Seq2[blob.Object, error] {
	c.await(ctx)
	return c.Store.List(ctx, prefix)
}

func (c *cable) config() cluster.Config {
	return cluster.Config{
		CopiesURL: "mem://store", Standby: true, Interval: 2 * time.Second, Latency: 200 * time.Millisecond,
		Blobs: map[string]blob.Opener{"mem": func(*url.URL) (blob.Store, error) { return c, nil }},
	}
}

type replica struct {
	*cluster.Job
	*cable
	stop func() error
}

// startReplica starts the flow sums. Step names its state.
func startReplica(
	t *testing.T, store blob.Store, step string, changes ...func(*cable, *cluster.Config),
) (*replica, error) {
	c := &cable{Store: store, cost: operator.Cheap}
	config := c.config()
	for _, change := range changes {
		change(c, &config)
	}
	ctx, cancel := context.WithCancel(t.Context())
	job, err := cluster.Start(ctx, sums, sumParams{Count: -1, Keys: 3, State: step}, config)
	if err != nil {
		cancel()
		return nil, err
	}
	r := &replica{job, c, func() error { cancel(); return job.Wait() }}
	t.Cleanup(func() { _ = r.stop() })
	return r, nil
}

func mustStart(t *testing.T, store blob.Store, changes ...func(*cable, *cluster.Config)) *replica {
	t.Helper()
	r, err := startReplica(t, store, "sum", changes...)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// within waits for a condition in virtual time.
func within(t *testing.T, limit time.Duration, what string, ok func() bool) {
	t.Helper()
	for end := time.Now().Add(limit); !ok(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("waited %v for %s", limit, what)
		}
	}
}

func (r *replica) leads() bool { s := r.Status(); return s.Leads && s.Ready }

// TestReplicasTakeTurns checks that each new leader begins with all that the one before has shown.
func TestReplicasTakeTurns(t *testing.T) {
	for seed := range uint64(long.Cases(2, 4, 100)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { virtual.Test(t, func(t *testing.T) { takeTurns(t, seed) }) })
	}
}

func takeTurns(t *testing.T, seed uint64) {
	rnd, store := rand.New(rand.NewPCG(seed, 1)), blobtest.NewMemory()
	draw := func(c *cable, config *cluster.Config) {
		if seed%4 == 1 {
			c.cost = operator.Costly
		}
		if rnd.IntN(2) == 0 {
			config.State = t.TempDir()
		}
	}
	leader := mustStart(t, store, draw)
	standbys := []*replica{mustStart(t, store, draw), mustStart(t, store, draw)}
	for range 5 {
		time.Sleep(time.Duration(rnd.IntN(4000)) * time.Millisecond)
		old, shown, limit := leader, awaitCount(t, leader.Job, 3, 0), 5*time.Second
		synctest.Wait() // TestLateRenewal has the cut within a renewal
		fault := rnd.IntN(3)
		switch fault {
		case 0:
			limit = 2 * time.Second
			if err := old.stop(); err != nil {
				t.Fatal(err)
			}
		case 1:
			old.isCut.Store(true)
		case 2: // it commits until it meets the fence
			old.hasLost.Store(true)
		}
		within(t, limit, "a successor", func() bool { return slices.ContainsFunc(standbys, (*replica).leads) })
		i := slices.IndexFunc(standbys, (*replica).leads)
		leader, standbys[i] = standbys[i], old
		if got := awaitCount(t, leader.Job, 3, -1); got < shown {
			t.Fatalf("after fault %d the count falls from %d to %d", fault, shown, got)
		}

		old.isCut.Store(false)
		within(t, 3*time.Second, "the end of the old term", func() bool { return !old.Status().Leads })
		old.hasLost.Store(false)
		if fault == 0 {
			standbys[i] = mustStart(t, store, draw)
		}
		within(t, 5*time.Second, "a standby that is well", func() bool {
			s := standbys[i].Status()
			return !s.Leads && s.Ready && s.Err == nil && len(s.Findings) == 0 && time.Since(s.AsOf) < 4*time.Second
		})
	}
}

// TestLateRenewal lets a renewal arrive after another replica has taken over. The store cannot compare and swap, so the
// successor loses the lease. That costs one more takeover, and no result.
func TestLateRenewal(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		store := blobtest.NewMemory()
		old, successor := mustStart(t, store), mustStart(t, store)
		awaitCount(t, old.Job, 3, 0)
		old.isLate.Store(true)
		within(t, 6*time.Second, "a successor", successor.leads)
		shown := awaitCount(t, successor.Job, 3, 0)

		old.isCut.Store(false)
		within(t, 2*time.Second, "the loss of the lease", func() bool { return !successor.Status().Leads })
		both := []*replica{old, successor}
		within(t, 5*time.Second, "another leader", func() bool { return slices.ContainsFunc(both, (*replica).leads) })
		leader := both[slices.IndexFunc(both, (*replica).leads)]
		if got := awaitCount(t, leader.Job, 3, -1); got < shown {
			t.Fatalf("the count falls from %d to %d", shown, got)
		}
		time.Sleep(2 * lease.Duration)
		awaitCount(t, leader.Job, 3, shown)
	})
}

// TestCommitsMeetTheFence has neither a lease nor a checkpoint that could stop the first process.
func TestCommitsMeetTheFence(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		store := blobtest.NewMemory()
		alone := func(_ *cable, c *cluster.Config) { c.Standby, c.Interval = false, time.Hour }
		first := mustStart(t, store, alone)
		awaitCount(t, first.Job, 3, 20)
		first.isCut.Store(true)
		time.Sleep(time.Second) // a commit is on its way
		shown := awaitCount(t, first.Job, 3, 0)
		second := mustStart(t, store, alone)
		first.isCut.Store(false)
		within(t, time.Second, "the fence", func() bool {
			var got total
			if _, err := first.Row(t.Context(), "totals", int64(0), &got); err == nil && got.Count != shown {
				t.Fatalf("a fenced process has committed %d after %d", got.Count, shown)
			}
			return first.Status().Err != nil
		})
		awaitCount(t, second.Job, 3, shown)
	})
}

func TestStandby(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		store := blobtest.NewMemory()
		leader, standby := mustStart(t, store), mustStart(t, store)
		awaitCount(t, leader.Job, 3, 50)

		_, rowErr := standby.Row(t.Context(), "totals", int64(0), new(total))
		_, saveErr := standby.Savepoint(t.Context(), "x")
		watchErr := firstError(standby.WatchKey[int64, total](t.Context(), "totals", 0))
		for _, err := range []error{rowErr, watchErr, saveErr, standby.Drain(t.Context())} {
			if !errors.Is(err, cluster.ErrStandby) || !strings.Contains(err.Error(), leader.Status().Leader+" leads") {
				t.Errorf("got %v, want an error that names the leader", err)
			}
		}
		if !errors.Is(rowErr, cluster.ErrUnavailable) || !errors.Is(watchErr, cluster.ErrUnavailable) {
			t.Errorf("got %v and %v, want ErrUnavailable", rowErr, watchErr)
		}
		for request, want := range map[string]int{
			"GET /watch/totals/0": 503,
			"GET /readyz":         200, "GET /healthz": 200, "GET /why": 200, "GET /metrics": 200, "GET /tables/totals/0": 503,
		} {
			if got := ask(standby.Handler(), request); got.Code != want {
				t.Errorf("%s: got %d %s, want %d", request, got.Code, got.Body, want)
			}
		}

		if _, err := startReplica(t, store, "renamed"); err == nil || !strings.Contains(err.Error(), `"sum"`) {
			t.Errorf("a build that would lose state: got %v", err)
		}
		if owners := objectsIn(store, "owners/"); !leader.leads() || len(owners) != 1 {
			t.Errorf("after a refused start: %+v, %v", leader.Status(), owners)
		}
		if err := errors.Join(leader.Drain(t.Context()), standby.Wait()); err != nil { // the end is for all replicas
			t.Error(err)
		}
	})
}

// TestSummaryOfDrainedLeader needs the last checkpoint, which is in a temporary directory.
func TestSummaryOfDrainedLeader(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		leader := mustStart(t, blobtest.NewMemory(), func(_ *cable, c *cluster.Config) {
			c.Logger = slog.New(slog.NewTextHandler(&log, nil))
		})
		awaitCount(t, leader.Job, 3, 0)
		if err := errors.Join(leader.Drain(t.Context()), leader.Wait()); err != nil {
			t.Fatal(err)
		}
		wantAll(t, log.String(), "had not ended")
	})
}

func TestAbandonedCacheIsRemoved(t *testing.T) {
	kept, temp := t.TempDir(), t.TempDir()
	platform.SetTempDir(t, temp)
	virtual.Test(t, func(t *testing.T) {
		running := mustStart(t, blobtest.NewMemory())
		_ = mustStart(t, blobtest.NewMemory(), func(_ *cable, c *cluster.Config) { c.State = kept }).stop()
		abandoned, starting := filepath.Join(temp, "flyball-cache-1"), filepath.Join(temp, "flyball-cache-2")
		if err := errors.Join(os.Rename(kept, abandoned), os.Mkdir(starting, 0o700)); err != nil {
			t.Fatal(err)
		}
		mustStart(t, blobtest.NewMemory())
		left, _ := filepath.Glob(filepath.Join(temp, "flyball-cache-*"))
		if err := running.stop(); err != nil || len(left) != 3 || slices.Contains(left, abandoned) {
			t.Errorf("got %v and the directories %v, want those of three live processes", err, left)
		}
	})
}

// TestRefusedTakeover lets a standby fall behind the release that has led last.
func TestRefusedTakeover(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		store := blobtest.NewMemory()
		first, old := mustStart(t, store), mustStart(t, store)
		old.isCut.Store(true)
		_ = first.stop()
		for range 2 {
			next, err := startReplica(t, store, "renamed", func(_ *cable, c *cluster.Config) { c.DropState = true })
			if err != nil {
				t.Fatal(err)
			}
			within(t, 5*time.Second, "the new release", next.leads)
			hasRow := func() bool {
				found, _ := next.Row(t.Context(), "totals", int64(0), new(total))
				return found
			}
			within(t, 5*time.Second, "a row", hasRow)
			if err := next.stop(); err != nil {
				t.Fatal(err)
			}
			old.isCut.Store(false)
			within(t, 5*time.Second, "a finding", func() bool {
				s := old.Status()
				return !s.Leads && !s.Ready && s.Err == nil && len(s.Findings) == 1 && s.Findings[0].Grave &&
					strings.Contains(s.Findings[0].Remedy, `dataflow.Removed(g, "renamed")`)
			})
		}
	})
}

func TestReplicasGoBackOnce(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		store := blobtest.NewMemory()
		leader := mustStart(t, store)
		savepoint, err := leader.Savepoint(t.Context(), "good")
		if err != nil {
			t.Fatal(err)
		}
		for _, goesBack := range []bool{true, false} {
			next := mustStart(t, store, func(_ *cable, c *cluster.Config) { c.From, c.FromLabel = savepoint, "undo" })
			shown := awaitCount(t, leader.Job, 3, 50)
			if err := leader.stop(); err != nil {
				t.Fatal(err)
			}
			leader = next
			within(t, 2*time.Second, "the successor", leader.leads)
			if got := awaitCount(t, leader.Job, 3, -1); got < shown != goesBack {
				t.Errorf("got %d after %d; want to go back: %t", got, shown, goesBack)
			}
		}
	})
}

func objectsIn(store *blobtest.Memory, dir string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(store.Objects())), func(name string) bool {
		return !strings.HasPrefix(name, dir)
	})
}

// TestLostCommits follows the remedies for a log in a store that is damaged or left out.
func TestLostCommits(t *testing.T) {
	for _, fault := range []string{"missing", "rotten", "left out"} {
		t.Run(fault, func(t *testing.T) { virtual.Test(t, func(t *testing.T) { loseCommits(t, fault) }) })
	}
}

func loseCommits(t *testing.T, fault string) {
	store, dir := blobtest.NewMemory(), t.TempDir()
	alone := func(_ *cable, c *cluster.Config) { c.Standby, c.State, c.Interval = false, dir, time.Hour }
	r := mustStart(t, store, alone)
	awaitCount(t, r.Job, 3, 20)
	r.isCut.Store(true)
	time.Sleep(time.Second)
	if r.stop() == nil {
		t.Fatal("the stop was clean")
	}
	var from uint64
	switch entry := objectsIn(store, "log/")[2]; fault {
	case "missing":
		_ = store.Delete(t.Context(), []string{entry})
	case "rotten":
		_ = store.Put(t.Context(), entry, bytes.NewReader(make([]byte, 50)), 50)
	}
	next := func(_ *cable, c *cluster.Config) {
		c.From, c.AllowRepeats = from, from != 0
		if fault == "left out" {
			c.CopiesURL = ""
		}
	}
	_, err := startReplica(t, store, "sum", alone, next)
	_, remedy, _ := strings.Cut(fmt.Sprint(err), "again with ")
	if _, scanErr := fmt.Sscanf(remedy, "-from %d", &from); scanErr != nil {
		t.Fatalf("got %v, want a refusal with -from", err)
	}
	awaitCount(t, mustStart(t, store, alone, next).Job, 3, 30)
}

func TestForgetStore(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		store := blobtest.NewMemory()
		r := mustStart(t, store)
		awaitCount(t, r.Job, 3, 20)
		flow := dataflow.Define("sums", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
			defineSums(g, sumParams{Count: -1, Keys: 3})
		})
		forget := func() string {
			var out strings.Builder
			cluster.Run(t.Context(), cluster.Options{
				Flows: []*dataflow.Flow{flow}, Blobs: r.config().Blobs, Stdout: &out, Stderr: &out,
				Args: []string{"sums", "forget", "-copies-url", "mem://store", "-yes"},
			})
			return out.String()
		}
		if got := forget(); !strings.Contains(got, "stop all replicas") {
			t.Errorf("beside a leader: %s", got)
		}
		_ = r.stop()
		if got := forget(); !strings.Contains(got, "is forgotten") || len(store.Objects()) > 0 {
			t.Errorf("%s; left are %v", got, objectsIn(store, ""))
		}
	})
}

// TestStandbyNeedsItsDirectory starts replicas that would fail only when they take over.
func TestStandbyNeedsItsDirectory(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	platform.SetTempDir(t, filepath.Join(dir, "missing"))
	virtual.Test(t, func(t *testing.T) {
		store := blobtest.NewMemory()
		mustStart(t, store, func(_ *cable, c *cluster.Config) { c.State = filepath.Join(dir, "leader") })
		for state, want := range map[string]string{"": "TMPDIR", filepath.Join(file, "state"): "can write"} {
			_, err := startReplica(t, store, "sum", func(_ *cable, c *cluster.Config) { c.State = state })
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("state %q: got %v, want an error with %q", state, err, want)
			}
		}
	})
}
