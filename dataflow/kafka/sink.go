package kafka

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// A sink writes to a topic in transactions, or without them with [AtLeastOnce].
type sink[T any] struct {
	writing
	encode func(T, *Record) error

	mu       sync.Mutex
	attempt  context.Context // nil before Start
	site     site            // of the current attempt
	outage   *outage
	replicas *replicaWatch
	counts   *partitionCounts
	ledger   *ledger
	limits   map[string]limits // by topic, for topics with written records
	// by transactional ID: transactions of this process that wait for their commit
	prepared map[string]*transaction
	healed   map[string]bool // writers whose earlier transactions were written again
	// identifies the attempt in which giveUpIdempotence has first applied; nil before
	idempotenceRefused *outage
}

var _ interface {
	operator.Buffered
	operator.Checker
	operator.Claimer
	operator.CommitCoster
	operator.Expirer
	operator.Starter
	operator.TokenChecker
} = (*sink[any])(nil)

func newSink[T any](w writing, encode func(T, *Record) error) dataflow.Sink[T] {
	o := newOutage(site{})
	return &sink[T]{
		writing: w, encode: encode, outage: o, replicas: newReplicaWatch(o), counts: &partitionCounts{},
		limits:   map[string]limits{},
		prepared: map[string]*transaction{}, healed: map[string]bool{},
	}
}

// Delivery returns Transactional, or AtLeastOnce if the option is set.
func (s *sink[T]) Delivery() operator.Delivery {
	if s.atLeastOnce {
		return operator.AtLeastOnce
	}
	return operator.Transactional
}

// CommitCost returns Cheap for transactions. Without them records are visible at once, so the sink needs
// no commits between checkpoints, but allows them.
func (w *writing) CommitCost() operator.CommitCost {
	switch {
	case w.atCheckpoints:
		return operator.Costly
	case w.atLeastOnce:
		return operator.KeptOpen
	}
	return operator.Cheap
}

// Expires returns the time after which brokers abort a transaction; 0 without transactions.
func (s *sink[T]) Expires() time.Duration {
	if s.atLeastOnce {
		return 0
	}
	return s.timeout
}

// Start opens the ledger, checks the brokers, and starts the format.
func (s *sink[T]) Start(ctx context.Context, of operator.Site) error {
	notes, err := openLedger(site{of}, of.Host == "" && !s.atLeastOnce)
	if err != nil {
		return err
	}
	o := newOutage(site{of})
	context.AfterFunc(ctx, o.close)
	admin, err := newAdmin(s.cluster)
	if err != nil {
		return err
	}
	replicas := newReplicaWatch(o)
	replicas.start(ctx, admin)

	s.mu.Lock()
	s.site, s.outage, s.replicas, s.counts, s.ledger = site{of}, o, replicas, &partitionCounts{}, notes
	s.attempt = ctx
	clear(s.limits)
	clear(s.prepared) // from writers of an earlier attempt
	s.mu.Unlock()
	if err := s.checkBrokers(ctx, kgo.WithHooks(o)); err != nil {
		return err
	}

	return startAll(ctx, of, s.format, s.converter)
}

// currentSite returns the site of the current attempt.
func (s *sink[T]) currentSite() site {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.site
}

// currentLedger returns the ledger of the current attempt.
func (s *sink[T]) currentLedger() *ledger {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.ledger
}

// currentOutage returns the hook with which the clients of the current attempt report absent brokers.
func (s *sink[T]) currentOutage() *outage {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.outage
}

// Open returns a writer. Its clients end with the attempt.
func (s *sink[T]) Open(ctx context.Context, p operator.Place) (dataflow.Writer[T], error) {
	w, err := s.openWriter(ctx, p)
	return w, s.markLogin(err)
}

// markLogin is [outage.markLogin] for the current attempt.
func (s *sink[T]) markLogin(err error) error {
	if err == nil {
		return nil
	}
	return s.currentOutage().markLogin(err)
}

func (s *sink[T]) openWriter(ctx context.Context, p operator.Place) (dataflow.Writer[T], error) {
	s.mu.Lock()
	w := &writer[T]{sink: s, ctx: ctx, place: p, site: s.site, counts: s.counts}
	s.mu.Unlock()
	if w.budget = s.produceBudgetOf(w.site.Buffers, p.Parallelism); !w.budget.coversHeal && p.Subtask == 0 {
		w.site.log().Warn(remedy.Say("the records that kafka.Heal keeps may exceed the memory bound; lower its "+
			"limit, or raise") + " the memory goal")
	}
	if s.topic != "" {
		if _, err := s.limitsOf(ctx, s.topic); err != nil {
			return nil, err
		}
	}

	if s.atLeastOnce {
		client, err := s.client(ctx, append(w.bufferOptions(), s.idempotenceOptions(ctx)...)...)
		if err != nil {
			return nil, err
		}
		w.current = newTransaction(ctx, "", client)
		return w, nil
	}

	if err := s.currentLedger().noteOpened(s.cluster.prefix(), p); err != nil {
		return nil, err
	}
	if err := w.addProducer(); err != nil {
		return nil, err
	}
	return w, nil
}

// bufferedBytes is the most memory for keys and values that brokers have not acknowledged.
const bufferedBytes = mostWriterBytes / 3

// metadataAge is how soon producers learn of added partitions.
const metadataAge = 30 * time.Second

// rule returns the rule that gives keys their partitions. The default is that of the Java client.
func (w *writing) rule() kgo.Partitioner { return cmp.Or(w.partitioner, kgo.StickyKeyPartitioner(nil)) }

// client returns a producer that ends with ctx.
func (s *sink[T]) client(ctx context.Context, more ...kgo.Opt) (*kgo.Client, error) {
	s.mu.Lock()
	hooks := kgo.WithHooks(s.outage, s.replicas)
	s.mu.Unlock()
	if s.maxMessageBytes > 0 {
		more = append(more, kgo.BrokerMaxWriteBytes(s.maxMessageBytes+requestBytes))
	}
	client, err := s.cluster.connect(append([]kgo.Opt{
		hooks,
		kgo.MetadataMaxAge(metadataAge),
		kgo.RecordPartitioner(s.rule()),
		kgo.ProducerBatchCompression(s.compression, kgo.NoCompression()),
		kgo.ProducerBatchMaxBytesFn(func(topic string) int32 { return s.knownLimits(topic).maxBatch + lengthBytes }),
	}, more...)...)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, client.Close)
	return client, nil
}

// admin returns a client for requests about the cluster. The caller must close it.
func (s *sink[T]) admin() (*kadm.Client, error) {
	return newAdmin(s.cluster, kgo.WithHooks(s.currentOutage()))
}
