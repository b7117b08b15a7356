package actors

import (
	"context"
	"encoding/binary"
	"io"
	"math"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/window"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// A timetable is a source with one split. Its records are their times of arrival, in nanoseconds since 1970. Its
// batches are small, so that a short run draws many arrivals.
type timetable struct {
	first time.Time
	every time.Duration
	n     int
	told  *time.Time // the reported arrival; nil for the true one
	stays bool       // the split does not end
}

func (s timetable) Grows() bool      { return s.stays }
func (s timetable) Replayable() bool { return true }
func (s timetable) Splits(context.Context) ([]operator.Split, error) {
	return []operator.Split{{ID: "all"}}, nil
}

func (s timetable) Open(context.Context, operator.Split, []byte) (dataflow.Reader[int64], error) {
	return &timetableReader{timetable: s}, nil
}

type timetableReader struct {
	timetable
	next int
}

func (r *timetableReader) due() time.Time { return r.first.Add(time.Duration(r.next) * r.every) }
func (r *timetableReader) Offset() []byte { return binary.AppendUvarint(nil, uint64(r.next)) }
func (r *timetableReader) Close() error   { return nil }

func (r *timetableReader) Read(ctx context.Context, in *operator.Intake[int64]) error {
	var due <-chan time.Time
	if r.next < r.n {
		due = time.After(time.Until(r.due()))
	} else if !r.stays {
		return io.EOF
	}
	select {
	case <-due:
	case <-ctx.Done():
		return ctx.Err()
	}
	for ; r.next < r.n && in.Len() < 16 && !in.Full() && !r.due().After(time.Now()); r.next++ {
		at := r.due()
		in.Append(at.UnixNano(), operator.MinTimestamp)
		if r.told != nil {
			at = *r.told
		}
		in.Arrived(at)
	}
	return nil
}

// A stopwatch is a sink for times of arrival. It keeps the latency of each.
type stopwatch struct {
	write time.Duration // of each call

	mu      sync.Mutex
	seconds []float64
}

func (w *stopwatch) Delivery() operator.Delivery                      { return operator.Idempotent }
func (w *stopwatch) Recover(context.Context, operator.Recovery) error { return nil }
func (w *stopwatch) Commit(context.Context, []byte) error             { return nil }
func (w *stopwatch) Prepare(uint64) (operator.Prepared, error)        { return nil, nil }
func (w *stopwatch) Close() error                                     { return nil }
func (w *stopwatch) Open(context.Context, operator.Place) (dataflow.Writer[int64], error) {
	return w, nil
}

func (w *stopwatch) Write(_ context.Context, b *operator.Records[int64]) error {
	time.Sleep(w.write)
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, at := range b.Values {
		w.seconds = append(w.seconds, time.Since(time.Unix(0, at)).Seconds())
	}
	return nil
}

func sumLatencies(s stats.Job) (sum stats.Latencies) {
	for _, h := range s.Latencies() {
		sum = sum.Plus(h)
	}
	return sum
}

type arrivalStream = dataflow.Stream[int64]

func scatterArrivals(s arrivalStream) arrivalStream {
	keyed := dataflow.KeyBy(s, "by-time", func(at int64) int64 { return at / 1e6 % 16 })
	last := dataflow.Rolling(keyed, "last", agg.Last[int64]())
	return dataflow.Map(last, "value", func(e operator.Entry[int64, int64]) int64 { return e.Value })
}

// stallOnce stops the flow for a second. Hardly any record is in the flow meanwhile, but a quarter of all wait for it.
func stallOnce(s arrivalStream) arrivalStream {
	stall := time.Now().Add(time.Second).UnixNano()
	return dataflow.Map(s, "stall", func(at int64) int64 {
		if at == stall {
			time.Sleep(time.Second)
		}
		return at
	})
}

func callService(s arrivalStream) arrivalStream {
	results, _ := dataflow.Call(s, "call", func(_ context.Context, at int64) (int64, error) {
		time.Sleep(300 * time.Millisecond)
		return at, nil
	}, dataflow.Concurrency(512))
	return results
}

// closeWindows emits the arrival of the record that has closed each window.
func closeWindows(s arrivalStream) arrivalStream {
	keyed := dataflow.KeyBy(s, "by-time", func(at int64) int64 { return at / 1e6 % 16 })
	panes := dataflow.Aggregate(dataflow.Window(keyed, window.Tumbling(14*time.Millisecond)), "count",
		agg.Count[int64]())
	return dataflow.Map(panes, "end", func(p dataflow.Pane[int64, int64]) int64 { return p.End.UnixNano() })
}

// TestLatencySinceArrival compares the histogram with the latency that each record has had.
func TestLatencySinceArrival(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		hosts          int
		backlog, write time.Duration
		steps          func(arrivalStream) arrivalStream
	}{
		"chain":             {1, 0, 2 * ms, func(s arrivalStream) arrivalStream { return s }},
		"backlog":           {1, time.Hour, 2 * ms, scatterArrivals},
		"slow sink":         {1, 0, 40 * ms, scatterArrivals},
		"stall":             {1, 0, 2 * ms, stallOnce},
		"calls":             {1, 0, 0, callService},
		"hosts":             {3, 0, 50 * ms, scatterArrivals},
		"windows":           {3, 0, 50 * ms, closeWindows},
		"windows and calls": {1, 0, 0, func(s arrivalStream) arrivalStream { return closeWindows(callService(s)) }},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			virtual.Test(t, func(t *testing.T) {
				source := timetable{first: time.Now().Add(-c.backlog), every: 2 * ms, n: 2000, stays: true}
				out := &stopwatch{write: c.write}
				r := runJob(t, Config{Parallelism: 3, Hosts: c.hosts}, func(g *dataflow.Graph) {
					in := dataflow.Read(g, "in", source,
						dataflow.EventTime(func(at int64) time.Time { return time.Unix(0, at) }, 0))
					dataflow.Write(c.steps(in), "out", out)
				})
				time.Sleep(5 * time.Second)
				r.end(true)
				wantLatencies(t, sumLatencies(r.Stats()), out.seconds)
			})
		})
	}
}

