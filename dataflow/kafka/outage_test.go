package kafka

import (
	"flag"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

var away = flag.Duration("away", 0, "for how long TestUnreachable and TestRotation leave the broker cut off")

// TestUnreachable cuts off the broker while a flow reads. The flow names the broker, waits, and
// continues when it is back.
func TestUnreachable(t *testing.T) {
	t.Parallel()
	c, broker := proxied(t)
	topic := topicOf(t, c, 2)
	client := producer(t, c)
	write(t, client, numbers(topic, 0, 1, 10))
	f := start(t, func(g *dataflow.Graph) dataflow.Stream[string] { return ReadFunc(g, "in", c.Topic(topic), valueOf) })
	f.want(t, numbers(topic, 0, 1, 10))

	broker.Stop()
	want := "broker " + c.Brokers[0] + ", which does not answer"
	for s := f.job.Stats(); len(s.Waits) == 0 || s.Waits[0].For != want; s = f.job.Stats() {
		if s.Attempt > 1 || t.Context().Err() != nil {
			t.Fatalf("attempt %d waits for %v, want %q", s.Attempt, s.Waits, want)
		}
		<-time.After(10 * time.Millisecond) // leaves the CPU to others
	}
	if err := texts(c, topic).Start(t.Context(), operator.Site{}); !operator.IsUnavailable(err) {
		t.Errorf("Start: got %v, want an error that the brokers are unreachable", err)
	}
	<-time.After(*away)
	t.Log(footprint())

	broker.Start()
	write(t, client, numbers(topic, 1, 11, 15))
	f.want(t, numbers(topic, 1, 11, 15))
	for len(f.job.Stats().Waits) > 0 && t.Context().Err() == nil {
		<-time.After(10 * time.Millisecond)
	}
	if s := f.job.Stats(); s.Attempt != 1 || s.Failure != "" {
		t.Errorf("the flow is at attempt %d after %q, want the first", s.Attempt, s.Failure)
	}
}

// poll waits until a condition about the broker is true.
func poll(ok func() bool) {
	for !ok() {
		<-time.After(20 * time.Millisecond) // leaves the CPU to others
	}
}

// TestBlocked reads up to an open transaction. The source names the transaction while it waits.
func TestBlocked(t *testing.T) {
	t.Parallel()
	c := brokers(t)
	topic := topicOf(t, c, 2)
	write(t, producer(t, c), numbers(topic, 0, 1, 3))
	writer := producer(t, c, kgo.TransactionalID(topic), kgo.TransactionTimeout(time.Minute))
	if err := writer.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	write(t, writer, numbers(topic, 0, 4, 5))
	write(t, writer, numbers(topic, 1, 1, 1))
	write(t, producer(t, c), numbers(topic, 0, 6, 6))

	shown := newConsole()
	s := texts(c, topic)
	if err := s.Start(t.Context(), shown.site()); err != nil {
		t.Fatal(err)
	}
	readers := openAll(t, s)
	read(t, readers[0], 3)
	what := shown.until(t, "transaction")
	if !strings.HasPrefix(what, "transaction "+topic+", which has been open since 20") {
		t.Errorf("the step waits for %q, want the transaction %s", what, topic)
	}
	shown.mu.Lock()
	lag := shown.gauges["lag"]
	shown.mu.Unlock()
	if n := lag(); n != 4 {
		t.Errorf("the lag is %v records, want 4", n)
	}

	if err := writer.EndTransaction(t.Context(), kgo.TryCommit); err != nil {
		t.Fatal(err)
	}
	if got := strings.Join(read(t, readers[0], 3), " "); got != "4 5 6" {
		t.Errorf("read %s after the transaction, want 4 5 6", got)
	}
	shown.until(t, "")
}
