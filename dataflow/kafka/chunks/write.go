package chunks

import (
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/kafka"
	"github.com/flyball-stream/flyball/dataflow/transfer"
)

// Write writes each chunk as a record. The chunks of a file go to one partition, in order. They are
// not compressed, because most files of instruments are already; kafka.Compression changes this.
// The flow commits only at checkpoints, see [kafka.CommitAtCheckpoints].
//
// The topic must not be compacted, because compaction deletes all chunks of a file except the last.
// A chunk with its path must fit into a record, which brokers limit to 1 MiB by default.
//
// If all readers of the topic assemble files with package transfer, add [kafka.AtLeastOnce]: they drop
// repeated chunks, so each file still arrives once. Without transactions, a sender that is down
// neither loses a checkpoint nor holds up the chunks of other senders.
func Write(s dataflow.Stream[transfer.Chunk], name string, to kafka.Topic, opts ...kafka.WriteOption) {
	kafka.WriteFunc(s, name, to, atCurrentTime(encode), withDefaults(opts)...)
}

// An encoder converts a chunk to a record.
type encoder = func(transfer.Chunk, *kafka.Record) error

// atCurrentTime returns an encoder that gives records the current time. Topics delete records by age,
// so with the time of the file they would delete chunks of old files at once.
func atCurrentTime(encode encoder) encoder {
	return func(k transfer.Chunk, to *kafka.Record) error {
		to.Time = time.Now()
		return encode(k, to)
	}
}

// withDefaults adds the defaults of this package to the caller's options. They come first, because
// later options have precedence.
func withDefaults(opts []kafka.WriteOption) []kafka.WriteOption {
	defaults := []kafka.WriteOption{kafka.Compression("none"), kafka.ShareValues(), kafka.CommitAtCheckpoints()}
	return append(defaults, opts...)
}
