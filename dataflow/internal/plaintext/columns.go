package plaintext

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

// A Column is a field of a struct as a column of CSV.
type Column struct {
	name     string   // in the header
	path     string   // of the field, for errors
	structs  []string // names that the structs around the field would have as columns
	index    []int
	field    reflect.Type
	null     nullKind
	value    reflect.Type // of the field, or in it if it may be null
	kind     reflect.Kind // of value, or one of the kinds below
	layout   layout       // of a time; zero without a layout tag
	optional bool
	dynamic  *DynamicColumn // in place of a field; may be nil
}

// Kinds that package reflect does not have.
const (
	kindTime reflect.Kind = 100 + iota
	kindText              // a type that implements TextMarshaler or TextUnmarshaler
)

var (
	timeType        = reflect.TypeFor[time.Time]()
	marshalerType   = reflect.TypeFor[encoding.TextMarshaler]()
	unmarshalerType = reflect.TypeFor[encoding.TextUnmarshaler]()
)

// ColumnsToRead returns the columns of t for decoding, or an error if t is not supported.
func ColumnsToRead(t reflect.Type) ([]Column, error) { return columnsOf(t, unmarshalerType) }

// ColumnsToWrite returns the columns of t for encoding, or an error if t is not supported.
func ColumnsToWrite(t reflect.Type) ([]Column, error) { return columnsOf(t, marshalerType) }

// CSVWarnings returns a warning for each value in t that has no column, although that can hardly be meant. They are the
// same for decoding and encoding.
func CSVWarnings(t reflect.Type) []string {
	w := columnWalk{textForm: marshalerType}
	if t.Kind() == reflect.Struct {
		w.addFields(t, prefix{})
	}
	return slices.Compact(slices.Sorted(slices.Values(w.warnings)))
}

// columnsOf returns the columns of a struct type: its exported fields, and the fields of structs in
// it as outer.inner. A type that implements the interface textForm is one column.
func columnsOf(t, textForm reflect.Type) ([]Column, error) {
	if t.Kind() != reflect.Struct || t == timeType {
		return nil, fmt.Errorf("a CSV record must be a struct, not %v", t)
	}
	w := columnWalk{textForm: textForm}
	w.addFields(t, prefix{})
	if len(w.columns) == 0 && len(w.errs) == 0 {
		return nil, fmt.Errorf("%v has no exported fields for CSV columns", t)
	}

	return w.columns, errors.Join(w.errs...)
}

// A columnWalk collects the columns of a struct type and of the structs in it.
type columnWalk struct {
	textForm reflect.Type // encoding.TextMarshaler or TextUnmarshaler
	columns  []Column
	errs     []error
	warnings []string
}

// A prefix is what the columns of an inner struct have in common.
type prefix struct {
	name     string   // before the names of the columns, such as "outer."
	path     string   // before the names of the fields
	structs  []string // see Column
	index    []int    // of the struct
	optional bool     // the struct is tagged optional, and so are all its columns
}

func (w *columnWalk) refuse(path string, err error) {
	if err != nil {
		w.errs = append(w.errs, fmt.Errorf("field %s: %w", path, err))
	}
}

func (w *columnWalk) addFields(t reflect.Type, outer prefix) {
	all := fields.Of(t, "csv", w.isWhole)
	w.warnings = append(w.warnings, fields.Omitted(t, "csv", all)...)
	for _, f := range all {
		name, flag := parseTag(f.Spec)
		if name == "-" {
			continue
		} else if f.Err != nil {
			w.refuse(outer.path+f.Path, f.Err)
			continue
		}

		c := Column{
			name: outer.name + cmp.Or(name, f.Name), path: outer.path + f.Path, structs: outer.structs,
			index: slices.Concat(outer.index, f.Index), field: f.Type, optional: outer.optional || flag == "optional",
		}
		if flag != "" && flag != "optional" {
			w.refuse(c.path, fmt.Errorf("the csv tag has the unknown flag %q; the only flag is \"optional\"; "+
				"put a name with a comma in single quotes, as in csv:\"'a,b'\"", flag))
		}
		w.addField(f, c, outer)
	}
}

