package cluster_test

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/format"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/outbox"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// A gate is a destination that may hang without saying so.
type gate struct{ isClosed atomic.Bool }

func (g *gate) Send(ctx context.Context, _ uint64, _ []outbox.Batch) error {
	for g.isClosed.Load() && ctx.Err() == nil {
		time.Sleep(100 * time.Millisecond)
	}
	return ctx.Err()
}

func TestStatusOfStuckSink(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		var to gate
		flow := dataflow.Define("gated", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
			numbers := gen.Sequence(g, "numbers", -1, gen.Rate[int64](5), gen.Splits[int64](1))
			dataflow.Write(numbers, "out", outbox.Sink(&to, format.JSON[int64]().Append))
		})
		config := cluster.Config{State: t.TempDir(), Interval: time.Second}
		for run := range 2 { // the second one begins with the commit that hangs
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			job, err := cluster.Start(ctx, flow, nil, config)
			if err != nil {
				t.Fatal(err)
			}
			if s := job.Status(); !s.Leads || run == 1 && (s.Ready || !s.AsOf.IsZero()) {
				t.Errorf("at the start of run %d: %+v", run, s)
			}
			to.isClosed.Store(false)
			within(t, 5*time.Second, "current results", func() bool {
				s := job.Status()
				return s.Ready && time.Since(s.AsOf) < 2*time.Second && len(s.Findings) == 0
			})

			to.isClosed.Store(true)
			closed := time.Now()
			time.Sleep(time.Minute)
			if s := job.Status(); s.AsOf.Sub(closed).Abs() > 2*time.Second || len(s.Findings) == 0 {
				t.Errorf("stuck since %v: %+v", closed, s)
			}
			cancel()
			if err, s := job.Wait(), job.Status(); err == nil || s.Err != err || s.Leads || s.Ready {
				t.Errorf("after %v: %+v", err, s)
			}
		}
	})
}

func TestFailedJobKeepsMetrics(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		registry := prometheus.NewRegistry()
		config := cluster.Config{State: t.TempDir(), Registerer: registry}
		isAlarming := func() bool {
			for line := range strings.Lines(scrape(registry)) {
				if strings.HasPrefix(line, `flyball_job_finding{cause="failure"`) && strings.HasSuffix(line, " 3\n") {
					return true
				}
			}
			return false
		}
		params := sumParams{Count: -1, Keys: 3, See: func(_ *dataflow.Context[int64, int64], n int64) error {
			if n == 100 {
				return operator.Permanent(errors.New("bad number"))
			}
			return nil
		}}
		job, _ := start(t, params, config)
		if job.Wait() == nil || !isAlarming() || ask(job.Handler(), "GET /healthz").Code != 503 {
			t.Errorf("the failure does not show: %+v", job.Status())
		}
		if s := job.Status(); len(s.Findings) == 0 || !s.Findings[0].Grave || s.Findings[0].Step != "see" {
			t.Errorf("got %+v", s)
		}
		_, err := cluster.Start(t.Context(), sums, sumParams{Keys: 3, State: "x"}, config)
		if err == nil || !isAlarming() {
			t.Errorf("a refused start hides the failure: %v", err)
		}
		params.See = nil
		start(t, params, config)
		if isAlarming() {
			t.Error("the failure outlasts the next start")
		}
	})
}
