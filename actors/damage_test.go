package actors

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/test/kit/rot"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// A coldJob counts each key at its start. The keys come again only in the run of check.
type coldJob struct {
	t   *testing.T
	cfg Config
	out *ledger[operator.Entry[string, int64]]
}

const (
	coldKeys = 20
	coldMark = "a cold key"
)

// newColdJob returns a job that has run once, so that its state is in sealed volumes. It tolerates no failure.
func newColdJob(t *testing.T, hosts int, interval time.Duration) *coldJob {
	c := &coldJob{t: t, out: newLedger[operator.Entry[string, int64]](), cfg: Config{
		Dir: t.TempDir(), Hosts: hosts, Parallelism: 2, CheckpointInterval: interval, SkipUnchanged: true,
		TolerateFailures: -1, Restart: RestartPolicy{Attempts: -1},
	}}
	c.run(1).end(true)
	return c
}

// run returns when the job has read each key some times, and has become idle.
func (c *coldJob) run(times int) *running {
	var cues []cue
	for i := range times * coldKeys {
		cues = append(cues, cue{ev: ev{Key: i % coldKeys}})
	}
	r := runJob(c.t, c.cfg, func(g *dataflow.Graph) {
		source := &scripted{splits: map[string][]cue{"a": cues}, order: []string{"a"}, endless: true}
		in := dataflow.Read(g, "in", source)
		byKey := dataflow.KeyBy(in, "key", func(e ev) string { return fmt.Sprintf("%s %300d", coldMark, e.Key) })
		dataflow.Write(dataflow.Rolling(byKey, "count", agg.Count[ev]()), "out", c.out)
	})
	time.Sleep(3500 * time.Millisecond)
	return r
}

// check resumes the job, which must count each key a second time.
func (c *coldJob) check() {
	c.t.Helper()
	c.run(2).end(true)
	counts := map[int64]int{}
	for _, e := range c.out.all() {
		counts[e.Value]++
	}
	if len(counts) != 2 || counts[1] != coldKeys || counts[2] != coldKeys {
		c.t.Errorf("got the counts %v, want 1 and 2 for each of %d keys", counts, coldKeys)
	}
}

// TestDamageHeals damages the stored state of a running job, which has no other copy but its memory.
func TestDamageHeals(t *testing.T) {
	virtual.SkipUnderRace(t)
	defer snapshot.ScrubPeriod.Set(10 * time.Second)()
	flip := func(t *testing.T, dir string) { rot.FlipText(t, dir, coldMark) }
	remove := func(t *testing.T, dir string) { rot.Remove(t, filepath.Join(dir, "volume-*")) }
	clean := func(t *testing.T, dir string) { rot.Remove(t, filepath.Join(dir, "[CFcv]*")) }
	stop := func(r *running) { r.end(true) }
	killAfter := func(d time.Duration) func(*running) {
		return func(r *running) {
			time.Sleep(d)
			if trouble := r.Stats().Trouble; trouble != "" {
				r.t.Errorf("the job still has the trouble %q", trouble)
			}
			r.Cancel()
			r.halt()
		}
	}

	for _, c := range []struct {
		name     string
		interval time.Duration
		damage   func(t *testing.T, dir string)
		end      func(*running)
	}{
		{"a stop finds a changed bit", time.Second, flip, stop},
		{"a stop finds that all files are gone", time.Second, clean, stop},
		{"a checkpoint finds a missing volume", time.Second, remove, killAfter(time.Second)},
		{"a scrub finds a changed bit", time.Second, flip, killAfter(10 * time.Second)},
		{"a scrub starts a checkpoint", -1, flip, killAfter(10 * time.Second)},
	} {
		for hosts, victim := range map[int]string{1: "", 2: "host-2"} {
			t.Run(fmt.Sprint(c.name, "/", hosts), func(t *testing.T) {
				virtual.Test(t, func(t *testing.T) {
					j := newColdJob(t, hosts, c.interval)
					r := j.run(1)
					c.damage(t, filepath.Join(j.cfg.Dir, victim))
					c.end(r)
					j.check()
				})
			})
		}
	}
}

// TestDamagedSavepointIsReported loses a savepoint without a replica, and follows the remedy.
func TestDamagedSavepointIsReported(t *testing.T) {
	t.Parallel()
	virtual.SkipUnderRace(t)
	virtual.Test(t, func(t *testing.T) {
		j := newColdJob(t, 1, time.Second)
		r := j.run(1)
		id, err := r.Savepoint(t.Context(), "")
		if err != nil {
			t.Fatal(err)
		}
		r.end(true)

		r = j.run(1)
		rot.Remove(t, filepath.Join(j.cfg.Dir, "volume-*"))
		time.Sleep(3 * time.Second)
		if got, want := r.Stats().Trouble, fmt.Sprintf("savepoint %d is damaged", id); !strings.Contains(got, want) {
			t.Errorf("got the trouble %q, want %q", got, want)
		}
		if err := r.Store().Delete(id, true); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * time.Second)
		if got := r.Stats().Trouble; got != "" {
			t.Errorf("without the savepoint, got the trouble %q", got)
		}
		r.end(true)
		j.check()
	})
}

// TestStopReportsLateDamage removes the state after the scrub of a stop, which must not succeed.
func TestStopReportsLateDamage(t *testing.T) {
	t.Parallel()
	virtual.SkipUnderRace(t)
	virtual.Test(t, func(t *testing.T) {
		j := newColdJob(t, 1, -1)
		j.cfg.Faults = func(point string) {
			if point == env.BeforePublish {
				_ = os.Truncate(rot.Find(j.cfg.Dir, coldMark)[0], 0)
			}
		}
		r := j.run(1)
		r.halt()
		if !errors.Is(r.err, snapshot.ErrDamagedSegment) {
			t.Errorf("got %v, want %v", r.err, snapshot.ErrDamagedSegment)
		}
	})
}
