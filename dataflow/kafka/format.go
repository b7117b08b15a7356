package kafka

import (
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/format"
)

// ReadFormat reads a topic whose values have a format, such as [format.CSV]. dataflow.OnError
// handles values that are not records. Tombstones are skipped, and counted as "removals". With
// [format.Text], a record is the whole value. For times, keys and headers, use [ReadFunc].
//
// With [format.JSON], a value may begin with the ID of a schema in a registry, which is ignored. It
// may also be in the envelope of Kafka Connect, with "schema" and "payload". The record is then
// decoded from the payload, with decimals and times as in [ReadChanges], unless T is a map or has a
// field for the payload itself.
func ReadFormat[T any](
	g *dataflow.Graph, name string, from Topic, f format.Format[T], opts ...dataflow.ReadOption[T],
) dataflow.Stream[T] {
	return ReadFunc(g, name, from, decoder(f), withFormats(g, name, opts, f)...)
}

func decoder[T any](f format.Format[T]) func(Record, *T) error {
	decode := decodeWith(f)
	return func(r Record, to *T) error { return decode(r.Value, to) }
}

// withFormats checks the formats of a source, and adds an option that makes the source start them.
func withFormats[T any](
	g *dataflow.Graph, step string, opts []dataflow.ReadOption[T], all ...any,
) []dataflow.ReadOption[T] {
	formats(all).check(g, step, format.Checker.CheckDecode)
	return append(opts[:len(opts):len(opts)], option[T]("ReadFormat", func(r *reading) error {
		r.format = formats(all)
		return nil
	}))
}

// An Encoding defines how records are written. [WithKey] and [WithKeyFormat] return one.
type Encoding[T any] struct {
	format  format.Format[T]
	key     func(T) ([]byte, error)
	formats formats // of keys and values
}

// WithKey returns the encoding of values in a format, with the keys that the function key returns.
// Records with the same key go to one partition, in order.
func WithKey[T any](f format.Format[T], key func(T) string) Encoding[T] {
	e := Encoding[T]{format: f, formats: formats{f}}
	if key != nil {
		e.key = func(v T) ([]byte, error) { return []byte(key(v)), nil }
	}
	return e
}

// WriteFormat writes records whose values have a format, such as [format.CSV].
func WriteFormat[T any](s dataflow.Stream[T], name string, to Topic, e Encoding[T], opts ...WriteOption) {
	e.formats.check(s.Graph(), name, format.Checker.CheckAppend)
	s.Graph().Need(name, "function", e.key)

	start := writeOption(func(w *writing) error {
		w.format = e.formats
		return nil
	})
	WriteFunc(s, name, to, e.encode, append(opts[:len(opts):len(opts)], start)...)
}

func (e Encoding[T]) encode(v T, into *Record) (err error) {
	if into.Key, err = e.key(v); err != nil {
		return keyError(err)
	}
	into.Value, err = e.format.Append([]byte{}, &v) // a nil value would be a tombstone
	return err
}
