package avro

import (
	"context"
	"reflect"
	"slices"

	"github.com/flyball-stream/flyball/dataflow/internal/fields"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// Start warns of embedded values that are no fields in Avro, and connects to the registry.
func (f *recordFormat) Start(ctx context.Context, site operator.Site) error {
	for _, text := range omitted(f.record, map[reflect.Type]bool{}) {
		if site.Log != nil {
			site.Log.Warn(text)
		}
	}
	return f.Format.Start(ctx, site)
}

// omitted returns the warnings for a type and the types in it. The library takes the exported fields of each embedded
// struct in its place, even if it has none, as a time.
func omitted(t reflect.Type, seen map[reflect.Type]bool) (warnings []string) {
	if seen[t] {
		return nil
	}
	seen[t] = true
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
		return omitted(t.Elem(), seen)
	case reflect.Struct:
		kept := fields.Of(t, "avro", func(reflect.StructField) bool { return false })
		kept = slices.DeleteFunc(kept, func(f fields.Field) bool { return f.IsEmbeddedPointer() && isOpaque(f.Type) })
		warnings = fields.Omitted(t, "avro", kept)
		for _, f := range kept {
			warnings = append(warnings, omitted(f.Type, seen)...)
		}
	}
	return warnings
}

// isOpaque reports whether a type points to a struct without exported fields.
func isOpaque(t reflect.Type) bool {
	t = indirect(t)
	return t.Kind() == reflect.Struct && !slices.ContainsFunc(reflect.VisibleFields(t), reflect.StructField.IsExported)
}
