package codec

import (
	"cmp"
	"encoding"
	"fmt"
	"reflect"
	"time"
)

var (
	timeType        = reflect.TypeFor[time.Time]()
	marshalerType   = reflect.TypeFor[encoding.BinaryMarshaler]()
	unmarshalerType = reflect.TypeFor[encoding.BinaryUnmarshaler]()
	appenderType    = reflect.TypeFor[encoding.BinaryAppender]()
)

// member is an encoded field of a struct, with its stored name.
type member struct {
	reflect.StructField
	stored string
	// isBare says that the whole tag is "secret". In the first releases that was the stored name.
	isBare bool
}

// members returns the encoded fields of struct t, in the order of their declaration.
func members(t reflect.Type) []member {
	var ms []member
	for f := range t.Fields() {
		tag := nameInTag(f)
		if tag == "-" || f.Name == "_" {
			continue
		}
		ms = append(ms, member{f, cmp.Or(tag, f.Name), f.Tag.Get(tagKey) == tagSecret})
	}
	return ms
}

// isTime reports whether t is time.Time or a type defined from it.
func isTime(t reflect.Type) bool {
	return t.Kind() == reflect.Struct && t.ConvertibleTo(timeType)
}

// isBinary reports whether values of t encode themselves.
func isBinary(t reflect.Type) bool {
	if t.Kind() == reflect.Interface || t.Kind() == reflect.Pointer {
		return false
	}
	p := reflect.PointerTo(t)
	return p.Implements(marshalerType) && p.Implements(unmarshalerType) && !embedsMarshaler(t)
}

// embedsMarshaler reports whether t has an embedded field with MarshalBinary or UnmarshalBinary. The
// methods of t may then be those of the field, which lose the other fields and fail if it is nil.
func embedsMarshaler(t reflect.Type) bool {
	if t.Kind() != reflect.Struct {
		return false
	}
	for f := range t.Fields() {
		if !f.Anonymous {
			continue
		}
		p := f.Type
		if p.Kind() != reflect.Pointer && p.Kind() != reflect.Interface {
			p = reflect.PointerTo(p)
		}
		if p.Implements(marshalerType) || p.Implements(unmarshalerType) {
			return true
		}
	}
	return false
}

var scalarKinds = map[reflect.Kind]kind{
	reflect.Bool: kindBool, reflect.Int: kindInt, reflect.Int8: kindInt8,
	reflect.Int16: kindInt16, reflect.Int32: kindInt32, reflect.Int64: kindInt64,
	reflect.Uint: kindUint, reflect.Uint8: kindUint8, reflect.Uint16: kindUint16,
	reflect.Uint32: kindUint32, reflect.Uint64: kindUint64, reflect.Float32: kindFloat32,
	reflect.Float64: kindFloat64, reflect.Complex64: kindComplex64,
	reflect.Complex128: kindComplex128, reflect.String: kindString,
}

// shapeOf returns the encoding of type t, or an error that names the part of t that cannot be
// encoded.
func shapeOf(t reflect.Type) (*shape, error) {
	b := shapeBuilder{shapes: map[reflect.Type]*shape{}}
	return b.shape(t, rootName(t))
}

type shapeBuilder struct{ shapes map[reflect.Type]*shape }

func (b *shapeBuilder) shape(t reflect.Type, path string) (*shape, error) {
	switch {
	case isTime(t):
		return &shape{kind: kindTime}, nil
	case isBinary(t):
		return &shape{kind: kindBinary, name: t.String()}, nil
	case t.PkgPath() == "unique":
		return nil, fmt.Errorf("codec: %s: %s cannot be encoded: it is a pointer that is compared, "+
			"and would come back as another; keep its Value()", path, t)
	case scalarKinds[t.Kind()] != 0:
		return &shape{kind: scalarKinds[t.Kind()]}, nil
	}

	if s, ok := b.shapes[t]; ok {
		return s, nil
	}

	s := new(shape)
	if t.Name() != "" { // recursion always passes through a named type
		b.shapes[t] = s
	}
	return s, b.fill(s, t, path)
}

// fill describes the composite type t in s. Recursive parts of t already refer to s.
func (b *shapeBuilder) fill(s *shape, t reflect.Type, path string) (err error) {
	switch t.Kind() {
	case reflect.Struct:
		s.kind, s.name = kindStruct, t.Name()
		if s.name != "" {
			s.name = t.String()
		}
		return b.fillStruct(s, t, path)
	case reflect.Pointer:
		s.kind = kindPointer
		s.elem, err = b.shape(t.Elem(), path)
	case reflect.Slice:
		s.kind = kindSlice
		s.elem, err = b.shape(t.Elem(), path+"[]")
	case reflect.Array:
		s.kind, s.length = kindArray, t.Len()
		s.elem, err = b.shape(t.Elem(), path+"[]")
	case reflect.Map:
		s.kind = kindMap
		if err = checkKey(t.Key(), path+"[key]"); err != nil {
			return err
		}
		if s.key, err = b.shape(t.Key(), path+"[key]"); err == nil {
			s.elem, err = b.shape(t.Elem(), path+"[]")
		}
	default:
		return unsupported(t, path)
	}
	return err
}

func (b *shapeBuilder) fillStruct(s *shape, t reflect.Type, path string) error {
	if err := checkTags(t, path); err != nil {
		return err
	}

	seen := map[string]string{}
	for _, m := range members(t) {
		if other, twice := seen[m.stored]; twice {
			return fmt.Errorf("codec: %s: fields %s and %s are both stored as %q: change a tag",
				path, other, m.Name, m.stored)
		}
		seen[m.stored] = m.Name
		fs, err := b.shape(m.Type, path+"."+m.Name)
		if err != nil {
			return err
		}
		s.fields = append(s.fields, field{name: m.stored, shape: fs, isBare: m.isBare})
	}
	return nil
}

func unsupported(t reflect.Type, path string) error {
	remedy := "tag it `flyball:\"-\"` to leave it out, " +
		"or give the type MarshalBinary and UnmarshalBinary"
	if t.Kind() == reflect.Interface {
		remedy = "use a concrete type, or tag it `flyball:\"-\"` to leave it out"
	}
	return fmt.Errorf("codec: %s: %s (%s) cannot be encoded: %s", path, t, t.Kind(), remedy)
}

// checkKey refuses types of keys whose values can differ by == although their bytes are equal.
// After a restart, a program would not find such keys.
func checkKey(t reflect.Type, path string) error {
	const refused = "codec: %s: %s cannot be part of a key: %s"
	switch {
	case isTime(t):
		return fmt.Errorf(refused, path, t, "== compares locations; use UnixNano() for the instant, "+
			"or Format for what it reads")
	case isBinary(t) && HasReferences(t):
		return fmt.Errorf(refused, path, t, "== compares pointers within it; use its text or bytes")
	case isBinary(t):
		return nil
	}

	switch t.Kind() {
	case reflect.Pointer, reflect.Interface, reflect.Chan:
		return fmt.Errorf(refused, path, t, "== compares identity; use a value")
	case reflect.Array:
		return checkKey(t.Elem(), path+"[]")
	case reflect.Struct:
		for f := range t.Fields() {
			if f.Tag.Get("flyball") == "-" {
				return fmt.Errorf(refused, path+"."+f.Name, f.Type, "it is left out of the bytes")
			}
			if err := checkKey(f.Type, path+"."+f.Name); f.Name != "_" && err != nil {
				return err
			}
		}
	}
	return nil
}
