package simulate

import (
	"testing"

	"github.com/flyball-stream/flyball/governor/tune"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// The command test/measure/tune runs a thousand seeds.
func TestTunerStaysNearTheBest(t *testing.T) {
	long.Gate(t)
	seeds := uint64(8)
	if testing.Short() {
		seeds = 2
	}
	var within, trials, untuned, runs float64
	for seed := range seeds {
		job := RandomJob(seed)
		o := NewOracle(job, job.Config())
		for _, in := range []Input{Daily(seed), Bursty(seed), Stepped(seed)} {
			r := NewRun(o, in, seed).Tune(tune.New(o.Config, tune.Memory{Mode: tune.On}))
			within, trials, runs = within+r.Within, trials+r.TrialCost, runs+1
			untuned += NewRun(o, in, seed).Tune(tune.New(o.Config, tune.Memory{})).Within
		}
	}
	if within < 0.9*runs || trials > 0.03*runs || untuned > 0.2*runs {
		t.Errorf("within 10 %% of the best for %.2f of the time, and %.2f without the tuner; trials cost %.3f",
			within/runs, untuned/runs, trials/runs)
	}
}
