package api

import (
	"cmp"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// gatherTime is how long a scrape waits for the program's collectors.
const gatherTime = 3 * time.Second

var errSlowCollector = fmt.Errorf("a collector has not returned within %v", gatherTime)

// programMetrics gathers the program's own metrics. A collector that fails, panics or hangs costs none of Flyball's.
type programMetrics struct {
	from      prometheus.Gatherer
	log       *slog.Logger
	turn      chan struct{} // a semaphore, so that a collector that hangs holds one goroutine
	isFailing atomic.Bool
}

func newProgramMetrics(from prometheus.Gatherer, log *slog.Logger) *programMetrics {
	return &programMetrics{from: from, log: log, turn: make(chan struct{}, 1)}
}

// addTo returns Flyball's metrics and the program's, without duplicate names.
func (p *programMetrics) addTo(own []*dto.MetricFamily) []*dto.MetricFamily {
	theirs, err := p.gather()
	theirs = slices.DeleteFunc(theirs, func(f *dto.MetricFamily) bool {
		return slices.ContainsFunc(own, func(o *dto.MetricFamily) bool { return o.GetName() == f.GetName() })
	})
	all, clash := prometheus.Gatherers{gathered(own), gathered(theirs)}.Gather() // as with a histogram's NAME_count

	failed := prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "flyball_program_metrics_failed", Help: "1 if some of the program's own metrics could not be gathered.",
	})
	err = cmp.Or(err, clash)
	if wasFailing := p.isFailing.Swap(err != nil); err != nil {
		failed.Set(1)
		if !wasFailing {
			p.log.Warn("/metrics lacks some metrics of the program's default registry", "err", err)
		}
	}
	r := prometheus.NewRegistry()
	r.MustRegister(failed)
	all, _ = prometheus.Gatherers{r, gathered(all)}.Gather() // it leaves out a metric of the program with that name
	return all
}

func gathered(all []*dto.MetricFamily) prometheus.GathererFunc {
	return func() ([]*dto.MetricFamily, error) { return all, nil }
}

// gather returns the metrics that it can get, also with an error.
func (p *programMetrics) gather() ([]*dto.MetricFamily, error) {
	timeout := time.After(gatherTime)
	select {
	case p.turn <- struct{}{}:
	case <-timeout:
		return nil, errSlowCollector
	}

	var got []*dto.MetricFamily
	done := make(chan error, 1)
	go func() {
		defer func() { <-p.turn }()
		done <- operator.Call(func() (err error) {
			got, err = p.from.Gather()
			return err
		})
	}()
	select {
	case err := <-done:
		return got, err
	case <-timeout:
		return nil, errSlowCollector
	}
}
