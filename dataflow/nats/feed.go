package nats

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/flyball-stream/flyball/dataflow/internal/services"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remote"
)

// lookPause is the least time between two looks at a stream while messages trickle in behind gaps.
const lookPause = 10 * time.Millisecond

// errStalled says that a consumer answers, but has not moved for [answerTime].
var errStalled = errors.New("messages wait, but the server delivers none; look into its log")

// A feed fetches the messages of a stream for a reader, through consumers that it replaces whenever they fail.
//
// A consumer passes removed messages without a word, just like those of other subjects. So the feed looks at the stream
// after each gap, and before it hands on what follows. A stream's first sequence only rises. If it is not beyond the
// gap even then, retention had removed nothing there when the consumer came by.
type feed struct {
	stream   Stream
	site     operator.Site
	lag      *lag
	sieve    sieve
	maxBytes int
	opening  view // its first

	batches chan batch // closed at the end
	err     error      // why the feed has ended
	cancel  context.CancelFunc

	// The other fields belong to the current consumer.
	conn     *conn
	handle   jetstream.Stream
	view     view
	consumer string
	maxBatch int    // that the server allows
	number   uint64 // of its latest delivery
}

// A view is what a look at a stream has found.
type view struct {
	at          time.Time // before the request
	first, last uint64
	removed     uint64 // sequences up to last without a message
	retention   retention
}

// A lag has the values of a reader's gauges.
type lag struct {
	next, last atomic.Uint64 // of the reader, and of the stream
	oldest     atomic.Int64  // the time of the next message, or 0
}

func (f *feed) start(ctx context.Context) {
	ctx, f.cancel = context.WithCancel(ctx)
	f.batches = make(chan batch)
	go func() {
		defer close(f.batches)
		f.err = operator.Call(func() error { return f.run(ctx) })
	}()
}

func (f *feed) stop() {
	f.cancel()
	for range f.batches {
	}
}

// run consumes until an error is final. A refused login is not, because credentials are rotated.
func (f *feed) run(ctx context.Context) error {
	var pauses remote.Backoff
	var shown remote.Cause
	endWait, failures := func() {}, 0
	defer func() { endWait() }()
	for {
		err := f.consume(ctx, func() {
			endWait()
			pauses.Reset()
			endWait, shown, failures = func() {}, remote.Cause{}, 0
		})
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if services.IsFinal(err) {
			return fmt.Errorf("read %v: %w", f.stream, err)
		}
		failures++
		if failures == 1 {
			f.site.Count("reconnects", 1)
			f.site.Log.Info("replaces its consumer", "sequence", f.sieve.at.next, "err", err)
		}
		isRoutine := failures == 1 && errors.Is(err, errLostConsumer)
		if cause := services.CauseOf(f.stream, err); cause != shown && !isRoutine {
			endWait()
			endWait, shown = f.site.WaitFor(cause.What, cause.Remedy), cause
		}
		if err := pauses.Pause(ctx); err != nil {
			return err
		}
	}
}

// consume reads through one consumer until that fails. It calls onProgress whenever the consumer has moved on, or has
// answered while no message waits.
func (f *feed) consume(ctx context.Context, onProgress func()) error {
	return f.stream.server.with(ctx, f.site, func(c *conn) error {
		if err := f.subscribe(ctx, c); err != nil {
			return err
		}
		defer deleteConsumer(c, f.stream.name, f.consumer)
		p, err := newPuller(c, f.stream.name, f.consumer, f.maxBytes)
		if err != nil {
			return err
		}
		var stalled time.Duration
		for {
			began, from := time.Now(), f.sieve.scanned
			deliveries, err := f.gather(ctx, p)
			if err != nil {
				return err
			}
			b, lost := f.sieve.sift(deliveries, f.view)
			b.opening = f.opening
			stalled += time.Since(began)
			switch {
			case f.sieve.scanned > from || !f.sieve.isWaitedFor(f.view):
				stalled = 0
				onProgress()
			case stalled > answerTime:
				lost = cmp.Or(lost, errStalled)
			}
			if !p.isOpen() {
				f.sieve.isBeginning = false
				_ = p.request(f.pullMessages()) // the server works while the reader does; gather finds a failure
			}
			if err := errors.Join(f.hand(ctx, b), lost); err != nil {
				return err
			}
		}
	})
}

