package actors

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime"

	"github.com/flyball-stream/flyball/actors/internal/lead"
	"github.com/flyball-stream/flyball/actors/internal/tuner"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/governor/tune"
)

// Tuning configures the tuner of a job; see package tune.
type Tuning struct {
	// Mode is the mode at the start. The default is the mode that the job had at its last checkpoint if no user had
	// configured one then either, and otherwise [tune.Off]. A job that [Config.Resumes] keeps a mode that has been set
	// while it ran.
	Mode tune.Mode
	// Fixed lists the knobs that stay as they are configured. With micro-batches, [tune.Interval] stands for
	// [MicroBatch.Every].
	Fixed []tune.Knob
	// Processors is the number of CPUs up to which the tuner may let the job's processes work; 0 for any.
	Processors float64
	// MaxParallelism is the highest parallelism that the tuner may choose. The default is 8 for each CPU.
	MaxParallelism int
	// Seed determines the trials. The default is random.
	Seed uint64
}

func (t *Tuning) check(m *mistakes) {
	err := t.Mode.Check()
	m.addIf(t.Mode != "" && err != nil, "%v", err)
	m.addIf(!(t.Processors >= 0), "a goal of %v CPUs is negative", t.Processors)
	m.addIf(t.MaxParallelism < 0,
		"the tuner's highest parallelism %d is negative; want 1 or more, or 0 for the default", t.MaxParallelism)
}

// SetTuning changes the mode of the tuner. The job keeps it from its next checkpoint on.
func (j *Job) SetTuning(m tune.Mode) error {
	if err := m.Check(); err != nil {
		return err
	}
	return j.tuning.explain(j.tuning.SetMode(m))
}

// UndoTuning takes back the latest step of the tuner; see [tune.Tuner.Undo].
func (j *Job) UndoTuning() error { return j.tuning.explain(j.tuning.Undo()) }

// PinParallelism keeps the tuner from changing the parallelism, and ends its trial. [Job.Rescale] calls it.
func (j *Job) PinParallelism() { j.tuning.Pin(j.Parallelism()) }

// tuning connects a job and its tuner. It implements [tuner.Job].
type tuning struct {
	*tuner.Tuner
	job    *Job
	sent   tuner.Knobs
	sentTo *attempt
}

func newTuning(j *Job) *tuning {
	t := &tuning{job: j}
	t.Tuner = tuner.New(t)
	return t
}

// explain returns the error of a request to the tuner in the terms of the job.
func (t *tuning) explain(err error) error {
	if errors.Is(err, tuner.ErrNotLoaded) {
		return fmt.Errorf("tune flow %q: it %w", t.job.graph.Flow, ErrNotRunning)
	}
	return err
}

// load loads the tuner from a checkpoint, which may be nil; see [tuner.Tuner.Load].
func (t *tuning) load(m *snapshot.Manifest, resumes bool) {
	j, cfg := t.job, &t.job.cfg
	c := tuner.Config{
		Mode: cfg.Tune.Mode, Fixed: cfg.Tune.Fixed, CPUs: cfg.Tune.Processors, MaxParallelism: cfg.Tune.MaxParallelism,
		Seed: cfg.Tune.Seed, Goals: cfg.Goals,
		Plan: j.Plan(), Knobs: tuner.Knobs{Linger: cfg.Linger}, Parallelism: j.Parallelism(),
		Credits: cfg.Window.Batches, Expiry: cfg.expiry, Hosts: len(j.Hosts()), HostCPUs: runtime.GOMAXPROCS(0),
		Period: cfg.ControlPeriod, Clock: j.host.Clock, Logger: cfg.Logger,
	}
	if b := cfg.MicroBatch; b != nil {
		c.Knobs.Batch, c.Knobs.Every = b.Interval, b.Every
	} else if !cfg.Adaptive {
		c.Knobs.Interval = max(0, cfg.CheckpointInterval)
	}

	var state []byte
	if m != nil {
		state = m.Tuning
	}
	t.Load(c, state, resumes)
}

// Observe implements [tuner.Job].
func (t *tuning) Observe() tuner.Observation {
	j := t.job
	// A change that ends between these two reads has left its parallelism, or has taken it back.
	n, isChanging := j.Parallelism(), j.IsMoving() || j.draining.Err() != nil
	return tuner.Observation{
		Stats: j.Stats(), Plan: j.Plan(), Parallelism: n, IsChanging: isChanging || n != j.Parallelism(),
	}
}

// SetKnobs implements [tuner.Job].
func (t *tuning) SetKnobs(k tuner.Knobs) bool {
	a := t.job.current.Load()
	if !a.isLed() {
		return false
	}
	if k != t.sent || a != t.sentTo {
		t.sent, t.sentTo = k, a
		a.sendLeader(lead.Tune{
			Interval: k.Interval, Batch: k.Batch, Every: k.Every, Knobs: message.Knobs{Linger: k.Linger},
		})
	}
	return true
}

// SetParallelism implements [tuner.Job].
func (t *tuning) SetParallelism(ctx context.Context, n int) *tuner.Refusal {
	err := t.job.Move(ctx, Change{Parallelism: n, IsTuned: true})
	if err == nil || t.job.Parallelism() == n { // after a failure, the next attempt starts with it
		return nil
	}
	return refusalOf(err)
}

// refusalOf classifies an error of [Job.Move].
func refusalOf(err error) *tuner.Refusal {
	switch {
	case errors.Is(err, ErrNoMemory):
		return &tuner.Refusal{Kind: tuner.NoRoom, Why: err.Error()}
	case errors.Is(err, ErrNotLive):
		return &tuner.Refusal{Kind: tuner.Never, Why: cmp.Or(WhyNotLive(err), err.Error())}
	}
	return &tuner.Refusal{Kind: tuner.NotNow, Why: err.Error()}
}

// isLed reports whether the leader of an attempt, which may be nil, receives messages.
func (a *attempt) isLed() bool {
	return a != nil && isClosed(a.started) && a.ctx.Err() == nil
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
