package stats

import (
	"fmt"
	"time"
)

// An Amplification describes a recent commit in which a paced sink has written far more rows than the job had read.
// The zero value stands for none.
type Amplification struct {
	Step          string // the sink that has written most
	Read, Written int64
	// Pause is the time from that commit to the next, unless a client waits.
	Pause time.Duration
}

// String describes the amplification without its step.
func (a Amplification) String() string {
	return fmt.Sprintf("one commit has written %s for %s, so the job commits only every %v while nobody waits",
		counted(a.Written, "change", "changes"), counted(a.Read, "changed input row", "changed input rows"), roughly(a.Pause))
}

func (j *judge) findAmplification() {
	if a := j.Commits.Amplification; a.Pause > 0 {
		j.add(noVerdict, Warning, Finding{Kind: Amplified, Task: -1, Step: a.Step})
	}
}

func amplifiedText(v view) (evidence, remedy string) {
	return fmt.Sprintf("For %q, %v.", v.Step, v.Commits.Amplification),
		"give that table a job of its own, so that the others stay fresh; or change its query, so that a row " +
			"depends on less input"
}
