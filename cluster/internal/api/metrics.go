package api

import (
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	dto "github.com/prometheus/client_model/go"

	"github.com/flyball-stream/flyball/cluster/internal/overview"
	"github.com/flyball-stream/flyball/cluster/internal/report"
	"github.com/flyball-stream/flyball/cluster/internal/status"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// metrics serves the metrics of the process, of some jobs and of more collectors for Prometheus. If labeled is set,
// those of jobs have the label "job", and its value again as "job_name", which Prometheus does not rename.
func (s *Server) metrics(jobs func() []*nodev1.Status, labeled bool, more ...prometheus.Collector) http.Handler {
	process := prometheus.NewRegistry()
	process.MustRegister(append(more, report.BuildInfo(), collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))...)

	// Jobs come and go, so each scrape has a registry for them.
	gather := prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) {
		current := prometheus.NewRegistry()
		for _, m := range jobs() {
			labels := prometheus.Labels{}
			if labeled {
				labels["job"] = m.Job.Name
			}
			if labeled || s.IsEmbedded {
				labels["job_name"] = m.Job.Name
			}
			prometheus.WrapRegistererWith(labels, current).MustRegister(jobCollectors(m)...)
		}
		own, err := prometheus.Gatherers{process, current}.Gather()
		if s.program != nil && err == nil {
			own = s.program.addTo(own)
		}
		return own, err
	})
	return promhttp.HandlerFor(gather, promhttp.HandlerOpts{MaxRequestsInFlight: 4, Timeout: 10 * time.Second})
}

// jobCollectors returns the collectors of the metrics in the status of a job.
func jobCollectors(m *nodev1.Status) []prometheus.Collector {
	return []prometheus.Collector{report.JobCollector(m), verdictCollector{m}}
}

// ledVerdicts are the verdicts that a job with a leader may have.
var ledVerdicts = []nodev1.Verdict{
	nodev1.Verdict_VERDICT_STARTING, nodev1.Verdict_VERDICT_KEEPS_UP, nodev1.Verdict_VERDICT_BEHIND,
	nodev1.Verdict_VERDICT_WAITING, nodev1.Verdict_VERDICT_RESTARTING, nodev1.Verdict_VERDICT_STOPPED,
}

// A verdictCollector collects the metrics of a job's overview, so that alerts and the console agree.
type verdictCollector struct{ status *nodev1.Status }

// Describe sends no descriptions, like the collector of the job's other metrics.
func (verdictCollector) Describe(chan<- *prometheus.Desc) {}

// Collect sends the metrics.
func (c verdictCollector) Collect(ch chan<- prometheus.Metric) {
	o, flow := overview.Of(c.status), prometheus.Labels{"flow": c.status.Stats.GetFlow()}
	verdict := prometheus.NewDesc("flyball_job_verdict", "1 for the verdict on the job.", []string{"verdict"}, flow)
	for _, v := range ledVerdicts {
		is := 0.0
		if v == o.Verdict {
			is = 1
		}
		ch <- prometheus.MustNewConstMetric(verdict, prometheus.GaugeValue, is, overview.Word(v))
	}
	dropped := prometheus.NewDesc("flyball_records_dropped_total", "Records that have contributed to no result.", nil,
		flow)
	ch <- prometheus.MustNewConstMetric(dropped, prometheus.CounterValue, float64(o.Tiles.GetDropped()))
	report.FindingCollector(status.Stats(c.status), overview.RecordOf(c.status)).Collect(ch)
}
