package task

import (
	"context"
	"errors"
	"fmt"
	"time"
	"unicode/utf8"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// A lister finds the splits of a source.
type lister struct {
	env     *Environment
	step    *plan.Step
	readers int                // subtasks that read the source
	host    string             // this host, for a source that each host lists for itself
	known   map[string]bool    // IDs of splits
	logged  map[string]bool    // warnings
	isWhole bool               // the next listing must leave nothing out, because the source is being preloaded
	listed  operator.Timestamp // of the latest listing; see [message.SplitsFound]
}

// A Listing describes a source whose splits [ListSplits] finds.
type Listing struct {
	Step     *plan.Step
	Readers  int                    // subtasks that read the source
	Host     string                 // this host, for a source that each host lists for itself; otherwise empty
	Restored []snapshot.SplitOffset // the source's splits in the checkpoint
}

// ListSplits finds the splits of a source and reports them to the leader. Watch is nil unless the source grows. It
// looks for new splits until its context ends.
func ListSplits(env *Environment, x Listing) (watch func(context.Context), _ *message.TaskError) {
	l := lister{env, x.Step, x.Readers, x.Host, map[string]bool{}, map[string]bool{}, false, 0}
	l.isWhole = x.Step.Source.Preload && !snapshot.IsPreloaded(x.Restored)
	splits, err := l.listFirst(message.CommittedOf(x.Restored))
	l.isWhole = false
	if err != nil {
		return nil, l.newError(err)
	}
	l.peekAll(splits)
	env.SendToLeader(message.SplitsFound{Step: x.Step.Name, Host: x.Host, Splits: splits, Listed: l.listed})
	if x.Step.Source.Source.Grows() {
		return l.watch, nil
	}
	return nil, nil
}

func (l *lister) newError(err error) *message.TaskError {
	return &message.TaskError{
		Flow: l.env.Flow, Step: l.step.Name, Attempt: l.env.Attempt,
		Kind: message.KindOf(err, message.Source), Err: l.step.Conceal(err),
	}
}

// listFirst returns the splits that are not in the checkpoint. A bounded source is listed only once for a
// job, because a second listing might divide it into other splits.
func (l *lister) listFirst(restored []operator.Committed) (splits []message.Split, err error) {
	defer operator.Recover(&err)
	source := l.step.Source.Source
	for _, s := range restored {
		l.known[s.Split.ID] = true
	}
	if r, ok := operator.As[operator.Restorer](source); ok {
		r.Restored(restored)
	}
	if len(restored) == 0 || source.Grows() {
		return l.listNew(l.env.Ctx)
	}
	if o, ok := operator.As[operator.Omitter](source); ok {
		l.warn(o.Omitted(restored))
	}
	return nil, nil
}

// listNew returns the splits that are not known yet.
func (l *lister) listNew(ctx context.Context) (splits []message.Split, err error) {
	defer operator.Recover(&err)
	source := l.step.Source.Source
	began := l.env.Clock.Now()
	all, err := source.Splits(ctx)
	l.listed = 0
	if l.step.Source.Advance != nil && source.Grows() && err == nil {
		l.listed = began
		if c, ok := operator.As[operator.CachedLister](source); ok {
			l.listed = operator.TimestampOf(c.ListedAt())
		}
	}
	var unlisted operator.Unlisted
	if errors.As(err, &unlisted) && source.Grows() && !l.isWhole { // the missing splits may be found later
		l.warn(unlisted)
	} else if err != nil {
		return nil, fmt.Errorf("list splits: %w", err)
	}

	for _, s := range all {
		if !utf8.ValidString(s.ID) {
			return nil, fmt.Errorf("list splits: the ID %q is not UTF-8", s.ID)
		}
		if !l.known[s.ID] {
			l.known[s.ID] = true
			splits = append(splits, message.Split{Split: s, Watermark: operator.MinTimestamp, Host: l.host})
		}
	}
	return splits, nil
}

// watch looks for new splits of a source that grows.
func (l *lister) watch(ctx context.Context) {
	const interval, maxInterval = time.Second, 10 * time.Second
	wait := interval
	for ctx.Err() == nil {
		env.Wait(ctx, wait)
		began := l.env.Clock.Mono()
		splits, err := l.listNew(ctx)
		took := time.Duration(l.env.Clock.Mono() - began)
		wait = interval
		if len(splits) == 0 { // listing takes at most a tenth of a CPU while it finds nothing
			wait = min(max(wait, 9*took), maxInterval)
		}

		switch {
		case ctx.Err() != nil:
		case err != nil:
			l.env.SendToLeader(message.Failed{Err: l.newError(err)})
			return
		case len(splits) > 0 || l.listed != 0:
			l.env.SendToLeader(message.SplitsFound{Step: l.step.Name, Host: l.host, Splits: splits, Listed: l.listed})
		}
		l.reportForgotten()
	}
}

// reportForgotten tells the leader which splits checkpoints no longer need.
func (l *lister) reportForgotten() {
	p, ok := operator.As[operator.Pruner](l.step.Source.Source)
	if !ok {
		return
	}
	forgotten := p.Forgotten()
	for _, id := range forgotten {
		delete(l.known, id)
	}
	if len(forgotten) > 0 {
		l.env.SendToLeader(message.SplitsGone{Step: l.step.Name, Host: l.host, Splits: forgotten})
	}
}

// maxLogged limits the memory for the logged warnings.
const maxLogged = 10_000

// warn logs and counts the splits that a source could not look at or leaves out. It does so once for each text.
func (l *lister) warn(unlisted operator.Unlisted) {
	for _, err := range unlisted {
		if len(l.logged) >= maxLogged {
			clear(l.logged)
		}
		if text := err.Error(); !l.logged[text] {
			l.logged[text] = true
			l.env.Log.Warn("input needs attention", "step", l.step.Name, "err", err)
			l.env.siteOf(l.step.Name).LeaveOut(stats.Unlisted, 1, "a look at the log, which names this input and its error")
		}
	}
}
