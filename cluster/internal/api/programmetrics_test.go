package api

import (
	"errors"
	"log/slog"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/prometheus/client_golang/prometheus"

	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// TestBrokenCollector scrapes a program whose registry has a good collector and a broken one.
func TestBrokenCollector(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		over := make(chan struct{})
		defer close(over)
		gauge := func(name string, value func() float64) prometheus.Collector {
			return prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: "Of the program."}, value)
		}
		seven := func() float64 { return 7 }
		for name, c := range map[string]struct {
			broken prometheus.Collector
			want   string
		}{
			"fails": {prometheus.CollectorFunc(func(ch chan<- prometheus.Metric) {
				ch <- prometheus.NewInvalidMetric(prometheus.NewDesc("bad", "", nil, nil), errors.New("no database"))
			}), "good 7\n"},
			"clashes": {gauge("go_gc_duration_seconds_count", seven), "good 7\n"},
			"panics":  {gauge("bad", func() float64 { panic("no database") }), ""},
			"hangs":   {gauge("bad", func() float64 { <-over; return 0 }), ""},
		} {
			var log strings.Builder
			r := prometheus.NewRegistry()
			r.MustRegister(gauge("good", seven), gauge("flyball_build_info", seven), c.broken)
			s := &Server{program: newProgramMetrics(r, slog.New(slog.NewTextHandler(&log, nil)))}
			h := s.metrics(func() []*nodev1.Status { return nil }, true)
			for range 2 {
				w := httptest.NewRecorder()
				h.ServeHTTP(w, httptest.NewRequest("GET", "/", nil))
				for _, want := range []string{"flyball_build_info{", "flyball_program_metrics_failed 1\n", c.want} {
					if !strings.Contains(w.Body.String(), "\n"+want) {
						t.Errorf("a collector %s: no %q in\n%s", name, want, w.Body)
					}
				}
			}
			if strings.Count(log.String(), "level=WARN") != 1 {
				t.Errorf("a collector %s: want one warning, got %s", name, &log)
			}
		}
	})
}
