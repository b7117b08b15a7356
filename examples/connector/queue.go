package connector

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/queue"
)

// A Spool is a directory that serves as a [queue.Queue]. Each file is a message, which is deleted when it is
// acknowledged. Publishers write a hidden file, and then give it a name that no earlier message had.
type Spool string

// String names the directory.
func (s Spool) String() string { return "the spool " + string(s) }

// Probe checks that the directory can be listed.
func (s Spool) Probe(context.Context, operator.Site) error {
	_, err := os.ReadDir(string(s))
	return err
}

// Subscribe returns a consumer that begins with all files, whether or not an earlier one has read them.
func (s Spool) Subscribe(context.Context, queue.Subscription) (queue.Consumer, error) {
	return &consumer{dir: string(s), seen: map[string]bool{}}, nil
}

type consumer struct {
	dir string

	// Only Receive uses these.
	seen   map[string]bool // the names in the latest listing
	unread []string
}

func (c *consumer) Receive(ctx context.Context, limit int) (all []queue.Delivery, err error) {
	if len(c.unread) == 0 {
		return nil, c.list(ctx)
	}
	for ; len(c.unread) > 0 && len(all) < limit; c.unread = c.unread[1:] {
		name := c.unread[0]
		body, err := os.ReadFile(filepath.Join(c.dir, name))
		if err != nil {
			return nil, err
		}
		all = append(all, queue.Delivery{ID: name, Body: body, Receipt: name})
	}
	return all, nil
}

func (c *consumer) Acknowledge(_ context.Context, receipts []any) error {
	for _, name := range receipts {
		if err := os.Remove(filepath.Join(c.dir, name.(string))); err != nil {
			return err
		}
	}
	return nil
}

// list waits a moment, and finds the files that are new.
func (c *consumer) list(ctx context.Context) error {
	select {
	case <-time.After(20 * time.Millisecond):
	case <-ctx.Done():
		return ctx.Err()
	}
	entries, err := os.ReadDir(c.dir)
	if err != nil {
		return err
	}
	seen := make(map[string]bool, len(entries))
	for _, e := range entries {
		seen[e.Name()] = true
		if !c.seen[e.Name()] && e.Type().IsRegular() && !strings.HasPrefix(e.Name(), ".") {
			c.unread = append(c.unread, e.Name())
		}
	}
	c.seen = seen
	return nil
}

func (c *consumer) Backlog(context.Context) (int64, error) {
	_, err := os.Stat(c.dir)
	return queue.UnknownBacklog, err
}

// A spool has no leases, and no connection.

func (c *consumer) Terms() queue.Terms                  { return queue.Terms{} }
func (c *consumer) Extend(context.Context, []any) error { return nil }
func (c *consumer) Close() error                        { return nil }
