package kafka

import (
	"errors"
	"fmt"
	"time"

	"github.com/cespare/xxhash/v2"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/format"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// A WriteOption is an option of a sink of this package, such as [Timeout], or of any step, such as
// [dataflow.Parallelism].
type WriteOption interface{ Adjust(*plan.Step) }

type writeOption func(*writing) error

// Adjust does nothing, because the option is for the sink and not for the step.
func (writeOption) Adjust(*plan.Step) {}

// writing has the options of a sink.
type writing struct {
	format      any // of [WriteFormat]; nil otherwise
	converter   Converter
	cluster     Cluster
	topic       string   // empty if each record names its topic
	aliases     []string // of the step
	atLeastOnce bool
	timeout     time.Duration
	heal        int64 // largest transaction, in bytes of records, that a checkpoint keeps
	compression kgo.CompressionCodec
	partitioner kgo.Partitioner
	shareValues bool

	maxMessageBytes int32 // see [MaxMessageBytes]; 0 without it
	atCheckpoints   bool  // see [CommitAtCheckpoints]
}

// Write writes records to a topic without encoding them, each to the partition of its key. If the
// name of the topic is empty, each record names its topic.
func Write(s dataflow.Stream[Record], name string, to Topic, opts ...WriteOption) {
	WriteFunc(s, name, to, func(r Record, into *Record) error {
		if to.Name == "" && r.Topic == "" {
			return errors.New("the record names no topic, and neither does the sink")
		}
		*into = r
		return nil
	}, opts...)
}

// WriteJSON writes records as JSON, see [format.JSON]. The function key returns their keys. Records
// with the same key go to one partition, in order.
func WriteJSON[T any](
	s dataflow.Stream[T], name string, to Topic, key func(T) string, opts ...WriteOption,
) {
	WriteFormat(s, name, to, WithKey(format.JSON[T](), key), opts...)
}

// WriteFunc writes records that the function encode encodes. It fills an empty Record.
// dataflow.OnRefused handles values for which it returns an error, unless the error is marked with
// operator.Permanent or operator.Unavailable.
func WriteFunc[T any](
	s dataflow.Stream[T], name string, to Topic, encode func(v T, into *Record) error, opts ...WriteOption,
) {
	w := writing{
		cluster: to.Cluster, topic: to.Name, timeout: defaultTimeout, compression: kgo.SnappyCompression(),
	}
	others, err := w.adjust(opts)
	if err != nil {
		s.Graph().Fail(name, err)
	}
	if isSeveral(to.Name) {
		s.Graph().Fail(name, fmt.Errorf("%q stands for several topics; name one"+
			remedy.Say(", or none and set Record.Topic"),
			to.Name))
	}

	if s.Graph().Need(name, "function", encode) {
		dataflow.Write(s, name, newSink(w, convertAfter(encode, w.converter)), others...)
	}
}

// adjust applies the options for the sink and returns those for the step.
func (w *writing) adjust(opts []WriteOption) (others []dataflow.Option, err error) {
	var step plan.Step
	for _, o := range opts {
		switch o := o.(type) {
		case nil:
			err = errors.Join(err, errors.New("an option is nil"))
		case dataflow.Option:
			o.Adjust(&step)
			others = append(others, o)
		case writeOption:
			err = errors.Join(err, o(w))
		default:
			err = errors.Join(err, fmt.Errorf("option %T is not for topics", o))
		}
	}

	w.aliases = step.Aliases
	return others, err
}

// AtLeastOnce makes records visible as soon as they are written. After a failure some may be
// written again. The sink then needs neither transactions nor idempotence, and consumers do not
// wait for commits.
func AtLeastOnce() WriteOption {
	return writeOption(func(w *writing) error {
		w.atLeastOnce = true
		return nil
	})
}

// CommitAtCheckpoints makes the sink commit only at checkpoints, and with it the whole flow. By default
// records that wait start a commit. Consumers then wait longer, and brokers get fewer transactions, each
// of which adds a marker to its partitions.
func CommitAtCheckpoints() WriteOption {
	return writeOption(func(w *writing) error {
		w.atCheckpoints = true
		return nil
	})
}

// defaultTimeout is the longest timeout that brokers allow by default.
const defaultTimeout = 15 * time.Minute

// Timeout sets how long a transaction may be open before the broker aborts it; the default is 15
// minutes. It must be at least twice the checkpoint interval, and longer than the flow or the
// brokers may be down. Brokers limit it by transaction.max.timeout.ms.
func Timeout(d time.Duration) WriteOption {
	return writeOption(func(w *writing) error {
		if d < time.Second {
			return fmt.Errorf(remedy.Say("option kafka.Timeout")+": %v; want a second or more", d)
		}
		w.timeout = d
		return nil
	})
}

// Heal writes the records of a transaction again if the broker has aborted it because the flow was
// down for longer than [Timeout]. For that, checkpoints contain the records of each transaction up
// to this number of bytes, and writers keep them in memory until the checkpoint has committed.
// For a larger transaction, the flow stops with an error that says how many records are lost.
//
// Without Heal, checkpoints contain no records. Commits between checkpoints contain up to 256 KiB for
// each subtask, if the memory goal leaves room.
//
// A record counts with about 70 extra bytes. Each subtask needs memory and disk for three transactions.
func Heal(bytes int64) WriteOption {
	return writeOption(func(w *writing) error {
		if bytes <= 0 {
			return fmt.Errorf("option kafka.Heal: %d bytes; want more than 0", bytes)
		}
		w.heal = bytes
		return nil
	})
}

// MaxMessageBytes limits records, batches and requests, for services that do not tell their limits.
// A request may have 1 KiB more. A lower max.message.bytes of the topic still applies. Without the
// option, a topic whose limit is unknown gets batches of up to 1,048,588 bytes, Kafka's default.
func MaxMessageBytes(bytes int64) WriteOption {
	return writeOption(func(w *writing) error {
		if bytes < smallestBatch || bytes > largestBatch {
			return fmt.Errorf("%s: %d bytes; want %d to %d", remedy.Say("option kafka.MaxMessageBytes"), bytes,
				smallestBatch, largestBatch)
		}
		w.maxMessageBytes = int32(bytes)
		return nil
	})
}

// ShareValues passes values of records to the client without a copy, which saves CPU time if
// they are large. The bytes of a value must not change after the function of the sink has returned.
func ShareValues() WriteOption {
	return writeOption(func(w *writing) error {
		w.shareValues = true
		return nil
	})
}

// PartitionBy sends records to the same partition if the function part returns the same part of
// their keys. By default the whole key determines the partition, as in other clients of Kafka.
func PartitionBy(part func(key []byte) []byte) WriteOption {
	return writeOption(func(w *writing) error {
		if part == nil {
			return errors.New("option kafka.PartitionBy: the function is nil")
		}
		w.partitioner = kgo.StickyKeyPartitioner(func(key []byte, partitions int) int {
			return int(xxhash.Sum64(part(key)) % uint64(partitions))
		})
		return nil
	})
}

// Compression sets the compression of batches: none, gzip, snappy, lz4 or zstd; the default is
// snappy.
func Compression(codec string) WriteOption {
	return writeOption(func(w *writing) error {
		c, ok := map[string]kgo.CompressionCodec{
			"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(),
			"lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
		}[codec]
		if !ok {
			return fmt.Errorf("option kafka.Compression: %q; want none, gzip, snappy, lz4 or zstd", codec)
		}
		w.compression = c
		return nil
	})
}
