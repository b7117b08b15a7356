package actors

import (
	"context"
	"fmt"

	"github.com/flyball-stream/flyball/actors/internal/bucket"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// A service cannot remove From after one start: each replica has it, and would go back again when it takes over. So the
// checkpoints that follow record [Config.FromLabel], and a start first looks for that in the latest one. It reads only
// the newest whole manifests of the directory and the bucket, because From may be the remedy for other damage.

// goesBackOnce reports whether From depends on the label of the latest checkpoint.
func (c Config) goesBackOnce() bool { return c.From != 0 && c.FromLabel != "" }

// consentTo returns the consent of a start from the checkpoint that the user has named, or from the latest for 0.
func (c Config) consentTo(from uint64) operator.Consent {
	if from == 0 {
		return operator.Consent{}
	}
	return c.Consent
}

// endsWithCheckpoint reports whether a return has a label or a consent, which its first checkpoint spends.
func (c Config) endsWithCheckpoint(from uint64) bool {
	return from != 0 && (c.FromLabel != "" || c.Consent != operator.Consent{})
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
func isFromSpent(stop context.Context, j *Job) (bool, error) {
	if j.started || !j.cfg.goesBackOnce() {
		return j.ignoresFrom, nil
	}
	local, _, _ := findCheckpoint(j.host.Store, 0, nil)
	head, err := j.bucket.Head(stop)
	return j.cfg.hasGoneBack(local) || j.cfg.hasGoneBack(head), err
}

// foreseeSpentFrom is isFromSpent for a preview.
func foreseeSpentFrom(ctx context.Context, g *plan.Graph, cfg Config) (bool, error) {
	if !cfg.goesBackOnce() {
		return false, nil
	}
	alone := cfg
	alone.From, alone.Bucket = 0, nil
	local, _ := new(Resumption).findState(ctx, g, alone)
	if local.store != nil {
		defer local.store.Close() // a view has nothing to lose
	}
	head, err := bucket.Head(ctx, cfg.Bucket, cfg.Logger)
	return cfg.hasGoneBack(local.manifest) || cfg.hasGoneBack(head), err
}

// explainSpent adds to the refusal of a start that has ignored From. A remedy with -from would otherwise seem to have
// no effect.
func (c Config) explainSpent(err error) error {
	return fmt.Errorf("%w\n-from %d is ignored, because a start with the label %q has rolled back already; to roll "+
		"back again, give a new -from-label", err, c.From, c.FromLabel)
}
