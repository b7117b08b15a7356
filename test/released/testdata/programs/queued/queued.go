// Package queued has a flow from a queue to a queue, with a user's driver.
package queued

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/durable"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/queue"
)

type Params struct {
	Dir  string        `help:"the directory of the broker"`
	Pace time.Duration `help:"the time for one message"`
}

// The broker delivers the numbers below this one, and then all of them again under the same IDs.
const numbers = 500

// The IDs in a stored state must not expire.
const century = 100 * 365 * 24 * time.Hour

// Queued publishes the running sum of the numbers.
var Queued = dataflow.Define("queued", dataflow.ExactlyOnce, func(g *dataflow.Graph, p Params) {
	in := queue.ReadJSON(g, "in", broker(p), queue.Deduplicate[int64](century), queue.Window[int64](100))
	bodies := dataflow.Map(in, "bodies", func(m queue.Message[int64]) int64 { return m.Body })
	all := dataflow.KeyBy(bodies, "as-one", func(int64) string { return "all" })
	sums := dataflow.Fold(all, "sum", agg.Sum(func(n int64) int64 { return n }))
	out := dataflow.Map(sums.Updates(), "after", func(u dataflow.Update[string, int64]) int64 { return u.After })
	queue.WriteJSON(out, "out", broker(p), queue.ConsumersDeduplicate())
})

// A broker keeps the number of acknowledged messages in the file acknowledged, the name of its subscription in the
// file subscription, and each published message in a file in out that is named after its ID.
type broker Params

func (b broker) String() string                             { return "the broker in " + b.Dir }
func (b broker) Probe(context.Context, operator.Site) error { return nil }

// Subscribe refuses a second subscription, because a real broker would begin that with other messages.
func (b broker) Subscribe(_ context.Context, s queue.Subscription) (queue.Consumer, error) {
	name, err := b.read("subscription")
	if err != nil {
		return nil, err
	}
	if name != "" && name != s.Name {
		return nil, operator.Permanent(fmt.Errorf("the flow subscribes as %s instead of %s", s.Name, name))
	}
	acknowledged, err := b.read("acknowledged")
	if err != nil {
		return nil, err
	}
	next, _ := strconv.Atoi(acknowledged) // 0 without the file
	return &consumer{b, next}, b.write("subscription", s.Name)
}

func (b broker) read(name string) (string, error) {
	text, err := os.ReadFile(filepath.Join(b.Dir, name))
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	return string(text), err
}

func (b broker) write(name, text string) error {
	return durable.WriteFile(filepath.Join(b.Dir, name), []byte(text), 0o666)
}

type consumer struct {
	broker
	next int
}

func (c *consumer) Receive(ctx context.Context, _ int) ([]queue.Delivery, error) {
	var due <-chan time.Time
	if c.next < 2*numbers {
		due = time.After(c.Pace)
	}
	select {
	case <-due:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	text := strconv.Itoa(c.next % numbers)
	c.next++
	return []queue.Delivery{{ID: text, Body: []byte(text), Receipt: c.next}}, nil
}

func (c *consumer) Acknowledge(_ context.Context, receipts []any) error {
	return c.write("acknowledged", fmt.Sprint(receipts[len(receipts)-1]))
}

func (c *consumer) Terms() queue.Terms                     { return queue.Terms{} }
func (c *consumer) Extend(context.Context, []any) error    { return nil }
func (c *consumer) Backlog(context.Context) (int64, error) { return queue.UnknownBacklog, nil }

func (b broker) Connect(context.Context, operator.Site) (queue.Publisher, error) { return b, nil }
func (b broker) Close() error                                                    { return nil }

func (b broker) Publish(_ context.Context, messages []queue.Outgoing) error {
	for _, m := range messages {
		if err := os.WriteFile(filepath.Join(b.Dir, "out", m.ID), m.Body, 0o666); err != nil {
			return err
		}
	}
	return nil
}
