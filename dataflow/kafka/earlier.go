package kafka

import (
	"context"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// warnOfEarlierRecords warns if a new state begins to write exactly once to a topic that has records. Records do not
// name their producer, so nothing else shows that a job has lost its state or runs twice.
func (w *writing) warnOfEarlierRecords(ctx context.Context, r operator.Recovery, at site) {
	isFirstAttempt := r.Restored == 0 && (r.Generation == 1 || r.Generation == 1<<attemptBits+1)
	if w.atLeastOnce || w.topic == "" || !isFirstAttempt {
		return
	}
	hasRecords, err := advise(ctx, w.cluster, func(ctx context.Context, client *kgo.Client) (bool, error) {
		starts, ends, err := listRanges(ctx, kadm.NewClient(client), w.topic)
		for p, end := range ends {
			if end > starts[p] {
				return true, err
			}
		}
		return false, err
	})
	switch {
	case err != nil:
		at.log().Info("could not look for earlier records in the topic", "topic", w.topic, "err", err)
	case hasRecords:
		at.log().Warn("the state is new, but the topic has records; if this job has written them with another state, "+
			"consumers get them twice. To go on where that left off, stop this one and start with the other state",
			"topic", w.topic)
	}
}
