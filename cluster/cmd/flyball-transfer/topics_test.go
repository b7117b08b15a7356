package main

import (
	"fmt"
	"io"
	"net/netip"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/flyball-stream/flyball/dataflow/kafka"
)

// metadataKey identifies requests for metadata in the protocol of Kafka.
const metadataKey = 3

// lateBroker calls create when a client has had three answers about topics.
type lateBroker struct {
	answers atomic.Int32
	create  func()
}

func (b *lateBroker) OnBrokerE2E(_ kgo.BrokerMetadata, key int16, _ kgo.BrokerE2E) {
	if key == metadataKey && b.answers.Add(1) == 3 {
		b.create()
	}
}

func TestNewTopicIsAwaited(t *testing.T) {
	t.Parallel()
	cluster := kafka.Cluster{Brokers: strings.Split(os.Getenv("KAFKA_BROKERS"), ",")}
	connect := func(options ...kgo.Opt) *kadm.Client {
		client, err := cluster.Client(append(options, kgo.MetadataMinAge(10*time.Millisecond))...)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(client.Close)
		return kadm.NewClient(client)
	}
	name, other := t.Name()+time.Now().Format("-150405.000000"), connect()
	t.Cleanup(func() { deleteTopic(t, name) })
	late := &lateBroker{create: func() {
		if _, err := other.CreateTopic(t.Context(), 2, -1, nil, name); err != nil {
			t.Error(err)
		}
	}}

	if err := awaitTopic(t.Context(), connect(kgo.WithHooks(late)), name); err != nil {
		t.Fatal(err)
	}
	ends, err := connect().ListEndOffsets(t.Context(), name)
	if err != nil || ends.Error() != nil || len(ends[name]) != 2 {
		t.Errorf("got the offsets %v, %v; want those of two partitions", ends, err)
	}
}

// TestTopicsAreMadeElsewhere runs the command topics as a user who may not make any.
func TestTopicsAreMadeElsewhere(t *testing.T) {
	t.Setenv("PASSWORD", "bob")
	open := kafka.Cluster{Brokers: strings.Split(os.Getenv("KAFKA_BROKERS"), ",")}
	forUsers := fmt.Sprint("127.0.0.1:", netip.MustParseAddrPort(open.Brokers[0]).Port()+2) // see kafka.sh
	name := t.Name() + time.Now().Format("-150405.000000")
	console := makeTopics{Topics: Topics{open, name}, Partitions: 1, Replication: -1}
	user := console
	user.Kafka = kafka.Cluster{Brokers: []string{forUsers}, User: "bob", Password: "env:PASSWORD"}
	client, err := open.Client()
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	acl := kadm.NewACLs().Allow("User:bob").AllowHosts().Topics(name).
		ResourcePatternType(kadm.ACLPatternPrefixed).Operations(kadm.OpDescribe)
	if _, err := kadm.NewClient(client).CreateACLs(t.Context(), acl); err != nil {
		t.Fatal(err)
	}

	if err := user.run(t.Context(), io.Discard, nil); !strings.Contains(fmt.Sprint(err), "use its console") {
		t.Errorf("got %v, want an error with a remedy", err)
	}
	defer deleteTopic(t, console.files().Name)
	defer deleteTopic(t, console.status().Name)
	for _, m := range []makeTopics{console, user} {
		if err := m.run(t.Context(), io.Discard, nil); err != nil {
			t.Error(err)
		}
	}
}
