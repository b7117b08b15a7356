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
// those of jobs have the label "job", which Prometheus renames. With ?job_label=job_name they have "job_name" instead.
// The scraper must ask for that, because another label makes other series, and breaks queries that match labels.
func (s *Server) metrics(jobs func() []*nodev1.Status, labeled bool, more ...prometheus.Collector) http.Handler {
	process := prometheus.NewRegistry()
	process.MustRegister(append(more, report.BuildInfo(), collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))...)

	handler := func(jobLabel string) http.Handler {
		gather := prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) {
			own, err := prometheus.Gatherers{process, jobRegistry(jobs(), jobLabel)}.Gather()
			if s.program != nil && err == nil {
				own = s.program.addTo(own)
			}
			return own, err
		})
		return promhttp.HandlerFor(gather, promhttp.HandlerOpts{MaxRequestsInFlight: 4, Timeout: 10 * time.Second})
	}
	usual := ""
	switch {
	case labeled:
		usual = "job"
	case s.IsEmbedded:
		usual = "job_name"
	}
	handlers := map[string]http.Handler{"": handler(usual), "job_name": handler("job_name")}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if h := handlers[r.URL.Query().Get("job_label")]; h != nil {
			h.ServeHTTP(w, r)
		} else {
			http.Error(w, "set the parameter job_label to job_name, or leave it out", http.StatusBadRequest)
		}
	})
}

// jobRegistry returns the metrics of jobs, with their names in a label unless that is "". Jobs come and go, so each
// scrape has its own registry.
func jobRegistry(jobs []*nodev1.Status, label string) *prometheus.Registry {
	r := prometheus.NewRegistry()
	for _, m := range jobs {
		labels := prometheus.Labels{}
		if label != "" {
			labels[label] = m.Job.Name
		}
		prometheus.WrapRegistererWith(labels, r).MustRegister(jobCollectors(m)...)
	}
	return r
}

// jobCollectors returns the collectors of the metrics in the status of a job.
func jobCollectors(m *nodev1.Status) []prometheus.Collector {
	return []prometheus.Collector{report.JobCollector(m), verdictCollector{m}}
}

// ledVerdicts are the verdicts that a job may have in the process that leads it or stands by.
var ledVerdicts = []nodev1.Verdict{
	nodev1.Verdict_VERDICT_STARTING, nodev1.Verdict_VERDICT_KEEPS_UP, nodev1.Verdict_VERDICT_BEHIND,
	nodev1.Verdict_VERDICT_WAITING, nodev1.Verdict_VERDICT_RESTARTING, nodev1.Verdict_VERDICT_STOPPED,
	nodev1.Verdict_VERDICT_STANDING_BY, nodev1.Verdict_VERDICT_FAILED,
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
