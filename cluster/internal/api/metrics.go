package api

import (
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	dto "github.com/prometheus/client_model/go"

	"github.com/flyball-stream/flyball/cluster/internal/report"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// metrics serves the metrics of the process, of some jobs and of more collectors for Prometheus. If labeled is set,
// those of jobs have the label "job".
func metrics(jobs func() []*nodev1.Status, labeled bool, more ...prometheus.Collector) http.Handler {
	process := prometheus.NewRegistry()
	process.MustRegister(append(more, collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))...)

	// Jobs come and go, so each scrape has a registry for them.
	gather := prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) {
		current := prometheus.NewRegistry()
		for _, m := range jobs() {
			labels := prometheus.Labels{}
			if labeled {
				labels["job"] = m.Job.Name
			}
			prometheus.WrapRegistererWith(labels, current).MustRegister(report.JobCollector(m), verdictCollector{m})
		}
		return prometheus.Gatherers{process, current}.Gather()
	})
	return promhttp.HandlerFor(gather, promhttp.HandlerOpts{MaxRequestsInFlight: 4, Timeout: 10 * time.Second})
}