// isWhole reports whether an embedded struct is one column, or is refused because it has none. A sql.Null type is not:
// it has the columns of its two fields.
func (w *columnWalk) isWhole(f reflect.StructField) bool {
	return f.IsExported() && (reflect.PointerTo(f.Type).Implements(w.textForm) || hasOnlyHiddenData(f.Type))
}

// parseTag returns the name and the flag in a csv tag. A comma belongs to the name if the name is in single quotes,
// or if a space follows it and no flag.
func parseTag(tag string) (name, flag string) {
	if end := strings.LastIndexByte(tag, '\''); end > 0 && tag[0] == '\'' && strings.Contains(tag[:end], ",") {
		return tag[1:end], strings.TrimPrefix(tag[end+1:], ",")
	}
	for i := range len(tag) {
		rest := tag[i+1:]
		if tag[i] == ',' && (!strings.HasPrefix(rest, " ") || strings.TrimSpace(rest) == "optional") {
			return tag[:i], rest
		}
	}
	return tag, ""
}

// addField adds the column c of a field, or the columns of its fields if it is a struct.
func (w *columnWalk) addField(f fields.Field, c Column, outer prefix) {
	c.null, c.value = unwrapNull(f.Type)
	c.kind = c.value.Kind()
	switch hasText := reflect.PointerTo(c.value).Implements(w.textForm); {
	case c.kind == reflect.Struct && c.null == notNull && (!f.IsExported() || !hasText):
		w.addStruct(f, c, outer)
		return
	case c.value == timeType:
		c.kind = kindTime
		w.setLayout(&c, f.Tag.Get("layout"))
	case hasText:
		c.kind = kindText
	}

	if !f.IsExported() || !isScalar(c.kind) && c.kind < kindTime {
		w.refuse(c.path, fmt.Errorf("a %v cannot be a CSV column; use strings, numbers, bools, times, types with a "+
			"text form, pointers to these or structs of them, or tag it csv:\"-\"", f.Type))
		return
	}
	w.columns = append(w.columns, c)
}

func (w *columnWalk) setLayout(c *Column, tag string) {
	if tag == "" {
		return
	}
	c.layout = newLayout(tag)
	w.refuse(c.path, c.layout.check())
	if w.textForm == marshalerType {
		w.refuse(c.path, c.layout.checkWritable())
	}
}

// addStruct adds the columns of an inner struct.
func (w *columnWalk) addStruct(f fields.Field, c Column, outer prefix) {
	if f.IsExported() && hasOnlyHiddenData(f.Type) {
		w.refuse(c.path, fmt.Errorf("a %v has no exported fields and no method %s, so it would get no CSV column; "+
			"use a type with that method, or tag it csv:\"-\"", f.Type, w.textForm.Method(0).Name))
		return
	}

	inner := prefix{
		name: c.name + ".", path: c.path + ".", structs: append(slices.Clip(outer.structs), c.name), index: c.index,
		optional: c.optional,
	}
	if f.Anonymous && f.Spec == ",optional" {
		// This tag does not say whether the columns have a prefix. They have one, and they are required: if they were
		// optional, columns without the prefix would be read as zero in silence.
		inner.optional = outer.optional
	}
	w.addFields(f.Type, inner)
}

// hasOnlyHiddenData reports whether a struct has data, but no exported field, not even a promoted one.
func hasOnlyHiddenData(t reflect.Type) bool {
	return t.Size() > 0 && !slices.ContainsFunc(reflect.VisibleFields(t), reflect.StructField.IsExported)
}

// isText reports whether the column has strings or a type with a text form.
func (c *Column) isText() bool { return c.kind == reflect.String || c.kind == kindText }

// mayBeEmpty reports whether an empty column can be a value. A type with a text form may still
// refuse it.
func (c *Column) mayBeEmpty() bool { return c.isText() || c.null != notNull }

// isNumber reports whether the column has numbers.
func (c *Column) isNumber() bool { return c.kind >= reflect.Int && c.kind <= reflect.Float64 }

func isScalar(k reflect.Kind) bool {
	return k == reflect.String || k >= reflect.Bool && k <= reflect.Float64 && k != reflect.Uintptr
}

// ColumnNames returns the names in the header of a CSV file.
func ColumnNames(columns []Column) (names []string) {
	for i := range columns {
		names = append(names, columns[i].name)
	}
	return names
}
