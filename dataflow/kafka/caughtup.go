package kafka

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// WhenCaughtUp calls a function once, when the sinks have committed all records that the topic had
// at the first checkpoint of this run. A program can then stop the flow, and start it again to
// read later records. In contrast, a flow that has ended by [UntilEnd] reads nothing more with the
// same state directory. The function must not wait.
func WhenCaughtUp[T any](f func()) dataflow.ReadOption[T] {
	return option[T]("WhenCaughtUp", func(r *reading) error {
		if f == nil {
			return errors.New("the function is nil")
		}
		r.goal = &goal{reached: f}
		return nil
	})
}

// A goal is the end of a source's topics at one time. Only calls of Committed use it, which do not
// overlap.
type goal struct {
	ends    kadm.ListedOffsets // nil until the brokers have answered
	reached func()             // nil after its call
	// by is the first checkpoint that has reached the ends, or 0. The sinks have committed it when a
	// later one is durable, or when the call for it is repeated.
	by uint64
}

// checkGoal calls the function of [WhenCaughtUp] if a checkpoint has reached the goal.
func (s *source[T]) checkGoal(ctx context.Context, checkpoint uint64, positions []operator.Committed) (err error) {
	g := s.goal
	if g == nil || g.reached == nil || len(positions) == 0 {
		return nil
	}
	var read kadm.Offsets
	for _, c := range positions {
		p, err := partitionOf(c.Split)
		at := position{offset: p.Start}
		if err == nil && c.Offset != nil {
			at, err = parsePosition(c.Offset)
		}
		if err != nil {
			return err
		}
		read.AddOffset(p.Topic, p.Number, at.offset, at.epoch)
	}
	if g.ends == nil {
		if g.ends, err = s.listGoal(ctx, read.TopicsSet().Topics()); err != nil {
			return err
		}
	}

	isReached := true
	g.ends.Each(func(end kadm.ListedOffset) {
		at, _ := read.Lookup(end.Topic, end.Partition)
		isReached = isReached && at.At >= end.Offset
	})
	if isReached && g.by == 0 {
		g.by = checkpoint
	} else if isReached && checkpoint >= g.by {
		g.reached()
		g.reached = nil
	}
	return nil
}

// listGoal returns the ends of topics. They include open transactions, because those hide the
// committed records after them.
func (s *source[T]) listGoal(ctx context.Context, topics []string) (kadm.ListedOffsets, error) {
	admin, release, err := s.admin()
	if err != nil {
		return nil, err
	}
	defer release()
	ctx, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()

	ends, err := admin.ListEndOffsets(ctx, topics...)
	if err == nil {
		err = ends.Error()
	}
	if err != nil {
		return nil, clusterError("list the ends of topic "+s.topic, s.cluster, err)
	}
	return ends, nil
}
