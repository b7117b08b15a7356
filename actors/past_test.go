package actors

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/blob"
	"github.com/flyball-stream/flyball/dataflow/blob/blobtest"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/lossy"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// A lossyFlow counts a record after each pause, and so numbers them from 1. A wrong state gives wrong numbers. The
// first target gets all of them, and the second each tenth.
type lossyFlow struct {
	t       *testing.T
	cfg     Config
	pause   time.Duration
	records int
	targets [2]lossy.Target
}

// cheapBucket also takes the commit log.
type cheapBucket struct{ blob.Store }

func (cheapBucket) CommitCost() operator.CommitCost { return operator.Cheap }

// eachStore runs a test for each place of state, with checkpoints at the default interval.
func eachStore(t *testing.T, test func(*lossyFlow)) {
	for name, change := range map[string]func(*Config){
		"directory":   func(*Config) {},
		"checkpoints": func(c *Config) { c.CommitGap = 0 },
		"hosts":       func(c *Config) { c.Hosts, c.Parallelism = 3, 3 },
		"bucket":      func(c *Config) { c.Bucket = &Bucket{Store: blobtest.NewMemory(), URL: "mem://flow"} },
		"database":    func(c *Config) { c.Bucket = &Bucket{Store: cheapBucket{blobtest.NewMemory()}, URL: "mem://db"} },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			virtual.Test(t, func(t *testing.T) {
				f := newLossyFlow(t)
				change(&f.cfg)
				test(f)
			})
		})
	}
}

func newLossyFlow(t *testing.T) *lossyFlow {
	cfg := Config{Dir: t.TempDir(), Hosts: 1, CommitGap: freshGap, ControlPeriod: time.Second}
	return &lossyFlow{t: t, cfg: cfg, pause: 3 * time.Second, records: 40}
}

func (f *lossyFlow) build(g *dataflow.Graph) {
	cues := slices.Repeat([]cue{{wait: f.pause}}, f.records)
	in := dataflow.Read(g, "in", &scripted{splits: map[string][]cue{"a": cues}, order: []string{"a"}, endless: true})
	counts := dataflow.Rolling(dataflow.KeyBy(in, "key", func(e ev) int { return e.Key }), "count", agg.Count[ev]())
	numbers := dataflow.Map(counts, "number", func(e operator.Entry[int, int64]) int64 { return e.Value })
	dataflow.Write(numbers, "all", f.targets[0].Sink())
	tenths := dataflow.Filter(numbers, "tenth", func(n int64) bool { return n%10 == 0 })
	dataflow.Write(tenths, "few", f.targets[1].Sink())
}

// start starts the flow. With a bucket it has lost its directory.
func (f *lossyFlow) start(from uint64, c operator.Consent) *running {
	cfg := f.cfg
	cfg.From, cfg.Consent = from, c
	if cfg.Bucket != nil {
		cfg.Dir = f.t.TempDir()
	}
	return runJob(f.t, cfg, f.build)
}

// plan returns the result of the command plan.
func (f *lossyFlow) plan(from uint64, c operator.Consent) (*Resumption, error) {
	j := newJob(f.t, Config{}, f.build)
	defer j.Close()
	cfg := f.cfg
	cfg.From, cfg.Consent, cfg.Hosts = from, c, 1
	return Resume(j.graph, cfg)
}

// failure waits for the error of a run.
func failure(r *running) error {
	select {
	case <-r.done:
	case <-time.After(time.Minute):
	}
	r.halt()
	return r.err
}

// follow follows a remedy until all records are read, and compares the plan with the run.
func (f *lossyFlow) follow(err error, purpose string, want operator.Consent) (from uint64) {
	f.t.Helper()
	from, c := lossy.Remedy(f.t, err, purpose)
	if c != want {
		f.t.Fatalf("got the remedy %v, want one with %+v", err, want)
	}
	if p, err := f.plan(from, c); err != nil || p.Checkpoint != from {
		f.t.Fatalf("plan -from %d: got %+v, %v", from, p, err)
	}
	r := f.start(from, c)
	for last := int64(f.records); !slices.Contains(f.targets[0].Rows(), last) || r.Stats().Checkpoints.Completed == 0; {
		select {
		case <-r.done:
			f.t.Fatalf("-from %d: %v", from, failure(r))
		case <-time.After(10 * time.Second):
		}
	}
	r.end(true)
	return from
}

// wantExact checks that both targets have each of their numbers once.
func (f *lossyFlow) wantExact() {
	f.t.Helper()
	for i, step := range []int64{1, 10} {
		var want []int64
		for n := step; n <= int64(f.records); n += step {
			want = append(want, n)
		}
		if got := f.targets[i].Rows(); !slices.Equal(got, want) {
			f.t.Errorf("target %d: got %v, want %v", i, got, want)
		}
	}
}

