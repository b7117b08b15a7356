package remote

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/blob"
)

// probeTime limits the first request of a courier. A host that cannot reach the bucket delays a checkpoint by it.
const probeTime = 3 * time.Second

// A Courier moves segments between its host and the bucket, for a [Writer] on another host. It writes only the packs
// that the writer names, and deletes no object. Any goroutine may use it.
type Courier struct {
	Blobs blob.Store // nil if the host has no bucket
	URL   string
	Store *snapshot.Store
	Read  func(snapshot.Ref) ([]byte, error) // from the store or from a replica

	seen atomic.Value // name of the owner object that the bucket has shown since the last failure
}

// Handle carries out a [message.PutPack], [message.BeginDownload] or [message.GetRange].
func (c *Courier) Handle(ctx context.Context, request any) (answer any, err error) {
	switch m := request.(type) {
	case message.PutPack:
		read := func(_ context.Context, r snapshot.Ref) ([]byte, error) { return c.Read(r) }
		return c.visit(ctx, m.Owner, func(b *Bucket) error { return b.putPack(ctx, m, read) }), ctx.Err()
	case message.BeginDownload:
		return message.Done{}, c.begin(ctx, m)
	case message.GetRange:
		return c.get(ctx, m)
	}
	return nil, fmt.Errorf("%T is not a request to a courier", request)
}

// begin also frees the space of a download that was interrupted.
func (c *Courier) begin(ctx context.Context, m message.BeginDownload) error {
	if _, err := c.Store.Begin(ctx, m.Generation); err != nil {
		return err
	}
	for _, info := range c.Store.List() {
		if slices.Contains(m.Kept, info.ID) {
			continue
		}
		if err := c.Store.Delete(info.ID, true); err != nil {
			return err
		}
	}
	return c.Store.Retain(ctx, nil)
}

func (c *Courier) get(ctx context.Context, m message.GetRange) (answer message.Carried, err error) {
	if len(m.Data) == 0 {
		answer = c.visit(ctx, m.Owner, func(b *Bucket) (err error) {
			m.Data, err = b.readRange(ctx, m)
			return err
		})
	}
	if answer.Failure != "" {
		return answer, ctx.Err()
	}
	answer.Refs, err = c.Store.Stage(m.Generation, m.Refs, m.Data)
	return answer, err
}

// visit calls f with the bucket of an owner. That is not trusted, so its requests are not repeated for long.
func (c *Courier) visit(ctx context.Context, owner string, f func(*Bucket) error) (answer message.Carried) {
	b := New(c.Blobs, c.URL, slog.New(slog.DiscardHandler))
	err := c.probe(ctx, b, owner)
	if err == nil {
		err = f(b)
	}
	answer.Traffic = b.Status().Traffic
	if err != nil {
		c.seen.Store("")
		answer.Failure, answer.Traffic.Failed = err.Error(), max(1, answer.Traffic.Failed)
	}
	return answer
}

// probe checks that the bucket is the writer's. One URL may name another place on each host, such as a directory that
// is not shared, and a head would then list packs that its bucket lacks.
func (c *Courier) probe(ctx context.Context, b *Bucket, owner string) error {
	if c.Blobs == nil {
		return errors.New("its flow has no -copies-url")
	}
	if c.seen.Load() == owner {
		return nil
	}
	ctx, cancel := env.WithTimeout(ctx, probeTime)
	defer cancel()
	return b.try(ctx, func(ctx context.Context, _ func()) error {
		for o, err := range c.Blobs.List(ctx, ownersDir) {
			if err != nil {
				return fmt.Errorf("list %s in %s: %w", ownersDir, c.URL, err)
			}
			if o.Name == owner {
				c.seen.Store(owner)
				return nil
			}
		}
		return fmt.Errorf("on this host %s lacks %s, so it is not the store that the leader uses", c.URL, owner)
	}, func() {})
}
