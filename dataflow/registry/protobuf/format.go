// Package protobuf has the format of protobuf messages whose schemas are in a registry.
//
// [Format] returns the format of a message type that protoc-gen-go has generated. [Convert] returns one that
// decodes messages to records of another type, such as the keys and rows of a table. [JSON] needs no generated code.
//
// Messages cannot be part of a flow's state, and cannot be sent to another machine. So convert each
// message to a record directly after the source:
//
//	values := kafka.ReadFormat(g, "orders", topic, protobuf.Format[*shop.Order](p.Registry.Topic("orders")))
//	orders := dataflow.Map(values, "order", func(m *shop.Order) Order { return Order{m.GetId(), m.GetCents()} })
//
// For a nested message declared after a map field, clients disagree about its index. Sinks register nested messages
// first, so that all agree. Sources count as Confluent's Java clients do, and count map entries only if that fails.
//
// With a read-only registry, a sink whose schema is not registered uses the latest version that fits. A protobuf
// version needs each of the message's fields with the same name, number and type.
package protobuf

import (
	"errors"
	"fmt"
	"reflect"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/flyball-stream/flyball/dataflow/format"
	"github.com/flyball-stream/flyball/dataflow/registry"
	"github.com/flyball-stream/flyball/dataflow/registry/internal/schemas"
)

// Format returns the format of protobuf messages that begin with the ID of their schema and the
// index of the message in it. T is a pointer to a generated type. A value of another message type
// is not a record. When the flow starts, a sink registers the file of T under the subject, and the
// imported files under their own names.
func Format[T proto.Message](s registry.Subject) format.Format[T] {
	f := &messageFormat[T]{}
	f.Subject = s
	t := reflect.TypeFor[T]()
	if t.Kind() != reflect.Pointer {
		f.Invalid = fmt.Errorf("%v is not a generated message; use a pointer to one", t)
		return f
	}

	var none T
	f.message = none.ProtoReflect().Type()
	f.marshal.Deterministic = f.IsKey() // equal keys must go to one partition
	f.Register = func() (*schemas.Version, error) { return register(&f.Client, f.message.Descriptor()) }
	return f
}

// A messageFormat implements Format. Several goroutines may use it at the same time.
type messageFormat[T proto.Message] struct {
	schemas.Format
	message protoreflect.MessageType
	marshal proto.MarshalOptions
	files   schemas.Cache[parsed] // by ID of the schema
}

// A parsed schema has a file, or the reason why it is none.
type parsed struct {
	file *file
	err  error
}

func (f *messageFormat[T]) Append(dst []byte, v *T) ([]byte, error) {
	version, err := f.Version()
	if err != nil {
		return dst, err
	}
	if !(*v).ProtoReflect().IsValid() {
		return dst, errors.New("the message is nil")
	}
	return f.marshal.MarshalAppend(append(dst, version.Header...), *v)
}

func (f *messageFormat[T]) Decode(data []byte, v *T) error {
	id, data, err := f.CutHeader(data)
	if err != nil {
		return err
	}
	written, err := f.files.Get(id, f.fetch)
	if err != nil {
		return err
	}

	if err = written.err; err == nil {
		data, err = written.file.cutIndex(data, f.message.Descriptor().FullName())
	}
	m := f.message.New().Interface()
	if err == nil {
		err = proto.Unmarshal(data, m)
	}
	if err != nil {
		return fmt.Errorf("a value of schema %d: %w", id, err)
	}
	*v = m.(T)
	return nil
}

// fetch gets a schema from the registry.
func (f *messageFormat[T]) fetch(id int) (p parsed, err error) {
	all, err := f.Get(id)
	if err == nil {
		p.file, p.err = parseFile(all[len(all)-1])
	}
	return p, err
}

// Convert returns a format that decodes messages like [Format], and converts each to a record with a function. Use it
// for the keys and rows of a table, which are state and so cannot be messages. The format cannot encode.
func Convert[M proto.Message, T any](s registry.Subject, record func(M) T) format.Format[T] {
	messages := Format[M](s).(*messageFormat[M])
	if record == nil {
		messages.Invalid = errors.New("the function of protobuf.Convert is nil")
	}
	return &convertedFormat[M, T]{messages, record}
}

type convertedFormat[M proto.Message, T any] struct {
	*messageFormat[M]
	record func(M) T
}

var errDecodeOnly = errors.New("protobuf.Convert only decodes; write messages with protobuf.Format")

func (f *convertedFormat[M, T]) CheckAppend() error { return errDecodeOnly }

func (f *convertedFormat[M, T]) Append(dst []byte, _ *T) ([]byte, error) { return dst, errDecodeOnly }

func (f *convertedFormat[M, T]) Decode(data []byte, v *T) error {
	var m M
	err := f.messageFormat.Decode(data, &m)
	if err == nil {
		*v = f.record(m)
	}
	return err
}
