package transfer

import (
	"errors"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
)

// releasePoll is the time between two looks for the [releasedMark] of a marker.
const releasePoll = 500 * time.Millisecond

// A releaser is the assembler of [Files]. A commit decides that a marker may be emitted, but only a task can emit it.
// So the releaser keeps each complete marker, and sends it to the store again when it has its releasedMark. The marker
// thus belongs to a later checkpoint than its files, and sinks commit it after them.
type releaser struct {
	*assembler
	store *store
	held  dataflow.Value[File]
}

func newReleaser(s *store) *releaser {
	r := &releaser{assembler: newAssembler(), store: s, held: dataflow.NewValue[File]("held")}
	r.whenWhole = r.keep
	return r
}

// keep keeps a complete version if it is a marker. Each version replaces the marker before it.
func (r *releaser) keep(c *dataflow.Context[string, piece], k *Chunk) error {
	if k.ManifestParts == 0 {
		return r.held.Clear(c)
	}
	c.SetProcessingTimer(nextPoll(c.Now()))
	return r.held.Set(c, File{Path: k.Path, Version: k.Version, Size: k.Size, Modified: k.Modified, Hash: k.Hash})
}

// nextPoll returns the same time for all calls in one period, so that a key has one timer.
func nextPoll(now time.Time) time.Time { return now.Truncate(releasePoll).Add(releasePoll) }

// OnProcessingTimer emits the marker if it has been released.
func (r *releaser) OnProcessingTimer(c *dataflow.Context[string, piece], _ time.Time) error {
	f, isHeld, err := r.held.Lookup(c)
	if err != nil || !isHeld {
		return err
	}
	p := piece{Chunk: Chunk{Path: f.Path, Version: f.Version, Size: f.Size, Modified: f.Modified, Hash: f.Hash}}
	switch name := partName(f.Path, versionID{Version: f.Version}); {
	case exists(r.store.hiddenPath(name + releasedMark)):
		p.IsReleased = true
	case c.AtEnd():
		p.IsReleased, p.Refused = true, errEnded.Error()
	default:
		c.SetProcessingTimer(nextPoll(c.Now()))
		return r.askForCommit(c)
	}
	c.Emit(p)
	return r.held.Clear(c)
}

// askForCommit makes the store commit if there are receipts, because they may release the marker.
func (r *releaser) askForCommit(c *dataflow.Context[string, piece]) error {
	receipts, err := r.store.listReceipts()
	if len(receipts) > 0 {
		c.Emit(piece{WantsCommit: true})
	}
	return err
}

var errEnded = errors.New("the input has ended before a checkpoint had the files that this marker waits for; " +
	"transfer.Files passes markers on only while the flow runs, so stop the flow instead of ending its input")
