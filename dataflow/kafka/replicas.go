package kafka

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// A replicaWatch shows at a sink which topics lack leaders or in-sync replicas while records wait.
// Producers repeat such requests without an error, so the watch reads the metadata. They report to it
// as a hook.
type replicaWatch struct {
	outage  *outage
	batches atomic.Int64 // number of acknowledged batches

	mu        sync.Mutex
	producers []*kgo.Client
	topics    map[string]bool
}

func newReplicaWatch(o *outage) *replicaWatch {
	return &replicaWatch{outage: o, topics: map[string]bool{}}
}

// OnNewClient adds a producer.
func (w *replicaWatch) OnNewClient(c *kgo.Client) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.producers = append(w.producers, c)
}

// OnClientClosed removes a producer.
func (w *replicaWatch) OnClientClosed(c *kgo.Client) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.producers = slices.DeleteFunc(w.producers, func(p *kgo.Client) bool { return p == c })
}

// OnProduceBatchWritten counts an acknowledged batch.
func (w *replicaWatch) OnProduceBatchWritten(kgo.BrokerMetadata, string, int32, kgo.ProduceBatchMetrics) {
	w.batches.Add(1)
}

// addTopic adds a topic that the sink writes to.
func (w *replicaWatch) addTopic(topic string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.topics[topic] = true
}

// waitingTopics returns the topics of the sink if any record is unacknowledged.
func (w *replicaWatch) waitingTopics() []string {
	w.mu.Lock()
	producers, topics := slices.Clone(w.producers), slices.Sorted(maps.Keys(w.topics))
	w.mu.Unlock()
	if slices.ContainsFunc(producers, func(c *kgo.Client) bool { return c.BufferedProduceRecords() > 0 }) {
		return topics
	}
	return nil
}

// start watches until ctx ends, and then closes admin.
func (w *replicaWatch) start(ctx context.Context, admin *kadm.Client) {
	go func() {
		defer admin.Close()
		shown := waitSet{begin: w.outage.site.awaitReplicas}
		defer shown.report(nil)
		next := time.NewTicker(watchInterval)
		defer next.Stop()

		for waitedAt := int64(-1); ; { // the number of batches at the last look, if records were waiting
			select {
			case <-next.C:
			case <-ctx.Done():
				return
			}
			w.outage.checkMembers(ctx, admin)
			topics, batches := w.waitingTopics(), w.batches.Load()
			shown.report(describeShortages(ctx, admin, topics, batches == waitedAt))
			waitedAt = batches
			if len(topics) == 0 {
				waitedAt = -1
			}
		}
	}()
}

// describeShortages describes the topics that cannot take records. IsStalled says that no record has
// been acknowledged for a while.
func describeShortages(ctx context.Context, admin *kadm.Client, topics []string, isStalled bool) (all []string) {
	if len(topics) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()

	details, _ := admin.ListTopics(ctx, topics...) // without an answer, the outage reports the brokers
	for _, t := range details.Sorted() {
		required := 0
		if isStalled || isUnderReplicated(t) {
			// The setting may have changed since the start. Without it, only leaders are checked.
			configs, _ := admin.DescribeTopicConfigs(ctx, t.Topic)
			for _, c := range configs {
				required = parseLimits(c.Configs).minInSync
			}
		}
		if what := describeShortage(t, required, isStalled); what != "" {
			all = append(all, what)
		}
	}
	return all
}

func isUnderReplicated(t kadm.TopicDetail) bool {
	for _, p := range t.Partitions {
		if len(p.ISR) < len(p.Replicas) {
			return true
		}
	}
	return false
}

// describeShortage describes the first partition that cannot take records, or returns "". Only older
// brokers insist on more in-sync replicas than a partition has replicas, so that counts only in a
// stall.
func describeShortage(t kadm.TopicDetail, required int, isStalled bool) string {
	for _, p := range t.Partitions.Sorted() {
		switch {
		case p.Leader < 0:
			return fmt.Sprintf("partition %s/%d, which has no leader", t.Topic, p.Partition)
		case len(p.ISR) < required && (isStalled || len(p.ISR) < len(p.Replicas)):
			return fmt.Sprintf("partition %s/%d, which has %d of %d required replicas in sync (NOT_ENOUGH_REPLICAS)",
				t.Topic, p.Partition, len(p.ISR), required)
		}
	}
	return ""
}
