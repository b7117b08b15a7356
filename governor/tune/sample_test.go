package tune

import (
	"math"
	"testing"
	"time"
)

// A checkpoint takes a second of work. The tuner must come near the lowest cost of all values of a knob.
func TestCostCountsTheCommit(t *testing.T) {
	for name, c := range map[string]struct {
		knob      Knob // the time between checkpoints
		committed func(interval float64) float64
	}{
		"at checkpoints":      {Interval, func(interval float64) float64 { return 0.3 + interval/2 }},
		"between checkpoints": {Interval, func(float64) float64 { return 0.03 }},
		"in each micro-batch": {MicroBatch, func(interval float64) float64 { return 0.3 + interval/2 }},
	} {
		start := Settings{}.With(c.knob, 5)
		cfg := Config{Start: start, Ranges: Ranges(start, 1), Seed: 1}
		tuner := New(cfg, Memory{Mode: On})
		for at := period; at < 20*time.Minute; at += period {
			interval := tuner.Settings()[c.knob]
			tuner.Step(Sample{
				At: time.Time{}.Add(at), Period: period, Records: 100, Tasks: 1, Checkpointed: true,
				Latency: 10 * time.Millisecond, Committed: seconds(c.committed(interval)),
				Work: seconds((0.2 + 1/interval) * period.Seconds()),
			})
		}

		cost := func(s Settings) float64 {
			return c.committed(s[c.knob]) * (0.3 + 1/s[c.knob]) * (1 + s[Interval]/60)
		}
		best := math.Inf(1)
		for v := cfg.Ranges[c.knob].Min; v <= cfg.Ranges[c.knob].Max; v *= 1.05 {
			best = min(best, cost(start.With(c.knob, v)))
		}
		if got := cost(tuner.Accepted()); got > 1.05*best {
			t.Errorf("%s: %.2f times the lowest cost after the steps %v", name, got/best, tuner.memory.Steps)
		}
	}
}
