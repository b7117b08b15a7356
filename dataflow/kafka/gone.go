package kafka

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// explain adds the missing records and a remedy to an error if the position is no longer in the
// topic.
func (f *feed) explain(ctx context.Context, err error) error {
	if lost, ok := errors.AsType[*kgo.ErrDataLoss](err); ok {
		return operator.Permanent(fmt.Errorf("read %v: the broker has lost records that the flow had read: it has "+
			"them up to %d, and the flow was at %d. Check the topic's replication. To begin again, %s",
			f.partition, lost.ResetTo, lost.ConsumedTo, remedy.Say(remedy.StartAnew)))
	}

	if _, ok := errors.AsType[*deletedError](err); ok {
		return err
	}
	if isCorrupt(err) {
		return fmt.Errorf("read %v at offset %d: %w", f.partition, f.position(), err)
	}
	if !errors.Is(err, kerr.OffsetOutOfRange) {
		return clusterError(fmt.Sprintf("read %v", f.partition), f.consumer.cluster, err)
	}

	ctx, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()

	starts, ends, why := listRanges(ctx, f.consumer.admin, f.partition.Topic)
	if why != nil {
		return clusterError(fmt.Sprintf("read %v: %v; find its first record", f.partition, err),
			f.consumer.cluster, why)
	}
	switch at, first, end := f.position(), starts[f.partition.key()], ends[f.partition.key()]; {
	case at < first:
		return &expiredError{f.partition, at, first}
	case at > end:
		return errBeyondEnd(f.partition, at, end)
	}
	return fmt.Errorf("read %v: %w", f.partition, err) // the partition has changed; a restart checks the position
}

func errBeyondEnd(p partition, at, end int64) error {
	return operator.Permanent(fmt.Errorf("read %v: the flow continues at offset %d, but the partition ends at %d. "+
		"The position is from another cluster, or the brokers have lost records. Check the brokers' addresses. "+
		"To begin again, %s", p, at, end, remedy.Say(remedy.StartAnew)))
}

// A deletedError is the error for a topic that no longer exists.
type deletedError struct {
	topic     string
	cluster   Cluster
	isMatched bool // by a pattern
}

// Error names the topic and the remedy.
func (e *deletedError) Error() string {
	advice := remedy.Say(remedy.StartAnew)
	if e.isMatched {
		advice = "use the " + remedy.Say(remedy.SkipExpired)
	}
	return fmt.Sprintf("topic %q does not exist any more at %s; to continue without its records, %s", e.topic,
		e.cluster.addresses(), advice)
}

// An expiredError is the error for a position before the first record of a partition.
type expiredError struct {
	partition partition
	at, first int64
}

// Error names the records and the remedy.
func (e *expiredError) Error() string {
	return e.cause() + ". To continue without them, use the " + remedy.Say(remedy.SkipExpired)
}

func (e *expiredError) cause() string {
	return fmt.Sprintf("read %v: the flow continues at offset %d, but the topic starts at %d. The records between "+
		"have expired (retention.ms, retention.bytes)", e.partition, e.at, e.first)
}

// countDeleted counts a partition whose topic was deleted, and the records that it is known to have had
// after the reader's position.
func (c *consumer) countDeleted(f *feed) {
	c.mu.Lock()
	unread := max(0, c.ends[f.partition.key()]-f.reached())
	c.mu.Unlock()
	c.site.LeaveOut("deleted_partitions", 1, deletedRemedy)
	c.site.LeaveOut("expired", unread, expiredRemedy)
	c.site.log().Warn("continues without a partition whose topic was deleted",
		"partition", f.partition.String(), "at", f.position())
}

// Remedies for records that are gone before they are read.
const (
	deletedRemedy = "delete topics only when they have been read; the log names the partitions"
	expiredRemedy = "keep records for longer (retention.ms, retention.bytes); the log names the lost offsets"
)
