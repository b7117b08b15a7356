package main

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/kafka"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/transfer"
)

// The senders of OpenMSIStream report nothing, so only the topic knows of the files that a receiver has not seen yet. A
// receiver with -openmsi therefore commits its positions to a consumer group, and status compares them with the topic.

// groupOf returns the consumer group of a receiver.
func groupOf(topic, place string) string {
	sum := sha256.Sum256([]byte(topic + "\x00" + place))
	return fmt.Sprintf("flyball-transfer-%x", sum[:8])
}

// commitLate is an option that wraps a source in a [lateSource].
func commitLate(r *dataflow.Reading[transfer.Chunk]) error {
	committer, ok := operator.As[operator.Committer](r.Step.Source.Source)
	if !ok {
		return errors.New("the source commits no positions")
	}
	r.Step.Source.Source = &lateSource{Source: r.Step.Source.Source, committer: committer}
	return nil
}

// A lateSource passes each call of Committed on with the next one. The sinks have then committed that checkpoint, so
// the consumer group is never ahead of the files and of the reports about them.
type lateSource struct {
	operator.Source
	committer operator.Committer

	mu         sync.Mutex
	checkpoint uint64
	positions  []operator.Committed
}

func (s *lateSource) Unwrap() any { return s.Source }

// Committed implements [operator.Committer].
func (s *lateSource) Committed(ctx context.Context, checkpoint uint64, positions []operator.Committed) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	checkpoint, s.checkpoint = s.checkpoint, checkpoint
	positions, s.positions = s.positions, positions
	if checkpoint == 0 {
		return nil
	}
	return s.committer.Committed(ctx, checkpoint, positions)
}

// countUnread returns the number of offsets that the consumer group of each receiver with -openmsi has not reached.
func countUnread(ctx context.Context, files kafka.Topic, ends []*summary) (map[string]int64, error) {
	client, err := files.Cluster.Client()
	if err != nil {
		return nil, err
	}
	defer client.Close()

	unread := map[string]int64{}
	for _, end := range ends {
		if end.Program != "down" || !end.scope.OpenMSI {
			continue
		}
		group := groupOf(files.Name, end.Place)
		if unread[end.Place], err = lagOf(ctx, kadm.NewClient(client), files.Name, group); err != nil {
			if errors.Is(err, kerr.TopicAuthorizationFailed) || errors.Is(err, kerr.GroupAuthorizationFailed) {
				err = fmt.Errorf("%w; status must be allowed to describe both", err)
			}
			return nil, fmt.Errorf("compare the topic %s with the consumer group %s of %q: %w", files.Name, group,
				end.Place, err)
		}
	}
	return unread, nil
}

func lagOf(ctx context.Context, admin *kadm.Client, topic, group string) (lag int64, err error) {
	reached, err := admin.FetchOffsets(ctx, group)
	if err = cmp.Or(err, reached.Error()); err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		return 0, err
	}
	starts, err := admin.ListStartOffsets(ctx, topic)
	if err = cmp.Or(err, starts.Error()); err != nil {
		return 0, err
	}
	ends, err := admin.ListEndOffsets(ctx, topic)
	ends.Each(func(end kadm.ListedOffset) {
		if at, ok := reached.Lookup(topic, end.Partition); ok && at.At >= 0 {
			lag += max(0, end.Offset-at.At)
		} else if start, ok := starts.Lookup(topic, end.Partition); ok {
			lag += end.Offset - start.Offset
		}
	})
	return lag, cmp.Or(err, ends.Error())
}
