package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/flyball-stream/flyball/dataflow/kafka"
	"github.com/flyball-stream/flyball/dataflow/remote"
)

// defaultTopic is the default of the flag -topic.
const defaultTopic = "files"

// Topics defines the flags that all parts share.
type Topics struct {
	Kafka kafka.Cluster
	Topic string `default:"files" help:"topic of the files; what is known of them is in TOPIC-status"`
}

func (t Topics) files() kafka.Topic  { return t.Kafka.Topic(t.Topic) }
func (t Topics) status() kafka.Topic { return t.Kafka.Topic(t.Topic + "-status") }

// statusPartitions is the number of partitions of the status topic; see sideOf.
const statusPartitions = 32

// makeTopics is the command topics.
type makeTopics struct {
	Topics
	Partitions  int32 `default:"4" want:"more than 0" help:"number of partitions, which limits the parallelism"`
	Replication int16 `default:"-1" help:"number of brokers with a copy; -1 is the default of the brokers"`
}

// run makes the topics that do not exist, and returns when they can be used.
func (m *makeTopics) run(ctx context.Context, out io.Writer, _ []string) error {
	client, err := m.Kafka.Client(kgo.MetadataMinAge(100 * time.Millisecond))
	if err != nil {
		return err
	}
	defer client.Close()

	admin, compact := kadm.NewClient(client), "compact"
	for _, t := range []struct {
		name       string
		partitions int32
		configs    map[string]*string
	}{
		{m.files().Name, m.Partitions, nil},
		{m.status().Name, statusPartitions, map[string]*string{"cleanup.policy": &compact}},
	} {
		_, err := admin.CreateTopic(ctx, t.partitions, m.Replication, t.configs, t.name)
		isMade := err == nil
		if isMade {
			err = awaitTopic(ctx, admin, t.name)
		}
		switch {
		case err == nil:
			fmt.Fprintf(out, "made the topic %s\n", t.name)
		case errors.Is(err, kerr.TopicAlreadyExists), !isMade && exists(ctx, admin, t.name):
			fmt.Fprintf(out, "the topic %s exists\n", t.name)
		case !isMade && !isMistake(err):
			return fmt.Errorf("make the topic %s: %w; if the service lets no client make topics, use its "+
				"console, and give %s %d partitions and cleanup.policy=compact",
				t.name, err, m.status().Name, statusPartitions)
		default:
			return fmt.Errorf("make the topic %s: %w", t.name, err)
		}
	}
	return nil
}

// exists reports whether the brokers know a topic. Services that let no client make topics refuse the request
// before they look.
func exists(ctx context.Context, admin *kadm.Client, name string) bool {
	topics, err := admin.ListTopics(ctx, name)
	return err == nil && topics.Has(name) && topics[name].Err == nil
}

// newTopicTime limits the wait for a topic that was just made.
const newTopicTime = 2 * time.Minute

// awaitTopic waits until the leader of each partition of a new topic answers. The controller confirms a topic before
// the brokers know it, and a busy broker may deny it for many seconds.
func awaitTopic(ctx context.Context, admin *kadm.Client, name string) error {
	patience, cancel := context.WithTimeout(ctx, newTopicTime)
	defer cancel()

	pauses := remote.Backoff{First: 20 * time.Millisecond, Max: 250 * time.Millisecond}
	for {
		ends, err := admin.ListEndOffsets(ctx, name)
		if err = cmp.Or(err, ends.Error()); !kerr.IsRetriable(err) {
			return nil // the topic is ready, or this user may create it but not describe it
		}
		if pauses.Pause(patience) != nil {
			return fmt.Errorf("it was created, but its brokers do not serve it; see their logs: %w", err)
		}
	}
}

// readAll calls a function for each record of a topic up to its present end.
func readAll(ctx context.Context, from kafka.Topic, each func(*kgo.Record) error) error {
	client, err := from.Cluster.Client(
		kgo.ConsumeTopics(from.Name), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords(),
	)
	if err != nil {
		return err
	}
	defer client.Close()

	ends, err := kadm.NewClient(client).ListCommittedOffsets(ctx, from.Name)
	if err == nil {
		err = ends.Error()
	}
	if errors.Is(err, kerr.UnknownTopicOrPartition) {
		return fmt.Errorf("the topic %s does not exist; make it with the command topics", from.Name)
	} else if err != nil {
		return fmt.Errorf("read the topic %s: %w", from.Name, err)
	}
	left := map[int32]int64{}
	ends.Each(func(o kadm.ListedOffset) {
		if o.Offset > 0 {
			left[o.Partition] = o.Offset
		}
	})

	for len(left) > 0 {
		fetches := client.PollFetches(ctx)
		if err := errors.Join(ctx.Err(), fetches.Err()); err != nil {
			return fmt.Errorf("read the topic %s: %w", from.Name, err)
		}
		for r := range fetches.RecordsAll() {
			if !r.Attrs.IsControl() {
				if err := each(r); err != nil {
					return fmt.Errorf("offset %d of partition %d of %s: %w", r.Offset, r.Partition, from.Name, err)
				}
			}
			if r.Offset+1 >= left[r.Partition] {
				delete(left, r.Partition)
			}
		}
	}
	return nil
}

// isMistake reports whether the brokers have refused a topic for its name or its settings, and would make another.
func isMistake(err error) bool {
	return errors.Is(err, kerr.InvalidTopicException) || errors.Is(err, kerr.InvalidPartitions) ||
		errors.Is(err, kerr.InvalidReplicationFactor)
}
