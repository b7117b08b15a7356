package kafka

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// reading has the options of a source.
type reading struct {
	format          any // of [ReadFormat]; nil otherwise
	converter       Converter
	cluster         Cluster
	topic           string
	start           Start
	bounded         bool
	uncommitted     bool
	skipExpired     bool
	group           string
	fixedPartitions bool          // an added partition is an error
	lacksEpochs     bool          // see checkEpochs
	zeroUnavailable bool          // see [ZeroUnavailable]
	stuckAfter      time.Duration // see the constant
	goal            *goal         // of [WhenCaughtUp]; nil otherwise
}

// isolation returns which records the source reads.
func (r *reading) isolation() kgo.IsolationLevel {
	if r.uncommitted {
		return kgo.ReadUncommitted()
	}
	return kgo.ReadCommitted()
}

// skipsDeleted reports whether the partitions of a deleted topic end.
func (r *reading) skipsDeleted() bool { return r.skipExpired && isPattern(r.topic) }

// Endless reports whether no partition can end.
func (r *reading) Endless() bool { return !r.bounded && !r.skipsDeleted() }

// A source reads topics. Each partition is a split.
type source[T any] struct {
	reading
	decode func(Record, *T) error

	mu         sync.Mutex
	partitions catalog
	consumer   *consumer // of the attempt; without an attempt, of all readers, and nil if there are none
}

var _ interface {
	operator.Buffered
	operator.Catcher
	operator.Checker
	operator.Committer
	operator.Endless
	operator.Poller
	operator.Restorer
	operator.Resumer
	operator.Rewinder
	operator.SplitDescriber
	operator.Starter
} = (*source[any])(nil)

// Start checks that the topic can be read, and creates the consumer of this host, which ends with ctx.
func (s *source[T]) Start(ctx context.Context, at operator.Site) error {
	admin, err := newAdmin(s.cluster)
	if err != nil {
		return err
	}
	defer admin.Close()
	topics, err := s.describe(ctx, admin)
	if err != nil {
		return err
	}
	options, log := s.reading, site{at}.log()
	if len(topics) == 0 {
		log.Warn("no topic matches yet", "pattern", s.topic)
	}
	if err := checkEpochs(ctx, s.cluster, topics); err != nil {
		options.lacksEpochs = true
		log.Warn("the brokers do not tell leader epochs, so the source may not notice if they lose records", "err", err)
	}

	c, err := newConsumer(ctx, options, site{at})
	if err != nil {
		return err
	}
	c.outage.login.Succeed()
	c.endsWithAttempt = true
	context.AfterFunc(ctx, c.close)
	s.mu.Lock()
	s.consumer = c
	s.mu.Unlock()

	return startAll(ctx, at, s.format, s.converter)
}

// Grows reports whether the source waits for more records and partitions.
func (s *source[T]) Grows() bool { return !s.bounded }

// Replayable returns true, because a topic keeps its records.
func (s *source[T]) Replayable() bool { return true }

// Restored stores the partitions in the checkpoint from which the flow resumes, with their starts
// and ends.
func (s *source[T]) Restored(positions []operator.Committed) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.partitions = catalogOf(positions)
}

// catalogOf returns the partitions of a checkpoint, or nil if it has none.
func catalogOf(positions []operator.Committed) (known catalog) {
	if len(positions) > 0 {
		known = catalog{}
	}
	for _, c := range positions {
		if p, err := partitionOf(c.Split); err == nil {
			known[p.key()] = p
		}
	}
	return known
}

// Resumes returns an error if the checkpoint has a topic that the source does not read.
func (r *reading) Resumes(held []operator.Committed) error {
	selected, err := selectionOf(r.topic)
	if err != nil {
		return err
	}
	for _, c := range held {
		p, err := partitionOf(c.Split)
		if err != nil {
			return err
		}
		if !selected.has(p.Topic) {
			return fmt.Errorf("the checkpoint has positions in topic %q, and the flow now reads %q; keep that topic "+
				"among those of the source, or %s to begin anew", p.Topic, r.topic, remedy.Say(remedy.StartAnew))
		}
	}
	return nil
}

