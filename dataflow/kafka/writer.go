package kafka

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/flyball-stream/flyball/dataflow/internal/trouble"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A writer writes one transaction after the other. Successive transactions have different
// producers, which are reused.
type writer[T any] struct {
	sink      *sink[T]
	ctx       context.Context // of the attempt
	place     operator.Place
	site      site
	budget    produceBudget
	counts    *partitionCounts
	producers int // number of producers so far, for their IDs

	current   *transaction // nil if no record was written since the latest checkpoint; never with AtLeastOnce
	previous  *transaction // the latest prepared transaction
	record    Record       // the record that is being encoded
	allocator recordAllocator
	limits    limits    // of topic
	topic     string    // of the latest record
	warned    time.Time // of the latest report of expired records
	asked     time.Time // of the latest request for limits that were unknown
	troubles  trouble.Set

	// The sink's lock protects these fields.
	idle       []*transaction // their producers may begin another transaction
	committed  []*transaction // a restart may commit them again, so their IDs are still in use
	checkpoint uint64         // the latest prepared one
}

var (
	_ operator.BarrierPreparer = (*writer[any])(nil)
	_ operator.Remainder       = preparedTransaction[any]{}
)

// bufferOptions returns the limits of a producer's memory. Write blocks when they are reached.
func (w *writer[T]) bufferOptions() []kgo.Opt {
	return []kgo.Opt{kgo.MaxBufferedBytes(w.bufferBytes()), kgo.MaxBufferedRecords(w.budget.records)}
}

// bufferBytes returns a producer's limit for keys and values. The client refuses a larger record, so
// the limit exceeds the budget if the topic takes one.
func (w *writer[T]) bufferBytes() int {
	if w.sink.topic == "" {
		return bufferedBytes
	}
	return max(w.budget.bytes, int(w.sink.knownLimits(w.sink.topic).maxBatch))
}

// addProducer creates a producer before its first transaction, because the broker needs a moment to
// assign a producer ID.
func (w *writer[T]) addProducer() error {
	id := transactionID(w.sink.cluster.prefix(), w.place, w.producers)
	p := &partitioner{rule: w.sink.rule(), counts: w.counts}
	client, err := w.sink.client(w.ctx, append(w.bufferOptions(),
		kgo.TransactionalID(id), kgo.TransactionTimeout(w.sink.timeout), kgo.RecordPartitioner(p))...)
	if err != nil {
		return err
	}

	w.producers++
	t := newTransaction(w.ctx, id, client)
	t.partitioner = p
	t.requestProducerID(w.ctx, w.sink.currentOutage())
	w.sink.mu.Lock()
	defer w.sink.mu.Unlock()

	w.idle = append(w.idle, t)
	return nil
}

// begin starts a transaction. It waits until the records of the previous one have reached the
// broker, because the new ones could overtake them.
func (w *writer[T]) begin(ctx context.Context) error {
	if w.previous != nil {
		if err := w.previous.flushing.wait(ctx); err != nil {
			return w.sink.writeError(ctx, err)
		}
	}
	t, err := w.takeProducer()
	if err != nil {
		return err
	}

	if err := t.admission.wait(ctx); err != nil {
		return clusterError("begin a transaction", w.sink.cluster, err)
	}
	if err := t.begin(w.budget.keepBytes); err != nil {
		return clusterError("begin a transaction", w.sink.cluster, err)
	}

	w.current = t
	return nil
}

// takeProducer returns an idle producer. It replaces those that may not know of added partitions.
func (w *writer[T]) takeProducer() (*transaction, error) {
	for {
		w.sink.mu.Lock()
		ready := len(w.idle)
		w.sink.mu.Unlock()
		if ready <= 1 { // keep one producer ready for the next transaction
			if err := w.addProducer(); err != nil {
				return nil, err
			}
		}

		w.sink.mu.Lock()
		t := w.idle[0]
		w.idle = w.idle[1:]
		w.sink.mu.Unlock()
		if t.partitioner.adopt() {
			return t, nil
		}
		t.client.Close()
	}
}

// Write passes records to the producer. It blocks while too many are unacknowledged.
func (w *writer[T]) Write(ctx context.Context, b *operator.Records[T]) error {
	return w.sink.markLogin(w.write(ctx, b))
}

func (w *writer[T]) write(ctx context.Context, b *operator.Records[T]) error {
	if len(b.Values) == 0 {
		return nil
	}
	if w.current == nil {
		if err := w.begin(ctx); err != nil {
			return err
		}
	}

	if w.sink.atLeastOnce && w.previous != nil { // a flush also waits for later records, so it might never end
		if err := w.previous.flushing.wait(ctx); err != nil {
			return w.sink.writeError(ctx, err)
		}
	}

	now := time.Now()
	for i, v := range b.Values {
		w.record = Record{}
		if err := w.sink.encode(v, &w.record); err != nil {
			if !concernsRecord(ctx, err) {
				return operator.Errorf("encode %s: %w", operator.Quote(v), operator.Conceal(err, v))
			}
			if err := w.site.refuse(v, fmt.Errorf("encode: %w", err)); err != nil {
				return err
			}
			continue
		}
		if w.record.Time.IsZero() {
			w.record.Time = recordTime(b.Times[i], now)
		}

		r := w.allocator.newRecord(&w.record, w.sink.topic, w.sink.shareValues)
		if err := w.checkLimits(ctx, r, now); err != nil {
			if !isRecordError(err) {
				return err
			}
			if err := w.site.refuse(v, err); err != nil {
				return err
			}
			continue
		}

		w.warnExpired(r, now)
		w.current.produce(ctx, r)
	}
	return w.finishBatch(ctx)
}

