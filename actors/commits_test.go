package actors

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/failpoint"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/test/kit/lossy"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

const (
	freshRecords, freshKeys = 400, 7
	freshPause              = 10 * time.Millisecond
	freshGap                = 25 * time.Millisecond
)

// A freshLedger is the cheap sink of a flow that counts a record after each freshPause.
type freshLedger struct {
	*ledger[operator.Entry[int, int64]]
	cost     operator.CommitCost
	recovery *operator.Recovery // the latest
	claims   bool
}

func newFreshLedger() freshLedger {
	return freshLedger{newLedger[operator.Entry[int, int64]](), operator.Cheap, new(operator.Recovery), false}
}

func (l freshLedger) CommitCost() operator.CommitCost { return l.cost }

func (l freshLedger) Recover(ctx context.Context, r operator.Recovery) error {
	*l.recovery = r
	return l.ledger.Recover(ctx, r)
}

// wentBack reports whether the latest attempt has told the sink that it may repeat output.
func (l freshLedger) wentBack() bool { return newestOf(l.recovery.Kept) > l.recovery.Restored }

func (l freshLedger) build(g *dataflow.Graph) {
	in := dataflow.Read(g, "in", &scripted{splits: map[string][]cue{"a": liveCues()}, order: []string{"a"}, endless: true})
	byKey := dataflow.KeyBy(in, "key", func(e ev) int { return e.Key })
	counts := dataflow.Rolling(byKey, "count", agg.Count[ev]())
	if l.claims {
		dataflow.Write(counts, "out", claimingLedger{l})
	} else {
		dataflow.Write(counts, "out", l)
	}
}

func (l freshLedger) graph(t *testing.T) *plan.Graph {
	j := newJob(t, Config{}, l.build)
	defer j.Close()
	return j.graph
}

// check fails unless the output has the counts of the first n records or more, each once. It returns their number.
func (l freshLedger) check(t *testing.T, n int) int {
	t.Helper()
	got := l.all()
	for i := range max(n, len(got)) {
		if !slices.Contains(got, operator.Entry[int, int64]{Key: i % freshKeys, Value: int64(i/freshKeys + 1)}) {
			t.Fatalf("the %d results lack the one of record %d; want at least %d", len(got), i, n)
		}
	}
	return len(got)
}

// follow checks for some time that the output is at most a gap behind the input.
func (l freshLedger) follow(t *testing.T, began time.Time, d time.Duration) {
	t.Helper()
	for range d / (7 * time.Millisecond) {
		time.Sleep(7 * time.Millisecond)
		synctest.Wait()
		l.check(t, min(freshRecords, int((time.Since(began)-freshGap-freshPause)/freshPause)))
	}
}

func logsIn(dir string) []string {
	paths, _ := filepath.Glob(filepath.Join(dir, "log-*"))
	return paths
}

// crashImage returns a copy of the state of a job, and ends the job.
func crashImage(t *testing.T, r *running) (dir string) {
	synctest.Wait()
	dir = t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(r.cfg.Dir)); err != nil {
		t.Fatal(err)
	}
	r.Cancel()
	r.halt()
	return dir
}

// It counts the syncs of the whole process, so it runs alone.
func TestCommitTakesOneSync(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		out, began, dir := newFreshLedger(), time.Now(), t.TempDir()
		r := runJob(t, Config{Dir: dir, CommitGap: freshGap, Parallelism: 2, SkipUnchanged: true}, out.build)
		syncs := func() int64 { synctest.Wait(); return failpoint.Hits()["volume.sync"] }
		time.Sleep(time.Second)
		syncsBefore, before := syncs(), r.Stats().Commits.Completed
		out.follow(t, began, 2*time.Second)
		got, n := syncs()-syncsBefore, r.Stats().Commits.Completed-before
		if got != n*int64(*hosts) || n < 70 || n > 80 {
			t.Errorf("got %d syncs for %d commits, want one for each host each %v", got, n, freshGap)
		}

		time.Sleep(time.Minute)
		out.check(t, freshRecords)
		if n := riseIn(time.Minute, syncs); n != 0 {
			t.Errorf("an idle job has synced %d times", n)
		}
		r.end(true)
		if left := logsIn(dir); left != nil {
			t.Errorf("a stop has left %v", left)
		}
	})
}

func TestCommitsPassSlowCheckpoint(t *testing.T) {
	t.Parallel()
	for _, hosts := range []int{1, 3} {
		virtual.Test(t, func(t *testing.T) {
			out, began := newFreshLedger(), time.Now()
			cfg := Config{
				Dir: t.TempDir(), CommitGap: freshGap, CheckpointInterval: time.Second, Hosts: hosts, Parallelism: 3,
			}
			cfg.Faults = func(point string) {
				if point == env.BeforeFlush && time.Since(began) > time.Second {
					time.Sleep(900 * time.Millisecond)
				}
			}
			r := runJob(t, cfg, out.build)
			time.Sleep(500 * time.Millisecond)
			out.follow(t, began, 2*time.Second)
			if c := r.Stats().Checkpoints; c.Last.Duration < 900*time.Millisecond || c.Pending < 300*time.Millisecond {
				t.Fatalf("got %+v, want a slow checkpoint behind another", c)
			}

			cfg.Dir, cfg.Faults, cfg.Parallelism = crashImage(t, r), nil, 2
			r = runJob(t, cfg, out.build)
			time.Sleep(3 * time.Second)
			r.end(true)
			out.check(t, freshRecords)
		})
	}
}

