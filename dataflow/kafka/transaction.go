package kafka

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// transactionID returns the ID of producer n of a writer. It contains the generation, so that a
// producer never shares its ID with one of an earlier attempt that still runs.
func transactionID(prefix string, p operator.Place, n int) string {
	return producerName{prefix, p.Generation, p.Subtask, n}.id(stepPath(p.State, p.Step))
}

// A producerName has the parts of a transactional ID that differ within a step.
type producerName struct {
	prefix          string
	generation      uint64
	subtask, number int
}

func (p producerName) id(path string) string {
	return fmt.Sprintf("%s%s%d/%d/%d", p.prefix, path, p.generation, p.subtask, p.number)
}

// stepPath returns what follows the prefix in the transactional IDs of a step.
func stepPath(state, step string) string {
	return state + "/" + strings.ReplaceAll(step, "/", "%2F") + "/"
}

// A transaction is a producer with the records of its current transaction. Only the writer's task
// calls its methods until the transaction is prepared.
type transaction struct {
	id           string
	client       *kgo.Client
	partitioner  *partitioner    // of client; nil without transactions
	attempt      context.Context // ends with the client
	checkpoint   uint64
	isInterim    bool               // checkpoint is a commit between checkpoints
	release      func(*transaction) // returns the producer to its writer after the commit
	lastPrepared uint64             // the writer's latest prepared checkpoint at the time of the commit

	admission *pending // ends when the broker has assigned a producer ID or refused it
	flushing  *pending // ends when all records were acknowledged or have failed

	records   int64
	kept      []*kgo.Record // all records, or none if they exceed keepBytes
	keepBytes int64         // bytes that may still be kept; negative if records were dropped
	lastAcked *kgo.Record   // owned by the client until all records were acknowledged

	promise func(*kgo.Record, error) // the method acknowledged, allocated once for all records

	mu  sync.Mutex
	err error // the first deliveryError
}

// newTransaction returns a producer that has not begun a transaction.
func newTransaction(attempt context.Context, id string, client *kgo.Client) *transaction {
	t := &transaction{id: id, client: client, attempt: attempt, keepBytes: -1}
	t.promise = t.acknowledged
	return t
}

// A deliveryError is the error for a record that a broker has not accepted.
type deliveryError struct {
	topic string
	err   error
}

func (u *deliveryError) Error() string { return u.err.Error() }

func (u *deliveryError) Unwrap() error { return u.err }

// requestProducerID requests a producer ID in the background.
func (t *transaction) requestProducerID(ctx context.Context, o *outage) {
	t.admission = inBackground(func() error {
		return repeat(ctx, o.isAwaited, func() error {
			_, _, err := t.client.ProducerID(ctx)
			return err
		})
	})
}

// begin starts a transaction. It keeps records of up to keepBytes bytes in total.
func (t *transaction) begin(keepBytes int64) error {
	t.records, t.lastAcked, t.kept, t.keepBytes = 0, nil, nil, keepBytes
	return t.client.BeginTransaction()
}

// produce sends a record. It blocks while the memory of the producer is full.
func (t *transaction) produce(ctx context.Context, r *kgo.Record) {
	t.records++
	if t.keepBytes >= 0 {
		t.keepRecord(r)
	}
	t.client.Produce(ctx, r, t.promise)
}

// keepRecord keeps a record for healing. Healing needs all records, so if one does not fit, the
// others are dropped.
func (t *transaction) keepRecord(r *kgo.Record) {
	if t.keepBytes -= int64(batchBytes(r)); t.keepBytes < 0 {
		t.kept = nil
		return
	}
	t.kept = append(t.kept, r)
}

// acknowledged handles the broker's answer for a record. The client calls it for one record at a
// time.
func (t *transaction) acknowledged(r *kgo.Record, err error) {
	if err == nil {
		t.lastAcked = r
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()

	if t.err == nil {
		t.err = &deliveryError{r.Topic, err}
	}
}

// failure returns the first error of a record.
func (t *transaction) failure() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.err
}

// flush sends all records in the background.
func (t *transaction) flush(ctx context.Context) {
	t.flushing = inBackground(func() error { return cmp.Or(t.client.Flush(ctx), t.failure()) })
}

// A pending is the result of a function that runs in the background.
type pending struct {
	done chan struct{}
	err  error
}

func inBackground(f func() error) *pending {
	p := &pending{done: make(chan struct{})}
	go func() {
		defer close(p.done)
		p.err = f()
	}()
	return p
}

func (p *pending) wait(ctx context.Context) error {
	select {
	case <-p.done:
		return p.err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// A preparedTransaction waits for the brokers while the task continues.
type preparedTransaction[T any] struct {
	sink *sink[T]
	t    *transaction
}

// Remainder reports that the commit leaves nothing open.
func (preparedTransaction[T]) Remainder() (open []byte, isEmpty bool) { return nil, false }

// Persist returns the token when all records have reached the brokers.
func (p preparedTransaction[T]) Persist(ctx context.Context) ([]byte, error) {
	if err := p.t.flushing.wait(ctx); err != nil {
		return nil, p.sink.markLogin(p.sink.writeError(ctx, err))
	}
	producer, epoch, err := p.t.client.ProducerID(ctx)
	if err != nil {
		return nil, p.sink.markLogin(clusterError("write a transaction", p.sink.cluster, err))
	}
	if err := p.sink.currentLedger().noteWritten(p.sink.topic, p.t.checkpoint, p.t.isInterim); err != nil {
		return nil, err
	}
	return token{
		ID: p.t.id, Producer: producer, Epoch: epoch, Checkpoint: p.t.checkpoint, Records: p.t.records,
		Last: place{p.t.lastAcked.Topic, p.t.lastAcked.Partition, p.t.lastAcked.Offset}, kept: p.t.kept,
	}.encode()
}
