package table

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/internal/keytext"
	"github.com/flyball-stream/flyball/dataflow/internal/plaintext"
)

// Text is the [operator.RowText] of a table.
type Text struct {
	keyType            *codec.KeyType
	hasher             *codec.Hasher
	keyCodec, rowCodec *codec.Untyped
	row                reflect.Type
}

// NewText returns the Text for some types of keys and rows, or why they cannot be served.
func NewText(key, row reflect.Type) (t *Text, err error) {
	t = &Text{row: row}
	var errs [3]error
	t.keyType, errs[0] = codec.KeyTypeOf(key)
	t.hasher, errs[1] = codec.HasherOf(key)
	t.keyCodec, errs[2] = codec.OfType(key)
	if err = errors.Join(errs[:]...); err == nil && !keytext.IsText(key) {
		err = checkJSON(key)
	}
	if err != nil {
		return t, fmt.Errorf("key: %w", err)
	}

	if t.rowCodec, err = codec.OfType(row); err == nil {
		err = checkJSON(row)
	}
	if err != nil {
		return t, fmt.Errorf("row: %w", err)
	}
	return t, nil
}

// checkJSON returns an error if values of a type have no JSON, or if that is always empty.
func checkJSON(t reflect.Type) error {
	if err := plaintext.CheckJSON(t); err != nil || t.Kind() != reflect.Struct || t.NumField() == 0 ||
		slices.ContainsFunc(reflect.VisibleFields(t), reflect.StructField.IsExported) {
		return err
	}
	if text, _ := json.Marshal(reflect.New(t).Interface()); string(text) == "{}" {
		return fmt.Errorf("JSON shows nothing of a %v; export its fields", t)
	}
	return nil
}

// ParseKey returns the encoding and the hash of a key.
func (t *Text) ParseKey(text string) (encoded []byte, hash uint64, err error) {
	of := t.keyType.Reflect()
	key := reflect.New(of)
	if err := keytext.Parse(text, key, of); err != nil {
		return nil, 0, err
	}
	return t.encode(key)
}

// FormatKey is the reverse of ParseKey. It refuses a key whose text would select another one.
func (t *Text) FormatKey(encoded []byte) (string, error) {
	key, err := t.DecodeKey(encoded)
	if err != nil {
		return "", err
	}
	text, err := keytext.Format(key.Addr())
	if isPlain := key.Kind() == reflect.String || key.CanInt(); err != nil || isPlain && key.Addr().NumMethod() == 0 {
		return text, err
	}
	parsed := reflect.New(key.Type())
	if err := keytext.Parse(text, parsed, key.Type()); err != nil {
		return "", err
	}
	if !t.keyType.Equal(parsed.UnsafePointer(), key.Addr().UnsafePointer()) {
		return "", fmt.Errorf("the text %.100q has only a part of a key of type %v; export all its fields, or give it "+
			"the methods MarshalText and UnmarshalText", text, key.Type())
	}
	return text, nil
}

// DecodeKey returns an encoded key as a value.
func (t *Text) DecodeKey(encoded []byte) (reflect.Value, error) {
	key := reflect.New(t.keyType.Reflect())
	_, err := t.keyCodec.Decode(encoded, key.UnsafePointer())
	return key.Elem(), err
}

// Types returns the types of keys and rows.
func (t *Text) Types() (key, row reflect.Type) { return t.keyType.Reflect(), t.row }

// EncodeKey returns the encoding and the hash of a value of the type of keys.
func (t *Text) EncodeKey(value any) (encoded []byte, hash uint64, err error) {
	key := reflect.New(t.keyType.Reflect())
	key.Elem().Set(reflect.ValueOf(value))
	return t.encode(key)
}

// encode returns the encoding and the hash of the key that a pointer points at.
func (t *Text) encode(key reflect.Value) (encoded []byte, hash uint64, err error) {
	t.keyType.Canonicalize(key.UnsafePointer())
	encoded, err = t.keyCodec.Append(nil, key.UnsafePointer())
	return encoded, t.hasher.Hash(key.UnsafePointer()), err
}

// Decode returns an encoded row as a value.
func (t *Text) Decode(encoded []byte) (reflect.Value, error) {
	row := reflect.New(t.row)
	_, err := t.rowCodec.Decode(encoded, row.UnsafePointer())
	return row.Elem(), err
}

// JSON returns an encoded row as JSON.
func (t *Text) JSON(encoded []byte) ([]byte, error) {
	row, err := t.Decode(encoded)
	if err != nil {
		return nil, err
	}
	return plaintext.AppendJSON(make([]byte, 0, 2*len(encoded)), row.Addr().Interface())
}
