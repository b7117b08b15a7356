// Package format encodes records to bytes and decodes them, for connectors to services that carry
// bytes.
//
//   - A [Format] is an argument of such a connector. [Text], [JSON] and [CSV] are formats. Module
//     dataflow/registry has Avro and protobuf, with schemas in a registry.
//   - A [File] is a format of whole files, for buckets and directories.
//   - A [Checker] is a format that refuses some types when a flow is built.
//
// This reads a topic of orders in CSV and writes the orders as JSON:
//
//	orders := kafka.ReadFormat(g, "orders", p.Kafka.Topic("orders"), format.CSV[Order]())
//	kafka.WriteFormat(orders, "out", p.Kafka.Topic("orders-json"), kafka.WithKey(format.JSON[Order](), customer))
//
// # Writing a format
//
// A type with the two methods of Format is a format. If it needs a service, such as a registry of
// schemas, it also implements operator.Starter. Connectors call its method Start at the start of
// each attempt.
package format

import "unsafe"

// A Format encodes and decodes records of type T, one at a time. Several goroutines may use it at
// the same time.
type Format[T any] interface {
	// Append appends the encoding of *v to dst. After an error the appended bytes are invalid.
	Append(dst []byte, v *T) ([]byte, error)
	// Decode sets *v, which is zero, to the record in data. It neither keeps nor changes data. An
	// error means that data is not a record, unless it is marked by operator.Unavailable or
	// operator.Permanent. Then the flow cannot continue.
	Decode(data []byte, v *T) error
}

// A Checker is a [Format] that does not support every type. When a flow is built, sources call
// CheckDecode and sinks call CheckAppend. If the method returns an error, the flow is not built.
type Checker interface {
	// CheckAppend returns an error if no record can be encoded.
	CheckAppend() error
	// CheckDecode returns an error if no record can be decoded.
	CheckDecode() error
}

// An untypedFormat is a [Format] and a [Checker] for records of the type that it was made for. It is
// not generic, so that flows do not compile it again for each type of record.
type untypedFormat interface {
	Checker
	// append is Append for the record that v points to.
	append(dst []byte, v any) ([]byte, error)
	// decode is Decode for the record at an address.
	decode(data []byte, record unsafe.Pointer) error
}

// A typedFormat is the [Format] of an untypedFormat that was made for T.
type typedFormat[T any] struct {
	format untypedFormat
	clears bool // Decode also accepts a record that is not zero
}

func (f *typedFormat[T]) Unwrap() any        { return f.format }
func (f *typedFormat[T]) CheckAppend() error { return f.format.CheckAppend() }
func (f *typedFormat[T]) CheckDecode() error { return f.format.CheckDecode() }

func (f *typedFormat[T]) untyped() untypedFormat { return f.format }

func (f *typedFormat[T]) Append(dst []byte, v *T) ([]byte, error) { return f.format.append(dst, v) }

func (f *typedFormat[T]) Decode(data []byte, v *T) error {
	if f.clears {
		*v = *new(T)
	}
	return f.format.decode(data, unsafe.Pointer(v))
}

// Text returns the format of strings. A string may have any bytes and line ends, and is encoded as
// it is.
func Text() Format[string] { return textFormat{} }

type textFormat struct{}

func (textFormat) Append(dst []byte, v *string) ([]byte, error) { return append(dst, *v...), nil }

func (textFormat) Decode(data []byte, v *string) error {
	*v = string(data)
	return nil
}
