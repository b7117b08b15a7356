package stats

import (
	"cmp"
	"fmt"
	"time"
)

// A Wait is the time that a source or sink spends waiting for something outside the flow.
type Wait struct {
	Step   string
	Host   string // empty if there is only one host
	For    string // the missing thing, in words
	Remedy string // "" if the step has given none
	Normal bool   // the wait does not indicate a problem
	Since  time.Time
	Lasted time.Duration // until the stats were taken
}

// String describes the wait, without its step.
func (w Wait) String() string {
	return fmt.Sprintf("waits for %s, for %v so far", w.For, w.Lasted.Round(time.Second))
}

// IsProblem reports whether the wait is not normal, and long enough to be mentioned.
func (w Wait) IsProblem() bool { return !w.Normal && w.Lasted >= minExplainedWait }

// Compare orders waits by their beginning.
func (w Wait) Compare(other Wait) int {
	return cmp.Or(w.Since.Compare(other.Since), cmp.Compare(w.Step, other.Step), cmp.Compare(w.Host, other.Host),
		cmp.Compare(w.For, other.For))
}

const (
	// minExplainedWait is the shortest wait that an [Answer] mentions.
	minExplainedWait = time.Second
	// MinReportedWait is the shortest wait that the log, the console and /readyz mention.
	MinReportedWait = 5 * time.Second
)

// LongestWait describes the longest wait of the job that indicates a problem. It returns "" if none has lasted for
// [MinReportedWait].
func (s *Job) LongestWait() string {
	for _, w := range s.Waits {
		if !w.Normal && w.Lasted >= MinReportedWait {
			return fmt.Sprintf("step %q waits for %s (%v so far)", w.Step, w.For, w.Lasted.Round(time.Second))
		}
	}
	return ""
}
