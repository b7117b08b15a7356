package plaintext

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/internal/fields"
	"github.com/flyball-stream/flyball/dataflow/internal/jsontype"
)

// CheckJSON returns an error for each part of a type that encoding/json cannot encode, whatever its
// value is.
func CheckJSON(t reflect.Type) error {
	w := jsonWalk{seen: map[reflect.Type]bool{}}
	w.walk(t, "")
	return errors.Join(w.errs...)
}

// JSONWarnings returns a warning for each part of a type that encoding/json leaves out, although that can hardly be
// meant.
func JSONWarnings(t reflect.Type) []string {
	w := jsonWalk{seen: map[reflect.Type]bool{}}
	w.walk(t, "")
	return w.warnings
}

type jsonWalk struct {
	seen     map[reflect.Type]bool
	errs     []error
	warnings []string
}

// warnOfHidden warns of unexported fields of a struct: of all if it has no others, and otherwise of those with a tag.
func (w *jsonWalk) warnOfHidden(t reflect.Type) {
	if hasOwnForm(t) || t.PkgPath() == "sync" {
		return
	}
	all := reflect.VisibleFields(t)
	hasData := func(f reflect.StructField) bool {
		return f.Name != "_" && f.Tag.Get("json") != "-" && f.Type.Size() > 0
	}
	if !slices.ContainsFunc(all, reflect.StructField.IsExported) && slices.ContainsFunc(all, hasData) {
		w.warnings = append(w.warnings, fmt.Sprintf("%v has no exported fields, so JSON sets none of them and is "+
			"always {}; begin their names with capital letters", t))
		return
	}
	for _, f := range fields.Of(t, "json", fields.Whole) {
		if f.Err != nil {
			w.warnings = append(w.warnings, fmt.Sprintf("JSON leaves out the field %s of %v: %v", f.Name, t, f.Err))
		}
	}
}

func (w *jsonWalk) refuse(t reflect.Type, path string) {
	w.errs = append(w.errs, fmt.Errorf("%s: a %v cannot be written as JSON; use strings, numbers, bools, times, "+
		`structs, slices or maps of them, or tag it json:"-"`, placeOf(path), t))
}

func (w *jsonWalk) walk(t reflect.Type, path string) {
	if w.seen[t] || jsontype.IsMarshaler(t) {
		return
	}
	w.seen[t] = true
	switch t.Kind() {
	case reflect.Chan, reflect.Func, reflect.Complex64, reflect.Complex128, reflect.UnsafePointer:
		delete(w.seen, t) // so that the error names every field of this type
		w.refuse(t, path)
	case reflect.Map:
		if !canBeJSONKey(t.Key()) {
			w.refuse(t, path)
			return
		}
		w.walk(t.Elem(), path+"[]")
	case reflect.Slice, reflect.Array:
		w.walk(t.Elem(), path+"[]")
	case reflect.Pointer:
		w.walk(t.Elem(), path)
	case reflect.Struct:
		w.warnOfHidden(t)
		for _, f := range fields.Of(t, "json", fields.Whole) {
			if f.Err == nil {
				w.walk(f.Type, path+"."+f.Name)
			}
		}
	}
}

// canBeJSONKey reports whether encoding/json encodes maps with keys of a type.
func canBeJSONKey(t reflect.Type) bool {
	isInteger := t.Kind() >= reflect.Int && t.Kind() <= reflect.Uintptr
	return t.Kind() == reflect.String || isInteger || t.Implements(marshalerType)
}

// MemberNames returns the names in the JSON object of a struct, or nil if only its values show them.
func MemberNames(t reflect.Type) []string { return memberNames(t, map[reflect.Type]bool{}) }

func memberNames(t reflect.Type, seen map[reflect.Type]bool) (names []string) {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if t.Kind() != reflect.Struct || jsontype.IsMarshaler(t) || seen[t] {
		return nil
	}
	seen[t] = true
	for _, f := range fields.Of(t, "json", fields.Whole) {
		name, _, _ := strings.Cut(f.Spec, ",")
		isStruct := f.Type.Kind() == reflect.Struct ||
			f.Type.Kind() == reflect.Pointer && f.Type.Elem().Kind() == reflect.Struct
		if f.Anonymous && name == "" && isStruct {
			names = append(names, memberNames(f.Type, seen)...)
		} else if f.IsExported() {
			names = append(names, cmp.Or(name, f.Name))
		}
	}
	return names
}
