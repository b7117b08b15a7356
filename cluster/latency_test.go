package cluster_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// TestProcessingLatency compares the metric with the age of the records that pass a slow step under overload.
func TestProcessingLatency(t *testing.T) {
	long.Gate(t)
	for _, goal := range []time.Duration{0, time.Second} {
		virtual.Test(t, func(t *testing.T) {
			var age atomic.Int64
			flow := dataflow.Define("slow", dataflow.BestEffort, func(g *dataflow.Graph, _ struct{}) {
				now := func(int64) int64 { return time.Now().UnixNano() }
				read := dataflow.Map(gen.Sequence(g, "numbers", -1), "stamp", now)
				byTime := dataflow.KeyBy(read, "by-time", func(at int64) int64 { return at % 8 })
				latest := dataflow.Rolling(byTime, "latest", agg.Max(func(at int64) int64 { return at }))
				dataflow.Filter(latest, "wait", func(e dataflow.Entry[int64, int64]) bool {
					<-time.After(5 * time.Millisecond)
					age.Store(time.Now().UnixNano() - e.Value)
					return false
				})
			})
			ctx, stop := context.WithCancel(t.Context())
			registry := prometheus.NewRegistry()
			job, err := cluster.Start(ctx, flow, nil, cluster.Config{Latency: goal, Registerer: registry, Interval: -1})
			if err != nil {
				t.Fatal(err)
			}
			<-time.After(15 * time.Second)
			var got, want float64
			for range 20 {
				<-time.After(230 * time.Millisecond)
				families, _ := registry.Gather()
				for _, f := range families {
					if f.GetName() == "flyball_processing_latency_seconds" {
						got += f.Metric[0].Gauge.GetValue() / 20
					}
				}
				want += time.Duration(age.Load()).Seconds() / 20
			}
			stop()
			if err := job.Wait(); err != nil || got < want/2 || got > 2*want {
				t.Errorf("goal %v: the metric has %.3f s, and the records %.3f s; %v", goal, got, want, err)
			}
		})
	}
}
