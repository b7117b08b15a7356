package restore

import (
	"errors"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// completeRemedies makes all refusals that ask for a consent offer the same flags, which pass them all.
func completeRemedies(errs []error, t operator.Trial) {
	var refusals []*operator.ConsentError
	var needs operator.Consent
	for _, err := range errs {
		if e, ok := errors.AsType[*operator.ConsentError](err); ok {
			refusals, needs = append(refusals, e), needs.With(e.Needs)
		}
	}
	// A start with a consent follows a remedy, perhaps because the latest checkpoint is lost.
	isOptional := t.GoesBack && t.Consent == operator.Consent{}
	for _, e := range refusals {
		e.Needs, e.IsOptional = needs, isOptional
	}
}
