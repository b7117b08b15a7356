package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// limits are a topic's rules for records. The sink refuses a record that breaks them before it is
// sent, because a broker would refuse the whole batch, and with it the transaction.
type limits struct {
	maxBatch  int32 // bytes of a batch, and so of a record with its frame
	margin    int32 // bytes of max.message.bytes that are left for the broker's compression
	minInSync int   // replicas that must have a record
	compacted bool  // records need keys
	// before and after are how far the time of a record may be from the current time, in milliseconds.
	before, after int64
	retention     int64 // age in milliseconds at which the broker deletes records; 0 for none
	isKnown       bool  // the brokers have told max.message.bytes
	isChosen      bool  // maxBatch comes from [MaxMessageBytes]
}

// defaultLimits are the defaults of brokers, for a topic whose configuration cannot be read.
var defaultLimits = limits{maxBatch: 1048588, before: math.MaxInt64, after: math.MaxInt64}

// Limits of the client for batches.
const (
	smallestBatch = 512
	largestBatch  = 64 << 20
)

// knownLimits returns the limits of a topic, or defaultLimits if they were not read yet.
func (s *sink[T]) knownLimits(topic string) limits {
	s.mu.Lock()
	defer s.mu.Unlock()
	if l, ok := s.limits[topic]; ok {
		return l
	}
	l := defaultLimits
	l.maxBatch = cmp.Or(s.maxMessageBytes, l.maxBatch)
	return l
}

// limitsOf returns the limits of a topic. The first call for a topic reads them from the broker.
func (s *sink[T]) limitsOf(ctx context.Context, topic string) (limits, error) {
	s.mu.Lock()
	l, ok := s.limits[topic]
	s.mu.Unlock()
	if ok {
		return l, nil
	}

	l, err := s.readLimits(ctx, topic)
	if err != nil {
		return l, err
	}
	if s.topic == "" {
		l.maxBatch = min(l.maxBatch, bufferedBytes) // the clients were created before the first record named the topic
	}

	s.mu.Lock()
	defer s.mu.Unlock()

	s.limits[topic] = l
	s.replicas.addTopic(topic)
	return l, nil
}

// readLimits returns the limits of a topic, or the defaults if the brokers do not tell them. It waits
// while they cannot be reached, so that an outage is not taken for that.
func (s *sink[T]) readLimits(ctx context.Context, topic string) (l limits, err error) {
	admin, err := s.admin()
	if err != nil {
		return l, err
	}
	defer admin.Close()

	err = repeat(ctx, s.currentOutage().isAwaited, func() error {
		_, err := describeTopic(ctx, admin, s.cluster, topic)
		return err
	})
	if err != nil && !kerr.IsRetriable(err) { // the producer waits for leaders
		return l, err
	}

	configs, err := askTopicConfig(ctx, s.cluster, topic)
	if l = parseLimits(configs); !l.isKnown {
		l.maxBatch, l.margin = cmp.Or(s.maxMessageBytes, defaultLimits.maxBatch), 0
		s.currentSite().log().Info("the brokers do not tell the limits of a topic", "topic", topic,
			"assumed_bytes", l.maxBatch, "err", err)
	}
	if s.maxMessageBytes > 0 && s.maxMessageBytes <= l.maxBatch {
		l.maxBatch, l.isChosen = s.maxMessageBytes, true
	}
	return l, ctx.Err()
}

// checkLimitsUnknown returns an error if the brokers now tell the limits of a topic. Only the clients
// of the next attempt can apply them.
func (s *sink[T]) checkLimitsUnknown(ctx context.Context, topic string) error {
	l, err := s.readLimits(ctx, topic)
	if err == nil && l.isKnown {
		return operator.Unavailable(fmt.Errorf("the limits of topic %s have become known only now", topic))
	}
	return err
}

// adviseLimits returns the remedy for a record that does not fit unknown limits.
func adviseLimits() string {
	return "allow the user to describe the topic's configuration (ACL), or give its limit with the " +
		remedy.Say("option kafka.MaxMessageBytes")
}

// parseLimits returns the limits in a topic's configuration.
func parseLimits(configs []kadm.Config) limits {
	l := defaultLimits
	appendTime, deletes, compresses := false, true, false
	for _, c := range configs {
		value := c.MaybeValue()
		n, err := strconv.ParseInt(value, 10, 64)
		switch {
		case c.Key == "cleanup.policy":
			l.compacted, deletes = strings.Contains(value, "compact"), strings.Contains(value, "delete")
		case c.Key == "message.timestamp.type":
			appendTime = value == "LogAppendTime"
		case c.Key == "compression.type":
			compresses = value != "producer" && value != "uncompressed"
		case err != nil:
		case c.Key == "min.insync.replicas":
			l.minInSync = int(n)
		case c.Key == "retention.ms":
			l.retention = max(0, n)
		case c.Key == "max.message.bytes":
			l.maxBatch, l.isKnown = int32(min(max(n, smallestBatch), largestBatch)), true
		case c.Key == "message.timestamp.before.max.ms":
			l.before = n
		case c.Key == "message.timestamp.after.max.ms":
			l.after = n
		}
	}

	if compresses {
		// The broker compresses a batch again and then checks its size. Data that does not compress grows by
		// the codec's framing, with snappy by up to one byte in 65.
		l.margin = min(l.maxBatch/64+128, l.maxBatch-smallestBatch)
		l.maxBatch -= l.margin
	}
	if appendTime { // the broker sets the time of records
		l.before, l.after = math.MaxInt64, math.MaxInt64
	}
	if appendTime || !deletes {
		l.retention = 0
	}
	return l
}

