package kafka

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
)

// TestLatency reads records whose producer has set odd timestamps. Each is a transaction, so half of the offsets are
// markers with the broker's time.
func TestLatency(t *testing.T) {
	t.Parallel()
	const n = 5
	old, ahead := time.Now().Add(-48*time.Hour), time.Now().Add(30*time.Minute)
	for name, c := range map[string]struct {
		kind            string
		stamp           time.Time
		opts            []dataflow.ReadOption[string]
		counted, future int64
		isOld           bool
	}{
		"create time":  {kind: "CreateTime", stamp: old, counted: n, isOld: true},
		"append time":  {kind: "LogAppendTime", stamp: old, counted: n},
		"clock ahead":  {kind: "CreateTime", stamp: ahead, counted: n, future: n},
		"no timestamp": {kind: "CreateTime", stamp: time.UnixMilli(noTimestamp)},
		"timestamp 0":  {kind: "CreateTime", stamp: time.UnixMilli(0)},
		"bounded":      {kind: "CreateTime", stamp: old, opts: []dataflow.ReadOption[string]{UntilEnd[string]()}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cluster, began := brokers(t), time.Now().Truncate(time.Millisecond)
			topic := topicOf(t, cluster, 1, "message.timestamp.type="+c.kind)
			client, records := producer(t, cluster, kgo.TransactionalID(topic)), numbers(topic, 0, 1, n)
			for _, r := range records {
				r.Timestamp = c.stamp
				must(t, client.BeginTransaction())
				write(t, client, []*kgo.Record{r})
				must(t, client.EndTransaction(t.Context(), kgo.TryCommit))
			}
			must(t, awaitMarkers(t.Context(), adminOf(t, cluster)))
			least := time.Since(old)
			if c.isOld {
				began = old.Truncate(time.Millisecond)
			}

			f := start(t, func(g *dataflow.Graph) dataflow.Stream[string] {
				values := ReadFunc(g, "in", cluster.Topic(topic), valueOf, c.opts...)
				dataflowtest.Collect(values, "sink")
				return values
			})
			f.want(t, records)
			var got stats.Latencies
			var future int64
			poll(func() bool {
				s := f.job.Stats()
				got, future = stats.Latencies{}, s.Counters[stats.CounterKey{Step: "in", Name: stats.FutureArrivals}]
				for _, h := range s.Latencies() {
					got = got.Plus(h)
				}
				return s.Total().Written == n && got.Records() >= c.counted && future >= c.future
			})
			if got.Records() != c.counted || future != c.future {
				t.Errorf("got %d records and %d from the future, want %d and %d",
					got.Records(), future, c.counted, c.future)
			}
			if mean := got.Seconds / n; mean > time.Since(began).Seconds() || c.isOld && mean < least.Seconds() {
				t.Errorf("the mean is %v s, and the records have arrived after %v", mean, began)
			}
		})
	}
}
