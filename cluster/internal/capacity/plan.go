package capacity

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/flyball-stream/flyball/cluster/tiers"
	"github.com/flyball-stream/flyball/governor"
	"github.com/flyball-stream/flyball/governor/simulate"
)

// A Plan describes a flow to simulate.
type Plan struct {
	Stages      []Stage                `json:"stages"`
	Checkpoints simulate.Checkpointing `json:"checkpoints"`
	MicroBatch  *MicroBatch            `json:"microBatch"` // nil for continuous processing
	Tier        *Tier                  `json:"tier"`       // for state that misses
	Sweep       Sweep                  `json:"sweep"`
	Goals       Goals                  `json:"goals"`
	Policies    []string               `json:"policies"` // default all
	Duration    simulate.Duration      `json:"duration"` // default a minute; the first quarter is not measured
	Seed        uint64                 `json:"seed"`

	// Measured has the output of the command tiers, or is nil.
	Measured *tiers.Report `json:"-"`

	tier simulate.Tier // the result of Tier and Measured
}

// A Stage is a step or a chain of steps. Its state is the sum over all subtasks.
type Stage struct {
	Name           string         `json:"name"`
	Inputs         []string       `json:"inputs"`      // names of earlier stages; none for a source
	Load           *simulate.Load `json:"load"`        // for a source; with a rate of 0 it reads as fast as it can
	Selectivity    *float64       `json:"selectivity"` // output records per input record; default 1
	State          State          `json:"state"`
	simulate.Stage                // costs; the fields above replace its Inputs, Load, Selectivity and State
}

// Goals are the goals of the governor.
type Goals struct {
	Latency simulate.Duration `json:"latency"`
	Memory  simulate.Size     `json:"memory"`
}

// Read reads a plan and checks it.
func Read(r io.Reader) (*Plan, error) {
	d := json.NewDecoder(r)
	d.DisallowUnknownFields()
	var p Plan
	if err := d.Decode(&p); err != nil {
		return nil, fmt.Errorf("read plan: %w", err)
	}
	if d.More() {
		return nil, errors.New("read plan: there is text after its end")
	}
	if err := p.check(); err != nil {
		return nil, fmt.Errorf("read plan: %w", err)
	}
	return &p, nil
}

// Limits on the work of a simulation.
const (
	maxTasks    = 10_000
	maxDuration = 24 * time.Hour // simulated time
)

// check returns an error for the first mistake. It also sets the defaults.
func (p *Plan) check() error {
	if len(p.Stages) == 0 {
		return errors.New("it has no stages")
	}
	if time.Duration(p.Duration) > maxDuration {
		return fmt.Errorf("duration %v: want at most %v", time.Duration(p.Duration), maxDuration)
	}

	tasks, names := 0, map[string]bool{}
	for i := range p.Stages {
		s := &p.Stages[i]
		if err := s.check(names); err != nil {
			return fmt.Errorf("stage %d, %q: %w", i, s.Name, err)
		}
		names[s.Name] = true
		s.Parallelism = max(1, s.Parallelism)
		if tasks += s.Parallelism; tasks > maxTasks {
			return fmt.Errorf("it has more than %d tasks", maxTasks)
		}
	}

	if len(p.Policies) == 0 {
		p.Policies = []string{"none", "pid", "governor"}
	}
	for _, name := range p.Policies {
		if p.policy(name) == nil {
			return fmt.Errorf("policy %q: want none, pid or governor", name)
		}
	}
	if err := p.Sweep.check(p.Stages); err != nil {
		return fmt.Errorf("sweep: %w", err)
	}
	if p.MicroBatch != nil {
		return p.checkMicroBatch()
	}
	return nil
}

// check checks a stage. Earlier has the names of the stages before it.
func (s *Stage) check(earlier map[string]bool) error {
	switch {
	case s.Name == "" || earlier[s.Name]:
		return errors.New("the name is missing, or an earlier stage has it")
	case len(s.Inputs) == 0 && s.Load == nil:
		return errors.New("it has neither inputs nor a load; a source needs a load")
	case len(s.Inputs) > 0 && s.Load != nil:
		return errors.New("it has inputs and a load; only a source has a load")
	case s.Parallelism < 0 || s.Parallelism > maxTasks:
		return fmt.Errorf("parallelism %d: want at most %d", s.Parallelism, maxTasks)
	case s.Hot < 0 || s.Hot > 1:
		return fmt.Errorf("hot %v: want a share from 0 to 1", s.Hot)
	case s.Selectivity != nil && *s.Selectivity < 0:
		return fmt.Errorf("selectivity %v: want 0 or more", *s.Selectivity)
	}
	if l := s.Load; l != nil && (l.Rate < 0 || l.Burst < 0 || l.Burst > 1 || l.Swing < 0 || l.Swing > 1) {
		return errors.New("load: want a rate of 0 or more, and burst and swing from 0 to 1")
	}
	for _, in := range s.Inputs {
		if !earlier[in] {
			return fmt.Errorf("input %q is not an earlier stage", in)
		}
	}
	return s.State.check()
}

// policy returns a function that creates the named policy for a task, or nil if there is no such policy.
func (p *Plan) policy(name string) func(simulate.Place) governor.Policy {
	goals := governor.Goals{Latency: time.Duration(p.Goals.Latency), Memory: int64(p.Goals.Memory)}
	switch name {
	case "none":
		return func(simulate.Place) governor.Policy { return governor.Fixed(governor.DefaultWindow) }
	case "pid":
		return func(at simulate.Place) governor.Policy {
			return governor.NewPID(at.Config(goals), governor.SparkGains, 0)
		}
	case "governor":
		return func(at simulate.Place) governor.Policy { return governor.New(at.Config(goals)) }
	}
	return nil
}

// duration returns the simulated time.
func (p *Plan) duration() time.Duration { return cmp.Or(time.Duration(p.Duration), time.Minute) }

// spec converts the plan to a simulation of continuous processing under the named policy.
func (p *Plan) spec(policy string) simulate.Spec {
	duration := p.duration()
	spec := simulate.Spec{
		Duration: duration, Warmup: duration / 4, Goal: time.Duration(p.Goals.Latency),
		Policy: p.policy(policy), Seed: p.Seed, Checkpoints: p.Checkpoints, Tier: p.tier,
	}
	index := map[string]int{}
	for i, s := range p.Stages {
		index[s.Name] = i
		spec.Flow.Stages = append(spec.Flow.Stages, s.simulated(index))
	}
	return spec
}

// simulated converts the stage for the simulator, which needs the state of one task and the indices of the inputs.
func (s Stage) simulated(index map[string]int) simulate.Stage {
	out, n := s.Stage, simulate.Size(s.Parallelism)
	out.State = s.State.State
	out.State.Working, out.State.Size = s.State.Working/n, s.State.Size/n
	out.Noise, out.Selectivity = 0.05, s.selectivity()
	if out.Selectivity == 0 {
		out.Selectivity = -1 // the simulator takes 0 for the default
	}
	for _, in := range s.Inputs {
		out.Inputs = append(out.Inputs, index[in])
	}
	if s.Load != nil {
		out.Load = *s.Load
		out.Load.Saturated = s.Load.Rate == 0
	}
	return out
}

// selectivity returns the number of output records per input record.
func (s *Stage) selectivity() float64 {
	if s.Selectivity == nil {
		return 1
	}
	return *s.Selectivity
}
