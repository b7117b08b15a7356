package dataflowtest

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// tryCommit makes the last checkpoint durable with the tokens, and commits them.
//
// An [operator.GroupCommitter] gets whole checkpoints. So a token that is in a checkpoint
// already repeats the commit of that, and the other tokens make up a checkpoint of their own.
func (s *sinkTest[T]) tryCommit(ctx context.Context, tokens ...[]byte) error {
	group, ok := operator.As[operator.GroupCommitter](s.sink)
	if !ok {
		s.markDurable(tokens...)
		return s.commitEach(ctx, tokens)
	}

	if s.restored().id == s.checkpoint {
		s.checkpoint++
	}
	for _, token := range tokens {
		if s.holderOf(token) < 0 {
			s.markDurable(token)
		}
	}
	for _, token := range tokens {
		if err := s.commitAll(ctx, group, s.durable[s.holderOf(token)]); err != nil {
			return err
		}
	}
	return nil
}

// holderOf returns the index of the durable checkpoint that has a token, or -1.
func (s *sinkTest[T]) holderOf(token []byte) int {
	return slices.IndexFunc(s.durable, func(c checkpoint) bool {
		return slices.ContainsFunc(c.tokens, func(t []byte) bool { return bytes.Equal(t, token) })
	})
}

// commitAgain commits a durable checkpoint as an attempt does that resumes from it.
func (s *sinkTest[T]) commitAgain(c checkpoint) error {
	if group, ok := operator.As[operator.GroupCommitter](s.sink); ok && c.id != 0 {
		return s.commitAll(s.attempt.ctx, group, c)
	}
	if err := s.commitEach(s.attempt.ctx, c.tokens); err != nil {
		return fmt.Errorf("Commit: %w", err)
	}
	return nil
}

func (s *sinkTest[T]) commitEach(ctx context.Context, tokens [][]byte) error {
	for _, token := range tokens {
		if err := s.sink.Commit(ctx, token); err != nil {
			return err
		}
	}
	return nil
}

func (s *sinkTest[T]) commitAll(ctx context.Context, group operator.GroupCommitter, c checkpoint) error {
	o := operator.Output{Step: s.step, Sink: group, Tokens: c.tokens}
	for _, earlier := range s.durable {
		if earlier.id < c.id && len(earlier.tokens) > 0 {
			o.Previous = earlier.id
		}
	}
	if err := group.CommitAll(ctx, c.id, []operator.Output{o}); err != nil {
		return fmt.Errorf("CommitAll: %w", err)
	}
	return nil
}

// commitsAllSubtasks commits the tokens of two subtasks and of a failed checkpoint in one
// call. Then it restarts from a checkpoint without tokens.
func (s *sinkTest[T]) commitsAllSubtasks() {
	s.must("Close", s.writer.Close())
	a, b := s.open(0, 2), s.open(1, 2)
	s.write(a, 0, 3)
	failed := s.persist(a)
	s.write(a, 3, 5)
	s.write(b, 5, 9)
	s.commit(failed, s.persist(a), s.persist(b))
	s.wantVisibleInAnyOrder("after the commit of two subtasks", 9)

	s.checkpoint++
	s.markDurable()
	s.start()
	s.write(s.writer, 9, 12)
	s.commit(s.persist(s.writer))
	s.wantVisibleInAnyOrder("after a restart from a checkpoint without tokens, and the next commit", 12)
}