func wantLatencies(t *testing.T, got stats.Latencies, all []float64) {
	t.Helper()
	if got.Records() != int64(len(all)) || len(all) < 100 {
		t.Fatalf("%d records are counted, and %d were written", got.Records(), len(all))
	}
	slices.Sort(all)
	sum := 0.0
	for _, seconds := range all {
		sum += seconds
	}
	if math.Abs(got.Seconds/sum-1) > 0.12 {
		t.Errorf("the sum is %.4f s, want %.4f s", got.Seconds, sum)
	}
	for _, percent := range []int{50, 80} { // a sample may miss the rank, and a count its value
		p := got.Quantile(float64(percent) / 100)
		least, most := all[len(all)*(percent-15)/100]/1.2, all[len(all)*(percent+15)/100]*1.2
		if p < least || p > most {
			t.Errorf("p%d is %.4f s, want %.4f to %.4f s", percent, p, least, most)
		}
	}
}

// TestLatencyOfOddArrivals has sources without a time, and with a clock that is ahead.
func TestLatencyOfOddArrivals(t *testing.T) {
	t.Parallel()
	const n, write = 10, 10 * time.Millisecond
	for told, want := range map[time.Time]int64{
		{}: 0, time.UnixMilli(-1): 0, time.UnixMilli(0): 0, time.Unix(4e9, 0): n, time.UnixMilli(math.MaxInt64): n,
	} {
		virtual.Test(t, func(t *testing.T) {
			source := timetable{first: time.Now(), every: 2 * write, n: n, told: &told}
			r := runJob(t, Config{}, func(g *dataflow.Graph) {
				dataflow.Write(dataflow.Read(g, "in", source), "out", &stopwatch{write: write})
			})
			r.end(false)
			s := r.Stats()
			got, future := sumLatencies(s), s.Counters[stats.CounterKey{Step: "in", Name: stats.FutureArrivals}]
			if got.Records() != want || future != want || math.Abs(got.Seconds-float64(want)*write.Seconds()) > 1e-6 {
				t.Errorf("arrival at %v: got %d records in %v s and %d from the future, want %d of %v each",
					told, got.Records(), got.Seconds, future, want, write)
			}
		})
	}
}

