package kafka

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/kafka/internal/kafkatest"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// brokers returns the cluster that tests use. It is a real one, because a fake does not show when
// markers are written.
func brokers(t testing.TB) Cluster {
	t.Helper()
	return Cluster{Brokers: kafkatest.Brokers(t)}
}

// topicOf creates a topic for the test and returns its name.
func topicOf(t testing.TB, c Cluster, partitions int32, settings ...string) string {
	t.Helper()
	return kafkatest.Topic(t, c.Brokers, partitions, settings...)
}

// adminOf returns a client that ends with the test.
func adminOf(t testing.TB, c Cluster) *kadm.Client {
	t.Helper()
	admin, err := newAdmin(c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(admin.Close)
	return admin
}

// must ends the test if there is an error.
func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// wantPermanent checks that an error is permanent and contains the strings.
func wantPermanent(t *testing.T, err error, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if !operator.IsPermanent(err) || !strings.Contains(err.Error(), text) {
			t.Fatalf("got %v, want a permanent error with %q", err, text)
		}
	}
}

// visible reads the values of a topic as a consumer of committed records sees them, up to the last stable offset.
func visible(t *testing.T, c Cluster, topic string) (values []string, err error) {
	t.Helper()
	admin, err := newAdmin(c)
	if err != nil {
		return nil, err
	}
	defer admin.Close()
	if err := awaitMarkers(t.Context(), admin); err != nil {
		return nil, err
	}
	ends, err := offsetsOf(admin.ListCommittedOffsets(t.Context(), topic))
	if err != nil {
		return nil, err
	}
	from := map[int32]kgo.Offset{}
	left := map[int32]int64{}
	for p, end := range ends {
		if end > 0 {
			from[p.number], left[p.number] = kgo.NewOffset().AtStart(), end
		}
	}
	if len(from) == 0 {
		return nil, nil
	}
	options, err := c.options()
	if err != nil {
		return nil, err
	}
	client, err := kgo.NewClient(append(options, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: from}),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords())...)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	for len(left) > 0 {
		fetches := client.PollFetches(t.Context())
		if err := fetches.Err(); err != nil {
			return nil, err
		}
		fetches.EachRecord(func(r *kgo.Record) {
			end := ends[topicPartition{topic, r.Partition}]
			if !r.Attrs.IsControl() && r.Offset < end {
				values = append(values, string(r.Value))
			}
			if r.Offset+1 >= end {
				delete(left, r.Partition)
			}
		})
	}
	return values, nil
}

func TestSource(t *testing.T) {
	long.Only(t)
	c := brokers(t)
	topic := topicOf(t, c, 3)
	options, err := c.options()
	if err != nil {
		t.Fatal(err)
	}
	producer, err := kgo.NewClient(append(options, kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	if err != nil {
		t.Fatal(err)
	}
	defer producer.Close()
	var records []*kgo.Record
	for i := range 2000 {
		p := int32(0)
		if i%10 == 0 {
			p = 1
		}
		records = append(records, &kgo.Record{Topic: topic, Partition: p, Value: fmt.Append(nil, i)})
	}
	if err := producer.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
		t.Fatal(err)
	}

	dataflowtest.TestSource(t, func() dataflow.Source[string] {
		return &source[string]{
			reading: reading{cluster: c, topic: topic, bounded: true},
			decode: func(r Record, to *string) error {
				*to = string(r.Value)
				return nil
			},
		}
	})
}

// TestCopy copies a topic with a flow that is restarted from checkpoints.
func TestCopy(t *testing.T) {
	c := brokers(t)
	in, out := topicOf(t, c, 4), topicOf(t, c, 4)
	options, err := c.options()
	if err != nil {
		t.Fatal(err)
	}
	producer, err := kgo.NewClient(options...)
	if err != nil {
		t.Fatal(err)
	}
	defer producer.Close()
	var want []string
	var records []*kgo.Record
	for i := range 20000 {
		value := fmt.Sprint(i)
		want = append(want, value)
		records = append(records, &kgo.Record{Topic: in, Key: []byte(value), Value: []byte(value)})
	}
	if err := producer.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
		t.Fatal(err)
	}

	user := member(t, c, in, out)
	dataflowtest.Run(t, func(g *dataflow.Graph) {
		Write(Read(g, "in", user.Topic(in), UntilEnd[Record]()), "out", user.Topic(out))
	})
	got, err := visible(t, c, out)
	if err != nil {
		t.Fatal(err)
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("the copy has %d records, want %d", len(got), len(want))
	}
}