// lose lets the flow run for some time, and the targets lose the commits of the end of that.
func (f *lossyFlow) lose(total, lost time.Duration, targets ...int) (*running, time.Time) {
	r := f.start(0, operator.Consent{})
	time.Sleep(total)
	synctest.Wait()
	at := time.Now().Add(-lost)
	for _, i := range targets {
		f.targets[i].Lose(at)
	}
	return r, at
}

// TestReturnToCommit loses commits under a running flow. The remedy must outlast refused starts and a long stop.
func TestReturnToCommit(t *testing.T) {
	t.Parallel()
	eachStore(t, func(f *lossyFlow) {
		r, _ := f.lose(100*time.Second, 51*time.Second, 0, 1)
		checkpoints := numbersOf(r.Store())
		first := failure(r)
		time.Sleep(24 * time.Hour)
		again := failure(f.start(0, operator.Consent{}))
		_, planned := f.plan(0, operator.Consent{})
		from := f.follow(first, lossy.Rewrite, operator.Consent{})
		if isCommit := !slices.Contains(checkpoints, from); isCommit != (CommitsOf(r.graph, f.cfg).Least > 0) {
			f.t.Errorf("got -from %d beside the checkpoints %v, want a commit if the flow has any", from, checkpoints)
		}
		for _, err := range []error{again, planned} {
			if n, _ := lossy.Remedy(f.t, err, lossy.Rewrite); n != from {
				f.t.Errorf("got %v, want -from %d as at first", err, from)
			}
		}
		f.wantExact()
	})
}

// TestReturnAfterTenMinutes also has a restart, a savepoint and a long idle time among the lost commits.
func TestReturnAfterTenMinutes(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	eachStore(t, func(f *lossyFlow) {
		long.Sample(f.t, 3)
		f.pause, f.records = 7*time.Second, 110
		r, at := f.lose(6*time.Minute, 175*time.Second)
		if _, err := r.Savepoint(f.t.Context(), "x"); err != nil {
			f.t.Fatal(err)
		}
		r.end(true)
		r, _ = f.lose(25*time.Minute, 0)
		r.end(true)
		f.targets[0].Lose(at)
		f.targets[1].Lose(at)
		f.follow(failure(f.start(0, operator.Consent{})), lossy.Rewrite, operator.Consent{})
		f.wantExact()
	})
}

// TestPastEnds checks that the past does not grow, and that no number is offered for commits before it.
func TestPastEnds(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		f := newLossyFlow(t)
		f.cfg.CheckpointInterval, f.pause, f.records = time.Minute, 25*time.Second, 75
		r, _ := f.lose(30*time.Minute, 25*time.Minute, 0)
		err := failure(r)
		if manifests, _ := filepath.Glob(filepath.Join(f.cfg.Dir, "checkpoint-*")); len(manifests) > 18 ||
			len(logsIn(f.cfg.Dir)) > 18 || strings.Contains(err.Error(), lossy.Rewrite) {
			t.Errorf("got %v and %v, and the error %v", manifests, logsIn(f.cfg.Dir), err)
		}
		before := f.targets[0].Rows()
		f.follow(err, lossy.Skip, operator.Consent{Gaps: true})
		if got := f.targets[0].Rows()[len(before):]; !slices.Equal(got, []int64{72, 73, 74, 75}) &&
			!slices.Equal(got, []int64{73, 74, 75}) {
			t.Errorf("got the further rows %v, want those from the failed commit on", got)
		}
	})
}

func TestReturnWithTargetsThatDisagree(t *testing.T) {
	t.Parallel()
	eachStore(t, func(f *lossyFlow) {
		r, _ := f.lose(80*time.Second, 31*time.Second, 0)
		f.follow(failure(r), lossy.Rewrite, operator.Consent{Repeats: true})
		if got, want := f.targets[1].Rows(), []int64{10, 20, 20, 30, 40}; !slices.Equal(got, want) {
			f.t.Errorf("got %v in the intact target, want %v", got, want)
		}
		if got := f.targets[0].Rows(); len(got) != f.records || len(slices.Compact(got)) != f.records {
			f.t.Errorf("got %v, want each number once", got)
		}
	})
}

func TestReturnToFirstOutput(t *testing.T) {
	t.Parallel()
	eachStore(t, func(f *lossyFlow) {
		r, _ := f.lose(50*time.Second, time.Hour, 0, 1)
		f.follow(failure(r), lossy.Rewrite, operator.Consent{})
		f.wantExact()
	})
}

// TestSkipLostOutput names the last commit after a crash, when it is only in the log.
func TestSkipLostOutput(t *testing.T) {
	t.Parallel()
	eachStore(t, func(f *lossyFlow) {
		r, _ := f.lose(59*time.Second, 25*time.Second, 0)
		r.Cancel()
		r.halt()
		had := len(f.targets[0].Rows())
		f.follow(failure(f.start(0, operator.Consent{})), lossy.Skip, operator.Consent{Gaps: true})
		if got := f.targets[0].Rows(); got[had] <= int64(had+1) || len(slices.Compact(slices.Clone(got))) != len(got) {
			f.t.Errorf("got %v, want a gap after %d and no repeats", got, had)
		}
	})
}

