package tune

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"time"
)

// A Mode limits the actions of the tuner. Its values are stored.
type Mode string

// The modes.
const (
	Off    Mode = "off"    // the job has the settings that it was started with, but keeps its parallelism
	Advise Mode = "advise" // the tuner measures and gives advice; the accepted settings stay in force
	On     Mode = "on"     // the tuner makes trials, and accepts settings that are better
)

// Check returns an error if m is none of the modes.
func (m Mode) Check() error {
	if m != Off && m != Advise && m != On {
		return fmt.Errorf("mode %q of the tuner is not off, advise or on", string(m))
	}
	return nil
}

// A Reason says how the tuner has come to a step.
type Reason string

// The reasons for steps.
const (
	ByBacklog Reason = "input was waiting"
	ByRates   Reason = "true rates of the tasks"
	ByMemory  Reason = "learnt at this rate before"
	BySearch  Reason = "search with all knobs"
	ByProbe   Reason = "trial of one knob"
	ByUndo    Reason = "undo"
	ByRefusal Reason = "no room for the accepted parallelism"
)

// A Step is a change of the accepted settings.
type Step struct {
	At     time.Time `json:"at"`
	Reason Reason    `json:"reason"`
	From   Settings  `json:"from"`
	To     Settings  `json:"to"`
	// Before and After were measured one after the other. They are zero for an undo or a refusal.
	Before Measurement `json:"before"`
	After  Measurement `json:"after"`
	// Gain is the share of the cost that the step has saved or, if the job was behind, of the time for a record.
	Gain   float64 `json:"gain"`
	Undone bool    `json:"undone"`
}

// Memory is the state of a tuner that a job keeps from one start to the next. It never has the settings of a trial.
type Memory struct {
	Mode     Mode     `json:"mode"`
	Accepted Settings `json:"accepted"`
	// Learnt has the best known settings for each band of input rates.
	Learnt map[int]Settings `json:"learnt"`
	Steps  []Step           `json:"steps"` // the latest, in order
}

// maxSteps is the number of steps in a Memory.
const maxSteps = 32

// bandOf returns the band of a rate. The rates in a band differ by less than 26 %.
func bandOf(rate float64) int { return int(math.Round(3 * math.Log2(rate))) }

// recall returns the settings of the band of a rate, or else of the next higher band, and false if there are none.
func (m *Memory) recall(rate float64) (Settings, bool) {
	s, ok := m.Learnt[bandOf(rate)]
	if !ok {
		s, ok = m.Learnt[bandOf(rate)+1]
	}
	return s, ok
}

func (m *Memory) clone() Memory {
	return Memory{m.Mode, m.Accepted, maps.Clone(m.Learnt), slices.Clone(m.Steps)}
}

// record accepts the settings of a step.
func (m *Memory) record(s Step) {
	m.Accepted = s.To
	m.Steps = append(m.Steps[max(0, len(m.Steps)-maxSteps+1):], s)
}

// lastStep returns the latest step that can be undone, or nil.
func (m *Memory) lastStep() *Step {
	for i := range slices.Backward(m.Steps) {
		if s := &m.Steps[i]; !s.Undone && s.Reason != ByUndo && s.changesKnobs() {
			return s
		}
	}
	return nil
}

// changesKnobs reports whether the step changes a knob that is not retired.
func (s *Step) changesKnobs() bool {
	return s.To.With(Records, s.From[Records]).With(Credits, s.From[Credits]) != s.From
}

// String describes the step and its gain.
func (s Step) String() string {
	text := fmt.Sprintf("%s (%s)", s.From.Changes(s.To), s.Reason)
	if outcome := s.Outcome(); outcome != "" {
		text += ": " + outcome
	}
	return text
}

// Outcome describes the gain of the step. It is "" for an undo or a refusal.
func (s Step) Outcome() (text string) {
	before, after := s.Before, s.After
	switch {
	case s.Reason == ByUndo || s.Reason == ByRefusal:
		return ""
	case before.Behind && after.Behind:
		text = fmt.Sprintf("%.0f → %.0f records a second", before.Rate, after.Rate)
	case before.Behind:
		text = "the job keeps up with its input again"
	case after.Behind:
		text = "kept, because input began to wait during the trial"
	default:
		text = fmt.Sprintf("cost -%.0f%%, latency %s → %s, work %.2f → %.2f s/s", 100*s.Gain,
			latencyText(before.Latency), latencyText(after.Latency), before.Work, after.Work)
	}
	if s.Undone {
		text += "; undone"
	}
	return text
}

// latencyText formats a latency in seconds with two digits.
func latencyText(latency float64) string { return Linger.Format(Linger.Round(max(1e-5, latency))) }
