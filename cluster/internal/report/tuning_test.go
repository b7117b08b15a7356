package report

import (
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/governor"
	"github.com/flyball-stream/flyball/governor/tune"
)

func TestTuningIsShown(t *testing.T) {
	at := time.Unix(3600, 0)
	status := &tune.Status{
		Mode: tune.On, Doing: "measuring",
		Knobs: []tune.KnobStatus{
			{Name: "interval", Start: "10s", Now: "1s"}, {Name: "parallelism", Fixed: "step <b> refuses"},
			{Name: "credits", Start: "64"},
		},
		MaxParallelism: 6, Counts: tune.Counts{Accepted: 1, Refused: 1},
		Rejections: []tune.Rejection{{
			At: at, From: tune.Settings{tune.Parallelism: 2}, To: tune.Settings{tune.Parallelism: 4},
			Outcome: tune.Refused, Why: "node <a> lacks memory",
		}},
		Steps: []tune.Step{{
			At: at.Add(time.Second), Reason: tune.BySearch, Gain: 0.5,
			From: tune.Settings{tune.Linger: 0.005}, To: tune.Settings{tune.Linger: 0.02},
			Before: tune.Measurement{Latency: 0.1, Work: 1}, After: tune.Measurement{Latency: 0.05, Work: 1},
		}},
		Trace: []tune.Point{{At: at, Rate: 9, Cost: 2}, {At: at.Add(2 * time.Second), Rate: 9, Cost: 1}},
	}

	why, _ := Explain(stats.Job{
		Tuning: status, Schedule: governor.Proposal{Interval: time.Second, Bound: governor.IntervalFixed},
	})
	described, _ := DescribeTuning(status)
	for text, wants := range map[string][]string{
		why: {
			"01:00:01Z linger 5ms → 20ms (search with all knobs): cost -50%, latency 100ms → 50ms",
			"checkpoints every 1s, as the tuner has set",
		},
		described: {"01:00:00Z parallelism 2 → 4 refused: node <a> lacks memory", "1 accepted, 0 rejected", "up to 6"},
	} {
		if strings.Contains(text, "credits") {
			t.Errorf("a retired knob is shown in\n%s", text)
		}
		for _, want := range wants {
			if !strings.Contains(text, want) {
				t.Errorf("%q is missing in\n%s", want, text)
			}
		}
	}
}
