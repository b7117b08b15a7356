package operator

import (
	"errors"
	"reflect"

	"github.com/flyball-stream/flyball/dataflow/internal/render"
)

// A concealed error has a text without the values of fields that are tagged flyball:"secret".
//
// An error is concealed where most is known of these values: by [Conceal] if there is a record, by [ConcealInput] if
// there is only its input, and otherwise by [ConcealQuoted]. All that shows errors later needs no care.
type concealed struct {
	text  string
	cause error
}

func (e *concealed) Error() string { return e.text }

func (e *concealed) Unwrap() error { return e.cause }

func isConcealed(err error) bool {
	_, ok := errors.AsType[*concealed](err)
	return ok
}

// Conceal returns an error that wraps err, and whose text has neither the secrets of a record nor a [Private] value.
// The record may be a slice of records. Conceal returns err itself if that is nil, or if the record has no secrets.
//
//go:noinline
func Conceal(err error, record any) error {
	var secrets render.Secrets
	secrets.Add(reflect.ValueOf(record))
	if err == nil || secrets.IsEmpty() {
		return err
	}
	text, _ := Redact(err)
	return &concealed{secrets.Mask(text), err}
}

// ConcealInput is [Conceal] for the error of a parser whose input should have been a record of a type. If that type has
// secrets, the text keeps only places, the names of fields, and words that are not in the input. The input may be nil.
// [Intake.Refuse] calls it.
func ConcealInput(err error, record reflect.Type, input []byte) error {
	if err == nil || !render.HasSecret(record) || isConcealed(err) {
		return err
	}
	text, _ := Redact(err)
	return &concealed{render.MaskInput(text, record, input), err}
}

// ConcealQuoted returns an error that wraps err, and whose text has no [Private] value. It returns err itself if that
// has none, or has been concealed. The engine calls it for the errors of sources and sinks whose records have secrets.
func ConcealQuoted(err error) error {
	if err == nil || isConcealed(err) {
		return err
	}
	if text, values := Redact(err); len(values) > 0 {
		return &concealed{text, err}
	}
	return err
}

// latestInput returns the piece of input that a reader is at, or nil. The reader may have panicked.
func latestInput(in Reader) (input []byte) {
	if r, ok := As[originReader](in); ok {
		_ = Call(func() error { input = r.Origin().Raw; return nil }) // it may panic again
	}
	return input
}