// Splits lists the partitions of the topics. While no broker answers, it returns the known ones.
func (s *source[T]) Splits(ctx context.Context) ([]operator.Split, error) {
	admin, release, err := s.admin()
	if err != nil {
		return nil, err
	}
	defer release()

	s.mu.Lock()
	known := s.partitions
	s.mu.Unlock()
	all, err := s.discover(ctx, admin, known)
	if c := s.attemptConsumer(); c != nil {
		err = c.outage.markLogin(err)
	}
	if known != nil && operator.IsUnavailable(err) && !operator.IsPermanent(err) {
		return known.splits(), nil
	}
	if err != nil {
		return nil, err
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	s.partitions = all
	return all.splits(), nil
}

// attemptConsumer returns the consumer of the attempt, or nil if none runs.
func (s *source[T]) attemptConsumer() *consumer {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c := s.consumer; c != nil && c.endsWithAttempt && c.ctx.Err() == nil {
		return c
	}
	return nil
}

// admin returns a client for requests about the cluster. It is the client of the attempt if there
// is one. The caller must call release.
func (s *source[T]) admin() (admin *kadm.Client, release func(), err error) {
	if c := s.attemptConsumer(); c != nil {
		return c.admin, func() {}, nil
	}

	if admin, err = newAdmin(s.cluster); err != nil {
		return nil, nil, err
	}
	return admin, admin.Close, nil
}

// Open returns a reader of a partition.
func (s *source[T]) Open(_ context.Context, split operator.Split, offset []byte) (dataflow.Reader[T], error) {
	p, at, err := s.positionOf(split, offset)
	if err != nil {
		return nil, err
	}

	s.mu.Lock()
	defer s.mu.Unlock()

	if s.consumer == nil {
		if s.consumer, err = newConsumer(context.Background(), s.reading, site{}); err != nil {
			return nil, operator.Permanent(err)
		}
	}
	return &reader[T]{source: s, partition: p, at: at, feed: s.consumer.open(p, at),
		decode: convertBefore(s.decode, s.converter)}, nil
}

// positionOf returns the partition of a split, and where its reader begins.
func (r *reading) positionOf(split operator.Split, offset []byte) (p partition, at position, err error) {
	if p, err = partitionOf(split); err != nil {
		return p, at, operator.Permanent(err)
	}
	if !r.bounded {
		p.End = -1 // an earlier run may have had the option UntilEnd
	}
	if offset == nil {
		return p, position{offset: p.Start, epoch: -1}, nil
	}
	if at, err = parsePosition(offset); err != nil {
		err = operator.Permanent(fmt.Errorf("split %q: %w", split.ID, err))
	}
	return p, at, err
}

// closeFeed ends the feed of a reader. If there is no attempt, the consumer ends with the last
// feed.
func (s *source[T]) closeFeed(f *feed) {
	f.consumer.remove(f)
	if f.consumer.endsWithAttempt {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.consumer == f.consumer && f.consumer.isIdle() {
		f.consumer.close()
		s.consumer = nil
	}
}

// Committed commits the positions of a durable checkpoint to the consumer group, if one is set.
func (s *source[T]) Committed(ctx context.Context, id uint64, positions []operator.Committed) error {
	if err := s.checkGoal(ctx, id, positions); err != nil || s.group == "" {
		return err
	}
	var reached kadm.Offsets
	for _, c := range positions {
		p, err := partitionOf(c.Split)
		if err != nil || c.Offset == nil || c.Done && !s.bounded {
			continue // nothing was read from it, or its topic was deleted
		}
		at, err := parsePosition(c.Offset)
		if err != nil {
			return err
		}
		reached.AddOffset(p.Topic, p.Number, at.offset, at.epoch)
	}

	admin, release, err := s.admin()
	if err != nil {
		return err
	}
	defer release()
	if c := s.attemptConsumer(); c != nil {
		admin = c.adviser
	}

	ctx, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()

	if err := admin.CommitAllOffsets(ctx, s.group, reached); err != nil {
		return clusterError("commit positions to consumer group "+s.group, s.cluster, err)
	}
	return nil
}
