package kafka

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/format"
	"github.com/flyball-stream/flyball/dataflow/internal/connect"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A RecordFormat has the formats of the keys and values of a topic. [Formats] returns one.
type RecordFormat[K, V any] struct {
	keys   format.Format[K]
	values format.Format[V]
}

// Formats returns the format of records whose keys and values have the given formats.
func Formats[K, V any](keys format.Format[K], values format.Format[V]) RecordFormat[K, V] {
	return RecordFormat[K, V]{keys, values}
}

// ReadWithKeys is [ReadFormat] for records whose keys are needed, too. dataflow.OnError also handles records without
// a key.
func ReadWithKeys[K comparable, V any](
	g *dataflow.Graph, name string, from Topic, f RecordFormat[K, V], opts ...dataflow.ReadOption[dataflow.Entry[K, V]],
) dataflow.Stream[dataflow.Entry[K, V]] {
	key, value := decodeWith(f.keys), decodeWith(f.values)
	return ReadFunc(g, name, from, func(r Record, to *dataflow.Entry[K, V]) error {
		if err := key(r.Key, &to.Key); err != nil {
			return keyError(err)
		}
		return value(r.Value, &to.Value)
	}, withFormats(g, name, opts, f.keys, f.values)...)
}

// WithKeyFormat is [WithKey] for keys in a format, such as Avro. The bytes of a key determine its partition. With a
// registry they include the ID of the key's schema, so keys move to other partitions if that schema changes.
func WithKeyFormat[K, T any](f RecordFormat[K, T], key func(T) K) Encoding[T] {
	e := Encoding[T]{format: f.values, formats: formats{f.keys, f.values}}
	if key != nil {
		e.key = func(v T) ([]byte, error) {
			k := key(v)
			return f.keys.Append([]byte{}, &k)
		}
	}
	return e
}

// formats are the formats of one step.
type formats []any

var _ interface {
	operator.Checker
	operator.Starter
} = formats{}

// Start starts the formats that need a service.
func (f formats) Start(ctx context.Context, at operator.Site) error { return startAll(ctx, at, f...) }

// check reports formats that are nil, or that do not support their types.
//
//go:noinline
func (f formats) check(g *dataflow.Graph, step string, check func(format.Checker) error) {
	for _, one := range f {
		if !g.Need(step, "format", one) {
			continue
		}
		if c, ok := operator.As[format.Checker](one); ok {
			if err := check(c); err != nil {
				g.Fail(step, err)
			}
		}
	}
}

// keyError names the key in the error of its format.
func keyError(err error) error {
	if err == ErrTombstone {
		return errors.New("the record has no key")
	}
	return fmt.Errorf("key: %w", err)
}

// plainKeys returns the function that decodes keys without a format: text for a string, and JSON for other types.
// The arguments describe the format of the values.
func plainKeys[K comparable](values any, isJSON bool) func([]byte, *K) error {
	if reflect.TypeFor[K]().Kind() != reflect.String {
		return decodeWith(format.JSON[K]())
	}
	text := textKeys(values, isJSON)
	return func(key []byte, to *K) error {
		s, err := text(key)
		reflect.ValueOf(to).Elem().SetString(s)
		return err
	}
}

// textKeys returns a function that returns the text of a key, without the envelope of Kafka Connect.
//
//go:noinline
func textKeys(values any, isJSON bool) func([]byte) (string, error) {
	_, starts := operator.As[operator.Starter](values)
	hasRegistry := starts && !isJSON
	envelopes := &connect.Unwrapper{Plan: func(*connect.Schema) connect.Conversion { return nil }}
	return func(key []byte) (text string, err error) {
		if hasSchemaID(key) && (hasRegistry || isAvroString(key[schemaIDBytes:])) {
			return "", errors.New("it begins with the ID of a schema in a registry; read the table with " +
				"kafka.ReadTableWithKeys and the format of the keys, or format.Text to take their bytes")
		}

		key, _, isWrapped := envelopes.Unwrap(key)
		switch {
		case key == nil, isWrapped && connect.IsNull(key):
			return "", ErrTombstone
		case isWrapped && key[0] == '"':
			err = json.Unmarshal(key, &text)
			return text, err
		}
		return string(key), nil
	}
}

// maxSchemaID is above the IDs that registries reach. It keeps most binary keys from being taken for ones with an ID.
const maxSchemaID = 1 << 20

func hasSchemaID(key []byte) bool {
	if len(key) <= schemaIDBytes || key[0] != 0 {
		return false
	}
	id := binary.BigEndian.Uint32(key[1:])
	return id > 0 && id < maxSchemaID
}

// isAvroString reports whether b is a length and as many bytes.
func isAvroString(b []byte) bool {
	length, n := binary.Varint(b)
	return n > 0 && length == int64(len(b)-n)
}
