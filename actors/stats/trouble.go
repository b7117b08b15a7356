package stats

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// A Trouble is a lasting problem that a step reports.
type Trouble struct {
	Step         string
	Host         string // empty if there is only one host
	What, Remedy string
	Since        time.Time
}

// Compare orders troubles by their beginning.
func (t Trouble) Compare(other Trouble) int {
	return cmp.Or(t.Since.Compare(other.Since), cmp.Compare(t.Step, other.Step), cmp.Compare(t.Host, other.Host),
		cmp.Compare(t.What, other.What))
}

// findTroubles adds the troubles of steps, each once for all hosts.
func (j *judge) findTroubles() {
	for i, t := range j.Troubles {
		if !slices.ContainsFunc(j.Troubles[:i], func(u Trouble) bool { return u.Step == t.Step && u.What == t.What }) {
			j.add(noVerdict, Warning,
				Finding{Kind: StepTrouble, Task: -1, Step: t.Step, Host: t.Host, Other: i, Private: t.What})
		}
	}
}

func troubleTitle(v view) string {
	role := "step"
	if v.IsSource {
		role = "source"
	} else if v.IsSink {
		role = "sink"
	}
	return fmt.Sprintf("the %s %q needs attention", role, v.Step)
}

func troubleText(v view) (evidence, remedy string) {
	t := v.Troubles[v.Other]
	if lasted := v.Past.Time.Sub(t.Since); lasted >= time.Second {
		return fmt.Sprintf("%s (for %s so far)", v.Private, lasting(lasted)), t.Remedy
	}
	return v.Private, t.Remedy
}
