package actors

import (
	"context"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// A service cannot remove From after one start: each replica has it, and would go back again when it takes over. So the
// checkpoints that follow record [Config.FromLabel], and a start first looks for that in the latest one.

// goesBackOnce reports whether From depends on the label of the latest checkpoint.
func (c Config) goesBackOnce() bool { return c.From != 0 && c.FromLabel != "" }

// consentTo returns the consent of a start from the checkpoint that the user has named, or from the latest for 0.
func (c Config) consentTo(from uint64) operator.Consent {
	if from == 0 {
		return operator.Consent{}
	}
	return c.Consent
}

// hasGoneBack reports whether a checkpoint, which may be nil, follows a start with the same FromLabel.
func (c Config) hasGoneBack(latest *snapshot.Manifest) bool {
	return latest != nil && latest.FromLabel == c.FromLabel
}

// fromLabelAfter returns the label for the checkpoints that follow a restored one, which may be nil.
func (c Config) fromLabelAfter(restored *snapshot.Manifest) string {
	switch {
	case c.goesBackOnce():
		return c.FromLabel
	case restored != nil:
		return restored.FromLabel
	}
	return ""
}

// isFromSpent reports whether a job that is about to begin a generation must ignore From.
func isFromSpent(stop context.Context, j *Job, g snapshot.Generation) (bool, error) {
	if j.started || !j.cfg.goesBackOnce() {
		return j.ignoresFrom, nil
	}
	if _, err := j.bucket.Survey(stop, g, 0); err != nil {
		return false, err
	}
	b, err := j.bucket.Preview(stop)
	if err != nil {
		return false, err
	}
	p, err := foresee(j.host.Store, b, 0)
	return j.cfg.hasGoneBack(p.manifest), err
}

// withoutSpentFrom returns the configuration that a preview has to check. It lacks From if that is spent, or if the
// latest checkpoint has an error, which the preview then finds as the run would.
func withoutSpentFrom(ctx context.Context, g *plan.Graph, cfg Config) Config {
	if !cfg.goesBackOnce() {
		return cfg
	}
	plain := cfg
	plain.From = 0
	p, err := new(Resumption).findState(ctx, g, plain)
	if p.store != nil {
		defer p.store.Close() // a view has nothing to lose
	}
	if err != nil || cfg.hasGoneBack(p.manifest) {
		return plain
	}
	return cfg
}