// TestPreloadHasNoLatency preloads old records.
func TestPreloadHasNoLatency(t *testing.T) {
	t.Parallel()
	r := runJob(t, Config{}, func(g *dataflow.Graph) {
		source := timetable{first: time.Now().Add(-time.Hour), n: 1000}
		dataflow.Write(dataflow.Read(g, "table", source, dataflow.Preload[int64]()), "rows", &stopwatch{})
		dataflow.Write(dataflow.Read(g, "numbers", &numbers{n: 10, splits: 1}), "out", newLedger[int]())
	})
	r.end(false)
	if s := r.Stats(); len(s.Latencies()) > 0 || s.Total().Written != 1010 {
		t.Errorf("%d records are written, with the latencies %v", s.Total().Written, s.Latencies())
	}
}

// TestServeHasLatency has a flow without a sink.
func TestServeHasLatency(t *testing.T) {
	t.Parallel()
	r := runJob(t, Config{}, func(g *dataflow.Graph) {
		in := dataflow.Read(g, "in", timetable{first: time.Now().Add(-time.Hour), every: 1, n: 10})
		keyed := dataflow.KeyBy(in, "by-time", func(at int64) int64 { return at })
		dataflow.Serve(dataflow.Upsert(keyed, "rows", func(at int64) (int64, bool) { return at, true }), "row")
	})
	r.end(false)
	if got := sumLatencies(r.Stats()); got.Records() != 10 || got.Seconds < 10*time.Hour.Seconds() {
		t.Errorf("got %d records in %v s, want 10 of an hour each", got.Records(), got.Seconds)
	}
}

// echo emits each record again after a while.
type echo struct{}

func (echo) Process(c *dataflow.Context[int64, int64], at int64) error {
	c.Emit(at)
	c.SetProcessingTimer(time.Now().Add(10 * time.Second))
	return nil
}

func (echo) OnProcessingTimer(c *dataflow.Context[int64, int64], _ time.Time) error {
	c.Emit(c.Key())
	return nil
}

// TestLatencyEndsWithInput reads a backlog and then nothing. Neither the old figure stays, nor do the results of timers
// count from the last record.
func TestLatencyEndsWithInput(t *testing.T) {
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		const n = 50
		source := timetable{first: time.Now().Add(-time.Minute), every: time.Millisecond, n: n, stays: true}
		r := runJob(t, Config{CheckpointInterval: time.Hour}, func(g *dataflow.Graph) {
			in := dataflow.Map(dataflow.Read(g, "in", source), "wait", func(at int64) int64 {
				time.Sleep(40 * time.Millisecond)
				return at
			})
			keyed := dataflow.KeyBy(in, "by-time", func(at int64) int64 { return at })
			dataflow.Write(dataflow.Process(keyed, "echo", func() echo { return echo{} }), "out", &stopwatch{})
		})
		time.Sleep(5 * time.Second)
		if got := r.Stats().RecentLatencies(); len(got) != 1 || got[0].P50 < 54 || got[0].P99 > 68 {
			t.Errorf("got %+v, want about a minute", got)
		}
		time.Sleep(10 * time.Second)
		s := r.Stats()
		if got := s.RecentLatencies(); len(got) > 0 || sumLatencies(s).Records() != n || s.Total().Written != 2*n {
			t.Errorf("got %+v lately, and %d of %d records in all; want none, and %d of %d", got,
				sumLatencies(s).Records(), s.Total().Written, n, 2*n)
		}
		r.end(true)
	})
}
