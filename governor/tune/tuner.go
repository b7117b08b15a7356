package tune

import (
	"cmp"
	"errors"
	"math/rand/v2"
	"time"
)

// Config configures a Tuner.
type Config struct {
	Start  Settings     // that the job was started with
	Ranges [Knobs]Range // of the knobs that the tuner may change
	Goals  Goals
	Window time.Duration // least time for which a setting is measured; default 4 s
	Seed   uint64
}

// A Tuner chooses the settings of one job. Only one goroutine at a time may use it.
type Tuner struct {
	cfg    Config
	memory Memory
	random *rand.Rand
	fixed  [Knobs]string // why the tuner does not change a knob

	now        Sample
	behindFor  time.Duration // for which input has been waiting, without the time of checkpoints
	congestion congestion
	experiment experiment
	baseline   result // the latest of the accepted settings
	spread     spread
	trail      trail
	refusals   refusals
	agenda     agenda
	search     search
	input      detector // of the logarithm of the rate
	cost       detector // of the score of the accepted settings, during a pause

	counts     Counts
	trace      trace
	rejections []Rejection
	advice     string
}

// New returns a tuner that continues from a memory. The zero Memory is that of a new job, whose tuner is off.
// Remembered values count only for knobs that the tuner may change, and within their ranges.
func New(cfg Config, m Memory) *Tuner {
	cfg.Window = cmp.Or(cfg.Window, 4*time.Second)
	t := &Tuner{
		cfg: cfg, memory: m.clone(), random: rand.New(rand.NewPCG(cfg.Seed, 0)),
		input: detector{tolerance: 0.06, threshold: 0.3},
	}
	t.search.ranges = &t.cfg.Ranges
	if t.memory.Learnt == nil {
		t.memory.Learnt = map[int]Settings{}
	}
	if m.Mode.Check() != nil {
		t.memory.Mode = Off
	}

	t.memory.Accepted = t.allowed(m.Accepted)
	if t.memory.Mode == Off {
		t.memory.Accepted[Parallelism] = cfg.Start[Parallelism]
	}
	t.restart()
	return t
}

// allowed returns the nearest settings that the tuner may choose.
func (t *Tuner) allowed(s Settings) Settings {
	for k, r := range t.cfg.Ranges {
		if !r.IsOpen() || !(s[k] > 0) || s[k] == t.cfg.Start[k] {
			s[k] = t.cfg.Start[k]
		} else {
			s[k] = r.clamp(Knob(k).Round(s[k]))
		}
	}
	if most := t.cfg.Ranges[Parallelism].Max; most > 0 { // the job may have started above a user's limit
		s[Parallelism] = min(s[Parallelism], most)
	}
	return s
}

// restart ends the experiment, and forgets all but the memory.
func (t *Tuner) restart() {
	t.agenda, t.trail, t.advice = agenda{}, trail{}, ""
	t.input.reset()
	t.reconsider()
	t.observe()
}

// Settings returns the settings that the job should have now: those of a trial, or the accepted ones.
func (t *Tuner) Settings() Settings {
	if t.memory.Mode == Off {
		return t.cfg.Start.With(Parallelism, t.memory.Accepted[Parallelism])
	}
	return t.experiment.settings()
}

// Accepted returns the best known settings.
func (t *Tuner) Accepted() Settings { return t.memory.Accepted }

// Mode returns the mode.
func (t *Tuner) Mode() Mode { return t.memory.Mode }

// Memory returns what the job should keep for its next start.
func (t *Tuner) Memory() Memory { return t.memory.clone() }

// SetMode changes the mode, which must be valid. A trial under way ends.
func (t *Tuner) SetMode(m Mode) {
	if m != t.memory.Mode {
		t.memory.Mode = m
		if m != Off {
			t.memory.Accepted = t.allowed(t.memory.Accepted)
		}
		t.restart()
	}
}

// Fix keeps a knob at a value from now on, for a reason that [Status] shows. A trial under way ends.
func (t *Tuner) Fix(k Knob, value float64, why string) {
	t.cfg.Ranges[k], t.cfg.Start[k], t.memory.Accepted[k], t.fixed[k] = Range{}, value, value, why
	t.restart()
}

// ErrNoStep is the error of an undo without a step to take back.
var ErrNoStep = errors.New("the tuner has no step to undo")

// Undo takes back the latest step that has not been undone. The mode On becomes Advise, or the tuner would take the
// step again.
func (t *Tuner) Undo(now time.Time) error {
	last := t.memory.lastStep()
	if last == nil {
		return ErrNoStep
	}

	last.Undone = true
	if last.After.Rate > 0 {
		delete(t.memory.Learnt, bandOf(last.After.Rate))
	}
	t.memory.record(Step{At: now, Reason: ByUndo, From: t.memory.Accepted, To: t.allowed(last.From)})
	if t.memory.Mode == On {
		t.memory.Mode = Advise
	}
	t.restart()
	return nil
}

// Step takes the sample of a control period. Then [Tuner.Settings] has the settings for the next one.
func (t *Tuner) Step(s Sample) {
	s.P99 = max(s.P99, s.Latency)
	t.now = s
	t.experiment.read = t.experiment.read.plus(&s)
	switch {
	case t.memory.Mode == Off || s.Period <= 0:
		return
	case s.Disturbed && t.needsTrialTasks():
		t.openWindow()
		return
	case s.Disturbed:
		t.behindFor, t.congestion = 0, congestion{}
		t.discard("the job has restarted or stalled, or something else has changed it")
		return
	case s.Moving:
		t.behindFor, t.congestion = 0, congestion{}
		t.now.Checkpointed = true // a move ends with a checkpoint
		t.openWindow()
		return
	case !s.Behind:
		t.behindFor = 0
	case !s.Checkpointing:
		t.behindFor += s.Period
	}
	t.watchQueues(&s)
	t.measure(&s)
}
