package actors

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A store in a database may lose its latest commits in a failover. A start then resumes from the last one left, and
// tells the connectors that it goes back. Those in the same database have gone back with it. The others refuse, as they
// do after any return, unless the user consents.

// keptOrLost returns [operator.Recovery.Kept], with a number for the commits that the store may have lost.
func (p *prospect) keptOrLost() []uint64 {
	var restored uint64
	if p.manifest != nil {
		restored = p.manifest.ID
	}
	if !p.hasGoneBack || newestOf(p.kept) > restored {
		return p.kept
	}
	lost := restored + 1
	if p.store != nil {
		lost = max(lost, p.store.NextCheckpoint()-1)
	}
	return append(slices.Clone(p.kept), lost)
}

// explain adds the loss of commits to the error of a start, which may be nil, if that is a refusal.
func (p *prospect) explain(b *Bucket, err error) error {
	if !p.hasGoneBack || !operator.IsPermanent(err) {
		return err
	}
	return fmt.Errorf("%s: %w", b.DescribeLoss(), err)
}

// leaveTimeout limits the wait for a store at the end of an attempt. The next attempt waits for as long as it takes.
const leaveTimeout = 3 * time.Second

// leaveStore records in the store that the latest attempt has ended, and reports whether that has met a failover. The
// checks of a start may then have compared the state before it with the sinks after it.
func leaveStore(j *Job) (hasFailedOver bool) {
	ctx, cancel := context.WithTimeout(context.Background(), leaveTimeout)
	defer cancel()
	hasLost, err := j.bucket.Leave(ctx)
	if err != nil {
		j.cfg.Logger.Info("could not look whether the store has all commits", "err", err)
	}
	return hasLost || j.bucket.HasFailedOver(ctx)
}
