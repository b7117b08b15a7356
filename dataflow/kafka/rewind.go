package kafka

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// CheckRewind returns an error if a new start would begin behind the first one, unless only compaction has removed the
// records in between.
func (r *reading) CheckRewind(ctx context.Context, positions []operator.Committed) error {
	admin, err := newAdmin(r.cluster)
	if err != nil {
		return err
	}
	defer admin.Close()
	present, err := r.discover(ctx, admin, nil)
	if err != nil {
		return err
	}

	known := catalogOf(positions)
	for _, key := range slices.SortedFunc(maps.Keys(known), topicPartition.compare) {
		before := known[key]
		switch now, exists := present[key]; {
		case !exists || before.ID != "" && now.ID != "" && now.ID != before.ID:
			return fmt.Errorf("topic %q has been deleted since the flow read it", key.topic)
		case now.Start <= before.Start:
		case r.start.kind == latest || r.start.kind == committed || !onlyCompacts(ctx, r.cluster, key.topic):
			return fmt.Errorf("the flow has read %v from offset %d, and would now begin at %d",
				key, before.Start, now.Start)
		}
	}
	if r.fixedPartitions && len(known) > 0 && len(present) > len(known) {
		return fmt.Errorf("topic %q has got more partitions, so the records of a key are in no order", r.topic)
	}
	return nil
}

// onlyCompacts reports whether a topic is known to keep the latest record of each key.
func onlyCompacts(ctx context.Context, cluster Cluster, topic string) bool {
	configs, _ := askTopicConfig(ctx, cluster, topic)
	return slices.ContainsFunc(configs, func(c kadm.Config) bool {
		return c.Key == "cleanup.policy" && c.MaybeValue() == "compact"
	})
}
