package kafka

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// resolveEnding finds out how a transaction has ended that the broker no longer commits. If its
// records are not visible, it writes them again, provided that the token contains them.
//
// Several processes may do so at the same time. Each first becomes the only producer with the
// transaction's ID, which aborts a transaction that another process has begun. Then it looks for a
// commit in the topic, and writes only if there is none.
func (s *sink[T]) resolveEnding(ctx context.Context, k token, running bool) error {
	client, err := s.client(ctx, kgo.TransactionalID(k.ID), kgo.TransactionTimeout(s.timeout),
		kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		return err
	}
	defer client.Close()

	producer, _, err := client.ProducerID(ctx)
	if err != nil {
		return clusterError("end transaction "+k.ID, s.cluster, err)
	}
	end, err := s.findEnding(ctx, k, producer)
	if err != nil {
		return err
	}

	switch {
	case end == endCommitted:
		return nil
	case end == endHealed:
		s.markHealed(k)
		return nil
	case running:
		// The writer has begun later transactions, which would overtake this one. A restart aborts them first.
		return fmt.Errorf("the broker aborted the transaction of checkpoint %d, which was open for longer than %v ("+
			remedy.Say("kafka.Timeout")+")", k.Checkpoint, s.timeout)
	case len(k.kept) == 0:
		return operator.Permanent(fmt.Errorf("%d records of checkpoint %d are lost: the broker aborted their "+
			"transaction, which was open for longer than %v ("+remedy.Say("kafka.Timeout")+
			") or ended by hand, and the checkpoint lacks them"+remedy.Say(" (kafka.Heal)")+
			". To go on without them, %s", k.Records, k.Checkpoint, s.timeout, remedy.Say(remedy.StartAnew)))
	}

	if err := writeAgain(ctx, client, k, producer); err != nil {
		return clusterError("write the records of checkpoint "+fmt.Sprint(k.Checkpoint)+" again", s.cluster, err)
	}
	s.markHealed(k)
	at := s.currentSite()
	at.log().Warn("The broker had aborted a transaction that was open for too long. Its records are written again.",
		"checkpoint", k.Checkpoint, "records", k.Records, "timeout", s.timeout)
	at.count("healed", k.Records)
	return nil
}

// markHealed remembers that a transaction was written again, so its records are after later ones in
// the topic. To keep the order of each key, later transactions of the same writer must be written
// again as well.
func (s *sink[T]) markHealed(k token) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.healed[k.writer()] = true
}

// hasHealed reports whether an earlier transaction of the writer was written again.
func (s *sink[T]) hasHealed(k token) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.healed[k.writer()]
}

// healedHeader is the name of a header with the ID of a healed transaction. If the broker has
// forgotten the producer of the transaction, one record gets the header, because the commit could
// not be recognized otherwise.
const healedHeader = "flyball-healed"

// writeAgain commits the kept records in a new transaction, each in its old partition.
func writeAgain(ctx context.Context, client *kgo.Client, k token, producer int64) error {
	if producer != k.Producer {
		i := slices.IndexFunc(k.kept, func(r *kgo.Record) bool {
			return r.Topic == k.Last.Topic && r.Partition == k.Last.Partition
		})
		if i < 0 {
			return errors.New("the token of a transaction is corrupt: its last record is missing")
		}

		mark := kgo.RecordHeader{Key: healedHeader, Value: []byte(k.ID)}
		k.kept[i].Headers = append(k.kept[i].Headers, mark)
	}

	if err := client.BeginTransaction(); err != nil {
		return err
	}
	promise := kgo.AbortingFirstErrPromise(client)
	for _, r := range k.kept {
		client.Produce(ctx, r, promise.Promise())
	}

	if err := promise.Err(); err != nil {
		return err
	}
	return client.EndTransaction(ctx, kgo.TryCommit)
}

// findEnding reads the partition of a transaction's last record from that record to the end, to
// find out how the transaction has ended. It also reads uncommitted records, because other
// transactions may be open.
func (s *sink[T]) findEnding(ctx context.Context, k token, producer int64) (ending, error) {
	from := map[string]map[int32]kgo.Offset{k.Last.Topic: {k.Last.Partition: kgo.NewOffset().At(k.Last.Offset)}}
	client, err := s.cluster.connect(
		kgo.WithHooks(s.currentOutage()),
		kgo.ConsumePartitions(from),
		kgo.KeepControlRecords(),
		kgo.ConsumeResetOffset(kgo.NoResetOffset()),
	)
	if err != nil {
		return endUnknown, err
	}
	defer client.Close()

	ends, err := offsetsOf(kadm.NewClient(client).ListEndOffsets(ctx, k.Last.Topic))
	if err != nil {
		return endUnknown, clusterError("look for a transaction in topic "+k.Last.Topic, s.cluster, err)
	}

	trail := endingFinder{token: k, producers: []int64{k.Producer, producer}}
	for at, over := k.Last.Offset, false; !over && at < ends[topicPartition{k.Last.Topic, k.Last.Partition}]; {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); errors.Is(err, kerr.OffsetOutOfRange) {
			break // the records have expired, or the topic was deleted
		} else if err != nil {
			return endUnknown, clusterError("look for a transaction in topic "+k.Last.Topic, s.cluster, err)
		}

		for _, r := range fetches.Records() {
			over = over || trail.add(r)
			at = r.Offset + 1
		}
	}

	if trail.end == endUnknown {
		return endUnknown, operator.Permanent(fmt.Errorf("cannot tell whether %d records of checkpoint %d were "+
			"committed: their transaction is over, and %s/%d no longer shows how it ended (offset %d). If they are "+
			"not in the topic, they are lost. To go on, %s",
			k.Records, k.Checkpoint, k.Last.Topic, k.Last.Partition, k.Last.Offset, remedy.Say(remedy.StartAnew)))
	}
	return trail.end, nil
}

// An ending is how a transaction has ended.
type ending int

const (
	endUnknown ending = iota
	endAborted
	endCommitted
	endHealed // aborted, and its records committed by another transaction
)

// An endingFinder finds the end of a transaction among the records after its last one in a
// partition. Its producer writes no other transaction until a later checkpoint has committed.
type endingFinder struct {
	token
	producers []int64 // a commit by one of them makes the records visible
	end       ending
}

// add handles the next record. It returns true if later records do not matter.
func (t *endingFinder) add(r *kgo.Record) (over bool) {
	if !r.Attrs.IsControl() {
		for _, h := range r.Headers {
			if h.Key == healedHeader && string(h.Value) == t.ID {
				t.producers = append(t.producers, r.ProducerID)
			}
		}
		return false
	}

	var end kmsg.ControlRecordKey
	if !slices.Contains(t.producers, r.ProducerID) || end.ReadFrom(r.Key) != nil {
		return false
	}
	switch {
	case end.Type == kmsg.ControlRecordKeyTypeAbort:
		t.end = endAborted
		return len(t.kept) == 0 // without kept records it cannot have been healed
	case end.Type != kmsg.ControlRecordKeyTypeCommit:
		return false
	case t.end == endUnknown && r.ProducerID == t.Producer:
		t.end = endCommitted
	default:
		t.end = endHealed
	}

	return true
}
