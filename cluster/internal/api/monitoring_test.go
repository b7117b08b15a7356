package api

import (
	"encoding/json"
	"net/http/httptest"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/cluster/internal/report"
	"github.com/flyball-stream/flyball/cluster/internal/status"
	"github.com/flyball-stream/flyball/dataflow/plan"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// scrapeAll returns the metrics of a node with a certificate, and of a job with state, event times and a bucket.
func scrapeAll(query string) string {
	s := &stats.Job{Flow: "x", Phase: stats.Running, Tasks: []stats.Task{{
		Vertex: "count", Steps: []string{"count"}, Watermark: 1, States: []stats.State{{Step: "count", Name: "n"}},
	}}}
	s.Checkpoints.Bucket.Address = "file:///bucket"
	for _, d := range []time.Duration{10 * time.Millisecond, 11 * time.Millisecond, 50 * time.Second, time.Hour} {
		s.Checkpoints.Durations = s.Checkpoints.Durations.With(d)
	}
	record := &nodev1.Job{Name: "x", State: nodev1.Job_STATE_RUNNING}
	m := status.New(record, s, &plan.Plan{Graph: &plan.Graph{}}, actors.Bound{}, time.Unix(1, 0))
	node := report.NodeCollector(func() report.NodeMetrics {
		return report.NodeMetrics{CertificateEnd: time.Unix(1, 0)}
	})
	w := httptest.NewRecorder()
	new(Server).metrics(func() []*nodev1.Status { return []*nodev1.Status{m} }, true, node).
		ServeHTTP(w, httptest.NewRequest("GET", "/metrics"+query, nil))
	return w.Body.String()
}

var (
	// selector matches a metric with its labels, and fixedLabel one of these that must have a certain value.
	selector   = regexp.MustCompile(`\b((?:flyball|process)_\w+)(?:\{([^}]*)\})?`)
	fixedLabel = regexp.MustCompile(`\b(?:verdict|cause|state|le)="[^"]*"`)
)

// TestMonitoring finds each metric of the alerts, of their tests and of the board among those that a node serves.
func TestMonitoring(t *testing.T) {
	served := scrapeAll("")
	for _, name := range []string{"alerts.yaml", "alerts_test.yaml", "grafana.json"} {
		b, err := os.ReadFile("../../../docs/deploy/monitoring/" + name)
		if err != nil || strings.HasSuffix(name, ".json") && !json.Valid(b) {
			t.Fatalf("%s is invalid: %v", name, err)
		}
		used := selector.FindAllStringSubmatch(strings.ReplaceAll(string(b), `\"`, `"`), -1)
		if len(used) < 10 {
			t.Errorf("%s: found only %d metrics", name, len(used))
		}
		for _, match := range used {
			label := regexp.QuoteMeta(fixedLabel.FindString(match[2]))
			if !regexp.MustCompile(`(?m)^` + match[1] + `\b.*` + label).MatchString(served) {
				t.Errorf("%s: a node does not serve %s", name, match[0])
			}
		}
	}
}

func TestJobLabel(t *testing.T) {
	for query, want := range map[string]string{
		"":                    `flyball_restarts_total{flow="x",job="x"} 0`,
		"?job_label=job_name": `flyball_restarts_total{flow="x",job_name="x"} 0`,
		"?job_label=name":     "set the parameter job_label to job_name",
	} {
		if served := scrapeAll(query); !strings.Contains(served, want) {
			t.Errorf("/metrics%s lacks %s", query, want)
		}
	}
}

func TestDurationHistogram(t *testing.T) {
	served := scrapeAll("")
	for _, want := range []string{
		`le="0.01"} 1`, `le="0.02"} 2`, `le="40.96"} 2`, `le="81.92"} 3`, `le="655.36"} 3`, `le="+Inf"} 4`,
		`flyball_checkpoint_duration_seconds_sum{flow="x",job="x"} 3650.021`,
	} {
		if !strings.Contains(served, want+"\n") {
			t.Errorf("the metrics lack %s", want)
		}
	}
}
