package outbox_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/outbox"
)

type record struct {
	Key, N int64
	Pad    int // bytes that follow in the encoding
}

func encode(dst []byte, r *record) ([]byte, error) {
	if r.N < 0 {
		return nil, errors.New("the number is negative")
	}
	text, err := json.Marshal(r)
	return append(append(dst, text...), strings.Repeat(" ", r.Pad)...), err
}

// A service stores each record once by its idempotency key.
type service struct {
	delay time.Duration                        // of each call
	after func(checkpoint uint64, n int) error // is called after n records of a call were stored

	mu      sync.Mutex
	back    chan struct{} // not nil while it is away
	seen    map[string]string
	records []record
	calls   []call
	repeats int
}

// A call describes a call of Send that has succeeded.
type call struct {
	checkpoint, previous uint64
	records              []int // by batch
	bytes                int
}

func (s *service) away() (back func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.back = make(chan struct{})
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		close(s.back)
		s.back = nil
	}
}

func (s *service) visible() ([]record, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.records), nil
}

func (s *service) sink(group string) dataflow.Sink[record] {
	return outbox.Sink(&client{service: s, group: group}, encode)
}

type client struct {
	*service
	group string
	site  operator.Site
}

func (c *client) CommitGroup() string { return c.group }

func (c *client) Start(_ context.Context, site operator.Site) error {
	c.site = site
	return nil
}

func (c *client) await(ctx context.Context) error {
	c.mu.Lock()
	back := c.back
	c.mu.Unlock()
	if back != nil {
		defer c.site.Wait("the service of the test")()
		select {
		case <-back:
		case <-ctx.Done():
		}
	}
	select {
	case <-time.After(c.delay):
	case <-ctx.Done():
	}
	return ctx.Err()
}

func (c *client) Send(ctx context.Context, checkpoint uint64, batches []outbox.Batch) error {
	if err := c.await(ctx); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	this := call{checkpoint: checkpoint, previous: batches[0].Previous, records: make([]int, len(batches))}
	for i, b := range batches {
		for _, p := range b.Pieces {
			records, err := p.Load(ctx)
			if err != nil {
				return err
			}
			for j, data := range records.All() {
				this.records[i]++
				this.bytes += len(data)
				if err := c.store(fmt.Sprint(p.ID, "/", j), data); err != nil {
					return operator.Permanent(err)
				}
				if c.after != nil {
					if err := c.after(checkpoint, this.records[i]); err != nil {
						return err
					}
				}
			}
		}
	}
	c.calls = append(c.calls, this)
	return nil
}

func (s *service) store(key string, data []byte) error {
	text := strings.TrimSpace(string(data))
	if before, ok := s.seen[key]; ok {
		s.repeats++
		if before != text {
			return fmt.Errorf("key %s was for %s, and is for %s now", key, before, text)
		}
		return nil
	}
	if s.seen == nil {
		s.seen = map[string]string{}
	}
	s.seen[key] = strings.Clone(text)
	s.records = append(s.records, record{})
	return json.Unmarshal([]byte(text), &s.records[len(s.records)-1])
}
