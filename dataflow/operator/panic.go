package operator

import (
	"fmt"
	"reflect"
	"regexp"
	"runtime/debug"

	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	"github.com/flyball-stream/flyball/dataflow/internal/render"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// A Panic is an error made from a panic of user code, with the record that the code
// was processing. A failure to read spilled state is no fault of that code: the
// functions that recover from panics return its error instead.
type Panic struct {
	Value  any    // argument of panic
	Record string // text of the record; empty if there was none
	Stack  []byte
}

// Error returns a message with the panic's value and the record, without the stack.
func (p *Panic) Error() string {
	if p.Record == "" {
		return fmt.Sprintf("user code panicked: %v", p.Value)
	}
	return fmt.Sprintf("user code panicked: %v, at record %s", p.Value, p.Record)
}

// Unwrap returns the panic's value if it is an error.
func (p *Panic) Unwrap() error {
	err, _ := p.Value.(error)
	return err
}

// maxRecord limits the length of a record in an error message.
const maxRecord = 1 << 10

// Describe returns a record as text for an error message, of at most 1 KiB. A record with
// fields that are tagged flyball:"secret" is JSON, in which these are masked.
//
//go:noinline
func Describe(record any) string {
	s, isMasked := render.Masked(record)
	if str, ok := record.(string); ok {
		s = fmt.Sprintf("%q", str)
	} else if !isMasked {
		s = fmt.Sprintf("%+v", record)
	}
	if len(s) > maxRecord {
		s = s[:maxRecord] + "…"
	}
	return s
}

// Guard turns a panic into a [Panic] in *err. It must be deferred. If user code
// panics in a loop over values, Guard adds the value with index *at to the error:
//
//	i := 0
//	defer Guard(&err, &i, values)
func Guard[T any](err *error, at *int, values []T) {
	if v := recover(); v != nil {
		*err = panicAt(v, values, *at)
	}
}

// GuardUntyped is [Guard] for values of type t. It reads *values when there is a panic.
func GuardUntyped(err *error, at *int, t *raw.Type, values *raw.Slice) {
	if v := recover(); v != nil {
		*err = panicAt(v, reflect.SliceAt(t.Reflect(), values.Data, values.Len).Interface(), *at)
	}
}

// GuardFunc is [Guard] for a record that a function describes.
func GuardFunc(err *error, describe func() string) {
	if v := recover(); v != nil {
		*err = errorOf(v, describe())
	}
}

// GuardRecord is [Guard] for the record that a function returns, which is nil if there is none.
func GuardRecord(err *error, record func() any) {
	if v := recover(); v != nil {
		*err = Blame(errorOf(v, ""), record())
	}
}

// Blame adds a record to err if that is a [Panic], and conceals the record's secrets in it. It returns err.
func Blame(err error, record any) error {
	p, ok := err.(*Panic)
	if !ok || record == nil {
		return err
	}
	p.Record = Describe(record)
	if c, ok := Conceal(p.cause(), record).(*concealed); ok {
		p.Value, p.Stack = c, arguments.ReplaceAll(p.Stack, []byte("(...)"))
	}
	return p
}

// arguments matches those of a call in a stack. They show numbers.
var arguments = regexp.MustCompile(`(?m)\([^()\n]+\)$`)

// cause returns the value of the panic as an error.
func (p *Panic) cause() error {
	if err := p.Unwrap(); err != nil {
		return err
	}
	return fmt.Errorf("%v", p.Value)
}

// panicAt returns the error for a panic with the value v at an index of a slice.
//
//go:noinline
func panicAt(v, values any, at int) error {
	err := errorOf(v, "")
	if s := reflect.ValueOf(values); at < s.Len() {
		return Blame(err, s.Index(at).Interface())
	}
	return err
}

// errorOf returns the error for a panic with the value v.
func errorOf(v any, record string) error {
	if failed, ok := v.(*state.ReadError); ok {
		return failed
	}
	p := &Panic{Value: v, Record: record, Stack: debug.Stack()}
	if text, isMasked := render.Masked(v); isMasked {
		p.Value = &concealed{text, p.Unwrap()}
	}
	return p
}

// Recover turns a panic into a [Panic] in *err. It must be deferred. Use it for
// calls of user code outside a loop over records, and of operators, which may have
// bugs.
func Recover(err *error) {
	if v := recover(); v != nil {
		*err = errorOf(v, "")
	}
}

// Call calls f and returns its error. It returns a panic as a [Panic].
func Call(f func() error) (err error) {
	defer Recover(&err)
	return f()
}
