package peek

import (
	"reflect"
	"strings"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/render"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// A Record is a record as text. It shares no memory with its batch.
type Record struct {
	JSON   string
	IsCut  bool // parts of it were left out
	Key    string
	HasKey bool
	At     operator.Timestamp // its event time, or MinTimestamp
}

// A Stream shows the records of the batches of one type.
type Stream struct {
	// Keys are those of the batches. If these have none, they are those of the step's input, provided that the records
	// have a field Key of that type, as results of windows and updates of tables do. Otherwise Keys is nil.
	Keys      *Keys
	view      operator.View
	keyOffset uintptr // of the field
}

// newStream returns the stream of an output port. In, which may be nil, are the keys of the step's input.
func newStream(s *plan.Step, port int, in *Keys) *Stream {
	x := &Stream{view: viewOf(s, port), Keys: keysOf(s, port)}
	if t := x.view.Value.Reflect(); x.view.Key == nil && in != nil && t.Kind() == reflect.Struct {
		if f, ok := t.FieldByName("Key"); ok && len(f.Index) == 1 && f.Type == in.keyType.Reflect() &&
			!strings.HasSuffix(f.Tag.Get("flyball"), "secret") {
			x.Keys, x.keyOffset = in, f.Offset
		}
	}
	return x
}

// Type returns the Go type of the records.
func (s *Stream) Type() string { return typeName(s.view.Value.Reflect()) }

func (s *Stream) keyAt(b operator.Batch, i int) unsafe.Pointer {
	if s.view.Key != nil {
		return s.view.Key.At(s.view.Keyed(b).Keys, i)
	}
	return unsafe.Add(s.view.Value.At(s.view.Records(b).Values, i), s.keyOffset)
}

// Find returns the index of the first record from an index on that has a key, or -1.
func (s *Stream) Find(b operator.Batch, from int, key Key) int {
	if s.view.Key != nil {
		for i, hash := range s.view.Keyed(b).Hashes[from:] {
			if hash == key.Hash && key.is(s.keyAt(b, from+i)) {
				return from + i
			}
		}
		return -1
	}
	values := s.view.Records(b).Values
	for i := from; i < values.Len; i++ {
		if key.is(unsafe.Add(s.view.Value.At(values, i), s.keyOffset)) {
			return i
		}
	}
	return -1
}

// Record returns record i of a batch, if its JSON contains a text in any case. The text must be in lower case.
func (s *Stream) Record(b operator.Batch, i int, text string) (r Record, ok bool) {
	in := s.view.Records(b)
	value := render.At(s.view.Value.Reflect(), s.view.Value.At(in.Values, i))
	if text != "" && !strings.Contains(strings.ToLower(value.JSON), text) {
		return r, false
	}
	r = Record{JSON: value.JSON, IsCut: value.IsCut, At: in.Times[i]}
	switch {
	case s.view.Key != nil:
		r.Key, r.HasKey = formatKey(s.view.Key.Reflect(), s.keyAt(b, i)), true
	case s.Keys != nil:
		r.Key, r.HasKey = formatKey(s.Keys.keyType.Reflect(), s.keyAt(b, i)), true
	}
	if r.HasKey && value.IsMasked {
		r.Key = render.MaskIn(r.Key, reflect.NewAt(s.view.Value.Reflect(), s.view.Value.At(in.Values, i)))
	}
	return r, true
}

// RecordOf returns record i of any batch.
func RecordOf(b operator.Batch, i int) Record {
	r, _ := (&Stream{view: operator.ViewOf(b)}).Record(b, i, "")
	return r
}

// Value returns a record that is in no batch.
func Value(record any) Record {
	value := render.Value(reflect.ValueOf(record))
	return Record{JSON: value.JSON, IsCut: value.IsCut, At: operator.MinTimestamp}
}

// Letter returns the input of a dead letter. It is masked as a whole if it may have a secret.
func Letter(l *operator.DeadLetter) Record {
	if l.HasSecret() {
		return Record{JSON: render.Mask, At: operator.MinTimestamp}
	}
	return Value(l.Raw)
}

// HasFailures reports whether the records of an output port are of a type [operator.Failure].
func HasFailures(s *plan.Step, port int) bool {
	t := viewOf(s, port).Value.Reflect()
	return t.PkgPath() == reflect.TypeFor[operator.View]().PkgPath() && strings.HasPrefix(t.Name(), "Failure[")
}

// Failure returns the record and the error of failure i of a batch; see [HasFailures].
func Failure(b operator.Batch, i int) (r Record, err string) {
	view := operator.ViewOf(b)
	in := view.Records(b)
	f := reflect.NewAt(view.Value.Reflect(), view.Value.At(in.Values, i)).Elem()
	value := render.Value(f.Field(0))
	return Record{JSON: value.JSON, IsCut: value.IsCut, At: in.Times[i]}, render.MaskIn(f.Field(1).String(), f.Field(0))
}
