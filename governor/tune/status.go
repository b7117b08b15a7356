package tune

import (
	"fmt"
	"slices"
	"time"
)

// Status describes the work of a tuner, for people.
type Status struct {
	Mode     Mode         `json:"mode"`
	Doing    string       `json:"doing"`
	IsPaused bool         `json:"paused"` // nothing has improved, so it makes no trials for a while
	Advice   string       `json:"advice"` // in the mode Advise; "" if there is none
	Knobs    []KnobStatus `json:"knobs"`
	Counts   Counts       `json:"counts"`
	Steps    []Step       `json:"steps"`
	Trace    []Point      `json:"trace"`

	InTrial bool `json:"inTrial"` // the settings in force are not the accepted ones
	// Rejections has the latest trials that were taken back, in order. Checkpoints do not keep them.
	Rejections []Rejection `json:"rejections"`
	// MaxParallelism is the highest parallelism that the tuner may choose; 0 if it leaves the parallelism alone.
	MaxParallelism int `json:"maxParallelism"`
}

// Sets reports whether the value of the knob with a name comes from the tuner. The status may be nil.
func (s *Status) Sets(knob string) bool {
	return s != nil && s.Mode != Off && slices.ContainsFunc(s.Knobs, func(k KnobStatus) bool {
		return k.Name == knob && k.Now != k.Start
	})
}

// KnobStatus describes a knob that the job has.
type KnobStatus struct {
	Name     string `json:"name"`
	Start    string `json:"start"`
	Accepted string `json:"accepted"`
	Now      string `json:"now"`   // in force; it differs from Accepted in a trial
	Fixed    string `json:"fixed"` // why the tuner does not change it; "" if it does
	// Value and AcceptedValue are Now and Accepted as numbers. Times are in seconds.
	Value         float64 `json:"value"`
	AcceptedValue float64 `json:"acceptedValue"`
}

// IsRetired is like [Knob.IsRetired]. Such knobs are listed only for programs that expect them.
func (s KnobStatus) IsRetired() bool {
	k, ok := KnobNamed(s.Name)
	return ok && k.IsRetired()
}

// Counts has the numbers of events since the tuner was made.
type Counts struct {
	// Trials counts the measurements of settings that were not the accepted ones. A trial may take several.
	Trials  int `json:"trials"`
	Changes int `json:"changes"` // of the input or the cost

	// The trials with each [Outcome].
	Accepted  int `json:"accepted"`
	Rejected  int `json:"rejected"`
	Aborted   int `json:"aborted"`
	Discarded int `json:"discarded"`
	Refused   int `json:"refused"`
}

// A Point is the measurement of one window.
type Point struct {
	At      time.Time `json:"at"`
	Rate    float64   `json:"rate"`
	Latency float64   `json:"latency"` // in seconds
	Cost    float64   `json:"cost"`
	Trial   bool      `json:"trial"`
}

// A trace has the latest points.
type trace []Point

const maxPoints = 600

func (t *trace) add(p Point) { *t = append((*t)[max(0, len(*t)-maxPoints+1):], p) }

// Counts returns the numbers of events.
func (t *Tuner) Counts() Counts { return t.counts }

// Status returns the present status.
func (t *Tuner) Status() Status {
	s := Status{
		Mode: t.memory.Mode, Doing: t.doing() + t.warning(), Advice: t.advice, Counts: t.counts,
		IsPaused: !t.agenda.pause.until.IsZero(),
		Steps:    slices.Clone(t.memory.Steps), Trace: slices.Clone(t.trace),
		InTrial: t.memory.Mode != Off && t.isTrial(), Rejections: slices.Clone(t.rejections),
		MaxParallelism: int(t.maxParallelism()),
	}
	for k := range Knobs {
		if t.cfg.Start[k] == 0 {
			continue
		}
		knob := KnobStatus{
			Name: k.String(), Start: k.Format(t.cfg.Start[k]), Accepted: k.Format(t.memory.Accepted[k]),
			Now: k.Format(t.Settings()[k]), Fixed: t.fixed[k],
			Value: t.Settings()[k], AcceptedValue: t.memory.Accepted[k],
		}
		if k.IsRetired() {
			knob.Fixed = "an upper limit; the engine derives the value from the cost of calls"
		} else if t.agenda.probes[k].isDropped() && knob.Fixed == "" {
			knob.Fixed = "dropped: it has no effect at this rate"
		}
		s.Knobs = append(s.Knobs, knob)
	}
	return s
}

// warning returns the end of [Status.Doing].
func (t *Tuner) warning() string {
	switch most := t.maxParallelism(); {
	case t.memory.Mode == Off || !t.baseline.Behind || !t.now.Behind:
		return ""
	case most > 0 && t.memory.Accepted[Parallelism] >= most:
		return fmt.Sprintf("; the job is behind its input at the highest parallelism that it may have, %.0f", most)
	}
	return "; the job is behind its input"
}

func (t *Tuner) doing() string {
	switch {
	case t.memory.Mode == Off:
		return ""
	case t.now.Disturbed:
		return "waiting while the job starts or moves"
	case t.isTrial():
		return fmt.Sprintf("%s (%s)", t.experiment.purpose, t.memory.Accepted.Changes(t.Settings()))
	case t.IsDeferring():
		return "waiting for other changes of the job"
	case t.baseline.Rate == 0:
		return "taking a first measurement, which needs records and may wait for two checkpoints"
	case len(t.experiment.planned) > 1:
	case !t.agenda.pause.until.IsZero():
		left := max(0, t.agenda.pause.until.Sub(t.now.At)).Round(time.Second)
		return fmt.Sprintf("nothing improves: pausing for %v, or until the input changes", left)
	}
	return t.experiment.purpose
}

// An Outcome is the way in which a trial has ended.
type Outcome string

// The outcomes of trials.
const (
	Accepted  Outcome = "accepted"
	Rejected  Outcome = "rejected"  // it has gained nothing, or no more than noise may
	Aborted   Outcome = "aborted"   // a guard has ended it
	Discarded Outcome = "discarded" // the input has moved, or something else has acted on the job
	Refused   Outcome = "refused"   // the job could not take the settings, so the trial did not take place
)

// A Rejection is a trial that the tuner has taken back.
type Rejection struct {
	At      time.Time `json:"at"`
	From    Settings  `json:"from"` // the accepted settings
	To      Settings  `json:"to"`   // those of the trial
	Outcome Outcome   `json:"outcome"`
	Why     string    `json:"why"` // for people
}

// String describes the trial, and why it was taken back.
func (r Rejection) String() string {
	return fmt.Sprintf("%s %s: %s", r.From.Changes(r.To), r.Outcome, r.Why)
}

// maxRejections is the number of rejections in a [Status].
const maxRejections = 32

// reject counts a trial that is taken back, and keeps the reason.
func (t *Tuner) reject(trial Settings, o Outcome, why string) {
	switch o {
	case Rejected:
		t.counts.Rejected++
	case Aborted:
		t.counts.Aborted++
	case Discarded:
		t.counts.Discarded++
	case Refused:
		t.counts.Refused++
	}
	t.rejections = append(t.rejections[max(0, len(t.rejections)-maxRejections+1):],
		Rejection{At: t.now.At, From: t.memory.Accepted, To: trial, Outcome: o, Why: why})
}
