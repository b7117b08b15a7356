package api

import (
	"io"
	"net/http"
	_ "net/http/pprof" // serves the profiles of the process
	"os"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	dto "github.com/prometheus/client_model/go"

	"github.com/flyball-stream/flyball/cluster/internal/overview"
	"github.com/flyball-stream/flyball/cluster/internal/redact"
	"github.com/flyball-stream/flyball/cluster/internal/report"
	"github.com/flyball-stream/flyball/cluster/internal/status"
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

// profiles serves the pages of package net/http/pprof. Tokens and passwords are masked in the command line.
func profiles() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("/", http.DefaultServeMux)
	mux.HandleFunc("/debug/pprof/cmdline", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("X-Content-Type-Options", "nosniff")
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		_, _ = io.WriteString(w, strings.Join(redact.CommandLine(os.Args), "\x00")) // fails only if the client has gone
	})
	return mux
}
