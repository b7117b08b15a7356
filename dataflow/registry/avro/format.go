// Package avro has the format of Avro values whose schemas are in a registry.
//
// [Format] returns the format. [Schema] and [Name] are its options. [ConnectJSON] returns a format for
// the topics of Debezium.
//
// The fields of a record are the fields of a struct, by name or by the tag avro of package
// github.com/twmb/avro:
//
//	type Order struct {
//		ID     string    `avro:"id"`
//		At     time.Time `avro:"at,timestamp-micros"`
//		Coupon *string   `avro:"coupon"` // may be null
//	}
//
// Values are decoded by Avro's rules of schema resolution: fields that the struct lacks are
// skipped, and fields that the value lacks get the default of their tag. Times and decimals are
// read in the unit in which they were written. If the schema of a value does not fit the struct,
// the value is not a record, and dataflow.OnError handles it.
//
// With a read-only registry, a sink whose schema is not registered uses the latest version that
// fits. An Avro version needs the same fields, in any order. It may allow null, have wider numbers,
// or have an enum or UUID for a string.
package avro

import (
	"errors"
	"fmt"
	"reflect"
	"strings"

	"github.com/twmb/avro"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/flyball-stream/flyball/dataflow/format"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/registry"
	"github.com/flyball-stream/flyball/dataflow/registry/internal/schemas"
)

// An Option is an option of [Format].
type Option func(*options)

type options struct{ schema, name string }

// Schema sets the schema of the records, in JSON. By default the schema is derived from the fields
// of the struct and their tags. Values with another schema are converted when they are read.
func Schema(text string) Option { return func(o *options) { o.schema = text } }

// Name sets the name of the record in the derived schema, such as com.example.Order. The default is
// the name of the struct. A value fits if the last part of its schema's name is the same.
func Name(full string) Option { return func(o *options) { o.name = full } }

// Format returns the format of Avro values that begin with the ID of their schema. T is a struct, or
// a type that a field may have, such as the string of a key. When the flow starts, a sink registers
// the schema of T under the subject.
//
// If the name of the subject ends in -key, the struct needs a field for each field of a value.
// Otherwise different keys would become equal.
func Format[T any](s registry.Subject, opts ...Option) format.Format[T] {
	f := &typedFormat[T]{}
	f.Subject, f.record, f.Register = s, reflect.TypeFor[T](), f.register
	var o options
	for _, set := range opts {
		if set == nil {
			f.Invalid = errors.New("an option of the format is nil")
			return f
		}
		set(&o)
	}

	f.schema, f.Invalid = schemaOf[T](o)
	f.isDerived = o.schema == ""
	return f
}

func schemaOf[T any](o options) (s *avro.Schema, err error) {
	if o.schema != "" {
		if s, err = avro.Parse(o.schema); err != nil {
			return nil, fmt.Errorf("option avro.Schema: %w", err)
		}
		return s, nil
	}

	var name []avro.SchemaOpt
	if o.name != "" {
		at := strings.LastIndexByte(o.name, '.')
		name = append(name, avro.WithName(o.name[at+1:]), avro.WithNamespace(o.name[:max(at, 0)]))
	}

	if t := indirect(reflect.TypeFor[T]()); t.Kind() == reflect.Struct && t != timeType {
		s, err = avro.SchemaFor[T](name...)
	} else if s, err = avro.SchemaFor[struct{ Value T }](avro.WithName("Holder")); err == nil {
		s, err = s.Root().Fields[0].Type.Schema()
	}
	if err != nil {
		return nil, fmt.Errorf("%v has no Avro schema: %w; change its fields or tags, or use avro.Schema",
			reflect.TypeFor[T](), err)
	}
	return s, nil
}

// A typedFormat implements Format.
type typedFormat[T any] struct{ recordFormat }

var _ interface {
	operator.Checker
	operator.Starter
} = (*typedFormat[any])(nil)

func (f *typedFormat[T]) Append(dst []byte, v *T) ([]byte, error) { return f.append(dst, v) }
func (f *typedFormat[T]) Decode(data []byte, v *T) error          { return f.decode(data, v) }

// A recordFormat encodes and decodes records of one type. Several goroutines may use it at the same
// time.
type recordFormat struct {
	schemas.Format
	record    reflect.Type
	schema    *avro.Schema            // of record
	isDerived bool                    // the user has not given the schema
	resolved  schemas.Cache[resolved] // by ID of the schema
}

// A resolved schema decodes values of another schema as records. If err is set, they do not fit.
type resolved struct {
	schema *avro.Schema
	err    error
}

// register registers the schema. If a read-only registry does not have it, it finds a version with the same fields.
func (f *recordFormat) register() (*schemas.Version, error) {
	s := f.schema
	id, err := f.Put(sr.Schema{Schema: s.String(), Type: sr.TypeAvro})
	if errors.Is(err, schemas.ErrNotRegistered) {
		id, err = f.Latest(func(all []sr.Schema) (err error) {
			if s, err = parse(all); err != nil {
				return err
			}
			return checkVersion(rootOf(f.schema), rootOf(s))
		})
	}
	return &schemas.Version{Header: schemas.Header(id, nil), Schema: s}, err
}

func (f *recordFormat) append(dst []byte, v any) ([]byte, error) {
	version, err := f.Version()
	if err != nil {
		return dst, err
	}
	return version.Schema.(*avro.Schema).AppendEncode(append(dst, version.Header...), v)
}

func (f *recordFormat) decode(data []byte, v any) error {
	id, data, err := f.CutHeader(data)
	if err != nil {
		return err
	}
	r, err := f.resolved.Get(id, f.resolve)
	if err != nil {
		return err
	}
	return r.decode(id, data, v)
}

// decode decodes a value without its header.
func (r resolved) decode(id int, data []byte, v any) error {
	if r.err != nil {
		return r.err
	}
	rest, err := r.schema.Decode(data, v, avro.SkipUnknown())
	if err != nil {
		return fmt.Errorf("a value of schema %d: %w", id, err)
	}
	if len(rest) > 0 {
		return fmt.Errorf("%d bytes follow the value of schema %d", len(rest), id)
	}
	return nil
}

// resolve returns the schema to decode values of a schema in the registry.
func (f *recordFormat) resolve(id int) (resolved, error) {
	all, err := f.Get(id)
	if err != nil {
		return resolved{}, err
	}
	written, err := parse(all)
	if err != nil {
		return resolved{err: fmt.Errorf("schema %d: %w", id, err)}, nil
	}

	a := adapter{isDerived: f.isDerived, allFields: f.isDerived && f.IsKey()}
	s, err := a.resolve(written, f.schema, f.record)
	if err != nil {
		err = fmt.Errorf("schema %d does not fit %v: %w", id, f.record, err)
	}
	return resolved{s, err}, nil
}

// javaNames accepts the names that Java's library accepts.
var javaNames = avro.WithLaxNames(avro.JavaNaming)

// parse parses the last of the schemas, which may refer to the others.
func parse(all []sr.Schema, opts ...avro.SchemaOpt) (last *avro.Schema, err error) {
	var named avro.SchemaCache
	for _, s := range all {
		if s.Type != sr.TypeAvro {
			return nil, fmt.Errorf("it is one of %v, not of Avro", s.Type)
		}
		if last, err = named.Parse(s.Schema, append(opts, javaNames)...); err != nil {
			return nil, fmt.Errorf("it cannot be read: %v", err) // err may be io.EOF
		}
	}
	return last, nil
}
