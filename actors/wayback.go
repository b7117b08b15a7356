package actors

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/restore"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// The way back
//
// Invariant: a number that is offered for lost output has passed the checks of a start, with the offered flags.
//
// A sink knows only the last commit in which it had output. That one may no longer be kept, and other sinks may have
// later ones. So sinks report their last commit, and the engine looks for a checkpoint or commit.

// losses has the latest checkpoint in each destination that has lost output, by step.
type losses map[string]uint64

// lossesIn returns the losses that some errors report.
func lossesIn(refusals []error) losses {
	l := losses{}
	for _, err := range refusals {
		task, hasStep := errors.AsType[*message.TaskError](err)
		if lost, ok := errors.AsType[*operator.LostOutput](err); ok && hasStep {
			l[task.Step] = lost.Committed
		}
	}
	return l
}

// judge reports whether a return to m writes all lost output again, and whether some of that is in m's own tokens.
func (l losses) judge(m *snapshot.Manifest) (suits, needsTokens bool) {
	for step, committed := range l {
		// A destination with a number that m's history lacks may have output that was abandoned.
		previous := restore.PreviousOutput(m, step)
		if previous > committed || previous < committed && committed < m.ID {
			return false, false
		}
		needsTokens = needsTokens || m.ID > committed && m.HasTokens(step)
	}
	return true, needsTokens
}

// A wayBack finds the remedies for lost output.
type wayBack struct {
	stateReader
	layout *layout
	cfg    Config
	trial  operator.Trial
	losses losses
}

// addWayBack adds the remedies to the last refusal for lost output, if there is one.
func (v *verdict) addWayBack(ctx context.Context, p *prospect, l *layout, cfg Config, t operator.Trial) {
	for _, err := range slices.Backward(v.refusals) {
		if task, ok := errors.AsType[*message.TaskError](err); ok && errors.As(err, new(*operator.LostOutput)) {
			w := wayBack{p.reader(cfg), l, cfg, t, lossesIn(v.refusals)}
			remedies := w.remedies(ctx)
			if *w.failed != nil { // they might give up output that can be written again
				remedies = fmt.Sprintf("the search for a commit to roll back to has failed: %v; start again to get "+
					"the remedies", *w.failed)
			}
			task.Err = fmt.Errorf("%w; %s", task.Err, remedies)
			return
		}
	}
}

func (w wayBack) remedies(ctx context.Context) string {
	latest := w.latest(ctx)
	gaps := operator.Consent{Gaps: true}
	both := operator.Consent{Gaps: true, Repeats: true}
	if !w.passes(ctx, latest, latest, gaps) && w.passes(ctx, latest, latest, both) {
		gaps = both
	}
	skip := "to go on without that output, " + gaps.Remedy(latest.ID)

	before, first := w.candidates(ctx, latest)
	for _, c := range []operator.Consent{{}, {Repeats: true}, {Gaps: true}, both} {
		if c.Gaps { // it would let the sinks do without the output of first
			first = nil
		}
		for _, m := range []*snapshot.Manifest{before, first} {
			if m != nil && w.passes(ctx, m, latest, c) {
				return "to write that output again" + describeCost(c) + ", " + c.Remedy(m.ID) + "; or " + skip
			}
		}
	}
	return "the flow cannot roll back to a commit before the loss; to write all output again, start with new " +
		"state; or " + skip
}

func describeCost(c operator.Consent) (text string) {
	if c.Repeats {
		text += ", and repeat some that is not lost"
	}
	if c.Gaps {
		text += ", except for input that a source no longer has"
	}
	return text
}

// passes reports whether the checks would let a run start from m.
func (w wayBack) passes(ctx context.Context, m, latest *snapshot.Manifest, c operator.Consent) bool {
	p, t := *w.prospect, w.trial
	p.manifest, p.goesBack = m, m.ID < latest.ID || hasSharedLog(m) || m.HasLogInBucket()
	t.GoesBack, t.Consent, t.IsStart, t.IsRepeated, t.Warn = p.goesBack, c, false, false, nil
	if t.Kept = slices.Clone(t.Kept); newestOf(t.Kept) < latest.ID {
		t.Kept = append(t.Kept, latest.ID)
	}
	if hasSharedLog(latest) {
		t.Kept = latest.WithCommits(t.Kept, 0)
	}
	cfg := w.cfg
	cfg.From = m.ID
	return len(p.checkOnly(ctx, w.layout, cfg, t).refusals) == 0
}

// candidates returns the latest point before the lost output, and the first one with lost output, or nil for one that
// is not kept. The tokens of the second may only name records that the destination has lost, too.
func (w wayBack) candidates(ctx context.Context, latest *snapshot.Manifest) (before, first *snapshot.Manifest) {
	for _, s := range slices.Backward(w.spans(latest)) {
		base, err := w.load(ctx, s.First)
		if err != nil {
			continue
		}
		beforeID, firstID := w.search(ctx, base, s.Last)
		if firstID != 0 && first == nil {
			first, _ = w.at(ctx, base, firstID) // an unreadable one is not offered
		}
		if beforeID != 0 {
			before, _ = w.at(ctx, base, beforeID)
		}
		if before != nil {
			break
		}
	}
	return before, first
}

// spans returns the past of the latest checkpoint, with the other kept checkpoints that have led to it.
func (w wayBack) spans(latest *snapshot.Manifest) []snapshot.Span {
	all := slices.Clone(latest.Past.Spans)
	for _, id := range w.kept {
		if latest.Past.Since <= id && id <= latest.ID && !latest.Past.HasCheckpoint(id) {
			all = append(all, snapshot.Span{First: id, Last: id})
		}
	}
	slices.SortFunc(all, func(a, b snapshot.Span) int { return cmp.Compare(a.First, b.First) })
	return all
}

// search returns the numbers for candidates among a checkpoint and its commits up to a number, or 0.
func (w wayBack) search(ctx context.Context, base *snapshot.Manifest, last uint64) (before, first uint64) {
	note := func(m *snapshot.Manifest) {
		if suits, needsTokens := w.losses.judge(m); needsTokens {
			first = m.ID
		} else if suits {
			before = m.ID
		}
	}
	if suits, _ := w.losses.judge(base); !suits {
		return 0, 0
	}
	hasLog := last > base.ID
	if w.locate != nil {
		switch at, err := w.locate(ctx, base); {
		case err == nil:
			hasLog = hasLog && (!hasSharedLog(base) || at.ownsAll(base.Log.Stores))
		case w.isInBucket(ctx, base.ID): // a start downloads the missing state
			hasLog = hasLog && base.HasLogInBucket()
		default:
			return 0, 0
		}
	}
	note(base)
	if hasLog { // if it is damaged, the checkpoint is still a way back
		files, _ := w.readLog(ctx, base, last)
		_ = base.EachCommit(files, last, note)
	}
	return before, first
}
