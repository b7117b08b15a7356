package actors

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/failpoint"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/governor"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// A quietJob counts a burst of records at its start, and one more after a minute. It is its own source and cluster.
type quietJob struct {
	*running
	*scripted
	out *ledger[operator.Entry[int, int64]]

	confirmed                     atomic.Uint64 // the latest checkpoint
	entries, notices, acks, steps atomic.Int64
	isCutOff, refusesAcks, hangs  atomic.Bool
}

const quietBurst = 3000

func runQuietJob(t *testing.T, cfg Config) *quietJob {
	var cues []cue
	for key := range quietBurst {
		cues = append(cues, cue{ev: ev{Key: key}})
	}
	q := &quietJob{out: newLedger[operator.Entry[int, int64]](), scripted: &scripted{
		splits: map[string][]cue{"a": append(cues, cue{wait: time.Minute})}, order: []string{"a"}, endless: true,
	}}
	cfg.SkipUnchanged, cfg.Hosts, cfg.Parallelism, cfg.TolerateFailures = true, 2, 2, 100
	cfg.Epoch = &Epoch{
		StateID: "job", Number: 1, IsCurrent: func() bool { return !q.isCutOff.Load() },
		ConfirmDurable: func(_ context.Context, id uint64, _ []string) error {
			if q.isCutOff.Load() {
				return errors.New("no quorum")
			}
			q.entries.Add(1)
			q.confirmed.Store(id)
			return nil
		},
	}
	cfg.Policy = func(c governor.Config) governor.Policy { return countedPolicy{governor.New(c), &q.steps} }
	cfg.Faults = func(point string) {
		for point == env.BeforeCapture && q.hangs.Load() {
			time.Sleep(time.Second)
		}
	}
	q.running = runJob(t, cfg, func(g *dataflow.Graph) {
		in := dataflow.Read(g, "in", quietSource{q.scripted, q, t})
		byKey := dataflow.KeyBy(in, "key", func(e ev) int { return e.Key })
		dataflow.Write(dataflow.Rolling(byKey, "count", agg.Count[ev]()), "out", q.out)
	})
	return q
}

type countedPolicy struct {
	governor.Policy
	steps *atomic.Int64
}

func (p countedPolicy) Step(o *governor.Observation, d *governor.Decision) {
	p.steps.Add(1)
	p.Policy.Step(o, d)
}

type quietSource struct {
	*scripted
	job *quietJob
	t   *testing.T
}

func (s quietSource) Committed(_ context.Context, id uint64, _ []operator.Committed) error {
	s.job.notices.Add(1)
	if id > s.job.confirmed.Load() {
		s.t.Errorf("the source hears of checkpoint %d, which is not confirmed", id)
	}
	return nil
}

func (s quietSource) Open(ctx context.Context, sp operator.Split, offset []byte) (dataflow.Reader[ev], error) {
	r, err := s.scripted.Open(ctx, sp, offset)
	return quietReader{r, s.job}, err
}

type quietReader struct {
	dataflow.Reader[ev]
	job *quietJob
}

func (r quietReader) Acknowledge(context.Context, []byte) error {
	if r.job.refusesAcks.Load() {
		return errors.New("the broker is away")
	}
	r.job.acks.Add(1)
	return nil
}

// riseIn returns by how much a count rises in some time.
func riseIn(d time.Duration, count func() int64) int64 {
	before := count()
	time.Sleep(d)
	return count() - before
}

// TestUnchangedCheckpoints checks that an idle job with state on disk neither syncs nor asks its cluster, looks well,
// and saves again when it must. It counts the syncs of the whole process, so it runs alone.
func TestUnchangedCheckpoints(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		q := runQuietJob(t, spilling(Config{CheckpointInterval: time.Second}))
		defer q.end(true)
		time.Sleep(10500 * time.Millisecond)
		writes := func() int64 { return q.entries.Load() + failpoint.Hits()["volume.sync"] }
		if n := riseIn(10*time.Second, writes); n != 0 {
			t.Errorf("got %d entries and syncs without input, want none", n)
		}
		if n := riseIn(10*time.Second, q.notices.Load); n != 10 {
			t.Errorf("the source has committed its offsets %d times in 10 intervals", n)
		}
		c := q.Stats().Checkpoints
		if time.Since(c.Last.At) > time.Second || c.Last.ID != q.confirmed.Load() || c.Failed > 0 {
			t.Errorf("got %+v, want checkpoint %d as of the last second", c, q.confirmed.Load())
		}
		if id, err := q.Savepoint(t.Context(), "idle"); err != nil || id != q.confirmed.Load() {
			t.Errorf("got savepoint %d, %v, want %d", id, err, q.confirmed.Load())
		}

		time.Sleep(10 * time.Second)
		q.refusesAcks.Store(true)
		time.Sleep(21 * time.Second)
		if all := q.out.all(); len(all) != quietBurst+1 || !slices.Contains(all, operator.Entry[int, int64]{Value: 2}) {
			t.Errorf("got %d counts an interval after the last record, want %d with a 2", len(all), quietBurst+1)
		}
		time.Sleep(10 * time.Second)
		q.refusesAcks.Store(false)
		if riseIn(5*time.Second, q.acks.Load) == 0 {
			t.Error("a failed acknowledgement is not repeated")
		}
	})
}

// TestIdleJobRests checks that an idle job has a control period a second, and saves a checkpoint an hour.
func TestIdleJobRests(t *testing.T) {
	long.Only(t)
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		q := runQuietJob(t, Config{CheckpointInterval: time.Minute})
		defer q.end(true)
		time.Sleep(4*time.Minute + 10500*time.Millisecond)
		if n := riseIn(10*time.Second, q.steps.Load); n != 40 {
			t.Errorf("four tasks have had %d control periods in 10 s, want 40", n)
		}
		if s := q.Stats(); s.Measured != 10*time.Second {
			t.Errorf("rates are measured over %v, want 10s", s.Measured)
		}
		if n := riseIn(time.Hour, q.entries.Load); n != 1 {
			t.Errorf("%d checkpoints are saved in an hour, want 1", n)
		}
	})
}

// TestStuckIsNotIdle breaks an idle job. Its checkpoints must fail, and its source must not commit.
func TestStuckIsNotIdle(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	for failure, strike := range map[string]func(*quietJob){
		"not all tasks": func(q *quietJob) { q.hangs.Store(true) },
		"no quorum":     func(q *quietJob) { q.isCutOff.Store(true) },
		"was removed":   func(q *quietJob) { _ = os.Rename(q.others.hosts[0].Dir, filepath.Join(q.host.Dir, "moved")) },
	} {
		virtual.Test(t, func(t *testing.T) {
			q := runQuietJob(t, Config{CheckpointInterval: time.Second, CheckpointTimeout: 3 * time.Second})
			time.Sleep(10500 * time.Millisecond)
			strike(q)
			notices := riseIn(10*time.Second, q.notices.Load)
			c := q.Stats().Checkpoints
			age := time.Since(c.Last.At)
			if notices > 0 || age < 10*time.Second || !strings.Contains(c.Failure, failure) {
				t.Errorf("%s: got %d commits, the age %v and the failure %q", failure, notices, age, c.Failure)
			}
			q.hangs.Store(false)
			_ = os.Rename(filepath.Join(q.host.Dir, "moved"), q.others.hosts[0].Dir)
			q.halt()
		})
	}
}
