package file

import (
	"errors"
	"fmt"
	"reflect"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/internal/container"
	"github.com/flyball-stream/flyball/dataflow/internal/plaintext"
)

// An encoder encodes records as lines. It belongs to one output.
type encoder interface {
	// appendHeader appends the text at the start of a file.
	appendHeader(b []byte) []byte
	// append appends the record that v points to, and a line end. It does not change the record. If
	// the record cannot be encoded, it returns b and an error.
	append(b []byte, v any) ([]byte, error)
}

type lineEncoder struct{}

func newLineEncoder(*sinkConfig) encoder { return lineEncoder{} }

func (lineEncoder) appendHeader(b []byte) []byte { return b }

func (lineEncoder) append(b []byte, v any) ([]byte, error) {
	text := *v.(*string)
	if strings.IndexByte(text, '\n') >= 0 {
		return b, errors.New("the text contains a line end and would become two lines; write it with " +
			"file.WriteJSON")
	}
	return append(append(b, text...), '\n'), nil
}

// A jsonEncoder encodes JSON lines.
type jsonEncoder struct{ json *plaintext.JSONEncoder }

func newJSONEncoder(record reflect.Type) func(*sinkConfig) encoder {
	return func(*sinkConfig) encoder { return jsonEncoder{plaintext.NewJSONEncoder(record)} }
}

func (jsonEncoder) appendHeader(b []byte) []byte { return b }

func (e jsonEncoder) append(b []byte, v any) ([]byte, error) {
	b, err := e.json.Append(b, v)
	if err == nil {
		return append(b, '\n'), nil
	}
	if notUTF8 := (*plaintext.NotUTF8)(nil); errors.As(err, &notUTF8) {
		return b, fmt.Errorf("%w; read it with file.Encoding, clean it with strings.ToValidUTF8, or write the "+
			"records with file.WriteCSV", err)
	}
	return b, err
}

// A formatEncoder encodes the records of a format that has an Append function.
type formatEncoder struct{ format *container.Format }

func (e formatEncoder) appendHeader(b []byte) []byte {
	if e.format.Header == nil {
		return b
	}
	return append(append(b, e.format.Header...), '\n')
}

func (e formatEncoder) append(b []byte, v any) ([]byte, error) {
	grown, err := e.format.Append(b, reflect.ValueOf(v).UnsafePointer())
	if err == nil {
		return grown, nil
	}
	if err = container.Blame(err); !container.IsBadRecord(err) {
		err = encoderFailure{err}
	}
	return b, err
}

// An encoderFailure is an error of an encoder for which the record is not to blame, such as an outage of a registry.
type encoderFailure struct{ error }
