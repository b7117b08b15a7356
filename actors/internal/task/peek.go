package task

import (
	"context"
	"time"

	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

const (
	// MaxPeeks is the number of splits whose first records are read at the same time.
	MaxPeeks = 8
	// peekTimeout is the time for the first record of a split.
	peekTimeout = 500 * time.Millisecond
)

// peekAll sets the watermark of each new split to the event time of its first record.
// Splits that wait for a reader then count in the watermark of the source, and are read in order. A split
// that cannot be read keeps the lowest watermark, so that it is read first and its error is reported then.
// After a timeout peekAll skips all further splits.
func (l *lister) peekAll(splits []message.Split) {
	spec := l.step.Source
	if !spec.EventTime || spec.StampedBy != "" || spec.Source.Grows() || !spec.Source.Replayable() {
		return
	}
	if len(splits) <= l.readers { // each split gets a reader at once
		return
	}

	ctx, cancel := context.WithCancel(l.env.Ctx)
	defer cancel()
	slots := make(chan struct{}, MaxPeeks)
	for i := range splits {
		slots <- struct{}{}
		l.env.Go(func() {
			if !l.peek(ctx, &splits[i]) {
				cancel()
			}
			<-slots
		})
	}
	for range MaxPeeks { // wait for all
		slots <- struct{}{}
	}
}

// peek sets the watermark of a split. It returns false after a timeout.
func (l *lister) peek(ctx context.Context, s *message.Split) (ok bool) {
	ctx, cancel := context.WithTimeout(ctx, peekTimeout)
	defer cancel()
	if ctx.Err() != nil {
		return false
	}
	in, err := operator.OpenSplit(ctx, l.step.Source.Source, s.Split, s.Offset)
	if err != nil {
		return ctx.Err() == nil
	}
	defer func() { _ = operator.Call(in.Close) }()

	for hasRecord := false; !hasRecord && err == nil && ctx.Err() == nil; {
		f := operator.Fetch{Batch: l.step.Outputs[0].New(), Most: 1, Now: l.env.Clock.Now}
		_, err = operator.ReadBatch(ctx, in, &f)
		if times := f.Batch.Stamps(); len(times) > 0 {
			s.Watermark = times[0].Add(-l.step.Source.Disorder)
			hasRecord = true
		}
		f.Release()
	}
	return ctx.Err() == nil
}
