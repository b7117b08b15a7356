package actors

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

type rollingCount = dataflow.Entry[int, int64]

// A laggingLog is a sink like a topic, to which all writers append. The writers of even subtasks have a slow
// connection: their records arrive only in Persist.
type laggingLog struct {
	sharded bool
	mu      sync.Mutex
	counts  []rollingCount
}

func (l *laggingLog) Delivery() operator.Delivery                      { return operator.Idempotent }
func (l *laggingLog) Sharded() bool                                    { return l.sharded }
func (l *laggingLog) Commit(context.Context, []byte) error             { return nil }
func (l *laggingLog) Recover(context.Context, operator.Recovery) error { return nil }

func (l *laggingLog) Open(_ context.Context, p operator.Place) (dataflow.Writer[rollingCount], error) {
	return &laggingWriter{log: l, lags: p.Subtask%2 == 0}, nil
}

func (l *laggingLog) append(counts []rollingCount) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.counts = append(l.counts, counts...)
}

// overtaken returns the number of counts that follow a higher count of their key.
func (l *laggingLog) overtaken() (n int) {
	highest := map[int]int64{}
	for _, c := range l.counts {
		if c.Value < highest[c.Key] {
			n++
		}
		highest[c.Key] = max(highest[c.Key], c.Value)
	}
	return n
}

type laggingWriter struct {
	log    *laggingLog
	lags   bool
	unsent []rollingCount
}

func (w *laggingWriter) Write(_ context.Context, b *operator.Records[rollingCount]) error {
	if w.lags {
		w.unsent = append(w.unsent, b.Values...)
	} else {
		w.log.append(b.Values)
	}
	return nil
}

func (w *laggingWriter) Prepare(uint64) (operator.Prepared, error) {
	if len(w.unsent) == 0 {
		return nil, nil
	}
	prepared := *w
	w.unsent = nil
	return &prepared, nil
}

func (w *laggingWriter) Persist(ctx context.Context) ([]byte, error) {
	env.Wait(ctx, 30*time.Millisecond)
	w.log.append(w.unsent)
	return nil, nil
}

func (w *laggingWriter) Close() error { return nil }

// TestMovesKeepOrderInSinks moves keys away from writers that still have records of them on the way. The next writer
// must not overtake these, or an older value would stay in a table. Only a sharded sink is not waited for.
func TestMovesKeepOrderInSinks(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	const records = 3000
	for name, c := range map[string]struct{ isChained, sharded bool }{
		"in the task of the keyed step": {isChained: true},
		"in a later task":               {},
		"sharded":                       {isChained: true, sharded: true},
	} {
		t.Run(name, func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) {
				out := &laggingLog{sharded: c.sharded}
				j := runJob(t, Config{Hosts: 2, Parallelism: 2}, func(g *dataflow.Graph) {
					in := dataflow.Read(g, "in", evenly(1, records, time.Millisecond))
					byKey := dataflow.KeyBy(in, "by-key", func(e ev) int { return e.Key % 10 })
					counts := dataflow.Rolling(byKey, "count", agg.Count[ev]())
					if !c.isChained {
						none := dataflow.Filter(counts, "none", func(rollingCount) bool { return false })
						counts = dataflow.Union(counts, "union", none)
					}
					dataflow.Write(counts, "out", out)
				})

				for _, change := range []Change{
					giveAllTo(1), giveAllTo(0), {Parallelism: 4}, giveAllTo(2), {Parallelism: 2},
				} {
					time.Sleep(100 * time.Millisecond)
					if err := j.Move(t.Context(), change); err != nil {
						t.Error(err)
					}
				}
				j.end(false)

				wantCountsOnce(t, out.counts, records)
				if n := out.overtaken(); n > 0 != c.sharded {
					t.Errorf("%d counts follow a higher count of their key", n)
				}
			})
		})
	}
}
