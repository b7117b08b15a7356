package api

import (
	"slices"
	"testing"

	"github.com/flyball-stream/flyball/actors/stats"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// TestMetricsWithoutTasks checks the series on which the alerts rest, for standbys and for a job that has failed.
func TestMetricsWithoutTasks(t *testing.T) {
	for _, c := range []struct {
		state    nodev1.Job_State
		phase    stats.Phase
		trouble  string
		verdict  string
		severity float64
	}{
		{nodev1.Job_STATE_RUNNING, stats.StandingBy, "", "standing by", 1},
		{nodev1.Job_STATE_RUNNING, stats.StandingBy, "the state does not fit", "standing by", 2},
		{nodev1.Job_STATE_FAILED, stats.Ended, "", "failed", 3},
	} {
		families, err := jobRegistry([]*nodev1.Status{{
			Job: &nodev1.Job{State: c.state}, Stats: &nodev1.JobStats{Phase: string(c.phase), Trouble: c.trouble},
		}}, "").Gather()
		var severity float64
		var verdicts []string
		for _, f := range families {
			for _, m := range f.Metric {
				if value := m.GetGauge().GetValue(); f.GetName() == "flyball_job_finding" {
					severity = max(severity, value)
				} else if f.GetName() == "flyball_job_verdict" && value == 1 {
					verdicts = append(verdicts, m.Label[1].GetValue())
				}
			}
		}
		if err != nil || severity != c.severity || !slices.Equal(verdicts, []string{c.verdict}) {
			t.Errorf("%+v: got %q with the severity %v, %v", c, verdicts, severity, err)
		}
	}
}