func (f *feed) pullMessages() int { return min(maxPull, f.maxBatch, f.maxBytes/messageOverhead) }

// subscribe checks the stream, and creates a consumer at the feed's position.
func (f *feed) subscribe(ctx context.Context, c *conn) error {
	f.conn, f.handle, f.number = c, nil, 0
	if err := f.look(ctx); err != nil {
		return err
	}
	config := jetstream.ConsumerConfig{
		DeliverPolicy: jetstream.DeliverByStartSequencePolicy, OptStartSeq: f.sieve.resumeAt(),
	}
	consumer, err := createFiltered(ctx, c, f.handle.CachedInfo(), config, f.stream.filters)
	if err != nil {
		return err
	}
	f.consumer, f.maxBatch = consumer.Name, cmp.Or(consumer.Config.MaxRequestBatch, maxPull)
	return f.look(ctx) // the consumer could belong to a stream that has just been made again
}

// look renews the view, and checks that the stream is still the same.
func (f *feed) look(ctx context.Context) error {
	began := time.Now()
	handle, err := f.stream.lookUp(ctx, f.conn)
	if err != nil {
		return err
	}
	info := handle.CachedInfo()
	if err := f.stream.checkConfig(&info.Config); err != nil {
		return err
	}
	// Later the consumer may be on a replica that is ahead of the one that answers.
	if f.handle == nil || info.Created.UnixNano() != f.sieve.at.created {
		if err := f.stream.checkPosition(ctx, f.conn, handle, f.sieve.at); err != nil {
			return err
		}
	}
	f.handle, f.sieve.at.created = handle, info.Created.UnixNano()
	f.view = view{
		at: began, first: firstOf(info), last: info.State.LastSeq, removed: info.State.LastSeq - info.State.Msgs,
		retention: retentionOf(info, f.conn.nc.MaxPayload(), began),
	}
	if f.view.last < f.sieve.scanned {
		f.sieve.emptyAt = f.view.retention.now
	}
	if f.opening.at.IsZero() {
		f.opening = f.view
	}
	f.lag.last.Store(f.view.last)
	return nil
}

// gather waits for deliveries. If they have a gap, the view is from after their arrival.
func (f *feed) gather(ctx context.Context, p *puller) ([]delivery, error) {
	if err := p.request(f.pullMessages()); err != nil {
		return nil, err
	}
	deliveries, err := p.receive(ctx, make([]delivery, 0, len(p.arrivals)+1), maxPull)
	if err != nil {
		return nil, err
	}
	hasGap := f.sieve.hasGap(deliveries)
	for until := f.view.at.Add(lookPause); hasGap && p.isOpen() && time.Now().Before(until); {
		time.Sleep(time.Millisecond)
		if len(p.arrivals) > 0 {
			if deliveries, err = p.receive(ctx, deliveries, 2*maxPull); err != nil {
				return nil, err
			}
		}
	}
	number := f.number
	for i := range deliveries {
		if deliveries[i].Msg != nil {
			number++
		}
		if deliveries[i].number != number {
			return nil, errLostConsumer
		}
	}
	f.number = number
	if hasGap || time.Since(f.view.at) >= operator.PollInterval {
		err = f.look(ctx)
	}
	return deliveries, err
}

// hand waits until the reader takes a batch. It keeps the gauges fresh meanwhile.
func (f *feed) hand(ctx context.Context, b batch) (err error) {
	for {
		if len(b.messages) > 0 {
			f.lag.oldest.CompareAndSwap(0, b.messages[0].time)
		}
		select {
		case f.batches <- b:
			return err
		case <-time.After(operator.PollInterval):
			if err == nil { // the sieve has passed the batch, so it must be handed on even after an error
				err = f.look(ctx)
			}
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
