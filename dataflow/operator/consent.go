package operator

import (
	"fmt"

	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// A Consent allows repeats or gaps for one return to a checkpoint or commit, which the user has named with -from. It
// is zero in all other attempts.
type Consent struct {
	// Repeats lets a sink write output again that its destination already has.
	Repeats bool
	// Gaps lets a source go on without input that it cannot get again, and a sink without output that its destination
	// has lost.
	Gaps bool
}

// Remedy returns the advice to return to a checkpoint or commit with this consent, such as "start with -from 7
// -allow-gaps". No flag names the beginning, so for 0 it advises new state, which needs no consent.
func (c Consent) Remedy(from uint64) string {
	if from == 0 {
		return "start over with new state (another -state or -copies-url)"
	}
	flags, fields := fmt.Sprint("-from ", from), "Config.From"
	if c.Repeats {
		flags, fields = flags+" -allow-repeats", fields+", AllowRepeats"
	}
	if c.Gaps {
		flags, fields = flags+" -allow-gaps", fields+", AllowGaps"
	}
	return "start with " + flags + fmt.Sprintf(remedy.Say(" (in a service, %s and a new FromLabel)"), fields)
}

// With returns the consent to all that c or other accepts.
func (c Consent) With(other Consent) Consent {
	return Consent{Repeats: c.Repeats || other.Repeats, Gaps: c.Gaps || other.Gaps}
}

// Require returns nil if c includes need, and otherwise a permanent [ConsentError] for a start from restored. Cause
// names the repeated or lost records. Other is a further remedy, and may be empty.
//
// The user may not have chosen the return, and the later number in Kept may be no checkpoint, so the texts must not
// speak of either. A [Checker] should return the error as it is, so that the engine can complete its remedy.
func (c Consent) Require(need Consent, restored uint64, cause, other string) error {
	if c.With(need) == c {
		return nil
	}
	return Permanent(&ConsentError{Needs: c.With(need), Restored: restored, Cause: cause, Other: other})
}

// A ConsentError refuses a start that lacks a consent.
type ConsentError struct {
	// Needs is the consent to start with. It includes the given consent, and the needs of other steps.
	Needs        Consent
	Restored     uint64
	Cause, Other string
	// IsOptional says that the flow could resume from its latest checkpoint instead.
	IsOptional bool
}

// Error returns the cause and the remedies.
func (e *ConsentError) Error() string {
	text := e.Cause + "; to accept that, " + e.Needs.Remedy(e.Restored)
	if e.IsOptional {
		text += "; or resume from the latest checkpoint, without -from"
	}
	if e.Other != "" {
		text += "; or " + e.Other
	}
	return text
}