// TestRefusedCommitIsNotPublished takes the log of one host away. Output may go on only behind another checkpoint.
func TestRefusedCommitIsNotPublished(t *testing.T) {
	t.Parallel()
	for _, host := range []string{"", "host-2"} {
		virtual.Test(t, func(t *testing.T) {
			out, began := newFreshLedger(), time.Now()
			cfg := Config{Dir: t.TempDir(), CommitGap: freshGap, Hosts: 3, Parallelism: 3}
			r := runJob(t, cfg, out.build)
			time.Sleep(time.Second)
			synctest.Wait()
			if err := os.Remove(logsIn(filepath.Join(cfg.Dir, host))[0]); err != nil {
				t.Fatal(err)
			}
			time.Sleep(500 * time.Millisecond)
			out.follow(t, began, 100*time.Millisecond)
			if n := r.Stats().Checkpoints.Completed; n != 2 {
				t.Errorf("got %d checkpoints, want one for each log", n)
			}

			cfg.Dir = crashImage(t, r)
			r = runJob(t, cfg, out.build)
			time.Sleep(4 * time.Second)
			r.end(true)
			out.check(t, freshRecords)
		})
	}
}

// TestReadersSeeLog has one host, because one directory of several cannot tell which commits all hosts have logged.
func TestReadersSeeLog(t *testing.T) {
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		out, cfg := newFreshLedger(), Config{Dir: t.TempDir(), CommitGap: freshGap, Hosts: 1}
		g, r := out.graph(t), runJob(t, cfg, out.build)
		time.Sleep(time.Second)
		synctest.Wait()
		last := r.Stats().Commits.Last
		check := func(name, dir string) {
			if got, err := Resume(g, Config{Dir: dir}); err != nil || got.Checkpoint != last || last == 0 {
				t.Errorf("%s: got %+v, %v, want commit %d", name, got, err, last)
			}
		}
		check("running", cfg.Dir)
		killed := crashImage(t, r)
		check("killed", killed)
		check("canceled", cfg.Dir)
		if len(logsIn(killed)) != 1 || logsIn(cfg.Dir) != nil {
			t.Errorf("a view has left the logs %v, and the end of a run %v", logsIn(killed), logsIn(cfg.Dir))
		}
	})
}

// A claimingLedger declares that it checks its target.
type claimingLedger struct{ freshLedger }

func (claimingLedger) Claim(context.Context, operator.Recovery) error { return nil }

// TestDamagedLogIsReported has one host, because a restore would use the logs of others.
func TestDamagedLogIsReported(t *testing.T) {
	t.Parallel()
	for _, damage := range []func(string) error{os.Remove, func(path string) error { return os.Truncate(path, 2000) }} {
		virtual.Test(t, func(t *testing.T) {
			out, cfg := newFreshLedger(), Config{Dir: t.TempDir(), CommitGap: freshGap, Hosts: 1}
			out.claims = true
			r := runJob(t, cfg, out.build)
			time.Sleep(time.Second)
			cfg.Dir = crashImage(t, r)
			if err := damage(logsIn(cfg.Dir)[0]); err != nil {
				t.Fatal(err)
			}
			if _, err := snapshot.Checkpoints(cfg.Dir, nil); !errors.As(err, new(snapshot.Damage)) {
				t.Errorf("the list of checkpoints has the error %v", err)
			}
			plan, err := Resume(out.graph(t), Config{Dir: cfg.Dir})
			if err != nil || len(plan.Damaged) != 1 || !slices.Contains(plan.Warnings, lostCommits) {
				t.Errorf("the plan has damage %v, warnings %q and error %v", plan.Damaged, plan.Warnings, err)
			}
			last := r.Stats().Commits.Last
			var got error
			cfg.Events.Damaged = func(err error) { got = err }
			r = runJob(t, cfg, out.build)
			time.Sleep(time.Second)
			r.end(true)
			if !strings.Contains(fmt.Sprint(got), "the commits after checkpoint 1") || logsIn(cfg.Dir) != nil {
				t.Errorf("got the report %v, and the logs %v", got, logsIn(cfg.Dir))
			}
			if !out.wentBack() || newestOf(out.recovery.Kept) < last {
				t.Errorf("the sink was not told of the lost commits: %+v", out.recovery)
			}
		})
	}
}

