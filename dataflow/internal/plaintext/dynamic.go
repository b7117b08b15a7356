package plaintext

import (
	"reflect"
	"unsafe"
)

// A DynamicColumn is a column of CSV without a field. Its owner parses and keeps the values.
type DynamicColumn struct {
	Name string
	// Kind is String if quotes tell an empty value from a missing one, and Float64 for all numbers.
	Kind    reflect.Kind
	NotNull bool
	// NewSetter returns the function that takes the column of each row. The text is valid until the row is assembled.
	NewSetter func(Notation) func(_ unsafe.Pointer, text []byte) error
	// SetNull takes a missing value.
	SetNull func() error
}

// NewDynamicDecoder returns a decoder that sets all columns of a row, and then has its record assembled.
func NewDynamicDecoder(record reflect.Type, all []DynamicColumn, assemble func(unsafe.Pointer), c CSV) *CSVDecoder {
	columns := make([]Column, len(all))
	for i, x := range all {
		columns[i] = Column{name: x.Name, path: x.Name, kind: x.Kind, dynamic: &all[i]}
		if !x.NotNull {
			columns[i].null = nullPointer
		}
	}
	d := NewCSVDecoder(record, columns, c)
	d.assemble = assemble
	return d
}

// Options returns the options that the decoder was made with.
func (d *CSVDecoder) Options() CSV { return d.options }

// A Notation is how a text writes the values of a column.
type Notation struct{ n notation }

// PointMayGroup reports whether a point in a number may stand between groups of digits.
func (n Notation) PointMayGroup() bool { return n.n.isUnknown || n.n.decimal == ',' }

// Number returns a number with a decimal point and without groups. It returns other text as it is.
func (n Notation) Number(text []byte) (string, error) { return n.n.normalize(text) }

// Integer is like Number, and also removes an exponent and decimals that are zero.
func (n Notation) Integer(text []byte) (string, error) { return n.n.integer(text) }

// NewColumnWatch returns a watch for the members of objects that are the columns of a table.
func NewColumnWatch(names []string) *Watch {
	w := &Watch{IsOnlySetter: true, hasColumns: true, root: &object{unknown: map[string]bool{}}}
	for _, name := range names {
		w.root.fields = append(w.root.fields, &watched{path: name, name: name})
	}
	return w
}
