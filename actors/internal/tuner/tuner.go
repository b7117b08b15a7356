// Package tuner runs the tuner of a job. In each control period it turns the job's stats into a sample for package
// [tune], which decides, and puts the resulting settings in force. It knows the job only as a [Job].
package tuner

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/governor"
	"github.com/flyball-stream/flyball/governor/tune"
)

// A Tuner tunes one job. Any goroutine may use it.
//
// A move takes seconds, and the job may call [Tuner.Pin] meanwhile from the goroutine that would carry the move out.
// So the tuner never waits for [Job.SetParallelism] while it holds mu: a goroutine of its own does.
type Tuner struct {
	job     Job
	status  atomic.Pointer[tune.Status] // nil while the tuner has never been on
	wake    chan struct{}               // ends the rest of a tuner that has never been on
	batches batchWatch

	mu          sync.Mutex
	cfg         Config
	decider     *tune.Tuner // nil before Load
	sampler     sampler
	stalls      stalls
	logged      time.Time // of the latest step in the log
	isPinned    bool      // a user has set the parallelism
	parallelism int       // that the job had at the start, or after the tuner's latest move
	isMoving    bool      // a move of the tuner is under way
	hasMoved    bool      // it has ended, and the stats may not show that yet
	goroutines  sync.WaitGroup
}

// stored is what checkpoints keep of a Tuner.
type stored struct {
	tune.Memory
	Configured tune.Mode `json:"configured"` // as in [Config]
	Pinned     bool      `json:"pinned"`
}

// New returns the tuner of a job. It does nothing before [Tuner.Load].
func New(j Job) *Tuner { return &Tuner{job: j, wake: make(chan struct{}, 1)} }

// Load configures the tuner, and continues from a result of [Tuner.Stored], which may be nil. Resumes says that the job
// goes on without a request of its user. Only the first call has an effect.
func (t *Tuner) Load(cfg Config, state []byte, resumes bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.decider != nil {
		return
	}

	var kept stored
	if len(state) > 0 {
		if err := json.Unmarshal(state, &kept); err != nil {
			cfg.Logger.Warn("the tuner starts without what it has learnt", "err", err)
			kept = stored{}
		}
	}
	if kept.Configured != cfg.Mode || cfg.Mode != "" && !resumes {
		kept.Mode = cfg.Mode
	}
	t.isPinned = t.isPinned || kept.Pinned && resumes

	c, fixed := cfg.knobs()
	c.Seed = cmp.Or(c.Seed, uint64(cfg.Clock.Now()))
	if t.isPinned {
		fixed[tune.Parallelism] = setByUser
	}
	t.cfg, t.decider, t.parallelism, t.logged = cfg, tune.New(c, kept.Memory), cfg.Parallelism, cfg.Clock.Wall()
	for k, why := range fixed {
		if why != "" {
			t.decider.Fix(tune.Knob(k), c.Start[k], why)
		}
	}
	t.changed()
}

// Stored returns the state of the tuner for the next checkpoint, or nil if it has none.
func (t *Tuner) Stored() []byte {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.decider == nil || t.Status() == nil && !t.isPinned {
		return nil
	}
	b, err := json.Marshal(stored{t.decider.Memory(), t.cfg.Mode, t.isPinned})
	if err != nil {
		t.cfg.Logger.Warn("the checkpoint lacks what the tuner has learnt", "err", err)
	}
	return b
}

// Status returns the status as of the latest control period, or nil if the tuner has never been on.
func (t *Tuner) Status() *tune.Status { return t.status.Load() }

// Watch returns the policy for the micro-batches of a new attempt. It shows them to the tuner, and leaves all
// decisions to p.
func (t *Tuner) Watch(p governor.BatchPolicy) governor.BatchPolicy { return t.batches.watch(p) }

// ErrNotLoaded is the error of a request before [Tuner.Load].
var ErrNotLoaded = errors.New("the tuner has not started")

// SetMode changes the mode, which must be valid.
func (t *Tuner) SetMode(m tune.Mode) error {
	return t.change(func() error {
		t.decider.SetMode(m)
		return nil
	})
}

// Undo takes back the latest step; see [tune.Tuner.Undo].
func (t *Tuner) Undo() error {
	return t.change(func() error { return t.decider.Undo(t.cfg.Clock.Wall()) })
}

func (t *Tuner) change(f func() error) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.decider == nil {
		return ErrNotLoaded
	}
	defer t.changed()
	return f()
}

// Pin keeps the tuner from changing the parallelism, which is n now, and ends its trial.
func (t *Tuner) Pin(n int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.isPinned = true
	if t.decider != nil {
		t.decider.Fix(tune.Parallelism, float64(n), setByUser)
		t.changed()
	}
}

// changed publishes a change that did not come from the tuner's goroutine, and wakes that.
func (t *Tuner) changed() {
	t.publish()
	env.Notify(t.wake)
}

// publish shows the status, and logs new steps.
func (t *Tuner) publish() {
	s := t.decider.Status()
	if s.Mode != tune.Off || len(s.Steps) > 0 || t.Status() != nil {
		t.status.Store(&s)
	}
	for _, step := range s.Steps {
		if step.At.After(t.logged) {
			t.logged = step.At
			t.cfg.Logger.Info("tuned", "step", step.String())
		}
	}
}

