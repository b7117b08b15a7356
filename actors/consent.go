package actors

import "github.com/flyball-stream/flyball/dataflow/operator"

// consentOf returns the consent for the next attempt. It outlasts From during the fills that follow a return, because
// no source reads in these.
func consentOf(j *Job) operator.Consent {
	if j.consentUntil != 0 && j.consentUntil == j.stats.completed() {
		return j.cfg.Consent
	}
	return j.cfg.consentTo(j.from())
}
