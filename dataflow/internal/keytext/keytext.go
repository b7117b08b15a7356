// Package keytext converts the keys of streams from and to the text that requests have: the text itself for strings
// and for types with a text form, and otherwise JSON.
package keytext

import (
	"encoding"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strconv"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/internal/plaintext"
)

// IsText reports whether requests have the keys of a type as text, and not as JSON.
func IsText(key reflect.Type) bool {
	return key.Kind() == reflect.String ||
		reflect.PointerTo(key).Implements(reflect.TypeFor[encoding.TextUnmarshaler]())
}

// Parse sets the key that a pointer points at. Errors name the type of.
func Parse(text string, key reflect.Value, of reflect.Type) (err error) {
	switch u, ok := key.Interface().(encoding.TextUnmarshaler); {
	case ok:
		err = u.UnmarshalText([]byte(text))
	case of.Kind() == reflect.String:
		key.Elem().SetString(text)
	default:
		if err = parseJSON(text, key.Interface()); err != nil {
			example, _ := Format(reflect.New(key.Type().Elem()))
			err = fmt.Errorf("%w; write it as JSON, such as %s", err, example)
		}
	}
	if err != nil {
		return fmt.Errorf("%.100q is no key of type %v: %w", text, of, err)
	}
	return nil
}

// parseJSON decodes a key. It refuses what encoding/json would ignore, because that would select another key.
func parseJSON(text string, key any) error {
	if !json.Valid([]byte(text)) || strings.TrimSpace(text) == "null" {
		return errors.New("it is not a JSON value")
	}
	d := json.NewDecoder(strings.NewReader(text))
	d.DisallowUnknownFields()
	return d.Decode(key)
}

// Format is the reverse of [Parse].
func Format(key reflect.Value) (string, error) {
	t := key.Type().Elem()
	if m, ok := key.Interface().(encoding.TextMarshaler); ok && IsText(t) {
		text, err := m.MarshalText()
		return string(text), err
	}
	if t.Kind() == reflect.String {
		return key.Elem().String(), nil
	}
	if key.Elem().CanInt() && key.NumMethod() == 0 { // an encoder takes longer
		return strconv.FormatInt(key.Elem().Int(), 10), nil
	}
	text, err := plaintext.AppendJSON(nil, key.Interface())
	return string(text), err
}