// check returns an error if the topic does not accept a record.
func (l limits) check(r *kgo.Record, now time.Time) error {
	ahead := r.Timestamp.UnixMilli() - now.UnixMilli()
	switch n := batchBytes(r); {
	case n > int(l.maxBatch) && l.isChosen:
		return fmt.Errorf("%w: it takes %d bytes, and the %s allows %d", kerr.MessageTooLarge, n,
			remedy.Say("option kafka.MaxMessageBytes"), l.maxBatch)
	case n > int(l.maxBatch) && !l.isKnown:
		return fmt.Errorf("%w: it takes %d bytes, and topic %s is assumed to allow %d (max.message.bytes); %s",
			kerr.MessageTooLarge, n, r.Topic, l.maxBatch, adviseLimits())
	case n > int(l.maxBatch) && l.margin > 0:
		return fmt.Errorf("%w: it takes %d bytes, and topic %s allows %d (max.message.bytes), of which its "+
			"compression.type may need %d", kerr.MessageTooLarge, n, r.Topic, l.maxBatch+l.margin, l.margin)
	case n > int(l.maxBatch):
		return fmt.Errorf("%w: it takes %d bytes, and topic %s allows %d (max.message.bytes)", kerr.MessageTooLarge, n,
			r.Topic, l.maxBatch)
	case l.compacted && r.Key == nil:
		return fmt.Errorf("%w: it has no key, and topic %s is compacted", kerr.InvalidRecord, r.Topic)
	case ahead > l.after:
		return fmt.Errorf("%w: %v is more than %v ahead, which topic %s does not allow "+
			"(message.timestamp.after.max.ms)", kerr.InvalidTimestamp, r.Timestamp.UTC(), millis(l.after), r.Topic)
	case -ahead > l.before:
		return fmt.Errorf("%w: %v is more than %v ago, which topic %s does not allow "+
			"(message.timestamp.before.max.ms)", kerr.InvalidTimestamp, r.Timestamp.UTC(), millis(l.before), r.Topic)
	}

	return nil
}

// isExpired reports whether a record is so old that the topic will not keep it.
func (l limits) isExpired(r *kgo.Record, now time.Time) bool {
	return l.retention > 0 && now.UnixMilli()-r.Timestamp.UnixMilli() > l.retention
}

func millis(n int64) time.Duration { return time.Duration(n) * time.Millisecond }

// refuse passes a record that a topic does not accept to the policy of the flow.
func (s site) refuse(record any, err error) error {
	if s.Refuse == nil {
		return operator.Permanent(operator.Errorf("write %s: %w", operator.Quote(record), err))
	}
	return s.Refuse(record, err)
}

// isRecordError reports whether a broker has refused a batch because of its records.
func isRecordError(err error) bool {
	return errors.Is(err, kerr.MessageTooLarge) || errors.Is(err, kerr.InvalidRecord) ||
		errors.Is(err, kerr.InvalidTimestamp)
}

// Sizes of parts of encoded batches.
const (
	requestBytes = 1 << 10 // left for a request without its batches
	lengthBytes  = 4       // before a batch in a request
	frameBytes   = 61      // of a batch without its records
)

// batchBytes returns the size of an uncompressed batch with only this record.
func batchBytes(r *kgo.Record) int {
	n := 1 + 1 + 1 + // attributes, and the differences from the batch's time and offset
		varintBytes(len(r.Key)) + len(r.Key) + varintBytes(len(r.Value)) + len(r.Value) + varintBytes(len(r.Headers))
	for _, h := range r.Headers {
		n += varintBytes(len(h.Key)) + len(h.Key) + varintBytes(len(h.Value)) + len(h.Value)
	}
	return frameBytes + varintBytes(n) + n
}

// varintBytes returns the size of an encoded length.
func varintBytes(n int) int {
	size := 1
	for n >>= 6; n > 0; n >>= 7 { // one bit is the sign
		size++
	}
	return size
}

// writeError returns the error of the flow for the error of a record. A broker that refuses a batch
// does not say which record is invalid. If the topic's limits have changed, the next attempt
// applies the new ones and finds the record.
func (s *sink[T]) writeError(ctx context.Context, err error) error {
	at, ok := errors.AsType[*deliveryError](err)
	if !ok {
		return clusterError("write records", s.cluster, err)
	}
	if s.giveUpIdempotence(err) {
		return operator.Unavailable(fmt.Errorf("write to topic %s at %s: %w; the next attempt writes without "+
			"idempotence", at.topic, s.cluster.addresses(), err))
	}
	if !isRecordError(err) {
		return s.explainFormat(clusterError("write to topic "+at.topic, s.cluster, err))
	}

	current, why := s.readLimits(ctx, at.topic)
	if why != nil {
		return why
	}
	err = fmt.Errorf("topic %s at %s refuses a batch of records: %w", at.topic, s.cluster.addresses(), err)
	if !current.isKnown {
		err = fmt.Errorf("%w; to let the flow tell which record is at fault, %s", err, adviseLimits())
		return operator.Permanent(s.explainFormat(err))
	}

	s.mu.Lock()
	defer s.mu.Unlock()

	// An invalid time may be due to different clocks, so it is not permanent.
	if s.limits[at.topic] == current && !errors.Is(err, kerr.InvalidTimestamp) {
		return operator.Permanent(s.explainFormat(err))
	}
	delete(s.limits, at.topic)
	return fmt.Errorf("%w; its configuration has changed", err)
}
