package call

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"sync/atomic"
	"time"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remote"
)

// A call has the records of one call of the user's function, and their outcome. From its start until it has returned,
// it belongs to a worker, except that the task reads earliest.
type call struct {
	records  raw.Slice
	times    []operator.Timestamp
	earliest operator.Timestamp
	bytes    int64

	results  raw.Slice
	err      error
	isFatal  bool // err fails the task even if failures have a consumer
	took     time.Duration
	returned atomic.Bool
}

// wrap returns an error of the call that names its records.
func (c *call) wrap(record *raw.Type, err error) error {
	first := operator.Quote(record.Value(c.records.Data))
	err = operator.Conceal(err, c.all(record))
	if c.records.Len == 1 {
		return operator.Errorf("record %s: %w", first, err)
	}
	return operator.Errorf("%d records from %s on: %w", c.records.Len, first, err)
}

// all returns the records of the call as a slice of their type.
func (c *call) all(record *raw.Type) any {
	return reflect.SliceAt(record.Reflect(), c.records.Data, c.records.Len).Interface()
}

// workers make the calls of a subtask. There are as many as calls have been open at a time.
type workers struct {
	cfg        *Config
	background operator.Background // nil if the task makes the calls itself
	count      func(name string, n int)
	sizer      *codec.Sizer // of results; nil if they point at nothing
	epoch      time.Time

	started  chan *call    // has room for all open calls
	returned chan struct{} // has an item if a call has returned since the task last took one
	running  int           // goroutines

	openCalls atomic.Int64
	heldBytes atomic.Int64 // of the calls that are started and not cleared
	heard     atomic.Int64 // time since epoch at which a call has returned, or the only open one has started
	deadline  atomic.Pointer[deadline]
}

func newWorkers(cfg *Config) *workers {
	return &workers{
		cfg: cfg, sizer: codec.SizerOf(cfg.Out.Value.Reflect()), epoch: time.Now(),
		started: make(chan *call, cfg.Concurrency), returned: make(chan struct{}, 1),
	}
}

func (w *workers) open() int { return int(w.openCalls.Load()) }

// silence returns the time for which calls have been open and none has returned.
func (w *workers) silence() time.Duration {
	if w.open() == 0 {
		return 0
	}
	return max(0, time.Since(w.epoch)-time.Duration(w.heard.Load()))
}

// start gives a call to a worker. Fewer than Concurrency calls must be open.
func (w *workers) start(c *call) {
	w.heldBytes.Add(c.bytes)
	open := int(w.openCalls.Add(1))
	if w.background == nil {
		w.run(context.Background(), c)
		return
	}
	if open == 1 {
		w.heard.Store(int64(time.Since(w.epoch)))
	}
	if open > w.running {
		w.running++
		w.background.Go(w.work)
	}
	w.started <- c
}

// clear prepares a call that has returned for other records.
func (w *workers) clear(c *call) {
	w.heldBytes.Add(-c.bytes)
	w.cfg.In.Value.Truncate(&c.records, 0)
	w.cfg.Out.Value.Truncate(&c.results, 0)
	c.times, c.err, c.isFatal = c.times[:0], nil, false
	c.returned.Store(false)
}

// work makes calls until ctx ends.
func (w *workers) work(ctx context.Context) {
	for {
		select {
		case c := <-w.started:
			w.run(ctx, c)
		case <-ctx.Done():
			return
		}
	}
}

var errExited = errors.New("the function has ended its goroutine, as runtime.Goexit and t.Fatal do")

// run makes a call and hands it back to the task.
func (w *workers) run(ctx context.Context, c *call) {
	began := time.Since(w.epoch)
	defer w.handBack(c, began)
	c.err, c.isFatal = errExited, true
	defer func() {
		if _, ok := c.err.(*operator.Panic); ok && c.records.Len > 1 {
			c.err = operator.Conceal(c.err, c.all(w.cfg.In.Value))
		}
	}()
	defer operator.GuardRecord(&c.err, func() any { return w.cfg.In.Value.Value(c.records.Data) })

	err := w.retry(ctx, c)
	switch {
	case ctx.Err() != nil:
		c.err = operator.ErrStopped
	case err == nil && c.results.Len != c.records.Len:
		c.err = operator.Permanent(c.wrap(w.cfg.In.Value, fmt.Errorf(
			"the function has returned %d results; return one for each record, in the same order", c.results.Len)))
	default:
		c.err, c.isFatal = err, false
	}
}

// handBack ends a call. The call stops being open before the task can see its results, so the calls that the task holds
// include all open ones.
func (w *workers) handBack(c *call, began time.Duration) {
	now := time.Since(w.epoch)
	c.took = now - began
	if w.sizer != nil && c.results.Len > 0 {
		bytes := int64(w.sizer.All(c.results.Data, c.results.Len))
		c.bytes += bytes
		w.heldBytes.Add(bytes)
	}
	w.heard.Store(int64(now))
	w.openCalls.Add(-1)
	c.returned.Store(true)

	select {
	case w.returned <- struct{}{}:
	default:
	}
	if w.background != nil {
		w.background.Notify()
	}
}

// The pause between two attempts doubles from firstPause to maxPause. Up to half of it is left out at random, so that
// calls that have failed together do not come back together.
const firstPause, maxPause = 100 * time.Millisecond, 5 * time.Second

// retry makes attempts until one succeeds or none is left.
func (w *workers) retry(ctx context.Context, c *call) error {
	pauses := remote.Backoff{First: firstPause, Max: maxPause}
	for n := 1; ; n++ {
		err := w.attempt(ctx, c)
		if err == nil || ctx.Err() != nil {
			return err
		}
		if n == w.cfg.Attempts || operator.IsPermanent(err) {
			if n > 1 {
				err = fmt.Errorf("attempt %d: %w", n, err)
			}
			return err
		}

		w.count("retries", 1)
		if w.background == nil { // tests of stages take no time
			continue
		}
		pause := pauses.Next()
		select {
		case <-time.After(pause - rand.N(pause/2)):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// attempt calls the function once. A result that comes after the timeout counts.
func (w *workers) attempt(ctx context.Context, c *call) error {
	limited := w.limit(ctx)
	err := w.cfg.Do(limited, c.records, &c.results)
	if err != nil && limited.Err() == context.DeadlineExceeded {
		w.count("timeouts", 1)
		return fmt.Errorf("no answer within the timeout of %v: %w", w.cfg.Timeout, err)
	}
	return err
}

// A deadline is the context of all attempts that begin within a hundredth of the timeout. A context for each attempt
// would be a third of the CPU time of a call.
type deadline struct {
	ctx    context.Context
	cancel context.CancelFunc // is not needed: ctx ends by its time, or with the task
	until  time.Duration      // since the epoch
}

// limit returns the context for an attempt that begins now.
func (w *workers) limit(ctx context.Context) context.Context {
	now, d := time.Since(w.epoch), w.deadline.Load()
	if d == nil || now > d.until {
		d = &deadline{until: now + w.cfg.Timeout/100}
		d.ctx, d.cancel = context.WithDeadline(ctx, w.epoch.Add(d.until).Add(w.cfg.Timeout))
		w.deadline.Store(d)
	}
	return d.ctx
}
