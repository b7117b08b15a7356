package codec

import (
	"strconv"
	"strings"
	"unicode"
)

// FormatVersion is the version of the byte format and of the schema text. All versions that a
// release has written can be read forever; [ParseSchema] has a case for each.
//
// The schema names the encoding of each part. So a new encoding of a part, such as a shorter time,
// gets a new kind with a new name, and the old kind can still be read. A new version is necessary
// only if older releases could confuse the new schema with an old one. The kinds of state keys must
// not change, because stored keys are never rewritten.
const FormatVersion = 2

// kind is the encoding of a part of a value. Its name is stored.
type kind uint8

const (
	kindBool kind = iota + 1
	kindInt
	kindInt8
	kindInt16
	kindInt32
	kindInt64
	kindUint
	kindUint8
	kindUint16
	kindUint32
	kindUint64
	kindFloat32
	kindFloat64
	kindComplex64
	kindComplex128
	kindString
	kindTime
	kindBinary
	kindStruct
	kindArray
	kindSlice
	kindMap
	kindPointer
)

var kindNames = [...]string{
	kindBool: "bool", kindInt: "int", kindInt8: "int8", kindInt16: "int16", kindInt32: "int32",
	kindInt64: "int64", kindUint: "uint", kindUint8: "uint8", kindUint16: "uint16",
	kindUint32: "uint32", kindUint64: "uint64", kindFloat32: "float32", kindFloat64: "float64",
	kindComplex64: "complex64", kindComplex128: "complex128", kindString: "string",
	kindTime: "time", kindBinary: "binary", kindStruct: "struct", kindArray: "array",
	kindSlice: "slice", kindMap: "map", kindPointer: "pointer",
}

func (k kind) String() string { return kindNames[k] }

// shape is a node of a schema. Shapes form a graph: a type that occurs twice is one node, and a
// recursive type is a cycle through a pointer, slice or map.
type shape struct {
	kind   kind
	name   string  // Go type name of a struct or a binary
	length int     // length of an array
	key    *shape  // of a map
	elem   *shape  // of an array, slice, map or pointer
	fields []field // of a struct
}

type field struct {
	name   string
	shape  *shape
	isBare bool // see member; never in a stored schema
}

// Schema describes the bytes that a Codec writes: kinds, field names in order, and the Go names of
// struct types for human readers. It is immutable. The zero Schema is empty.
type Schema struct{ root *shape }

// String returns the schema as text, for example
//
//	v2 struct main.Order{ID string; Cents int64; At time; Lines []struct main.Line{SKU string}}
//
// A type that occurs again has a label at its first occurrence: "v2 @1=struct main.Node{Next *@1}".
// Schemas with equal strings have equal layouts.
func (s Schema) String() string {
	if s.root == nil {
		return ""
	}
	p := printer{uses: map[*shape]int{}, labels: map[*shape]int{}}
	p.countUses(s.root)
	p.text = append(p.text, "v"+strconv.Itoa(FormatVersion)+" "...)
	p.print(s.root)
	return string(p.text)
}

// A Part is one field of a struct's Schema.
type Part struct {
	Name   string
	Schema Schema
}

// StructOf returns the Schema of a struct with the given Go name and fields. It is for codecs that
// combine others at run time. The schemas of the parts must not be empty.
func StructOf(name string, parts ...Part) Schema {
	s := &shape{kind: kindStruct, name: name}
	for _, p := range parts {
		s.fields = append(s.fields, field{name: p.Name, shape: p.Schema.root})
	}
	return Schema{root: s}
}

// MarshalText returns the result of String, so that a schema can be part of JSON and similar
// formats.
func (s Schema) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText parses a schema with [ParseSchema].
func (s *Schema) UnmarshalText(text []byte) error {
	parsed, err := ParseSchema(string(text))
	if err != nil {
		return err
	}
	*s = parsed
	return nil
}

type printer struct {
	text   []byte
	uses   map[*shape]int
	labels map[*shape]int
}

func (p *printer) countUses(s *shape) {
	p.uses[s]++
	if p.uses[s] > 1 {
		return
	}
	for _, f := range s.fields {
		p.countUses(f.shape)
	}
	if s.key != nil {
		p.countUses(s.key)
	}
	if s.elem != nil {
		p.countUses(s.elem)
	}
}

func (p *printer) print(s *shape) {
	if n, ok := p.labels[s]; ok {
		p.text = strconv.AppendInt(append(p.text, '@'), int64(n), 10)
		return
	}
	if p.uses[s] > 1 {
		p.labels[s] = len(p.labels) + 1
		p.text = strconv.AppendInt(append(p.text, '@'), int64(len(p.labels)), 10)
		p.text = append(p.text, '=')
	}

	switch s.kind {
	case kindPointer:
		p.text = append(p.text, '*')
	case kindSlice:
		p.text = append(p.text, "[]"...)
	case kindArray:
		p.text = strconv.AppendInt(append(p.text, '['), int64(s.length), 10)
		p.text = append(p.text, ']')
	case kindMap:
		p.text = append(p.text, "map["...)
		p.print(s.key)
		p.text = append(p.text, ']')
	case kindStruct:
		p.printStruct(s)
	default:
		p.text = append(p.text, s.kind.String()...)
		if s.kind == kindBinary {
			p.text = appendName(append(p.text, ' '), s.name)
		}
	}
	if s.elem != nil {
		p.print(s.elem)
	}
}

func (p *printer) printStruct(s *shape) {
	p.text = append(p.text, "struct"...)
	if s.name != "" {
		p.text = appendName(append(p.text, ' '), s.name)
	}
	p.text = append(p.text, '{')
	for i, f := range s.fields {
		if i > 0 {
			p.text = append(p.text, "; "...)
		}
		p.text = append(appendName(p.text, f.name), ' ')
		p.print(f.shape)
	}
	p.text = append(p.text, '}')
}

// appendName writes a name. It quotes the name if it has characters that the parser uses, such as
// the brackets in the names of generic types.
func appendName(dst []byte, name string) []byte {
	if name != "" && strings.IndexFunc(name, func(r rune) bool { return !isNameRune(r) }) < 0 {
		return append(dst, name...)
	}
	return strconv.AppendQuote(dst, name)
}

// isNameRune reports whether r may be part of an unquoted name.
func isNameRune(r rune) bool {
	return r != unicode.ReplacementChar &&
		(unicode.IsLetter(r) || unicode.IsDigit(r) || strings.ContainsRune("_./-", r))
}
