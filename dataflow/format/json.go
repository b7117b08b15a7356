package format

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"reflect"
	"sync"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/plaintext"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// JSON returns the format of JSON values. It encodes like encoding/json, but does not escape HTML.
// A null is not a record unless T can represent it, as pointers can. Where encoding/json replaces
// bytes that are not UTF-8, this format returns an error, both ways.
func JSON[T any]() Format[T] { return &typedFormat[T]{format: newJSON(reflect.TypeFor[T]())} }

func newJSON(record reflect.Type) *jsonFormat {
	f := &jsonFormat{record: record, decoder: plaintext.NewJSON(record)}
	f.decoder.Watch = plaintext.NewWatch(record)
	return f
}

type jsonFormat struct {
	record   reflect.Type
	decoder  *plaintext.JSON
	encoders sync.Pool // of *plaintext.JSONEncoder
	warned   sync.Once
}

var _ operator.Starter = (*jsonFormat)(nil)

// Start warns of fields that JSON leaves out, and begins to look for fields that the input never sets.
func (f *jsonFormat) Start(_ context.Context, site operator.Site) error {
	if site.Log == nil || site.AtEnd == nil { // no attempt runs
		return nil
	}
	f.warned.Do(func() {
		for _, text := range plaintext.JSONWarnings(f.record) {
			site.Log.Warn(text)
		}
	})
	f.decoder.Watch.Start(site)
	return nil
}

func (f *jsonFormat) CheckAppend() error { return plaintext.CheckJSON(f.record) }
func (f *jsonFormat) CheckDecode() error { return nil }

// Fields returns the members that a record is read from, or nil if it is no struct.
func (f *jsonFormat) Fields() []string { return plaintext.MemberNames(f.record) }

func (f *jsonFormat) append(dst []byte, v any) ([]byte, error) {
	e, _ := f.encoders.Get().(*plaintext.JSONEncoder)
	if e == nil {
		e = plaintext.NewJSONEncoder(f.record)
	}
	dst, err := e.Append(dst, v)
	f.encoders.Put(e)
	if err == nil {
		return dst, nil
	}
	if notUTF8 := (*plaintext.NotUTF8)(nil); errors.As(err, &notUTF8) {
		err = fmt.Errorf("%w; clean it with strings.ToValidUTF8", err)
	}
	return dst, err
}

func (f *jsonFormat) decode(data []byte, record unsafe.Pointer) error {
	data = bytes.TrimSpace(data)
	if len(data) == 0 {
		return errors.New("there is no JSON value: the text is empty")
	}
	return f.decoder.Decode(data, record)
}

// IsJSON reports whether f is a result of [JSON]. Connectors use it to remove the envelopes in which other programs
// wrap JSON.
func IsJSON[T any](f Format[T]) bool {
	typed, ok := f.(*typedFormat[T])
	if ok {
		_, ok = typed.format.(*jsonFormat)
	}
	return ok
}
