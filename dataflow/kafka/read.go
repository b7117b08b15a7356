package kafka

import (
	"errors"
	"fmt"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/format"
)

// Read reads the records of a topic without decoding them.
func Read(
	g *dataflow.Graph, name string, from Topic, opts ...dataflow.ReadOption[Record],
) dataflow.Stream[Record] {
	return ReadFunc(g, name, from, asIs, opts...)
}

func asIs(r Record, to *Record) error {
	*to = r
	return nil
}

// ReadJSON reads a topic whose values are JSON, see [format.JSON]. dataflow.OnError handles
// values that are not records. Tombstones are skipped, and counted as "removals".
//
// It unwraps Kafka Connect's envelope of schema and payload. To get the envelope itself, read into
// a map, or a struct with a field Payload.
func ReadJSON[T any](
	g *dataflow.Graph, name string, from Topic, opts ...dataflow.ReadOption[T],
) dataflow.Stream[T] {
	return ReadFormat(g, name, from, format.JSON[T](), opts...)
}

// ReadFunc reads a topic with a function that decodes a record. Several goroutines call the
// function, each for one partition. dataflow.OnError handles records for which it returns an error,
// unless the error is marked with operator.Permanent or operator.Unavailable.
//
// A tombstone for which it returns an error is skipped instead, and counted as "removals". A table
// does that only if the tombstone has no key, or for [ErrTombstone].
func ReadFunc[T any](
	g *dataflow.Graph, name string, from Topic, decode func(r Record, to *T) error,
	opts ...dataflow.ReadOption[T],
) dataflow.Stream[T] {
	g.Need(name, "function", decode)
	if _, err := selectionOf(from.Name); err != nil {
		g.Fail(name, err)
	}
	s := &source[T]{
		reading: reading{cluster: from.Cluster, topic: from.Name, stuckAfter: stuckAfter}, decode: decode,
	}
	records := dataflow.Read(g, name, s, opts...)
	if s.fixedPartitions && isSeveral(from.Name) {
		g.Fail(name, fmt.Errorf("%q stands for several topics, in which the records of a key have no order; read "+
			"each as a table of its own", from.Name))
	}
	return records
}

// A Start is where a flow starts to read the partitions of a topic, unless it resumes from a
// checkpoint.
type Start struct {
	kind  startKind
	at    time.Time
	group string
}

type startKind int

const (
	earliest startKind = iota
	latest
	since
	committed
)

// Earliest starts at the first available record. It is the default.
func Earliest() Start { return Start{kind: earliest} }

// Latest starts at the end of the topic at the time when the flow first lists its partitions.
func Latest() Start { return Start{kind: latest} }

// Since starts at the first record whose timestamp is not before the given time.
func Since(at time.Time) Start { return Start{kind: since, at: at} }

// Committed starts at the position that a consumer group has committed, so that a flow can replace
// another consumer. Stop that consumer first. Partitions without a committed position are read from
// their start.
func Committed(group string) Start { return Start{kind: committed, group: group} }

// From sets where a flow starts to read. Later its checkpoints have the positions. Partitions that
// are added to the topic are read from their start.
func From[T any](s Start) dataflow.ReadOption[T] {
	return option[T]("From", func(r *reading) error {
		if s.kind == committed && s.group == "" {
			return errors.New("the name of the consumer group is empty")
		}
		r.start = s
		return nil
	})
}

// UntilEnd ends the source at the last record that the topic has when the flow starts. With the
// same state directory, the flow does not read later records. For a nightly job, omit UntilEnd and
// end the flow with the command stop.
func UntilEnd[T any]() dataflow.ReadOption[T] {
	return option[T]("UntilEnd", func(r *reading) error {
		r.bounded = true
		return nil
	})
}

// FixedPartitions stops the flow if the topic gets another partition, as [ReadTable] does. It is for flows that need
// the records of a key in order.
func FixedPartitions[T any]() dataflow.ReadOption[T] {
	return option[T]("FixedPartitions", func(r *reading) error {
		r.fixedPartitions = true
		return nil
	})
}

// SkipExpired continues at the first available record if earlier ones have expired while the flow
// was down or too slow. It logs the skipped records and adds them to the step's counter "expired",
// together with ends of transactions. By default the flow stops.
//
// With [Cluster.TopicsMatching], the source also continues without topics that were deleted. It adds
// their partitions to the counter "deleted_partitions".
func SkipExpired[T any]() dataflow.ReadOption[T] {
	return option[T]("SkipExpired", func(r *reading) error {
		r.skipExpired = true
		return nil
	})
}

// Group commits the positions of durable checkpoints to a consumer group, for tools that show the
// lag. The flow does not read them.
func Group[T any](name string) dataflow.ReadOption[T] {
	return option[T]("Group", func(r *reading) error {
		if name == "" {
			return errors.New("the name of the consumer group is empty")
		}
		r.group = name
		return nil
	})
}

// Uncommitted also reads the records of open and aborted transactions.
func Uncommitted[T any]() dataflow.ReadOption[T] {
	return option[T]("Uncommitted", func(r *reading) error {
		r.uncommitted = true
		return nil
	})
}

// RecordTime uses the timestamps of records as event times. The argument disorder is as in
// dataflow.EventTime. dataflow.OnError handles records without a timestamp.
func RecordTime[T any](disorder time.Duration) dataflow.ReadOption[T] {
	return func(r *dataflow.Reading[T]) error {
		if _, ok := r.Source.(*source[T]); !ok {
			return errors.New("option kafka.RecordTime: the source is not one of package kafka")
		}
		r.Step.Source.EventTime, r.Step.Source.Disorder = true, disorder
		return nil
	}
}

// option returns an option that changes the reading of a source of this package.
func option[T any](name string, set func(*reading) error) dataflow.ReadOption[T] {
	return func(r *dataflow.Reading[T]) error {
		s, ok := r.Source.(*source[T])
		if !ok {
			return fmt.Errorf("option kafka.%s: the source is not one of package kafka", name)
		}
		if err := set(&s.reading); err != nil {
			return fmt.Errorf("option kafka.%s: %w", name, err)
		}
		return nil
	}
}