// TestSecondReturn loses the commits since a return, and some before it.
func TestSecondReturn(t *testing.T) {
	t.Parallel()
	eachStore(t, func(f *lossyFlow) {
		r, at := f.lose(100*time.Second, 21*time.Second, 0, 1)
		err := failure(r)
		from := f.follow(err, lossy.Rewrite, operator.Consent{})
		if abandoned := from + 1; f.cfg.CommitGap > 0 && (f.cfg.Bucket == nil || f.cfg.Bucket.TakesCommits()) {
			if _, err := f.plan(abandoned, operator.Consent{Repeats: true}); !errors.Is(err, snapshot.ErrNotFound) {
				f.t.Errorf("plan -from %d: got %v, want that it is not found", abandoned, err)
			}
		}
		for _, back := range []time.Duration{0, 30 * time.Second} {
			f.targets[0].Lose(at.Add(-back))
			f.targets[1].Lose(at.Add(-back))
			f.follow(failure(f.start(0, operator.Consent{})), lossy.Rewrite, operator.Consent{})
			f.wantExact()
		}
	})
}

// TestDamagedPast damages all logs that are kept for a return.
func TestDamagedPast(t *testing.T) {
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		f := newLossyFlow(t)
		r, at := f.lose(70*time.Second, 32*time.Second)
		r.end(true)
		for _, path := range logsIn(f.cfg.Dir) {
			if err := os.WriteFile(path, []byte("rot"), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		f.cfg.Events.Damaged = func(err error) { t.Errorf("a start has met %v", err) }
		r, _ = f.lose(time.Minute, 0)
		r.end(true)
		f.wantExact()

		f.targets[0].Lose(at)
		f.follow(failure(f.start(0, operator.Consent{})), lossy.Rewrite, operator.Consent{Repeats: true})
		if got := slices.Compact(f.targets[0].Rows()); len(got) != f.records {
			t.Errorf("got %v, want all numbers", got)
		}
	})
}

// TestRefusedReturn names a commit that the targets have passed, also while another process runs the flow.
func TestRefusedReturn(t *testing.T) {
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		f := newLossyFlow(t)
		r, _ := f.lose(8*time.Second, 0)
		commit := r.Stats().Commits.Last
		time.Sleep(time.Minute)
		if p, err := f.plan(commit, operator.Consent{Repeats: true}); err != nil || p.Checkpoint != commit {
			t.Errorf("plan -from %d: got %+v, %v", commit, p, err)
		}
		r.end(true)

		files := func() string {
			names, _ := filepath.Glob(filepath.Join(f.cfg.Dir, "*"))
			catalogue, err := os.ReadFile(filepath.Join(f.cfg.Dir, "CATALOGUE"))
			return fmt.Sprint(names, catalogue, err)
		}
		before := files()
		if err := failure(f.start(commit, operator.Consent{})); !strings.Contains(fmt.Sprint(err), "already") {
			t.Errorf("got %v, want the refusal of the target", err)
		}
		if after := files(); after != before {
			t.Errorf("the refused start has changed\n%s\nto\n%s", before, after)
		}
	})
}

// TestFailedReadOffersNoRemedy fails each read of the bucket in turn. No error may advise to give up the lost output.
func TestFailedReadOffersNoRemedy(t *testing.T) {
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		f, store := newLossyFlow(t), blobtest.NewMemory()
		f.cfg.Bucket = &Bucket{Store: store, URL: "mem://flow"}
		r, _ := f.lose(100*time.Second, 51*time.Second, 0, 1)
		want, _ := lossy.Remedy(t, failure(r), lossy.Rewrite)

		searches := 0
		for name := range store.Objects() {
			store.Before(func(_ context.Context, op blobtest.Op, read string) error {
				if op == blobtest.Get && read == name {
					return operator.Permanent(errors.New("access denied"))
				}
				return nil
			})
			_, err := f.plan(0, operator.Consent{})
			if text := fmt.Sprint(err); strings.Contains(text, "the search for a commit to roll back to has failed") {
				searches++
			} else if !strings.Contains(text, "access denied") {
				if from, _ := lossy.Remedy(t, err, lossy.Rewrite); from != want {
					t.Errorf("without %s: got %v, want -from %d", name, err, want)
				}
			}
		}
		if searches == 0 {
			t.Error("no search has met a failed read")
		}
		store.Before(nil)
		f.follow(failure(f.start(0, operator.Consent{})), lossy.Rewrite, operator.Consent{})
		f.wantExact()
	})
}
