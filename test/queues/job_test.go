//go:build linux

package queues

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/dataflow"
)

// A job is a flow that runs in the test's process.
type job struct {
	*cluster.Job
	t       testing.TB
	cancel  func()
	ended   chan struct{}
	metrics *prometheus.Registry
}

func define(build func(*dataflow.Graph)) *dataflow.Flow {
	return dataflow.Define("suite", dataflow.AtLeastOnce, func(g *dataflow.Graph, _ struct{}) { build(g) })
}

// startJob starts a flow that ends at its first failure.
func startJob(t testing.TB, config cluster.Config, build func(*dataflow.Graph)) *job {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	j := &job{t: t, cancel: cancel, ended: make(chan struct{}), metrics: prometheus.NewRegistry()}
	config.Registerer, config.RestartAttempts = j.metrics, -1
	config.Logger = slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn}))
	var err error
	if j.Job, err = cluster.Start(ctx, define(build), nil, config); err != nil {
		t.Fatal(err)
	}
	go func() {
		_ = j.Wait() // stop reports it
		close(j.ended)
	}()
	t.Cleanup(func() { <-j.ended })
	return j
}

// stop stops the flow with a final checkpoint.
func (j *job) stop() {
	j.t.Helper()
	j.cancel()
	if err := j.Wait(); err != nil {
		j.t.Fatal(err)
	}
}

// gauge returns a gauge of the source, or -1 if there is none.
func (j *job) gauge(name string) float64 {
	j.t.Helper()
	families, err := j.metrics.Gather()
	if err != nil {
		j.t.Fatal(err)
	}
	for _, family := range families {
		for _, m := range family.GetMetric() {
			labels := map[string]string{}
			for _, l := range m.GetLabel() {
				labels[l.GetName()] = l.GetValue()
			}
			if labels["step"] == "in" && labels["measure"] == name {
				return m.GetGauge().GetValue()
			}
		}
	}
	return -1
}

// A tap has the records that have passed a step, whether or not they were committed.
type tap[T any] struct {
	mu      sync.Mutex
	records []T
}

func (p *tap[T]) attach(s dataflow.Stream[T], name string) {
	dataflow.Filter(s, name, func(v T) bool {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.records = append(p.records, v)
		return false
	})
}

// await returns the records when there are at least n.
func (p *tap[T]) await(j *job, n int) (records []T) {
	j.t.Helper()
	until(j.t, j.ended, "records", func() (bool, any) {
		p.mu.Lock()
		defer p.mu.Unlock()
		records = slices.Clip(p.records)
		return len(records) >= n, []any{len(records), j.Status().Err}
	})
	return records
}

// begin publishes the event 0, and waits until the flow has it. MQTT drops other messages before it has subscribed.
func (o *oracle) begin(j *job, got *tap[received]) {
	o.t.Helper()
	o.fill(o.In, 0, 1, 0)
	got.await(j, 1)
}

// prime lets a flow read the event 0 and stop, so that any broker keeps further messages for it. It returns the
// directory of its state.
func (o *oracle) prime() (state string) {
	o.t.Helper()
	state = o.t.TempDir()
	var got tap[received]
	j := startJob(o.t, cluster.Config{State: state}, func(g *dataflow.Graph) { got.attach(o.read(g, reading{}), "see") })
	o.begin(j, &got)
	j.stop()
	return state
}
