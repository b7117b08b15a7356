package kafka

import (
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
)

// One partition is long, one is empty, and one ends with aborted records before an open transaction.
func TestPreload(t *testing.T) {
	t.Parallel()
	c := brokers(t)
	topic := topicOf(t, c, 3)
	client := producer(t, c)
	write(t, client, slices.Concat(numbers(topic, 0, 1, 20_000), numbers(topic, 2, 1, 3)))
	begin := func(id string, records []*kgo.Record) *kgo.Client {
		p := producer(t, c, kgo.TransactionalID(topic+id), kgo.TransactionTimeout(10*time.Minute))
		must(t, p.BeginTransaction())
		write(t, p, records)
		return p
	}
	aborted, open := begin("aborted", numbers(topic, 2, 4, 5)), begin("open", numbers(topic, 2, 6, 6))
	must(t, aborted.EndTransaction(t.Context(), kgo.TryAbort))

	var rows atomic.Int64
	f := start(t, func(g *dataflow.Graph) dataflow.Stream[string] {
		table := Read(g, "table", c.Topic(topic), dataflow.Preload[Record]())
		later := dataflow.FilterMap(table, "count", func(r Record) (string, bool) {
			return string(r.Value), rows.Add(1) > 20_003
		})
		first := dataflow.Map(dataflowtest.FromSlice(g, "in", []int{0}), "look", func(int) string {
			return fmt.Sprint(rows.Load(), " rows")
		})
		return dataflow.Union(first, "both", later)
	})
	f.want(t, []*kgo.Record{{Value: []byte("20003 rows")}})

	must(t, open.EndTransaction(t.Context(), kgo.TryCommit))
	f.want(t, numbers(topic, 2, 6, 6)) // the topic is read on
}
