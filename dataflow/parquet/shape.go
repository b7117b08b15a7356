package parquet

import (
	"cmp"
	"encoding"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/dataflow/internal/fields"
)

// A shape is a Go type as it maps to columns.
type shape struct {
	kind      kind
	typ       reflect.Type
	path      string // of the field, for errors
	flags     flags
	fields    []field  // of a struct
	key, elem *shape   // of a map; elem also of a slice, a pointer and a sql.Null type
	hasText   bool     // the type has a text form
	warnings  []string // of a record
}

type kind int

const (
	scalarKind kind = iota // one column
	structKind
	sliceKind
	mapKind
	pointerKind
	nullKind // a type such as sql.NullInt64, with a value and the field Valid
)

// A field is a member of a struct, or of one that is embedded in it.
type field struct {
	name   string // of its column
	offset uintptr
	*shape
}

var (
	timeType        = reflect.TypeFor[time.Time]()
	durationType    = reflect.TypeFor[time.Duration]()
	marshalerType   = reflect.TypeFor[encoding.TextMarshaler]()
	unmarshalerType = reflect.TypeFor[encoding.TextUnmarshaler]()
)

// shapeOf returns the shape of a record. A type that implements the interface textForm is one column.
func shapeOf(record, textForm reflect.Type) (*shape, error) {
	if record.Kind() != reflect.Struct || record == timeType {
		return nil, fmt.Errorf("a record of Parquet must be a struct, not %v", record)
	}
	w := shapeWalk{textForm: textForm}
	s := &shape{kind: structKind, typ: record, path: record.Name()}
	w.fillStruct(s)
	s.warnings = w.warnings
	return s, errors.Join(w.errs...)
}

// A shapeWalk collects the shapes in a type, and the reasons why it has none.
type shapeWalk struct {
	textForm reflect.Type
	within   []reflect.Type
	errs     []error
	warnings []string
}

func (w *shapeWalk) refuse(path, text string, args ...any) {
	w.errs = append(w.errs, fmt.Errorf("field %s: %s", path, fmt.Sprintf(text, args...)))
}

func (w *shapeWalk) shape(t reflect.Type, path string, f flags) *shape {
	s := &shape{typ: t, path: path, flags: f, hasText: reflect.PointerTo(t).Implements(w.textForm)}
	if slices.Contains(w.within, t) {
		w.refuse(path, `%v contains itself, which columns cannot; tag it parquet:"-"`, t)
		return s
	}
	w.within = append(w.within, t)
	defer func() { w.within = w.within[:len(w.within)-1] }()

	switch k := t.Kind(); {
	case s.hasText, isBytes(t), k == reflect.String, k >= reflect.Bool && k <= reflect.Float64 && k != reflect.Uintptr:
		if err := f.check(s); err != nil {
			w.refuse(path, "%v", err)
		}
	case k == reflect.Pointer:
		s.kind, s.elem = pointerKind, w.shape(t.Elem(), path, f)
	case k == reflect.Slice:
		s.kind, s.elem = sliceKind, w.shape(t.Elem(), path, f)
	case k == reflect.Map:
		s.kind, s.key, s.elem = mapKind, w.shape(t.Key(), path, flags{}), w.shape(t.Elem(), path, f)
		if s.key.kind != scalarKind || s.key.typ == timeType {
			w.refuse(path, "a %v cannot be the key of a map; use a string or a number", t.Key())
		}
	case fields.IsNull(t):
		s.kind, s.elem = nullKind, w.shape(t.Field(0).Type, path, f)
	case k == reflect.Struct:
		if f != (flags{optional: f.optional}) {
			w.refuse(path, "the only flag of a struct is optional; tag its fields")
		}
		s.kind = structKind
		w.fillStruct(s)
	default:
		w.refuse(path, "a %v cannot be a column; use bools, numbers, strings, bytes, times, types with a text form, "+
			`or structs, slices and maps of these, or tag it parquet:"-"`, t)
	}
	if s.kind >= pointerKind && s.elem.kind >= pointerKind {
		w.refuse(path, "a %v is null in two ways; remove one", t)
	}
	return s
}

// isBytes reports whether a type is a slice of bytes, or an array with some.
func isBytes(t reflect.Type) bool {
	return (t.Kind() == reflect.Slice || t.Kind() == reflect.Array && t.Len() > 0) &&
		t.Elem() == reflect.TypeFor[byte]()
}

func (w *shapeWalk) fillStruct(s *shape) {
	w.addFields(s)
	if len(s.fields) == 0 {
		w.refuse(s.path, "%v has no exported fields and no method %s", s.typ, w.textForm.Method(0).Name)
	}
	for i, f := range s.fields {
		for _, other := range s.fields[:i] {
			if f.name == other.name {
				w.refuse(f.path, "%s has the column %q, too; give them different tags", other.path, f.name)
			}
		}
	}
}

// addFields adds the fields of a struct. An embedded sql.Null type or type with a text form is one column.
func (w *shapeWalk) addFields(s *shape) {
	isWhole := func(f reflect.StructField) bool {
		return fields.IsNull(f.Type) || reflect.PointerTo(f.Type).Implements(w.textForm)
	}
	var kept []fields.Field
	for _, f := range fields.Of(s.typ, "parquet", isWhole) {
		switch path := strings.TrimPrefix(s.path+"."+f.Path, "."); {
		case f.Err != nil:
			w.refuse(path, "%v", f.Err)
		case f.IsEmbeddedPointer():
			w.refuse(path, `it is an embedded pointer; name its column in a tag, or tag it parquet:"-"`)
		case f.IsExported() || f.Spec != "":
			kept = append(kept, f)
			name, flags, err := parseTag(f.Spec)
			if err != nil {
				w.refuse(path, "%v", err)
			}
			flags.optional = flags.optional || s.flags.optional
			s.fields = append(s.fields, field{cmp.Or(name, f.Name), f.Offset, w.shape(f.Type, path, flags)})
		}
	}
	for _, text := range fields.Omitted(s.typ, "parquet", kept) {
		if !slices.Contains(w.warnings, text) { // several fields may have one type
			w.warnings = append(w.warnings, text)
		}
	}
}

// leaves returns the number of columns.
func (s *shape) leaves() (n int) {
	if s == nil {
		return 0
	}
	for _, f := range s.fields {
		n += f.leaves()
	}
	return max(1, n+s.key.leaves()+s.elem.leaves())
}

// hasDuration reports whether the type is or contains a duration.
func (s *shape) hasDuration() bool {
	return s != nil && (s.typ == durationType || s.key.hasDuration() || s.elem.hasDuration() ||
		slices.ContainsFunc(s.fields, field.hasDuration))
}

// isNullable reports whether the zero value of the type stands for null.
func (s *shape) isNullable() bool {
	return s.kind > structKind || s.typ == timeType || s.typ.Kind() == reflect.Slice
}

// validOffset returns the offset of the field Valid in a sql.Null type.
func (s *shape) validOffset() uintptr { return s.typ.Field(1).Offset }
