package tuner

import (
	"cmp"
	"log/slog"
	"math"
	"slices"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/governor"
	"github.com/flyball-stream/flyball/governor/tune"
)

// Config describes a job to its tuner.
type Config struct {
	// The user's wishes, as package actors documents them.
	Mode           tune.Mode
	Fixed          []tune.Knob
	CPUs           float64
	MaxParallelism int
	Seed           uint64
	Goals          governor.Goals

	// The job at its start.
	Plan        *plan.Plan
	Knobs       Knobs // an Interval of 0 means that the job has none, or that the governor chooses it
	Parallelism int
	Credits     int           // most batches in flight on a channel
	Expiry      time.Duration // longest time between checkpoints that its sinks allow; 0 for any
	Hosts       int
	HostCPUs    int

	Period time.Duration // the control period
	Clock  env.Clock
	Logger *slog.Logger
}

const (
	// windowPeriods is the least number of control periods for which the tuner measures a setting.
	windowPeriods = 40
	// tasksPerCPU is the default limit of the parallelism. Tasks that wait for a service need no CPU meanwhile.
	tasksPerCPU = 8

	setByUser = "set by the user"
)

// knobs returns the configuration of the decider, and for each knob why it is fixed, if it is.
func (cfg *Config) knobs() (c tune.Config, fixed [tune.Knobs]string) {
	p, k := cfg.Plan, cfg.Knobs
	c = tune.Config{
		Goals:  tune.Goals{Latency: cfg.Goals.Latency, Processors: cfg.CPUs},
		Window: windowPeriods * cfg.Period, Seed: cfg.Seed,
		Start: tune.Settings{
			tune.Interval: k.Interval.Seconds(), tune.Linger: k.Linger.Seconds(), tune.MicroBatch: k.Batch.Seconds(),
			tune.Records: operator.BatchSize, tune.Credits: float64(cfg.Credits),
			tune.Parallelism: float64(cfg.Parallelism),
		},
	}
	if k.Batch > 0 {
		c.Start[tune.Interval] = k.Batch.Seconds() * float64(k.Every)
		fixed[tune.Linger] = "the end of a micro-batch sends all records"
		fixed[tune.Parallelism] = "micro-batches cannot change it while they run"
	}
	c.Ranges = tune.Ranges(c.Start, cfg.maxParallelism())
	cfg.narrow(&c)

	if len(p.Edges) == 0 {
		fixed[tune.Linger] = "the flow has no channels"
	}
	if !slices.ContainsFunc(p.Vertices, func(v *plan.Vertex) bool { return followsParallelism(p, v) }) {
		fixed[tune.Parallelism] = "all steps set their own"
	}
	for _, k := range cfg.Fixed {
		fixed[k] = setByUser
	}
	for k, r := range c.Ranges {
		isAboveLimit := tune.Knob(k) == tune.Parallelism && c.Start[k] > r.Max
		if fixed[k] == "" && !r.IsOpen() && !isAboveLimit {
			fixed[k] = "its flags or the goals leave only one value"
		}
	}
	return c, fixed
}

// narrow narrows the ranges by the goals. A guard sees a record only when it has been processed, so no trial may hold
// one for longer than the goal.
func (cfg *Config) narrow(c *tune.Config) {
	limit := func(k tune.Knob, most time.Duration) {
		if most > 0 {
			c.Ranges[k].Max = min(c.Ranges[k].Max, max(most.Seconds(), c.Start[k]))
		}
	}
	limit(tune.Linger, cfg.Goals.Latency/2/time.Duration(max(1, len(cfg.Plan.Vertices)-1)))
	limit(tune.MicroBatch, cfg.Goals.Latency/2)
	for _, longest := range []time.Duration{cfg.Expiry, cfg.Goals.Recovery / 2} {
		limit(tune.Interval, longest)
		limit(tune.MicroBatch, longest/time.Duration(max(1, cfg.Knobs.Every)))
	}

	isLocated := func(s *plan.Step) bool { return s.Source != nil && operator.IsLocated(s.Source.Source) }
	if slices.ContainsFunc(cfg.Plan.Graph.Steps, isLocated) {
		r := &c.Ranges[tune.Parallelism]
		r.Min = min(r.Max, float64(min(cfg.Parallelism, cfg.Hosts))) // each host needs a task for its own input
	}
}

// maxParallelism returns the highest parallelism that the tuner may choose. A memory goal has been divided among the
// tasks that the job has started with.
func (cfg *Config) maxParallelism() int {
	most := cmp.Or(cfg.MaxParallelism, max(cfg.Parallelism, tasksPerCPU*cfg.HostCPUs*cfg.Hosts))
	if cfg.Goals.Memory > 0 {
		return min(most, cfg.Parallelism)
	}
	return min(most, max(cfg.Parallelism, cfg.Plan.Graph.Groups))
}

// knobsOf returns the knobs that put settings in force.
func (cfg *Config) knobsOf(s tune.Settings, mode tune.Mode) Knobs {
	k := Knobs{Interval: s.Duration(tune.Interval)}
	if cfg.Knobs.Batch > 0 {
		k = Knobs{Batch: s.Duration(tune.MicroBatch), Every: cfg.Knobs.Every}
		if k.Every > 0 && !slices.Contains(cfg.Fixed, tune.Interval) {
			k.Every = max(1, int(math.Round(s[tune.Interval]/s[tune.MicroBatch])))
		}
	}
	if mode != tune.Off {
		k.Linger = s.Duration(tune.Linger)
	}
	return k
}
