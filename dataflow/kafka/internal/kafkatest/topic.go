// Package kafkatest creates topics for tests.
//
// The controller answers a request to create a topic or partitions before the brokers know of them. The functions of
// this package return only when any client can use them.
package kafkatest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/flyball-stream/flyball/dataflow/remote"
)

// Brokers returns the addresses in the variable KAFKA_BROKERS.
func Brokers(t testing.TB) []string {
	t.Helper()
	addresses := os.Getenv("KAFKA_BROKERS")
	if addresses == "" {
		t.Fatal("KAFKA_BROKERS is not set; `make servers` starts a broker and prints its address")
	}
	return strings.Split(addresses, ",")
}

// Name returns a name for a topic that no other test uses. Later names of a test sort after earlier ones.
func Name(t testing.TB) string {
	return fmt.Sprintf("%s-%d", strings.NewReplacer("/", "-", " ", "-").Replace(t.Name()), time.Now().UnixNano())
}

// Topic creates a topic with a new name, which it returns. See [Create].
func Topic(t testing.TB, brokers []string, partitions int32, settings ...string) string {
	t.Helper()
	name := Name(t)
	Create(t, brokers, name, partitions, settings...)
	return name
}

// Create creates a topic that is deleted when the test ends. It has the brokers' default number of replicas, and
// settings such as "cleanup.policy=compact".
func Create(t testing.TB, brokers []string, name string, partitions int32, settings ...string) {
	t.Helper()
	client := connect(t, brokers)
	defer client.Close()

	config := map[string]*string{}
	for _, s := range settings {
		key, value, _ := strings.Cut(s, "=")
		config[key] = &value
	}
	created, err := kadm.NewClient(client).CreateTopic(t.Context(), partitions, -1, config, name)
	if err != nil {
		t.Fatalf("create topic %s: %v %s", name, err, created.ErrMessage)
	}
	t.Cleanup(func() {
		client := connect(t, brokers)
		defer client.Close()
		_, _ = kadm.NewClient(client).DeleteTopic(context.Background(), name) // the test may have deleted it
	})
	await(t, client, topic{name, created.ID, int(partitions)})
}

// Grow adds partitions to a topic, so that it has the given number.
func Grow(t testing.TB, brokers []string, name string, partitions int) {
	t.Helper()
	client := connect(t, brokers)
	defer client.Close()

	grown, err := kadm.NewClient(client).UpdatePartitions(t.Context(), partitions, name)
	if err := errors.Join(err, grown.Error()); err != nil {
		t.Fatalf("add partitions to topic %s: %v", name, err)
	}
	await(t, client, topic{name: name, partitions: partitions})
}

// AwaitGroup waits until the coordinator of a consumer group answers. A new cluster has none before a client asks.
func AwaitGroup(t testing.TB, brokers []string, group string) {
	t.Helper()
	client := connect(t, brokers)
	defer client.Close()

	pauses := remote.Backoff{First: 5 * time.Millisecond, Max: 200 * time.Millisecond}
	_, err := kadm.NewClient(client).FetchOffsets(t.Context(), group)
	for kerr.IsRetriable(err) && pauses.Pause(t.Context()) == nil {
		_, err = kadm.NewClient(client).FetchOffsets(t.Context(), group)
	}
	if err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		t.Fatalf("wait for the coordinator of group %s: %v", group, err)
	}
}

func connect(t testing.TB, brokers []string) *kgo.Client {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers...))
	if err != nil {
		t.Fatal(err)
	}
	return client
}

// A topic is what the brokers should know.
type topic struct {
	name       string
	id         kadm.TopicID // zero for any
	partitions int
}

// await waits until each broker knows the topic, and the leader of each partition answers for its offsets.
func await(t testing.TB, client *kgo.Client, want topic) {
	t.Helper()
	brokers, err := kadm.NewClient(client).ListBrokers(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, b := range brokers {
		pauses := remote.Backoff{First: 5 * time.Millisecond, Max: 200 * time.Millisecond}
		err := want.check(t.Context(), client, b.NodeID)
		for kerr.IsRetriable(err) && pauses.Pause(t.Context()) == nil {
			err = want.check(t.Context(), client, b.NodeID)
		}
		if err != nil {
			t.Fatalf("wait for topic %s at broker %d: %v", want.name, b.NodeID, err)
		}
	}
}

// check asks a broker for the topic, and for the offsets of the partitions that it leads. It addresses the broker
// itself, because the client would answer from its cache.
func (want topic) check(ctx context.Context, client *kgo.Client, node int32) error {
	broker, describe := client.Broker(int(node)), kmsg.NewPtrMetadataRequest()
	describe.Topics = []kmsg.MetadataRequestTopic{{Topic: &want.name}}
	metadata, err := describe.RequestWith(ctx, broker)
	if err != nil {
		return err
	}
	got := metadata.Topics[0]
	if len(got.Partitions) < want.partitions || want.id != (kadm.TopicID{}) && want.id != got.TopicID {
		return kerr.UnknownTopicOrPartition
	}

	list := kmsg.NewPtrListOffsetsRequest()
	list.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: want.name}}
	for _, p := range got.Partitions {
		if p.Leader < 0 {
			return kerr.LeaderNotAvailable
		}
		if p.Leader == node {
			end := kmsg.NewListOffsetsRequestTopicPartition()
			end.Partition, end.Timestamp = p.Partition, -1
			list.Topics[0].Partitions = append(list.Topics[0].Partitions, end)
		}
	}
	offsets, err := list.RequestWith(ctx, broker)
	if err != nil {
		return err
	}
	for _, t := range offsets.Topics {
		for _, p := range t.Partitions {
			if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
				return err
			}
		}
	}
	return nil
}
