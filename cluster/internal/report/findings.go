package report

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/flyball-stream/flyball/actors/stats"
)

// FindingCollector returns a collector of the findings about a running job, and of the measurements behind them.
func FindingCollector(s stats.Job, r stats.Record) prometheus.Collector {
	return prometheus.CollectorFunc(func(ch chan<- prometheus.Metric) {
		m, severities := metricSet{ch: ch, prefix: "flyball_"}, map[stats.Cause]stats.Severity{}
		for _, f := range s.Judge(r).Findings {
			severities[f.Kind.Cause()] = max(severities[f.Kind.Cause()], f.Severity)
		}
		for _, cause := range stats.Causes() { // each has a series, so that an alert can tell 0 from a missing job
			m.labels = prometheus.Labels{"flow": s.Flow, "cause": string(cause)}
			send(m, "job_finding", "Severity of the findings with a cause: 0 none, 1 note, 2 warning, 3 error.",
				int(severities[cause]))
		}
		if age, ok := s.ResultAge(); ok {
			m.labels = prometheus.Labels{"flow": s.Flow}
			send(m, "result_age_seconds", "Time by which the committed results are behind the input.", age)
		}
		for _, w := range s.Past.Waiters {
			m.labels = prometheus.Labels{"flow": s.Flow, "step": w.Step}
			send(m, "watermark_stalled_seconds", "Time for which the watermark before a step has not moved.",
				max(w.Stood, w.Held).Truncate(time.Second))
		}
		for _, room := range s.Rooms {
			m.labels = prometheus.Labels{"flow": s.Flow, "limit": string(room.Limit), "host": room.Host}
			send(m, "limit_free_bytes", "Space that a limit of state leaves on a host.", room.Free)
			if room.Limit != stats.DiskLimit {
				send(m, "limit_used_bytes", "State that counts against the limit.", room.Used)
			}
		}
	})
}
