package actors

import (
	"context"
	"encoding/binary"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/governor"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

const burstPause = 8 * time.Millisecond

// A burstySource gets some records after each burstPause, like a file to which a program appends. They have no times of
// arrival. A batch takes some time to read.
type burstySource struct {
	*scripted
	records int
	took    time.Duration
}

func (s burstySource) Open(context.Context, operator.Split, []byte) (dataflow.Reader[ev], error) {
	return &burstyReader{burstySource: s, began: time.Now()}, nil
}

type burstyReader struct {
	burstySource
	began time.Time
	next  int
}

func (r *burstyReader) Read(ctx context.Context, in *operator.Intake[ev]) error {
	due := func() time.Duration { return time.Duration(1+r.next/r.records)*burstPause - time.Since(r.began) }
	if due() > 0 {
		if err := in.Wait(func() error { env.Wait(ctx, due()); return ctx.Err() }); err != nil {
			return err
		}
	}
	for ; due() <= 0 && !in.Full(); r.next++ {
		in.Append(ev{N: r.next}, operator.MinTimestamp)
	}
	time.Sleep(r.took)
	return nil
}

func (r *burstyReader) Offset() []byte { return binary.BigEndian.AppendUint64(nil, uint64(r.next)) }
func (r *burstyReader) Close() error   { return nil }

// TestBurstsKeepTheirCommits counts the commits for input that comes in full batches. Only a backlog makes them rare.
func TestBurstsKeepTheirCommits(t *testing.T) {
	t.Parallel()
	const goal, lasts, full = 20 * time.Millisecond, time.Second, operator.BatchSize
	const bursts, gaps = int64(lasts / burstPause), int64(lasts / governor.DefaultCommitGap)
	for name, c := range map[string]struct {
		records     int
		took, goal  time.Duration
		least, most int64
	}{
		"small bursts":       {10, 0, goal, bursts - 1, 2 * bursts},
		"one batch":          {full, 0, goal, bursts - 1, 2 * bursts},
		"several batches":    {4 * full, time.Millisecond / 2, goal, bursts - 1, 2 * bursts},
		"without a goal":     {4 * full, time.Millisecond / 2, 0, gaps - 1, gaps + 1},
		"more than it reads": {3 * full, 5 * time.Millisecond, goal, 0, 5},
	} {
		t.Run(name, func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) {
				goals := governor.Goals{Latency: c.goal}
				r := runJob(t, Config{CommitGap: goals.CommitGap(), Goals: goals}, func(g *dataflow.Graph) {
					in := dataflow.Read(g, "in", burstySource{&scripted{order: []string{"a"}, grows: true}, c.records, c.took})
					some := dataflow.Filter(in, "some", func(e ev) bool { return e.N%10 == 0 })
					byKey := dataflow.KeyBy(some, "key", func(e ev) int { return e.Key })
					dataflow.Write(dataflow.Rolling(byKey, "count", agg.Count[ev]()), "out", newFreshLedger())
				})
				time.Sleep(lasts)
				before := r.Stats().Commits.Completed
				time.Sleep(lasts)
				if got := r.Stats().Commits.Completed - before; got < c.least || got > c.most {
					t.Errorf("got %d commits in %v, want %d to %d", got, lasts, c.least, c.most)
				}
				r.end(true)
			})
		})
	}
}
