package plaintext

import (
	"bytes"
	"encoding/json"
	"reflect"
	"sync"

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

// encoders has a *sync.Pool of encoders for each type of records, because an encoder takes long to make.
var encoders sync.Map

// AppendJSON is [JSONEncoder.Append] for a caller without an encoder. Any goroutine may call it.
func AppendJSON(dst []byte, v any) ([]byte, error) {
	record := reflect.TypeOf(v).Elem()
	found, ok := encoders.Load(record)
	if !ok {
		found, _ = encoders.LoadOrStore(record, &sync.Pool{New: func() any { return NewJSONEncoder(record) }})
	}
	pool := found.(*sync.Pool)
	e := pool.Get().(*JSONEncoder)
	defer pool.Put(e)
	return e.Append(dst, v)
}

// hasReplacement reports whether JSON has the character U+FFFD, which encoders write for a byte that is not UTF-8.
// encoding/json writes the character itself, and a MarshalJSON method may escape it.
func hasReplacement(text []byte) bool {
	return bytes.Contains(text, []byte("\ufffd")) || bytes.Contains(text, []byte(`\ufffd`))
}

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
	if err == nil && hasReplacement(b[len(dst):]) {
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
