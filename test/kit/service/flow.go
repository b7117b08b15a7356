// Package service is a flow for tests and measurements of the tuner. It counts records by key, and writes the counts
// to a service whose calls take stated times. The flow waits more than it computes, so it behaves alike on any machine
// and in virtual time.
//
//   - A [Workload] has the times of the service and the input.
//   - A [Flow] is a workload at work. Its sink measures latency and work by itself, without the engine's meters.
package service

import (
	"cmp"
	"context"
	"math"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/governor/tune"
	"github.com/flyball-stream/flyball/test/kit/simulate"
)

// A Workload describes a flow in the terms of the simulator. The flow has the job's Rate and Keys, and its service
// takes the times Call and Record.
type Workload struct {
	Job   simulate.Job
	Input simulate.Input
	Tick  time.Duration // records arrive at its multiples
	// Jitter is the share by which the time of a call may differ from Job.Call, in both directions.
	Jitter float64
}

// A Flow is a workload whose input has started. Several jobs may run it one after the other.
type Flow struct {
	Workload
	clock env.Clock
	start time.Time

	mu      sync.Mutex
	random  *rand.Rand
	writers int
	call    float64 // seconds that replace Job.Call; 0 for none
	end     int64   // number of records after which the input ends early
	sums    Sums
	counts  map[int64]int64 // the highest that has been written, by key
}

// Sums describe the calls of the service since the start.
type Sums struct {
	At      time.Duration // since the start
	Records int64
	Latency time.Duration // from the time at which a record was due to the end of its call, summed over the records
	Work    time.Duration // in calls
	Writers int           // that are open

	latencies histogram
}

// A histogram counts records by their latency. Its buckets are 5 % apart, from 0.1 ms to minutes.
type histogram [300]int64

const firstBucket, bucketRatio = 1e-4, 1.05

func (h *histogram) add(latency time.Duration) {
	i := math.Log(max(1, latency.Seconds()/firstBucket)) / math.Log(bucketRatio)
	h[min(int(i+0.5), len(h)-1)]++
}

// p99 returns the 99th percentile of the records since an earlier histogram, in seconds.
func (h *histogram) p99(before *histogram, records float64) float64 {
	i := len(h) - 1
	for above := 0.0; i > 0; i-- {
		if above += float64(h[i] - before[i]); above > records/100 {
			break
		}
	}
	return firstBucket * math.Pow(bucketRatio, float64(i))
}

// Start starts the input of a workload.
func Start(w Workload) *Flow {
	clock := env.NewClock()
	return &Flow{
		Workload: w, clock: clock, start: clock.Wall(), random: rand.New(rand.NewPCG(1, 1)), counts: map[int64]int64{},
		end: math.MaxInt64,
	}
}

// Elapsed returns the time since the start.
func (f *Flow) Elapsed() time.Duration { return time.Duration(f.clock.Mono()) }

// Definition returns the flow.
func (f *Flow) Definition() *dataflow.Flow {
	return dataflow.Define("service", dataflow.AtLeastOnce, func(g *dataflow.Graph, _ struct{}) {
		keys := dataflow.Read(g, "events", source{f}, func(r *dataflow.Reading[int64]) error {
			r.Step.Source.EventTime, r.Step.Parallelism = true, 1
			return nil
		})
		byKey := dataflow.KeyBy(keys, "by-key", func(key int64) int64 { return key }, dataflow.Parallelism(1))
		dataflow.Write(dataflow.Rolling(byKey, "count", agg.Count[int64]()), "store", sink{f})
	})
}

// Graph builds the flow.
func (f *Flow) Graph() (*plan.Graph, error) { return f.Definition().Build(&struct{}{}) }

// SetCall changes the time that a call of the service takes without its records.
func (f *Flow) SetCall(d time.Duration) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.call = d.Seconds()
}

// Sums returns the present sums.
func (f *Flow) Sums() Sums {
	f.mu.Lock()
	defer f.mu.Unlock()
	s := f.sums
	s.At, s.Writers = f.Elapsed(), f.writers
	return s
}

// Counted returns the sum of the highest counts of all keys. It is the number of records if each has counted once.
func (f *Flow) Counted() (sum int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, n := range f.counts {
		sum += n
	}
	return sum
}

// Since returns the measurement of the time since earlier sums, without the interval of checkpoints.
func (s Sums) Since(before Sums) tune.Measurement {
	took, records := (s.At - before.At).Seconds(), float64(max(1, s.Records-before.Records))
	return tune.Measurement{
		Rate: records / took, Latency: (s.Latency - before.Latency).Seconds() / records,
		Work: (s.Work - before.Work).Seconds() / took, Tasks: float64(s.Writers + 1),
		P99: s.latencies.p99(&before.latencies, records),
	}
}

type count = dataflow.Entry[int64, int64]

// A sink is the service. It is its own writer.
type sink struct{ *Flow }

func (sink) Delivery() operator.Delivery                      { return operator.AtLeastOnce }
func (sink) Recover(context.Context, operator.Recovery) error { return nil }
func (sink) Commit(context.Context, []byte) error             { return nil }
func (sink) Prepare(uint64) (operator.Prepared, error)        { return nil, nil }

func (s sink) Open(context.Context, operator.Place) (dataflow.Writer[count], error) {
	s.addWriters(1)
	return s, nil
}

func (s sink) Close() error {
	s.addWriters(-1)
	return nil
}

func (s sink) addWriters(n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.writers += n
}

// callTime returns the seconds that a call takes without its records.
func (s sink) callTime() float64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return cmp.Or(s.call, s.Job.Call) * (1 + s.Jitter*(2*s.random.Float64()-1))
}

func (s sink) Write(ctx context.Context, b *operator.Records[count]) error {
	began := s.Elapsed()
	env.Wait(ctx, seconds(s.callTime()+s.Job.Record*float64(b.Len())))
	now := s.clock.Now()

	s.mu.Lock()
	defer s.mu.Unlock()
	s.sums.Work += s.Elapsed() - began
	s.sums.Records += int64(b.Len())
	for i, c := range b.Values {
		s.sums.Latency += time.Duration(now - b.Times[i])
		s.sums.latencies.add(time.Duration(now - b.Times[i]))
		s.counts[c.Key] = max(s.counts[c.Key], c.Value)
	}
	return ctx.Err()
}
