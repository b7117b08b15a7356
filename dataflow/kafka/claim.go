package kafka

import (
	"context"
	"fmt"
	"maps"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// Claim returns an error if the flow goes back to an earlier checkpoint, and the topic may have the
// records of later ones, which the flow would write again. The ledger or the topic itself can show that
// it has none.
func (s *sink[T]) Claim(ctx context.Context, r operator.Recovery) error {
	s.warnOfEarlierRecords(ctx, r, s.currentSite())
	return s.claim(ctx, r, s.currentLedger(), s.currentSite())
}

func (w *writing) claim(ctx context.Context, r operator.Recovery, notes *ledger, at site) error {
	if w.atLeastOnce || r.Rewound() == 0 || notes.isUntouched(w.topic) {
		return nil
	}
	if r.Consent.Repeats || r.Restored != 0 && w.cluster.RepeatFrom == r.Restored {
		at.log().Warn("writes the records after an earlier checkpoint again; consumers see them twice",
			"checkpoint", r.Restored)
		return nil
	}

	where, other := "the topics of the step", ""
	if w.topic != "" {
		if empty, err := isEmpty(ctx, w.cluster, w.topic); empty || err != nil {
			return err
		}
		where, other = fmt.Sprintf("topic %q", w.topic), "write to a new topic"
	}
	return r.Consent.Require(operator.Consent{Repeats: true}, r.Restored,
		fmt.Sprintf("%s may have the records after checkpoint %d, which the flow would write again", where, r.Restored),
		other)
}

// isEmpty reports whether a topic has no records but those of aborted and open transactions, such as
// an attempt leaves that fails before its first checkpoint.
func isEmpty(ctx context.Context, c Cluster, topic string) (bool, error) {
	client, err := c.connect(kgo.ConsumeTopics(topic), kgo.KeepControlRecords(), kgo.FetchMaxBytes(1<<20))
	if err != nil {
		return false, err
	}
	defer client.Close()

	admin := kadm.NewClient(client)
	if _, err := describeTopic(ctx, admin, c, topic); err != nil {
		return false, err
	}
	ctx, cancel := context.WithTimeout(ctx, failoverTime)
	defer cancel()

	starts, ends, err := listRanges(ctx, admin, topic)
	maps.DeleteFunc(ends, func(p topicPartition, end int64) bool { return starts[p] >= end })
	for err == nil && len(ends) > 0 {
		fetches := client.PollFetches(ctx)
		for r := range fetches.RecordsAll() {
			if isCommitted(r) {
				return false, nil
			}
			if p := (topicPartition{topic, r.Partition}); r.Offset+1 >= ends[p] {
				delete(ends, p)
			}
		}
		err = fetches.Err()
	}
	if err != nil {
		return false, clusterError("look for records in topic "+topic, c, err)
	}
	return true, nil
}

// isCommitted reports whether a record is outside a transaction, or marks the commit of one.
func isCommitted(r *kgo.Record) bool {
	if !r.Attrs.IsControl() {
		return !r.Attrs.IsTransactional()
	}
	var end kmsg.ControlRecordKey
	return end.ReadFrom(r.Key) != nil || end.Type != kmsg.ControlRecordKeyTypeAbort
}
