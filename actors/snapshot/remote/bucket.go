package remote

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/oklog/ulid/v2"

	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow/blob"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remote"
)

const (
	// stallTime is the time without a byte after which a request is given up.
	stallTime = 20 * time.Second
	// silentTime is the time without a byte after which a request counts as trouble.
	silentTime = 5 * time.Second
	// firstPatience is how long a bucket that is not trusted may fail. Its address may be wrong.
	firstPatience = 15 * time.Second

	firstPause, longestPause = 100 * time.Millisecond, 5 * time.Second // between two tries
)

var (
	errStalled = fmt.Errorf("no answer for %v", stallTime)
	errSilent  = errors.New("it does not answer")
)

// A Bucket is the place of a flow's checkpoints in a store, for one run of the flow. Any goroutine may use it.
type Bucket struct {
	store blob.Store // for reads
	guard *Guard     // for writes
	url   string
	words stats.Store
	log   *slog.Logger
	run   string // a ULID that tells this run's owner objects from others

	mu        sync.Mutex
	isTrusted bool
	isReached bool                // a request has succeeded, so the address is right
	owned     snapshot.Generation // of the latest claim that has succeeded, or 0
	surveyed  operator.Primary    // the server at the latest survey
	calls     []*call             // the oldest first
	failures  int                 // without the requests of couriers
	status    Status
}

// A call is a request under way, over all its tries.
type call struct {
	heard time.Time // when it last made progress, or began
	err   error     // of its last try
}

// Status describes the traffic with a bucket.
type Status struct {
	// Err is why a request under way is repeated, or says that one has had no answer for some time.
	Err error

	message.Traffic        // of all hosts
	Checkpoint      uint64 // number of the head
	Size            int64  // bytes of the packs that the head keeps
}

// New returns a bucket. The store may be a [Guard]. The URL is for messages, and has no secrets.
func New(store blob.Store, url string, log *slog.Logger) *Bucket {
	guard := guardOf(store)
	return &Bucket{
		store: guard.Store, guard: guard, url: url, words: stats.StoreAt(url), log: log, run: ulid.Make().String(),
	}
}

// Words returns the words for the store in messages.
func (b *Bucket) Words() stats.Store { return b.words }

// Trust says that address and keys are known to be right. Failed requests are then repeated until their context ends.
// A successful claim has the same effect.
func (b *Bucket) Trust() { b.update(func() { b.isTrusted = true }) }

// Status returns the current status.
func (b *Bucket) Status() Status {
	b.mu.Lock()
	defer b.mu.Unlock()
	s, isSilent := b.status, false
	for _, c := range b.calls {
		isSilent, s.Err = isSilent || time.Since(c.heard) >= silentTime, cmp.Or(s.Err, c.err)
	}
	if s.Err == nil && isSilent {
		s.Err = explainSilence(errSilent, b.surveyed)
	}
	return s
}

// explainSilence adds the likely cause to the error of a request that a server has not answered.
func explainSilence(err error, server operator.Primary) error {
	if !server.IsSynchronous {
		return err
	}
	return fmt.Errorf("%w; its commits may wait for a synchronous standby: if pg_stat_replication lacks that, start "+
		"it, or remove it from synchronous_standby_names and reload the server's configuration", err)
}

func (b *Bucket) countFailures() (n int) {
	b.update(func() { n = b.failures })
	return n
}

func (b *Bucket) update(f func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	f()
}

// A request is one try. It calls progress whenever bytes have passed.
type request func(ctx context.Context, progress func()) error

// A finalError ends the tries of a request, because it is no failure of the bucket.
type finalError struct{ error }

// inDatabase has the words for requests to a database, whose user knows nothing of objects and their names.
var inDatabase = map[string]string{
	"list": "list checkpoints", "get": "read state", "put": "write state", "delete": "delete state",
}

// describe returns the words for a request.
func (b *Bucket) describe(verb, name string) string {
	if b.words.IsDatabase {
		return inDatabase[verb]
	}
	return verb + " " + name
}

// repeat tries a request until it succeeds. What describes the request in errors.
func (b *Bucket) repeat(ctx context.Context, what string, r request) error {
	c := &call{heard: time.Now()}
	heard := func() { b.update(func() { c.heard = time.Now() }) }
	b.update(func() { b.calls = append(b.calls, c) })
	defer b.update(func() { b.calls = slices.DeleteFunc(b.calls, func(other *call) bool { return other == c }) })

	began, pauses := time.Now(), remote.Backoff{First: firstPause, Max: longestPause}
	for isFirst := true; ; isFirst = false {
		err := b.try(ctx, r, heard)
		if final, ok := errors.AsType[finalError](err); ok {
			return final.error
		}
		if IsInterrupted(err) {
			return err
		}
		if err == nil {
			b.update(func() { b.isReached = true })
			if !isFirst {
				b.log.Info(b.words.Name+" answers again", "url", b.url)
			}
			return nil
		}
		if ctx.Err() != nil {
			return fmt.Errorf("%s in %s: %w", what, b.url, context.Cause(ctx))
		}

		var isTrusted, isReached bool
		b.update(func() {
			isTrusted, isReached, c.err = b.isTrusted, b.isReached, err
			b.failures, b.status.Failed = b.failures+1, b.status.Failed+1
		})
		switch {
		case !isTrusted && operator.IsPermanent(err):
			return fmt.Errorf("%s in %s: %w", what, b.url, err)
		case !isTrusted && isReached && time.Since(began) >= firstPatience:
			return fmt.Errorf("%s in %s: %w; run again when %s works", what, b.url, err, b.words.Name)
		case !isTrusted && time.Since(began) >= firstPatience:
			return fmt.Errorf("%s in %s: %w; check the address (-copies-url), or run again when %s is back",
				what, b.url, err, b.words.Name)
		case isFirst:
			b.log.Warn("a request to "+b.words.Name+" has failed, and is repeated",
				"url", b.url, "request", what, "err", err)
		}
		_ = pauses.Pause(ctx) // the next try returns the cause
	}
}

