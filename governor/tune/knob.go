package tune

import (
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"
)

// A Knob is a setting that can change while a job runs.
type Knob int

// The knobs. The first three are times in seconds, and the others are whole numbers.
const (
	Interval    Knob = iota // between checkpoints
	Linger                  // for which a batch waits to fill
	MicroBatch              // between micro-batches
	Records                 // most records in a batch; retired
	Credits                 // most batches in flight on a channel; retired
	Parallelism             // subtasks of the steps that do not set their own
	Knobs                   // the number of knobs
)

// knobNames are the names of the flags, where there is one. They are stored.
var knobNames = [Knobs]string{"interval", "linger", "batch", "records", "credits", "parallelism"}

// String returns the name of the knob.
func (k Knob) String() string { return knobNames[k] }

// KnobNamed returns the knob with a name, and false if there is none.
func KnobNamed(name string) (Knob, bool) {
	i := slices.Index(knobNames[:], name)
	return Knob(max(i, 0)), i >= 0
}

// IsRetired reports whether only earlier releases have tuned the knob. Now the engine derives its value from the cost
// of calls, and [Settings] have its upper limit.
func (k Knob) IsRetired() bool { return k == Records || k == Credits }

func (k Knob) isWhole() bool { return k >= Records }

// Format returns a value of the knob as a string.
func (k Knob) Format(value float64) string {
	if k.isWhole() {
		return fmt.Sprintf("%.0f", value)
	}
	return seconds(value).Round(10 * time.Microsecond).String()
}

func seconds(s float64) time.Duration { return time.Duration(math.Round(s * float64(time.Second))) }

// Settings has a value for each knob, and 0 for a knob that the job does not have.
type Settings [Knobs]float64

// Duration returns the value of a knob that is a time.
func (s Settings) Duration(k Knob) time.Duration { return seconds(s[k]) }

// With returns the settings with another value of one knob.
func (s Settings) With(k Knob, value float64) Settings {
	s[k] = value
	return s
}

// Changes describes how other settings differ, as in "linger 5ms → 12ms, parallelism 2 → 4".
func (s Settings) Changes(to Settings) string {
	var parts []string
	for k := range Knobs {
		if s[k] != to[k] {
			parts = append(parts, fmt.Sprintf("%v %s → %s", k, k.Format(s[k]), k.Format(to[k])))
		}
	}
	return strings.Join(parts, ", ")
}

// MarshalJSON returns an object with the names of the knobs as keys.
func (s Settings) MarshalJSON() ([]byte, error) {
	byName := map[string]float64{}
	for k := range Knobs {
		if s[k] != 0 {
			byName[k.String()] = s[k]
		}
	}
	return json.Marshal(byName)
}

// UnmarshalJSON reads the result of MarshalJSON. It ignores knobs of later releases.
func (s *Settings) UnmarshalJSON(b []byte) error {
	var byName map[string]float64
	err := json.Unmarshal(b, &byName)
	for k := range Knobs {
		s[k] = byName[k.String()]
	}
	return err
}

// A Range has the values that the tuner may give a knob. With the zero Range the knob stays as it is.
type Range struct{ Min, Max float64 }

// IsOpen reports whether the range has several values.
func (r Range) IsOpen() bool { return r.Min > 0 && r.Max > r.Min }

func (r Range) clamp(value float64) float64 { return min(r.Max, max(r.Min, value)) }

// position returns the place of a value in the range, from 0 to 1. The scale is logarithmic.
func (r Range) position(value float64) float64 {
	return math.Log(r.clamp(value)/r.Min) / math.Log(r.Max/r.Min)
}

// Value returns the value at a position from 0 to 1 on the logarithmic scale of the range.
func (r Range) Value(position float64) float64 {
	return r.clamp(r.Min * math.Pow(r.Max/r.Min, position))
}

// Round returns the nearest value that the knob can have: a whole number, or a time with two digits.
func (k Knob) Round(value float64) float64 {
	if k.isWhole() {
		return math.Round(value)
	}
	scale := math.Pow(10, 1-math.Floor(math.Log10(value)))
	return math.Round(value*scale) / scale
}

// Ranges returns the usual ranges of the knobs that a job has, given the settings that it starts with and the highest
// parallelism. The range of a time includes its start.
func Ranges(start Settings, maxParallelism int) [Knobs]Range {
	r := [Knobs]Range{
		Interval: {1, 60}, Linger: {0.001, 0.25}, MicroBatch: {0.05, 10}, Parallelism: {1, float64(maxParallelism)},
	}
	for k := range MicroBatch + 1 {
		r[k] = Range{min(r[k].Min, start[k]), max(r[k].Max, start[k])}
	}
	if start[Parallelism] == 0 {
		r[Parallelism] = Range{}
	}
	if start[MicroBatch] > 0 { // the end of a micro-batch sends all records, and its tasks cannot move
		r[Linger], r[Parallelism] = Range{}, Range{}
	}
	return r
}
