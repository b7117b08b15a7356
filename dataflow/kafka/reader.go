package kafka

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A reader decodes the records of a partition, which it gets from a feed.
type reader[T any] struct {
	source    *source[T]
	partition partition
	at        position
	feed      *feed
	decode    func(Record, *T) error
	current   *kgo.Record // for the origin of a dead letter; nil before the first
}

// Read decodes the available records, and waits for at least one.
func (r *reader[T]) Read(ctx context.Context, in *operator.Intake[T]) error {
	if r.isAtEnd() {
		return io.EOF
	}
	if ok, err := r.feed.catchUp(ctx, in); ok || err != nil {
		return err
	}
	if in.Polling() {
		r.feed.consumer.requestPolls()
		defer r.feed.reportEnd(in.ReachEnd)
	}
	records := r.feed.peek(in.Room())
	for len(records) == 0 {
		if err := in.Wait(func() error { return r.feed.wait(ctx) }); err != nil {
			return r.handle(err)
		}
		records = r.feed.peek(in.Room())
	}

	taken, removals := 0, int64(0)
	var none T
	for _, record := range records {
		if r.partition.endsBy(record.Offset) {
			r.at.offset = r.partition.End // the offsets before it have no records
		}
		if in.Full() || r.isAtEnd() {
			break
		}
		taken++
		r.at = position{record.Offset + 1, record.LeaderEpoch}
		if record.Attrs.IsControl() {
			continue // the end of a transaction has an offset, but no content
		}

		r.current = record
		to, from := &in.Slots(1)[0], fromClient(record)
		*to = none
		switch err := r.decode(from, to); {
		case err == nil:
			in.TakeAt(eventTime(from.Time))
		case concernsRecord(ctx, err) && isRemoval(from, err, r.source.fixedPartitions):
			removals++
		case concernsRecord(ctx, err):
			in.Refuse(err)
		default:
			return hideEOF(fmt.Errorf("decode %v at offset %d: %w", r.partition, record.Offset, err))
		}
	}

	if removals > 0 {
		r.feed.consumer.site.count("removals", removals)
	}
	if in.Len() > 0 && r.source.Grows() {
		in.Arrived(drawTimestamp(records[:taken]))
	}
	r.feed.removeRead(taken)
	in.Trim()
	if r.isAtEnd() {
		return io.EOF
	}
	return nil
}

// isRemoval reports whether a record that could not be decoded is a notice of removal to skip. A table must not skip a
// tombstone whose key it cannot read, because the row would stay.
func isRemoval(r Record, err error, isTable bool) bool {
	return errors.Is(err, ErrTombstone) || r.Value == nil && (r.Key == nil || !isTable)
}

// drawTimestamp returns the timestamp of a random record with content, of which there must be one.
func drawTimestamp(records []*kgo.Record) time.Time {
	for {
		if r := records[rand.IntN(len(records))]; !r.Attrs.IsControl() {
			return r.Timestamp
		}
	}
}

// eventTime converts the timestamp of a record, which may have none.
func eventTime(t time.Time) operator.Timestamp {
	if t.IsZero() {
		return operator.MinTimestamp
	}
	return operator.TimestampOf(t)
}

// handle returns the result of Read if the feed has an error instead of records.
func (r *reader[T]) handle(err error) error {
	if errors.Is(err, errAtEnd) {
		r.at.offset = r.partition.End
		return io.EOF
	}
	if errors.Is(err, errCaughtUp) || errors.Is(err, errReachedEnd) {
		return nil // the next read says the former, and this one the latter
	}
	if gone, ok := errors.AsType[*expiredError](err); ok {
		return r.skipExpired(gone)
	}
	if gone, ok := errors.AsType[*deletedError](err); ok {
		if !r.source.skipsDeleted() {
			return operator.Permanent(gone)
		}
		r.feed.consumer.countDeleted(r.feed)
		return io.EOF
	}
	return hideEOF(r.feed.consumer.outage.markLogin(err))
}

// skipExpired continues after records that have expired, if the option [SkipExpired] is set, or if they precede the
// first record of a return with consent. The offset moves without a record.
func (r *reader[T]) skipExpired(e *expiredError) error {
	if !r.source.skipExpired && !(r.feed.consumer.site.Consent.Gaps && r.current == nil) {
		return operator.Permanent(e)
	}
	to := e.first
	if r.partition.endsBy(to) {
		to = r.partition.End
	}
	c := r.feed.consumer
	c.remove(r.feed)
	r.at = position{to, -1}
	r.feed = c.open(r.partition, r.at)
	c.site.LeaveOut("expired", to-e.at, expiredRemedy)
	c.site.log().Warn("skipped records that have expired", "partition", e.partition.String(), "from", e.at, "to", to)
	return nil
}

// isAtEnd reports whether a bounded source has read the partition.
func (r *reader[T]) isAtEnd() bool { return r.partition.endsBy(r.at.offset) }

// Offset returns the position after the last record.
func (r *reader[T]) Offset() []byte { return r.at.encode() }

// Origin returns the place of the current record.
func (r *reader[T]) Origin() operator.Origin {
	return operator.Origin{Place: r.partition.String(), Offset: r.current.Offset, Raw: r.current.Value}
}

// Close stops fetching the partition.
func (r *reader[T]) Close() error {
	if r.feed != nil {
		r.source.closeFeed(r.feed)
		r.feed = nil
	}
	return nil
}
