//go:build system

package calls

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/meter"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/gen"
)

type service func(context.Context, int64) (int64, error)

// BenchmarkCall compares Call with a bare pool of goroutines, which has neither order nor timeouts.
func BenchmarkCall(b *testing.B) {
	const latency = 10 * time.Millisecond
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { pass(latency) }))
	defer server.Close()
	client := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 64}}
	defer client.CloseIdleConnections()

	for _, c := range []struct {
		name        string
		concurrency int
		call        service
	}{
		{"instant", 64, func(_ context.Context, n int64) (int64, error) { return n, nil }},
		{"10ms", 1000, func(_ context.Context, n int64) (int64, error) { pass(latency); return n, nil }},
		{"http", 64, func(ctx context.Context, n int64) (int64, error) { return n, get(ctx, client, server.URL) }},
	} {
		b.Run(c.name+"/pool", func(b *testing.B) {
			measureCalls(b, c.call, func(f service) { callInPool(b, c.concurrency, f) })
		})
		b.Run(c.name+"/flow", func(b *testing.B) {
			measureCalls(b, c.call, func(f service) { callInFlow(b, c.concurrency, f) })
		})
	}
}

func get(ctx context.Context, client *http.Client, url string) error {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	answer, err := client.Do(r)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	_, err = io.Copy(io.Discard, answer.Body)
	return err
}

// measureCalls reports the rate and the CPU time from the start of the first call to the end of the last one.
func measureCalls(b *testing.B, f service, run func(service)) {
	var started, ended atomic.Int64
	var began time.Time
	var used time.Duration
	run(func(ctx context.Context, n int64) (int64, error) {
		if started.Add(1) == 1 {
			began, used = time.Now(), meter.CPUTime()
		}
		n, err := f(ctx, n)
		if ended.Add(1) == int64(b.N) {
			b.ReportMetric(float64(b.N)/time.Since(began).Seconds(), "calls/s")
			b.ReportMetric(float64(meter.CPUTime()-used)/float64(b.N), "cpu-ns/call")
		}
		return n, err
	})
}

func callInPool(b *testing.B, concurrency int, f service) {
	records := make(chan int64, concurrency)
	var workers sync.WaitGroup
	for range concurrency {
		workers.Go(func() {
			for n := range records {
				if _, err := f(b.Context(), n); err != nil {
					b.Error(err)
				}
			}
		})
	}
	for n := range int64(b.N) {
		records <- n
	}
	close(records)
	workers.Wait()
}

func callInFlow(b *testing.B, concurrency int, f service) {
	if err := start(b, actors.Config{}, func(g *dataflow.Graph) {
		out, _ := dataflow.Call(gen.Sequence(g, "in", int64(b.N)), "call", f, dataflow.Concurrency(concurrency))
		discard(out, "out")
	}).wait(); err != nil {
		b.Error(err)
	}
}
