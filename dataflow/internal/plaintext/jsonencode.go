package plaintext

import (
	"bytes"
	"encoding/json"
	"reflect"

	"github.com/flyball-stream/flyball/dataflow/internal/jsonline"
)

// A JSONEncoder encodes records of one type like encoding/json, but does not escape HTML. It returns
// a [NotUTF8] where encoding/json would replace bytes. Simple records bypass encoding/json. Only one
// goroutine at a time may use an encoder.
type JSONEncoder struct {
	simple *jsonline.Encoder // nil if the type is not simple
	full   *json.Encoder
	out    appender // output of full; nil between calls
}

// An appender is a writer that appends to itself.
type appender []byte

func (a *appender) Write(b []byte) (int, error) {
	*a = append(*a, b...)
	return len(b), nil
}

// NewJSONEncoder returns an encoder for records of a type.
func NewJSONEncoder(record reflect.Type) *JSONEncoder {
	e := &JSONEncoder{simple: jsonline.For(record)}
	e.full = json.NewEncoder(&e.out)
	e.full.SetEscapeHTML(false)
	return e
}

// replacement is what encoding/json writes for a byte that is not UTF-8. A valid string may have it, too.
var replacement = []byte("\ufffd")

// Append appends the record that v points to, without a line end. If the record cannot be encoded, it
// returns dst and an error.
func (e *JSONEncoder) Append(dst []byte, v any) ([]byte, error) {
	if e.simple != nil {
		if b, ok := e.simple.Append(dst, v); ok {
			return b, nil
		}
	}

	e.out = dst
	err := e.full.Encode(v)
	b := e.out
	e.out = nil
	if err == nil && bytes.Contains(b[len(dst):], replacement) {
		err = findInvalid(v)
	}
	if err == nil && !isExact(b[len(dst):]) { // encoding/json copies the result of MarshalJSON
		err = &NotUTF8{"a json.RawMessage or the result of MarshalJSON", inexactString(b[len(dst):])}
	}
	if err != nil {
		return dst, err
	}
	return b[:len(b)-len("\n")], nil
}