// TestDamagedLogNeedsConsent has a sink that does not check its target.
func TestDamagedLogNeedsConsent(t *testing.T) {
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		out, cfg := newFreshLedger(), Config{Dir: t.TempDir(), CommitGap: freshGap, Hosts: 1}
		r := runJob(t, cfg, out.build)
		time.Sleep(time.Second)
		cfg.Dir = crashImage(t, r)
		if err := os.Truncate(logsIn(cfg.Dir)[0], 2000); err != nil {
			t.Fatal(err)
		}
		had := len(out.all())
		_, planned := Resume(out.graph(t), Config{Dir: cfg.Dir})
		for _, err := range []error{planned, failure(runJob(t, cfg, out.build))} {
			cfg.From, cfg.Consent = lossy.Remedy(t, err, "to accept that")
		}
		if len(out.all()) != had {
			t.Errorf("the refused start has written %d records", len(out.all())-had)
		}

		r = runJob(t, cfg, out.build)
		time.Sleep(time.Second)
		r.end(true)
		if !out.wentBack() || len(out.all()) == had {
			t.Errorf("after the remedy the sink has got %+v, and %d more records", out.recovery, len(out.all())-had)
		}
	})
}

// TestGarbledLastCommitIsReported damages the last record of a log whose header does not note it, as in a replica.
func TestGarbledLastCommitIsReported(t *testing.T) {
	t.Parallel()
	const noteAt = 20
	for _, hosts := range []int{1, 2} {
		virtual.Test(t, func(t *testing.T) {
			out, cfg := newFreshLedger(), Config{Dir: t.TempDir(), CommitGap: freshGap, Hosts: hosts, Parallelism: 2}
			r := runJob(t, cfg, out.build)
			time.Sleep(time.Second)
			cfg.Dir = crashImage(t, r)
			path := logsIn(cfg.Dir)[0]
			b, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			b[noteAt]++
			b[len(b)-1]++
			if err := os.WriteFile(path, b, 0o600); err != nil {
				t.Fatal(err)
			}

			var logged bytes.Buffer
			cfg.Logger = slog.New(slog.NewTextHandler(&logged, nil))
			r = runJob(t, cfg, out.build)
			time.Sleep(100 * time.Millisecond)
			r.Cancel()
			r.halt()
			if strings.Count(logged.String(), "the last record of the commit log is unreadable") != 1 {
				t.Errorf("%d hosts: got the log %q, want one warning", hosts, &logged)
			}
		})
	}
}

func TestFromSkipsCommits(t *testing.T) {
	t.Parallel()
	for _, hosts := range []int{1, 2} {
		for _, from := range []uint64{0, 1} {
			virtual.Test(t, func(t *testing.T) {
				out, cfg := newFreshLedger(), Config{Dir: t.TempDir(), CommitGap: freshGap, Hosts: hosts, Parallelism: 2}
				r := runJob(t, cfg, out.build)
				time.Sleep(time.Second)
				cfg.Dir, cfg.From = crashImage(t, r), from
				r = runJob(t, cfg, out.build)
				time.Sleep(time.Second)
				r.end(true)
				if out.wentBack() != (from != 0) {
					t.Errorf("%d hosts, from %d: the sink got %+v", hosts, from, out.recovery)
				}
			})
		}
	}
}

// obstructedEpoch returns the epoch of a cluster that may forbid a commit log.
func obstructedEpoch(obstacle func() string) *Epoch {
	return &Epoch{
		StateID: "job", Number: 1, IsCurrent: func() bool { return true }, CommitObstacle: obstacle,
		ConfirmDurable: func(context.Context, uint64, []string) error { return nil },
	}
}

func TestObstacleEndsLog(t *testing.T) {
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		var obstacle atomic.Value
		obstacle.Store("")
		out, began, dir := newFreshLedger(), time.Now(), t.TempDir()
		epoch := obstructedEpoch(func() string { return obstacle.Load().(string) })
		r := runJob(t, Config{Dir: dir, CommitGap: freshGap, SkipUnchanged: true, Epoch: epoch}, out.build)
		defer r.end(true)

		for _, wait := range []time.Duration{time.Second, time.Minute} { // with input, and idle
			time.Sleep(wait)
			had := logsIn(dir)
			obstacle.Store("an older node")
			time.Sleep(1100 * time.Millisecond)
			if len(had) != 1 || logsIn(dir) != nil || r.Stats().Commits.Obstacle == "" {
				t.Fatalf("the logs were %v, and are %v", had, logsIn(dir))
			}
			obstacle.Store("")
			time.Sleep(200 * time.Millisecond)
			out.follow(t, began, 200*time.Millisecond)
		}
	})
}

func TestCostlySinkKeepsInterval(t *testing.T) {
	t.Parallel()
	for _, cost := range []operator.CommitCost{operator.Costly, operator.KeptOpen} {
		virtual.Test(t, func(t *testing.T) {
			out := newFreshLedger()
			out.cost = cost
			r := runJob(t, Config{CommitGap: freshGap}, out.build)
			defer r.end(true)
			time.Sleep(9 * time.Second)
			if s := r.Stats(); len(out.all()) > 0 || !strings.Contains(s.Commits.Obstacle, `sink "out"`) {
				t.Errorf("got %d results before the first checkpoint, and %+v", len(out.all()), s.Commits)
			}
		})
	}
}
