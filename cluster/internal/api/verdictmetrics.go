package api

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/flyball-stream/flyball/cluster/internal/overview"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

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
}
