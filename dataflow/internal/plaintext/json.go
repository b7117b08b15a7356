package plaintext

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"
	"strings"
	"unicode/utf8"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/jsontype"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// JSON decodes values like encoding/json, but returns an error for text that is not UTF-8.
// encoding/json would replace bytes in it.
type JSON struct {
	Caller Package // whose options the errors of DecodeLine recommend
	Watch  *Watch  // sees the values that are decoded; may be nil

	record      reflect.Type
	allowsNull  bool          // a record can represent null
	allowsArray bool          // a record can represent an array
	simple      objectDecoder // nil if only encoding/json can decode the records
}

// NewJSON returns a decoder for records of type t.
func NewJSON(t reflect.Type) *JSON {
	own := jsontype.IsUnmarshaler(t)
	d := &JSON{record: t, allowsNull: own, allowsArray: own, simple: newObjectDecoder(t)}
	switch t.Kind() {
	case reflect.Pointer, reflect.Interface, reflect.Slice:
		d.allowsNull, d.allowsArray = true, true
	case reflect.Map:
		d.allowsNull = true
	case reflect.Array:
		d.allowsArray = true
	}

	return d
}

// AllowsArray reports whether a record may be an array.
func (d *JSON) AllowsArray() bool { return d.allowsArray }

var errNull = errors.New("null is not a record, because it has no fields")

// Decode sets a record, which is zero, to the value in text. There must be no white space around
// the value.
func (d *JSON) Decode(text []byte, record unsafe.Pointer) error {
	d.Watch.See(text)
	if d.simple != nil && d.simple.decode(text, record) {
		return nil
	}
	pointer := reflect.NewAt(d.record, record)
	if d.simple != nil {
		pointer.Elem().SetZero() // it may have set some fields
	}

	v := pointer.Interface()
	if err := json.Unmarshal(text, v); err != nil {
		return d.explainTime(text, err)
	}
	if !d.allowsNull && string(text) == "null" {
		return errNull
	}

	if !isExact(text) {
		return findReplaced(v, text) // the replaced text may be in a field that the record does not have
	}
	return nil
}

// A NotUTF8 is the error for a string that JSON cannot contain.
type NotUTF8 struct {
	Where string // "field Name"
	Text  string
}

// Error returns the text and its place.
func (e *NotUTF8) Error() string { return e.Unwrap().Error() }

// Unwrap returns the same error with the text as a private value.
func (e *NotUTF8) Unwrap() error {
	return operator.Errorf("%s: %q is not UTF-8, as JSON is", e.Where, operator.Private(e.Text))
}

// findReplaced returns an error if a record that was decoded from a text has a string with a replacement character, or
// keeps a part of the text that is not exact, as a json.RawMessage does.
func findReplaced(v any, text []byte) error {
	return findText(reflect.ValueOf(v).Elem(), "", 0, func(v reflect.Value) bool {
		if v.Kind() == reflect.String {
			return strings.ContainsRune(v.String(), utf8.RuneError)
		}
		return !isExact(v.Bytes()) && bytes.Contains(text, v.Bytes())
	})
}

// findInvalid returns an error if a record has a string that is not UTF-8.
func findInvalid(v any) error {
	return findText(reflect.ValueOf(v).Elem(), "", 0, func(v reflect.Value) bool {
		return v.Kind() == reflect.String && !utf8.ValidString(v.String())
	})
}

var (
	errSeveral = FormError{Err: errors.New("a JSON value goes on in the next line, but a record is one " +
		"line; convert the file with jq -c . or, if it is an array, with jq -c '.[]'")}
	errArray = FormError{Err: errors.New("the line is an array, but a record is one line; convert the " +
		"file with jq -c '.[]'")}
)

// DecodeLine is Decode for a line of a file. It returns false if the line is blank.
func (d *JSON) DecodeLine(line []byte, record unsafe.Pointer) (bool, error) {
	text := bytes.TrimSpace(line)
	if len(text) == 0 {
		return false, nil
	}

	if err := d.Decode(text, record); err != nil {
		return false, d.ExplainLine(text, err)
	}
	return true, nil
}

// ExplainLine adds the cause to an error if the file has another form or encoding.
func (d *JSON) ExplainLine(text []byte, err error) error {
	if notUTF8 := (*NotUTF8)(nil); errors.As(err, &notUTF8) {
		return fmt.Errorf("%w; %s", err, d.Caller.Advice().Encoding)
	}
	array := text[0] == '[' && !d.AllowsArray()
	var value json.RawMessage
	open := errors.Is(json.NewDecoder(bytes.NewReader(text)).Decode(&value), io.ErrUnexpectedEOF)
	switch {
	case open && (array || len(text) == 1):
		return errSeveral
	case open:
		return fmt.Errorf("%w: the line is cut off, or the value goes on in the next line", err)
	case array:
		return errArray
	case bytes.IndexByte(text, '\r') >= 0: // white space in JSON
		return FormError{Err: fmt.Errorf("%w: %w", err, ErrLoneReturn)}
	case len(value) > 0 && bytes.HasPrefix(bytes.TrimSpace(text[len(value):]), []byte{'{'}):
		return fmt.Errorf("%w: the line has several values; "+
			remedy.Say("read them with the format format.JSONValues"), err)
	}

	return err
}