// try makes a request once, and gives it up if it stalls.
func (b *Bucket) try(ctx context.Context, r request, heard func()) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	b.update(func() { b.status.Requests++ })
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	watchdog := time.AfterFunc(stallTime, func() { cancel(errStalled) })
	defer watchdog.Stop()

	err := r(ctx, func() {
		if ctx.Err() == nil { // a client may read a body after its request has ended
			watchdog.Reset(stallTime)
			heard()
		}
	})
	if err != nil && errors.Is(context.Cause(ctx), errStalled) {
		b.update(func() { err = explainSilence(errStalled, b.surveyed) })
	}
	return err
}

// list returns the objects in a directory.
func (b *Bucket) list(ctx context.Context, dir string) (all []blob.Object, err error) {
	err = b.repeat(ctx, b.describe("list", dir), func(ctx context.Context, progress func()) error {
		all = nil
		for o, err := range b.store.List(ctx, dir) {
			if err != nil {
				return err
			}
			progress()
			all = append(all, o)
		}
		return nil
	})
	return all, err
}

// put writes an object from memory.
func (b *Bucket) put(ctx context.Context, name string, data []byte) error {
	return b.putFrom(ctx, name, int64(len(data)), func(context.Context) io.ReaderAt { return bytes.NewReader(data) })
}

// putFrom writes an object. Each try gets a body from open. An error of the body ends the tries.
func (b *Bucket) putFrom(ctx context.Context, name string, size int64, open func(context.Context) io.ReaderAt) error {
	err := b.repeat(ctx, b.describe("put", name), func(ctx context.Context, progress func()) error {
		ctx, fail := context.WithCancelCause(ctx)
		defer fail(nil)
		body := open(ctx)
		err := b.guard.Put(ctx, name, readerAt(func(p []byte, offset int64) (int, error) {
			n, err := body.ReadAt(p, offset)
			if err != nil && err != io.EOF {
				fail(finalError{err})
			}
			progress()
			return n, err
		}), size)
		if final, ok := errors.AsType[finalError](context.Cause(ctx)); ok {
			return final
		}
		return err
	})
	if err == nil {
		b.update(func() { b.status.Uploaded += size })
	}
	return b.explainLoss(ctx, err)
}

// deleteBatch is the most objects that one request to S3 deletes.
const deleteBatch = 1000

// delete removes objects.
func (b *Bucket) delete(ctx context.Context, names []string) error {
	for batch := range slices.Chunk(names, deleteBatch) {
		remove := func(ctx context.Context, _ func()) error { return b.guard.Delete(ctx, batch) }
		if err := b.repeat(ctx, b.describe("delete", batch[0]), remove); err != nil {
			return b.explainLoss(ctx, err)
		}
	}
	return nil
}

type readerAt func(p []byte, offset int64) (int, error)

func (f readerAt) ReadAt(p []byte, offset int64) (int, error) { return f(p, offset) }

type reader func(p []byte) (int, error)

func (f reader) Read(p []byte) (int, error) { return f(p) }

// get calls read with a part of an object, again after each failure. For each try, span returns the part as
// [blob.Store.Get] takes it. If the object is missing, the error is a [snapshot.Damage] that wraps [fs.ErrNotExist].
// An archived one is damage, too.
func (b *Bucket) get(
	ctx context.Context, name string, span func() (offset, n int64), read func(io.Reader) error,
) error {
	return b.repeat(ctx, b.describe("get", name), func(ctx context.Context, progress func()) error {
		offset, n := span()
		body, err := b.store.Get(ctx, name, offset, n)
		if errors.Is(err, fs.ErrNotExist) {
			return finalError{b.damage(name, fs.ErrNotExist)}
		}
		if errors.Is(err, blob.ErrArchived) {
			return finalError{b.damage(name, blob.ErrArchived)}
		}
		if err != nil {
			return err
		}
		defer body.Close()
		return read(reader(func(p []byte) (int, error) {
			n, err := body.Read(p)
			progress()
			b.update(func() { b.status.Downloaded += int64(n) })
			return n, err
		}))
	})
}

// readAll returns the content of an object.
func (b *Bucket) readAll(ctx context.Context, name string) (data []byte, err error) {
	err = b.get(ctx, name, func() (int64, int64) { return 0, -1 }, func(body io.Reader) (err error) {
		data, err = io.ReadAll(body)
		return err
	})
	return data, err
}

// readRecord returns a record. If the object is not one, the error is a [snapshot.Damage].
func (b *Bucket) readRecord(ctx context.Context, v version) (*record, error) {
	data, err := b.readAll(ctx, v.String())
	if err != nil {
		return nil, err
	}
	r := &record{}
	switch err := r.decode(data, v); {
	case errors.Is(err, snapshot.ErrFormat):
		return nil, operator.Permanent(fmt.Errorf("read %s/%s: %w", b.url, v, err))
	case err != nil:
		return nil, b.damage(v.String(), err)
	}
	return r, nil
}

func (b *Bucket) damage(name string, err error) error {
	return snapshot.Damage{Path: b.url + "/" + name, Err: err}
}

func isDamage(err error) bool {
	_, ok := errors.AsType[snapshot.Damage](err)
	return ok
}
