package operator

import (
	"fmt"

	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// A Consent is what a user has accepted for one return to a checkpoint or commit, which they have named with -from. It
// is zero in all other attempts.
type Consent struct {
	// Repeats lets a sink write output again that its destination already has.
	Repeats bool
	// Gaps lets a source go on without input that it cannot get again, and a sink without output that its destination
	// has lost.
	Gaps bool
}

// Remedy returns the advice to return to a checkpoint or commit with this consent, such as "start with -from 7
// -allow-gaps".
func (c Consent) Remedy(from uint64) string {
	flags, fields := fmt.Sprint("-from ", from), "Config.From"
	if c.Repeats {
		flags, fields = flags+" -allow-repeats", fields+", AllowRepeats"
	}
	if c.Gaps {
		flags, fields = flags+" -allow-gaps", fields+", AllowGaps"
	}
	return "start with " + flags + fmt.Sprintf(remedy.Say(" (in a service, %s and a new FromLabel)"), fields)
}
