// Package geojson reads files of GeoJSON (RFC 7946) into records for package spatial. It is a package of its own so
// that spatial does not depend on files.
package geojson

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"strings"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/format"
	"github.com/flyball-stream/flyball/dataflow/spatial"
)

// Read reads each feature of GeoJSON files into a struct. A file has a FeatureCollection, on one line or many, or a
// sequence of features with or without the record separators of RFC 8142. A geometry outside a feature counts as a
// feature without properties.
//
// The struct has one field of type [spatial.Shape] or [spatial.Point], which gets the geometry. A null or empty
// geometry is the zero Shape, and is no Point. The other fields get the properties, as encoding/json decodes them. The
// id of a feature counts as the property "id", unless it has one.
//
// Paths and options are those of [file.ReadElements]. With [file.Follow], each line must be one feature. A feature that
// is not a record fails the flow, unless [dataflow.OnError] sets another policy.
func Read[T any](g *dataflow.Graph, name, path string, opts ...dataflow.ReadOption[T]) dataflow.Stream[T] {
	l, err := layoutOf(reflect.TypeFor[T]())
	if err != nil {
		g.Fail(name, err)
	}
	properties := format.JSON[T]()
	decode := func(text []byte, v *T) error {
		return l.decode(text, reflect.ValueOf(v).Elem(), func(text []byte) error { return properties.Decode(text, v) })
	}
	elements := file.Elements[T]{Member: "features", Decoder: func() func([]byte, *T) error { return decode }}
	return file.ReadElements(g, name, path, elements, opts...)
}

// A layout says where a record has the parts of a feature.
type layout struct {
	geometry     []int  // index of the field
	geometryName string // of that field in JSON
	hasStringID  bool
}

func layoutOf(record reflect.Type) (l layout, err error) {
	if record.Kind() != reflect.Struct {
		return l, fmt.Errorf("a feature needs a struct, not %v", record)
	}
	found := 0
	for _, f := range reflect.VisibleFields(record) {
		tag, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		switch name := cmp.Or(tag, f.Name); {
		case !f.IsExported():
		case f.Type == reflect.TypeFor[spatial.Shape]() && f.Anonymous:
			return l, fmt.Errorf("%v embeds spatial.Shape, which would take the properties; name the field", record)
		case f.Type == reflect.TypeFor[spatial.Shape]() || f.Type == reflect.TypeFor[spatial.Point]():
			if _, err := reflect.New(record).Elem().FieldByIndexErr(f.Index); err == nil { // not behind a pointer
				l.geometry, l.geometryName, found = f.Index, name, found+1
			}
		case strings.EqualFold(name, "id"):
			l.hasStringID = f.Type.Kind() == reflect.String
		}
	}
	if found != 1 {
		return l, fmt.Errorf("%v has %d fields for the geometry; give it one exported field of type spatial.Shape or "+
			"spatial.Point", record, found)
	}
	return l, nil
}

type feature struct {
	Type       string
	ID         json.RawMessage
	Geometry   json.RawMessage
	Properties map[string]json.RawMessage
}

// decode sets a record to a feature. SetProperties decodes an object into the record.
func (l *layout) decode(text []byte, record reflect.Value, setProperties func([]byte) error) error {
	const perLine = "a followed file needs one feature on each line; convert it with ogr2ogr -f GeoJSONSeq"
	var f feature
	text = bytes.TrimLeft(text, "\x1e")
	switch err := json.Unmarshal(text, &f); {
	case err != nil && !json.Valid(text): // only lines can be
		return fmt.Errorf("%w; %s", err, perLine)
	case err != nil:
		return err
	case f.Type == "":
		return errors.New("the object has no type; want a Feature")
	case f.Type == "FeatureCollection":
		return errors.New("found a FeatureCollection, want a Feature; " + perLine)
	case f.Type != "Feature":
		f = feature{Geometry: text}
	}

	properties, err := l.properties(&f)
	if err == nil {
		err = setProperties(properties)
	}
	if err != nil {
		return fmt.Errorf("properties: %w", err)
	}

	if f.Geometry == nil {
		return errors.New("the feature has no geometry")
	}
	field := record.FieldByIndex(l.geometry).Addr().Interface()
	if p, ok := field.(*spatial.Point); ok {
		return decodePoint(f.Geometry, p)
	}
	if isEmpty(f.Geometry) {
		return nil
	}
	return field.(*spatial.Shape).UnmarshalJSON(f.Geometry)
}

// properties returns the object with the properties and the ID of a feature. It leaves out a property that would be
// decoded into the field of the geometry.
func (l *layout) properties(f *feature) ([]byte, error) {
	all, hasID := map[string]json.RawMessage{}, false
	maps.Copy(all, f.Properties)
	for name := range all {
		hasID = hasID || strings.EqualFold(name, "id")
		if strings.EqualFold(name, l.geometryName) {
			delete(all, name)
		}
	}
	if !hasID && f.ID != nil {
		all["id"] = f.ID
		if c := f.ID[0]; l.hasStringID && (c == '-' || '0' <= c && c <= '9') {
			all["id"] = fmt.Appendf(nil, `"%s"`, f.ID)
		}
	}
	return json.Marshal(all)
}

// isEmpty reports whether a geometry has neither coordinates nor members, as GDAL writes an empty one.
func isEmpty(geometry []byte) bool {
	const longest = 200 // a longer geometry is not decoded twice
	var g struct{ Coordinates, Geometries []json.RawMessage }
	return len(geometry) < longest && json.Unmarshal(geometry, &g) == nil &&
		(g.Coordinates != nil || g.Geometries != nil) && len(g.Coordinates)+len(g.Geometries) == 0
}

func decodePoint(geometry []byte, p *spatial.Point) error {
	var g struct {
		Type        string
		Coordinates []*float64
	}
	err := json.Unmarshal(geometry, &g)
	switch c := g.Coordinates; {
	case g.Type != "Point":
		return fmt.Errorf("the geometry is %s, want a Point; polygons need a field of type spatial.Shape",
			cmp.Or(g.Type, "null"))
	case err != nil:
		return err
	case len(c) < 2 || c[0] == nil || c[1] == nil:
		return errors.New("a Point needs 2 numbers")
	default:
		*p = spatial.Point{X: *c[0], Y: *c[1]}
		return nil
	}
}
