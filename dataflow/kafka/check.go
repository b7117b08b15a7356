package kafka

import (
	"cmp"
	"context"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// Check returns an error if the source cannot list its topics, or if they lack the positions of the checkpoint.
func (r *reading) Check(ctx context.Context, t operator.Trial) error {
	if t.IsRepeated {
		return nil
	}
	admin, err := newAdmin(r.cluster)
	if err != nil {
		return err
	}
	defer admin.Close()
	topics, err := r.describe(ctx, admin)
	if err != nil {
		return err
	}

	if known := catalogOf(t.Positions); known == nil {
		_, err = r.discover(ctx, admin, nil)
	} else if !r.bounded {
		_, err = r.findGrown(topics, known)
	}
	if err == nil {
		err = r.checkPositions(ctx, admin, topics, t)
	}
	if operator.IsPermanent(err) || operator.IsUnavailable(err) { // the attempt waits for others to pass
		return err
	}
	return checkAll(ctx, t, r.format, r.converter)
}

// checkPositions returns the error that the reader of an unfinished partition would get at once.
func (r *reading) checkPositions(
	ctx context.Context, admin *kadm.Client, topics kadm.TopicDetails, t operator.Trial,
) error {
	type ranges struct{ starts, ends offsets }
	listed := map[string]ranges{}
	for _, c := range t.Positions {
		p, at, err := r.positionOf(c.Split, c.Offset)
		switch {
		case err != nil:
			return err
		case c.Done || p.endsBy(at.offset) || !topics.Has(p.Topic) && r.skipsDeleted():
			continue
		case !topics.Has(p.Topic):
			return operator.Permanent(&deletedError{p.Topic, r.cluster, isPattern(r.topic)})
		}

		has, ok := listed[p.Topic]
		if !ok {
			ctx, cancel := context.WithTimeout(ctx, answerTime)
			has.starts, has.ends, err = listRanges(ctx, admin, p.Topic)
			cancel()
			listed[p.Topic] = has
			if err != nil {
				return clusterError("list the positions of topic "+p.Topic, r.cluster, err)
			}
		}
		if first := has.starts[p.key()]; at.offset < first && !r.skipExpired && !t.Consent.Gaps {
			expired := expiredError{p, at.offset, first}
			return t.Consent.Require(operator.Consent{Gaps: true}, t.Restored, expired.cause(),
				"always skip such records, with the "+remedy.Say(remedy.SkipExpired))
		}
		if end, ok := has.ends[p.key()]; ok && at.offset > end {
			return errBeyondEnd(p, at.offset, end)
		}
	}
	return nil
}

// Check returns the error of Start or Claim, or says that the topic or the timeout cannot be used.
func (w *writing) Check(ctx context.Context, t operator.Trial) error {
	if t.IsRepeated {
		return nil
	}
	if err := w.checkBrokers(ctx); err != nil {
		return err
	}
	if !w.atLeastOnce {
		if err := w.checkTimeout(ctx, t.Interval); err != nil {
			return err
		}
	}
	if err := cmp.Or(w.checkTopic(ctx), checkAll(ctx, t, w.format, w.converter)); err != nil {
		return err
	}
	at := site{t.Site()}
	notes, err := openLedger(at, false)
	if err != nil || notes == nil { // only another host knows what is written
		return err
	}
	return w.claim(ctx, t.Recovery(), notes, at)
}

// checkTopic returns an error if no writer could open the topic. Writers wait for brokers that are away.
func (w *writing) checkTopic(ctx context.Context) error {
	admin, err := newAdmin(w.cluster)
	if err != nil {
		return err
	}
	defer admin.Close()
	if w.topic != "" {
		if _, err := describeTopic(ctx, admin, w.cluster, w.topic); operator.IsPermanent(err) {
			return err
		}
	}
	return nil
}

// Check checks the formats that need a service.
func (f formats) Check(ctx context.Context, t operator.Trial) error { return checkAll(ctx, t, f...) }

// checkAll checks the formats and converters that are an [operator.Checker].
func checkAll(ctx context.Context, t operator.Trial, all ...any) error {
	for _, v := range all {
		if c, ok := operator.As[operator.Checker](v); ok {
			if err := c.Check(ctx, t); err != nil {
				return err
			}
		}
	}
	return nil
}
