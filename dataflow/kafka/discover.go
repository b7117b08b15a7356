package kafka

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// A catalog has the partitions that a source knows, from earlier listings or from the checkpoint from
// which the flow resumes. It is nil before the first listing. Partitions that it lacks are new.
type catalog map[topicPartition]partition

// splits returns the partitions in the order of their topics and numbers.
func (c catalog) splits() []operator.Split {
	splits := make([]operator.Split, 0, len(c))
	for _, key := range slices.SortedFunc(maps.Keys(c), topicPartition.compare) {
		splits = append(splits, c[key].split())
	}
	return splits
}

// describe returns the topics of the source.
func (r *reading) describe(ctx context.Context, admin *kadm.Client) (kadm.TopicDetails, error) {
	selected, err := selectionOf(r.topic)
	if err != nil {
		return nil, operator.Permanent(err)
	}
	return selected.describe(ctx, admin, r.cluster)
}

// discover returns a catalog with the known partitions and the new ones, with their starts and, for a
// bounded source, their ends.
func (r *reading) discover(ctx context.Context, admin *kadm.Client, known catalog) (catalog, error) {
	topics, err := r.describe(ctx, admin)
	if err != nil {
		return nil, err
	}
	grown, err := r.findGrown(topics, known)
	if err != nil {
		return nil, err
	}
	all := catalog{}
	maps.Copy(all, known)
	if len(grown) == 0 {
		return all, nil
	}

	starts, ends, err := r.startsAndEnds(ctx, admin, grown, known == nil)
	if err != nil {
		return nil, clusterError("list the positions of topic "+strings.Join(grown, ","), r.cluster, err)
	}
	for key, start := range starts {
		topic := topics[key.topic]
		_, isDescribed := topic.Partitions[key.number]
		if _, isKnown := known[key]; isKnown || !isDescribed {
			continue
		}
		p := partition{Topic: key.topic, ID: idOf(topic), Number: key.number, Start: start, End: -1}
		if r.bounded {
			p.End = ends[key]
		}
		all[key] = p
	}
	return all, nil
}

// findGrown returns the topics that have new partitions. It returns an error if the source cannot go on
// with the topics.
func (r *reading) findGrown(topics kadm.TopicDetails, known catalog) (grown []string, err error) {
	if known == nil && len(topics) == 0 && (r.bounded || r.start.kind == latest || r.start.kind == committed) {
		return nil, operator.Permanent(fmt.Errorf("no topic at %s matches %s, so the source has no positions to "+
			"begin or end at; create one, or correct the pattern", r.cluster.addresses(), r.topic))
	}
	for _, t := range topics.Sorted() {
		hasNew := false
		for number := range t.Partitions {
			p, ok := known[topicPartition{t.Topic, number}]
			hasNew = hasNew || !ok
			if id := idOf(t); ok && id != "" && p.ID != "" && id != p.ID {
				return nil, operator.Permanent(fmt.Errorf("topic %q was deleted and created again since the flow "+
					"began to read it; to read the new one from its start, %s", t.Topic, remedy.Say(remedy.StartAnew)))
			}
		}
		if hasNew {
			grown = append(grown, t.Topic)
		}
	}

	if len(grown) > 0 && known != nil && r.fixedPartitions {
		return nil, operator.Permanent(fmt.Errorf("topic %q has got more partitions, so records of a key may be in "+
			"two of them and in no order; write its records to a new topic, and read that as a table", grown[0]))
	}
	return grown, nil
}

// startsAndEnds returns the offsets at which partitions start and, for a bounded source, end. It
// repeats the requests while partitions that are new, or change their leader, have no offsets.
func (r *reading) startsAndEnds(
	ctx context.Context, admin *kadm.Client, topics []string, isFirst bool,
) (starts, ends offsets, err error) {
	ctx, cancel := context.WithTimeout(ctx, failoverTime)
	defer cancel()

	start := r.start
	if !isFirst {
		start = Earliest() // for partitions that were added later
	}
	err = repeat(ctx, isPassing, func() (err error) {
		if starts, err = r.startOffsets(ctx, admin, topics, start); err == nil && r.bounded {
			ends, err = r.endOffsets(ctx, admin, topics)
		}
		return err
	})
	return starts, ends, err
}

// startOffsets returns the offset of a start in each partition.
func (r *reading) startOffsets(ctx context.Context, admin *kadm.Client, topics []string, s Start) (offsets, error) {
	switch s.kind {
	case latest:
		return r.endOffsets(ctx, admin, topics)
	case since:
		return offsetsOf(admin.ListOffsetsAfterMilli(ctx, s.at.UnixMilli(), topics...))
	case committed:
		return groupOffsets(ctx, admin, topics, s.group)
	}
	return offsetsOf(admin.ListStartOffsets(ctx, topics...))
}

// groupOffsets returns the positions of a consumer group, and the first offsets of partitions in which
// it has none.
func groupOffsets(ctx context.Context, admin *kadm.Client, topics []string, group string) (offsets, error) {
	held, err := admin.FetchOffsetsForTopics(ctx, group, topics...)
	if err == nil {
		err = held.Error()
	}
	if err != nil {
		return nil, fmt.Errorf("positions of consumer group %s: %w", group, err)
	}
	starts, err := offsetsOf(admin.ListStartOffsets(ctx, topics...))
	if err != nil {
		return nil, err
	}
	ends, err := offsetsOf(admin.ListEndOffsets(ctx, topics...))
	if err != nil {
		return nil, err
	}

	known := false
	for _, o := range held.Sorted() {
		p := topicPartition{o.Topic, o.Partition}
		if o.At > ends[p] {
			return nil, operator.Permanent(fmt.Errorf("consumer group %q is at offset %d of %v, which ends at %d, "+
				"so its positions are those of another cluster or an earlier topic; reset them, or begin with "+
				remedy.Say("kafka.Earliest or kafka.Since"), group, o.At, p, ends[p]))
		}
		if o.At >= 0 {
			starts[p], known = o.At, true
		}
	}
	if !known {
		return nil, operator.Permanent(fmt.Errorf("consumer group %q has no position in topic %q; correct its name, "+
			"or begin at the start with "+remedy.Say("kafka.Earliest"), group, strings.Join(topics, ",")))
	}
	return starts, nil
}

// endOffsets returns the current end of each partition, or of its committed records if the source
// reads only these.
func (r *reading) endOffsets(ctx context.Context, admin *kadm.Client, topics []string) (offsets, error) {
	if r.uncommitted {
		return offsetsOf(admin.ListEndOffsets(ctx, topics...))
	}
	return committedEnds(ctx, r.cluster, admin, topics)
}
