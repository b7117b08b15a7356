package kafka

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"

	"github.com/flyball-stream/flyball/dataflow/format"
	"github.com/flyball-stream/flyball/dataflow/internal/connect"
)

// ErrTombstone is the error of a function that decodes records, for a notice of removal that it has no use for. The
// source skips the record, and adds it to the step's counter "removals".
var ErrTombstone = errors.New("the record is a tombstone")

// decodeWith returns a function that decodes keys or values with a format. For [format.JSON] it first removes what
// Kafka Connect and the clients of schema registries put around JSON. It returns ErrTombstone for nil, and for an
// envelope without a payload.
func decodeWith[T any](f format.Format[T]) func([]byte, *T) error {
	var unwrap func([]byte) ([]byte, error)
	if format.IsJSON(f) {
		unwrap = jsonUnwrapper(reflect.TypeFor[T]())
	}
	return func(data []byte, to *T) (err error) {
		if data == nil {
			return ErrTombstone
		}
		if unwrap != nil {
			if data, err = unwrap(data); err != nil {
				return err
			}
		}
		return f.Decode(data, to)
	}
}

// jsonUnwrapper returns a function that returns the JSON of a key or value, for records of type t.
//
//go:noinline
func jsonUnwrapper(t reflect.Type) func([]byte) ([]byte, error) {
	const remedy = "read it with a format of the module dataflow/registry"
	if takesEnvelope(connect.Indirect(t)) {
		return func(data []byte) ([]byte, error) { return cutSchemaID(data, remedy) }
	}

	envelopes := &connect.Unwrapper{Plan: func(s *connect.Schema) connect.Conversion { return connect.Convert(s, t) }}
	return func(data []byte) ([]byte, error) {
		data, err := cutSchemaID(data, remedy)
		if err != nil {
			return nil, err
		}
		payload, convert, ok := envelopes.Unwrap(data)
		if ok && connect.IsNull(payload) {
			return nil, ErrTombstone
		}
		return convert.Apply(payload)
	}
}

// takesEnvelope reports whether a record of type t can hold the envelope of Kafka Connect itself.
func takesEnvelope(t reflect.Type) bool {
	if connect.DecodesItself(t) || t.Kind() == reflect.Interface || t.Kind() == reflect.Map {
		return true
	}
	if t.Kind() != reflect.Struct {
		return false
	}
	_, ok := connect.FieldOf(t, "payload")
	return ok
}

// schemaIDBytes is the length of the header that clients of schema registries write: a zero byte and the ID.
const schemaIDBytes = 5

// cutSchemaID returns JSON without the ID of a schema before it. If something else follows an ID, it returns an error
// with the remedy.
func cutSchemaID(data []byte, remedy string) ([]byte, error) {
	if len(data) < schemaIDBytes || data[0] != 0 {
		return data, nil
	}
	// Avro can look like a JSON number or string, but not like a whole object or array.
	rest := data[schemaIDBytes:]
	if (bytes.HasPrefix(rest, []byte("{")) || bytes.HasPrefix(rest, []byte("["))) && json.Valid(rest) {
		return rest, nil
	}
	return nil, fmt.Errorf("it is not JSON, and begins like Avro or protobuf with schema %d of a registry; %s",
		binary.BigEndian.Uint32(data[1:]), remedy)
}
