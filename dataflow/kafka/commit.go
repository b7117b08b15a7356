package kafka

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// Commit commits a transaction. In the attempt that wrote it, its producer commits it. Other
// attempts commit it by its token, unless it is known to be committed.
func (s *sink[T]) Commit(ctx context.Context, b []byte) error {
	if len(b) == 0 {
		return nil // from a run with AtLeastOnce
	}
	k, err := parseToken(b)
	if err != nil {
		return operator.Permanent(err)
	}

	at, notes := s.currentSite(), s.currentLedger()
	if k.Checkpoint <= at.Restored && at.Rewound() > 0 {
		// A checkpoint begins only after the commits of the one before. The producer may have begun
		// another transaction since, which the token must not commit.
		return nil
	}
	if entry, ok := notes.committed(k); ok {
		if entry.Healed {
			s.markHealed(k)
		}
		return nil
	}

	if err := s.commit(ctx, k); err != nil {
		return s.markLogin(err)
	}
	return notes.noteCommitted(k, s.hasHealed(k))
}

// commit commits a transaction at the brokers.
func (s *sink[T]) commit(ctx context.Context, k token) error {
	s.mu.Lock()
	t := s.prepared[k.ID]
	delete(s.prepared, k.ID)
	s.mu.Unlock()
	running := t != nil && t.checkpoint == k.Checkpoint && t.attempt.Err() == nil
	if running {
		err := t.client.EndTransaction(ctx, kgo.TryCommit)
		if err == nil {
			s.mu.Lock()
			defer s.mu.Unlock()
			t.release(t)
			return nil
		}

		if ctx.Err() != nil {
			return err
		}
	}

	return s.endByToken(ctx, k, running)
}

// CheckToken returns an error if the token is not one of this kind of sink.
func (s *sink[T]) CheckToken(b []byte) error {
	if len(b) == 0 {
		return nil
	}
	_, err := parseToken(b)
	return err
}

// endByToken commits a transaction by its token. If the broker refuses, the topic shows how the
// transaction has ended. If an earlier transaction of the writer was written again, see markHealed,
// this one is aborted and written again after it.
func (s *sink[T]) endByToken(ctx context.Context, k token, running bool) error {
	mustRepeat := s.hasHealed(k)
	if mustRepeat && len(k.kept) == 0 {
		return operator.Permanent(fmt.Errorf("%d records of checkpoint %d would be out of order: an earlier "+
			"transaction was written again, and the checkpoint does not have the records of this one"+
			remedy.Say(" (kafka.Heal)")+". To go on without them, %s", k.Records, k.Checkpoint,
			remedy.Say(remedy.StartAnew)))
	}

	client, err := s.cluster.connect(kgo.WithHooks(s.currentOutage()))
	if err != nil {
		return err
	}
	defer client.Close()

	isRotation := func(err error) bool { return isLoginFailure(err) && s.currentOutage().isAwaited(err) }
	err = repeat(ctx, isRotation, func() error { return endTransaction(ctx, client, k, !mustRepeat) })
	over := errors.Is(err, kerr.InvalidTxnState) || errors.Is(err, kerr.ProducerFenced) ||
		errors.Is(err, kerr.InvalidProducerEpoch) || errors.Is(err, kerr.InvalidProducerIDMapping)
	switch {
	case err == nil && !mustRepeat:
		return nil
	case isRefusal(err) && !over:
		return transactionError("commit a transaction", s.cluster, err)
	case err != nil && !over:
		return clusterError("commit a transaction", s.cluster, err)
	}

	return s.resolveEnding(ctx, k, running)
}

// endTransaction commits or aborts a transaction of any producer.
func endTransaction(ctx context.Context, client *kgo.Client, k token, commit bool) error {
	q := kmsg.NewPtrEndTxnRequest()
	q.TransactionalID, q.ProducerID, q.ProducerEpoch, q.Commit = k.ID, k.Producer, k.Epoch, commit
	return repeat(ctx, isCoordinatorBusy, func() error {
		answer, err := q.RequestWith(ctx, client)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(answer.ErrorCode)
	})
}