// finishBatch returns the first error of a record. If the producer's own limit exceeds the budget, it
// waits for the brokers instead of the producer.
func (w *writer[T]) finishBatch(ctx context.Context) error {
	client := w.current.client
	if client.BufferedProduceBytes() > int64(w.budget.bytes) && w.bufferBytes() > w.budget.bytes {
		if err := client.Flush(ctx); err != nil {
			return clusterError("write records", w.sink.cluster, err)
		}
	}
	if err := w.current.failure(); err != nil {
		return w.sink.writeError(ctx, err)
	}
	return nil
}

// recordTime returns the timestamp for a record that has only an event time, or none. It is never
// later than now: the result of a window that is still open has the window's end as its event time,
// and brokers refuse timestamps in the future.
func recordTime(event operator.Timestamp, now time.Time) time.Time {
	if event <= operator.MinTimestamp+1 || event >= operator.TimestampOf(now) {
		return now
	}
	return event.Time()
}

// checkLimits returns an error if the record's topic does not accept it.
func (w *writer[T]) checkLimits(ctx context.Context, r *kgo.Record, now time.Time) (err error) {
	if r.Topic != w.topic {
		if w.limits, err = w.sink.limitsOf(ctx, r.Topic); err != nil {
			return err
		}
		w.topic = r.Topic
	}
	err = w.limits.check(r, now)
	if err != nil && !w.limits.isKnown && now.Sub(w.asked) >= time.Minute {
		// The brokers may only have been slow, and the topic may take the record.
		w.asked = now
		return cmp.Or(w.sink.checkLimitsUnknown(ctx, r.Topic), err)
	}
	return err
}

// warnExpired reports records that the topic will not keep.
func (w *writer[T]) warnExpired(r *kgo.Record, now time.Time) {
	if !w.limits.isExpired(r, now) || now.Sub(w.warned) < time.Minute {
		return
	}
	w.warned = now
	what := fmt.Sprintf("the broker will soon delete records, because their times are older than the %v for which "+
		"topic %s keeps them", millis(w.limits.retention), r.Topic)
	w.troubles.Renew(w.site, r.Topic, what,
		"raise its retention.ms, or set its message.timestamp.type to LogAppendTime")
}

// Prepare is PrepareAt for a checkpoint.
func (w *writer[T]) Prepare(checkpoint uint64) (operator.Prepared, error) {
	return w.PrepareAt(operator.Barrier{Checkpoint: checkpoint})
}

// PrepareAt ends the transaction. The producer sends the remaining records while the task continues.
func (w *writer[T]) PrepareAt(b operator.Barrier) (operator.Prepared, error) {
	t := w.current
	if t == nil || t.records == 0 {
		if notes := w.sink.currentLedger(); !b.Interim && notes.isActive() {
			return ledgerFlush{notes}, nil
		}
		return nil, nil
	}
	if w.sink.atLeastOnce {
		t.flush(w.ctx)
		w.current, w.previous = newTransaction(w.ctx, "", t.client), t
		return flushedRecords[T]{w.sink, t}, nil
	}

	if !b.Interim && w.sink.healsByDefault() {
		t.kept = nil
	}
	w.current, w.previous = nil, t
	t.checkpoint, t.isInterim, t.release = b.Checkpoint, b.Interim, w.reuse
	t.flush(w.ctx)
	w.sink.mu.Lock()
	defer w.sink.mu.Unlock()

	w.checkpoint = b.Checkpoint
	w.sink.prepared[t.id] = t
	return preparedTransaction[T]{w.sink, t}, nil
}

// reuse takes back the producer of a committed transaction. The caller must hold the sink's lock.
// Until a later checkpoint has committed, a restart may commit this transaction again, so its ID
// must not begin another one. After an aborted checkpoint, a transaction commits with a later one:
// lastPrepared is the checkpoint with which it was committed.
func (w *writer[T]) reuse(t *transaction) {
	w.committed = slices.DeleteFunc(w.committed, func(r *transaction) bool {
		free := r.lastPrepared < t.checkpoint
		if free {
			w.idle = append(w.idle, r)
		}
		return free
	})

	t.kept, t.lastPrepared = nil, w.checkpoint
	w.committed = append(w.committed, t)
}

// Close leaves an open transaction to the next attempt, which aborts it. The producers of prepared
// transactions stay open until the attempt ends, to commit them.
func (w *writer[T]) Close() error {
	w.sink.mu.Lock()
	idle := w.idle
	w.idle = nil
	w.sink.mu.Unlock()
	if w.current != nil {
		idle = append(idle, w.current)
		w.current = nil
	}

	for _, t := range idle { // without the lock, because clients take it to read limits
		t.client.Close()
	}
	return nil
}

// flushedRecords is what an at-least-once sink adds to a checkpoint: it waits until the records
// have reached the brokers.
type flushedRecords[T any] struct {
	sink *sink[T]
	t    *transaction
}

// Persist waits for the brokers.
func (f flushedRecords[T]) Persist(ctx context.Context) ([]byte, error) {
	if err := f.t.flushing.wait(ctx); err != nil {
		return nil, f.sink.markLogin(f.sink.writeError(ctx, err))
	}
	return nil, nil
}
