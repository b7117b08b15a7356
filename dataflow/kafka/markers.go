package kafka

import (
	"context"
	"maps"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/flyball-stream/flyball/dataflow/remote"
)

// awaitMarkers waits until the transactions that are being committed or aborted now have ended in
// all their partitions. A coordinator confirms a commit before it writes these markers, so the
// records of a producer that has just finished may still be invisible.
func awaitMarkers(ctx context.Context, admin *kadm.Client) error {
	list := func() (kadm.ListedTransactions, error) {
		return admin.ListTransactions(ctx, nil, []string{"PrepareCommit", "PrepareAbort"})
	}
	pauses := remote.Backoff{First: 2 * time.Millisecond, Max: 100 * time.Millisecond}
	awaited, err := list()
	for err == nil && len(awaited) > 0 {
		if err := pauses.Pause(ctx); err != nil {
			return err
		}
		var ending kadm.ListedTransactions
		ending, err = list()
		maps.DeleteFunc(awaited, func(id string, _ kadm.ListedTransaction) bool { return ending[id].State == "" })
	}
	return err
}

// askForMarkers is awaitMarkers as an advisory request.
func askForMarkers(ctx context.Context, c Cluster) {
	_, _ = advise(ctx, c, func(ctx context.Context, client *kgo.Client) (struct{}, error) {
		return struct{}{}, awaitMarkers(ctx, kadm.NewClient(client))
	})
}

// markerTime is how long markers are assumed to take if brokers do not list their transaction.
const markerTime = time.Second

// committedEnds returns the end of the committed records of each partition. It includes all
// transactions whose commit was confirmed before the call, if the user may describe them or their
// markers take less than markerTime.
func committedEnds(ctx context.Context, c Cluster, admin *kadm.Client, topics []string) (offsets, error) {
	ends, err := offsetsOf(admin.ListEndOffsets(ctx, topics...))
	if err != nil {
		return nil, err
	}
	stable, err := offsetsOf(admin.ListCommittedOffsets(ctx, topics...))
	if err != nil || maps.Equal(stable, ends) {
		return stable, err
	}

	// A listing omits the transactions that the user may not describe, so even an answer does not end the wait.
	patience, cancel := context.WithTimeout(ctx, markerTime)
	defer cancel()
	askForMarkers(ctx, c)
	for pauses := (remote.Backoff{First: 10 * time.Millisecond, Max: 200 * time.Millisecond}); ; {
		stable, err = offsetsOf(admin.ListCommittedOffsets(ctx, topics...))
		maps.DeleteFunc(ends, func(p topicPartition, end int64) bool { return stable[p] >= end })
		if err != nil || len(ends) == 0 || pauses.Pause(patience) != nil {
			return stable, err
		}
	}
}