// Start starts the tuner's goroutine. It runs until ctx ends or stop is called, which waits for it.
func (t *Tuner) Start(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	t.goroutines.Go(func() {
		for ctx.Err() == nil {
			if period := t.control(ctx); period > 0 {
				env.Wait(ctx, period)
				continue
			}
			select {
			case <-t.wake:
			case <-ctx.Done():
			}
		}
	})
	return func() {
		cancel()
		t.goroutines.Wait()
	}
}

// control ends a control period, and returns the length of the next. That is 0 if the tuner has never been on.
func (t *Tuner) control(ctx context.Context) time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.Status() == nil {
		return 0
	}

	o := t.job.Observe()
	if !t.isMoving && !o.IsChanging && o.Parallelism != t.parallelism { // a user has changed it
		t.parallelism, t.isPinned = o.Parallelism, true
		t.decider.Fix(tune.Parallelism, float64(o.Parallelism), setByUser)
	}
	if s, ok := t.sample(&o); ok {
		t.decider.Step(s)
	}

	isRunning := t.job.SetKnobs(t.cfg.knobsOf(t.decider.Settings(), t.decider.Mode()))
	if n, ok := t.wanted(); ok && isRunning && !t.isMoving && !o.IsChanging && !t.decider.IsDeferring() {
		t.isMoving = true
		t.goroutines.Go(func() { t.move(ctx, n) })
	}
	t.publish()
	return t.cfg.Period
}

// wanted returns the parallelism that the job should have, and false if it needs no move.
func (t *Tuner) wanted() (n int, ok bool) {
	n = int(t.decider.Settings()[tune.Parallelism])
	return n, n != t.parallelism && !t.isPinned
}

// sample returns the next sample, and false while it waits for the end of a micro-batch.
func (t *Tuner) sample(o *Observation) (s tune.Sample, ok bool) {
	now, done, settings := t.cfg.Clock.Wall(), t.batches.take(), t.decider.Settings()
	length := settings.Duration(tune.MicroBatch)
	isOverdue := now.Sub(t.sampler.at) > 3*length+10*t.cfg.Period
	if length > 0 && done.batches == 0 && !isOverdue {
		return s, false
	}

	s = t.sampler.sample(now, o, settings.Duration(tune.Linger))
	if done.batches > 0 {
		s.Latency, s.P99, s.Behind = done.latency/time.Duration(done.batches), done.longest, done.isFull
	} else if length > 0 {
		s.Latency, s.P99 = s.Period, s.Period
	}
	s.Committed = committedLatency(o, s.Latency, length)

	if !s.Disturbed {
		s.Disturbed = t.stalls.observe(&s, &o.Stats, 3*length)
	}

	_, needsMove := t.wanted()
	if t.isMoving || t.hasMoved {
		s.Moving, s.Disturbed = true, false
		t.hasMoved = t.hasMoved && o.Stats.Phase == stats.Running && s.Tasks == 0 // until the stats are steady
	} else if o.IsChanging || o.Stats.Moving > 0 || needsMove {
		s.Disturbed = true
	}
	return s, true
}

// move changes the parallelism, and tells the decider if the job refuses.
func (t *Tuner) move(ctx context.Context, n int) {
	r := t.job.SetParallelism(ctx, n)

	t.mu.Lock()
	defer t.mu.Unlock()
	t.isMoving, t.hasMoved = false, true
	switch {
	case r == nil:
		t.parallelism = n
	case t.isPinned || ctx.Err() != nil:
	case r.Kind == NoRoom:
		t.decider.Refuse(n, t.parallelism, r.Why)
	case r.Kind == Never:
		t.decider.Defer(n, t.parallelism, r.Why)
		t.decider.Fix(tune.Parallelism, float64(t.parallelism), r.Why)
	default:
		t.decider.Defer(n, t.parallelism, r.Why)
	}
}

// Job is what a tuner needs of its job. Observe and SetKnobs are called from one goroutine, once in each control
// period, and may call no method of the tuner but [Tuner.Status].
type Job interface {
	// Observe returns the current state.
	Observe() Observation
	// SetKnobs puts knobs in force. It reports false if the job does not run at present.
	SetKnobs(Knobs) bool
	// SetParallelism changes the parallelism, and waits until it is in force. It returns nil if it is.
	SetParallelism(ctx context.Context, n int) *Refusal
}

// An Observation is the state of a job at one time.
type Observation struct {
	Stats       stats.Job
	Plan        *plan.Plan
	Parallelism int
	IsChanging  bool // tasks, hosts or the leader change, or the job is being drained
}

// Knobs are the settings that change without a move.
type Knobs struct {
	Interval time.Duration // between checkpoints, without micro-batches; 0 keeps it
	Batch    time.Duration // between micro-batches; 0 without them
	Every    int           // micro-batches from one checkpoint to the next
	Linger   time.Duration // for which a batch waits to fill; 0 while the tuner is off
}

// A Refusal says why a job has not changed its parallelism.
type Refusal struct {
	Kind RefusalKind
	Why  string // for people
}

// A RefusalKind tells the tuner how to go on after a [Refusal].
type RefusalKind int

// The kinds of refusals.
const (
	NotNow RefusalKind = iota // the same change may succeed later
	NoRoom                    // a smaller step may succeed
	Never                     // the job cannot change its parallelism while it runs
)
