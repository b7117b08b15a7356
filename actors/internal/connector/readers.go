package connector

import (
	"context"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

const (
	triedAtOnce = 32 // splits
	// firstReadTime is the silence after which a reader counts as able to read.
	firstReadTime = 2 * time.Second
)

// TryReaders opens and reads each unfinished split of an attempt's checkpoint once, and discards the records. The
// sources have been started. It leaves out those that are an [operator.Checker] or cannot read again, and the splits of
// other hosts.
//
// A source that refused its positions only in a task would do so after sinks have recovered, and perhaps after
// checkpoints that have replaced the way back.
func TryReaders(ctx context.Context, g *plan.Graph, order *message.Deploy) error {
	for _, s := range g.Steps {
		if s.Source == nil || !s.Source.Source.Replayable() {
			continue
		}
		if _, isChecked := operator.As[operator.Checker](s.Source.Source); isChecked {
			continue
		}
		splits := order.SplitsOn(order.Leader, order.Restored.SplitsOf(s.Name))
		if err := operator.Call(func() error { return trySplits(ctx, s, splits) }); err != nil {
			return &message.TaskError{
				Flow: g.Flow, Step: s.Name, Kind: message.KindOf(err, message.Source), Err: s.Conceal(err),
			}
		}
	}
	return nil
}

// trySplits returns the first error of a split.
func trySplits(ctx context.Context, s *plan.Step, splits []snapshot.SplitOffset) error {
	if len(splits) == 0 {
		return nil
	}
	source, positions := s.Source.Source, message.CommittedOf(splits)
	if r, ok := operator.As[operator.Restorer](source); ok { // the calls that come before Open in an attempt
		r.Restored(positions)
	}
	if source.Grows() {
		_, _ = source.Splits(ctx) // the attempt repeats it, and reports errors
	}

	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var tries sync.WaitGroup
	slots := make(chan struct{}, triedAtOnce)
	for _, p := range positions {
		if p.Done || ctx.Err() != nil {
			continue
		}
		slots <- struct{}{}
		tries.Go(func() {
			defer func() { <-slots }()
			if err := trySplit(ctx, s, p); err != nil {
				cancel(fmt.Errorf("read split %q: %w", p.Split.ID, err))
			}
		})
	}
	tries.Wait()
	return context.Cause(ctx)
}

func trySplit(ctx context.Context, s *plan.Step, p operator.Committed) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	in, err := operator.OpenSplit(ctx, s.Source.Source, p.Split, p.Offset)
	if err != nil {
		return fmt.Errorf("open: %w", err)
	}
	defer func() { _ = operator.Call(in.Close) }() // the reader wrote nothing that an error could lose
	defer time.AfterFunc(firstReadTime, cancel).Stop()

	now := func() operator.Timestamp { return operator.TimestampOf(time.Now()) }
	f := operator.Fetch{Batch: s.Outputs[0].New(), Most: 1, Now: now}
	defer f.Release()
	if _, err := operator.ReadBatch(ctx, in, &f); err != io.EOF && ctx.Err() == nil {
		return err
	}
	return nil
}
