package simulate

import (
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/governor/tune"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// busy is the contention of a machine whose speed varies by more than a factor of three.
const busy = 0.3

func seeds(n uint64) uint64 {
	if testing.Short() {
		return max(2, n/8)
	}
	return n
}

// steadyInput has a level for some hours.
func steadyInput(level float64, hours time.Duration) Input {
	return Input{hours * time.Hour, []float64{level}}
}

// tuneInVain lets a tuner turn one knob that the job ignores. Load is the input as a share of the job's highest rate.
func tuneInVain(k tune.Knob, load, contention float64, seed uint64) tune.Counts {
	job := RandomJob(2 * seed)
	cfg := job.Config()
	cfg.Start[tune.Parallelism], cfg.Start[tune.Interval], cfg.Seed = 2, 2, seed
	only := cfg.Ranges[k]
	cfg.Ranges = [tune.Knobs]tune.Range{}
	cfg.Ranges[k] = only

	level := load * job.steady(cfg.Start, job.Rate).capacity / job.Rate
	r, tuner := NewRun(NewOracle(job, cfg), steadyInput(level, 1), seed), tune.New(cfg, tune.Memory{Mode: tune.On})
	r.Contention = contention
	for !r.IsOver() {
		tuner.Step(r.Step(cfg.Start, cfg.Start))
	}
	return tuner.Counts()
}

// The parallelism is tried only at a low load, because a job that is behind keeps added tasks without a gain.
func TestNoiseIsNoGain(t *testing.T) {
	for _, c := range []struct {
		knob tune.Knob
		load float64
	}{{tune.Linger, 0.2}, {tune.Linger, 0.85}, {tune.Linger, 3}, {tune.Parallelism, 0.2}} {
		for _, contention := range []float64{busy / 2, busy, 2 * busy} {
			var accepted, compared int
			for seed := range uint64(6) {
				n := tuneInVain(c.knob, c.load, contention, seed)
				accepted, compared = accepted+n.Accepted, compared+n.Accepted+n.Rejected
			}
			if 20*accepted > compared || compared < 60 {
				t.Errorf("%v at a load of %v, contention %v: %d of %d trials are accepted", c.knob, c.load, contention,
					accepted, compared)
			}
		}
	}
}

// backlogs runs a job to its end on a busy machine, and returns its backlog in each period of the second half.
func backlogs(o *Oracle, in Input, seed uint64, step func(*Run)) (list []time.Duration) {
	r := NewRun(o, in, seed)
	r.Contention = busy
	for !r.IsOver() {
		step(r)
		if r.now > in.Length()/2 {
			list = append(list, r.Backlog())
		}
	}
	return list
}

// TestKeepsUpOnBusyMachine raises the input sixfold. Where some static setting keeps up, the tuner must as well:
// the job catches up after each slow spell, and hardly ever has a minute of input waiting.
func TestKeepsUpOnBusyMachine(t *testing.T) {
	long.Gate(t)
	const late = time.Minute
	in := Input{10 * time.Minute, []float64{0.4, 2.4, 2.4, 2.4}}
	var judged, wereLate int
	for seed := range seeds(150) {
		job := RandomJob(seed)
		o := NewOracle(job, job.Config())
		widest := o.Config.Start
		for k, r := range o.Config.Ranges {
			widest[k] = max(widest[k], r.Max)
		}
		if slices.Max(backlogs(o, in, seed, func(r *Run) { r.Step(widest, widest) })) > late/20 {
			continue
		}

		judged++
		cfg := o.Config
		cfg.Seed = seed
		tuner := tune.New(cfg, tune.Memory{Mode: tune.On})
		list := backlogs(o, in, seed, func(r *Run) { tuner.Step(r.Step(tuner.Settings(), tuner.Accepted())) })
		if least := slices.Min(list[len(list)/2:]); least > 0 {
			t.Errorf("seed %d: at least %v of input wait after the steps\n%s", seed, least, lines(tuner.Memory().Steps))
		}
		if slices.Max(list) > late {
			wereLate++
		}
	}
	if 3*judged < int(seeds(150)) || wereLate > 1+judged/100 {
		t.Errorf("a static setting keeps up with %d jobs, and %d of them are late with the tuner", judged, wereLate)
	}
}

// TestGainsOnBusyMachine checks that caution leaves the tuner useful.
func TestGainsOnBusyMachine(t *testing.T) {
	var tuned, untuned float64
	for seed := range seeds(16) {
		job := RandomJob(seed)
		o := NewOracle(job, job.Config())
		r, tuner := NewRun(o, steadyInput(1, 1), seed), tune.New(o.Config, tune.Memory{Mode: tune.On})
		r.Contention = busy
		r.Tune(tuner)
		excess := func(s tune.Settings) float64 {
			return math.Log(min(maxRatio, job.Cost(s, job.Rate, tune.Goals{})/o.Best(1))) / float64(seeds(16))
		}
		tuned, untuned = tuned+excess(tuner.Accepted()), untuned+excess(o.Config.Start)
	}
	t.Logf("after an hour the cost is %.2f times the best, and %.2f times at first", math.Exp(tuned), math.Exp(untuned))
	if tuned > untuned/3 {
		t.Error("the tuner has gained too little")
	}
}

func lines(steps []tune.Step) (text string) {
	for _, s := range steps {
		text += fmt.Sprintln(s.At.Format(time.TimeOnly), s)
	}
	return text
}
