package kafka

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
)

// TestSinkConformance runs the conformance kit with the sinks of flows.
func TestSinkConformance(t *testing.T) {
	c := brokers(t)
	place := func(opts ...WriteOption) func(t *testing.T) dataflowtest.Output[string] {
		return func(t *testing.T) dataflowtest.Output[string] {
			topic := topicOf(t, c, 1)
			user := member(t, c, "", topic)
			return dataflowtest.Output[string]{
				Sink: func() dataflow.Sink[string] {
					return dataflowtest.SinkOf(t, func(s dataflow.Stream[string]) {
						WriteFunc(s, "out", user.Topic(topic), func(v string, into *Record) error {
							into.Value = []byte(v)
							return nil
						}, opts...)
					})
				},
				Visible: func() ([]string, error) { return visible(t, c, topic) },
				Refused: []string{strings.Repeat("too long ", 1<<18)},
				Expire:  func() { abort(t, c, topic) },
			}
		}
	}
	record := func(i int) string { return fmt.Sprint("record ", i) }
	t.Run("exactly once", func(t *testing.T) { dataflowtest.TestSink(t, place(), record) })
	t.Run("healing", func(t *testing.T) { dataflowtest.TestSink(t, place(Heal(1<<20)), record) })
	t.Run("rewind", func(t *testing.T) { dataflowtest.TestRewind(t, place(), record) })
	t.Run("at least once", func(t *testing.T) { dataflowtest.TestSink(t, place(AtLeastOnce()), record) })
}

// abort aborts the open transactions of a topic, as the broker does after their timeout.
func abort(t *testing.T, c Cluster, topic string) {
	t.Helper()
	open, err := c.Transactions(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, x := range open {
		if !slices.Contains(x.Topics, topic) {
			continue
		}
		if err := c.EndTransaction(t.Context(), x, false); err != nil {
			t.Fatal(err)
		}
	}
}

// TestGrowingConformance runs the conformance kit with a source that waits for more records.
func TestGrowingConformance(t *testing.T) {
	c := brokers(t)
	place := func(t *testing.T) dataflowtest.Input[string] {
		topic := topicOf(t, c, 3)
		user := member(t, c, topic, "")
		return dataflowtest.Input[string]{
			Source: func() dataflow.Source[string] {
				return dataflowtest.SourceOf[string](t, func(g *dataflow.Graph) {
					ReadFunc(g, "in", user.Topic(topic), valueOf)
				})
			},
			Add: func(values []string) error {
				options, err := c.options()
				if err != nil {
					return err
				}
				producer, err := kgo.NewClient(options...)
				if err != nil {
					return err
				}
				defer producer.Close()
				var records []*kgo.Record
				for _, v := range values {
					records = append(records, &kgo.Record{Topic: topic, Key: []byte(v), Value: []byte(v)})
				}
				return producer.ProduceSync(t.Context(), records...).FirstErr()
			},
		}
	}
	dataflowtest.TestGrowing(t, place, func(i int) string { return fmt.Sprint("record ", i) })
}

func valueOf(r Record, to *string) error {
	*to = string(r.Value)
	return nil
}

// TestSourceConformance runs the conformance kit with the source of a flow, on a topic that was
// written in transactions. So the last offset of each partition is not a record.
func TestSourceConformance(t *testing.T) {
	c := brokers(t)
	topic := topicOf(t, c, 3)
	options, err := c.options()
	if err != nil {
		t.Fatal(err)
	}
	producer, err := kgo.NewClient(append(options, kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.TransactionalID(topic))...)
	if err != nil {
		t.Fatal(err)
	}
	defer producer.Close()
	want := make([][]string, 2)
	for range 4 {
		if err := producer.BeginTransaction(); err != nil {
			t.Fatal(err)
		}
		var records []*kgo.Record
		for p := range want {
			for range 300 - 200*p {
				value := fmt.Sprint(p, " ", len(want[p]))
				want[p] = append(want[p], value)
				records = append(records, &kgo.Record{Topic: topic, Partition: int32(p), Value: []byte(value)})
			}
		}
		if err := producer.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
			t.Fatal(err)
		}
		if err := producer.EndTransaction(t.Context(), kgo.TryCommit); err != nil {
			t.Fatal(err)
		}
	}
	user := member(t, c, topic, "")
	dataflowtest.TestSource(t, func() dataflow.Source[string] {
		return dataflowtest.SourceOf[string](t, func(g *dataflow.Graph) {
			ReadFunc(g, "in", user.Topic(topic), valueOf, UntilEnd[string]())
		})
	})
}
