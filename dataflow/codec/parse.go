package codec

import (
	"fmt"
	"math"
	"strconv"
	"strings"
)

// Limits of a schema text. The text comes from a disk, and reading it must not exhaust memory or
// the stack.
const (
	maxSchemaText  = 1 << 20
	maxSchemaDepth = 500
)

// ParseSchema parses the result of [Schema.String]. Errors contain the position in the text.
func ParseSchema(text string) (Schema, error) {
	if len(text) > maxSchemaText {
		return Schema{}, fmt.Errorf("codec: parse schema: %d bytes of text, %d at most",
			len(text), maxSchemaText)
	}
	p := schemaParser{text: text, labels: map[string]*label{}}
	s, err := p.parseSchema()
	if err != nil {
		return Schema{}, fmt.Errorf("codec: parse schema: at byte %d: %w", p.pos, err)
	}
	return Schema{root: s}, nil
}

// schemaParser is a recursive-descent parser over
//
//	schema = "v2 " type
//	type   = [ "@" n "=" ] shape | "@" n
//	shape  = scalar | "binary " name | "*" type | "[]" type | "[" n "]" type
//	       | "map[" type "]" type | "struct" [ " " name ] "{" [ field { "; " field } ] "}"
//	field  = name " " type
type schemaParser struct {
	text         string
	pos          int
	depth        int // number of nested types
	indirections int // number of pointers, slices and maps among them
	labels       map[string]*label
}

type label struct {
	shape        *shape
	indirections int  // number of indirections at the label
	parsing      bool // the type has not been parsed completely
}

func (p *schemaParser) parseSchema() (*shape, error) {
	version, _, _ := strings.Cut(p.text, " ")
	p.accept(version + " ")
	switch version {
	case "v2": // keep this case when there is a later version
	default:
		return nil, fmt.Errorf("format %.10q, this build reads v%d: restore with the build that "+
			"wrote it, or start over with an empty state directory", version, FormatVersion)
	}
	s, err := p.parseType()
	if err == nil && p.pos < len(p.text) {
		err = fmt.Errorf("%.20q after the end", p.text[p.pos:])
	}
	return s, err
}

// parseType parses a type. A type may contain itself only through a pointer, slice or map.
func (p *schemaParser) parseType() (*shape, error) {
	p.depth++
	if p.depth > maxSchemaDepth {
		return nil, fmt.Errorf("types nested over %d levels", maxSchemaDepth)
	}
	defer func() { p.depth-- }()

	s := new(shape)
	if !p.accept("@") {
		return s, p.parseShape(s)
	}

	n := p.acceptRun(isDigit)
	if !p.accept("=") {
		l := p.labels[n]
		if l == nil {
			return nil, fmt.Errorf("label @%s is not defined", n)
		}
		if l.parsing && p.indirections == l.indirections {
			return nil, fmt.Errorf("type @%s contains itself directly", n)
		}
		return l.shape, nil
	}

	if n == "" || p.labels[n] != nil {
		return nil, fmt.Errorf("label @%s is defined twice or empty", n)
	}
	l := &label{shape: s, indirections: p.indirections, parsing: true}
	p.labels[n] = l
	err := p.parseShape(s)
	l.parsing = false
	return s, err
}

// parseShape parses one type into s.
func (p *schemaParser) parseShape(s *shape) (err error) {
	switch {
	case p.accept("*"):
		s.kind = kindPointer
		s.elem, err = p.parseIndirect()
	case p.accept("[]"):
		s.kind = kindSlice
		s.elem, err = p.parseIndirect()
	case p.accept("["):
		s.kind = kindArray
		if s.length, err = p.parseLength(); err == nil {
			s.elem, err = p.parseType()
		}
	case p.accept("map["):
		return p.parseMap(s)
	case p.accept("binary "):
		s.kind = kindBinary
		s.name, err = p.parseName()
	case p.accept("struct"):
		return p.parseStruct(s)
	default:
		return p.parseScalar(s)
	}
	return err
}

// parseIndirect parses a type behind a pointer, slice or map.
func (p *schemaParser) parseIndirect() (*shape, error) {
	p.indirections++
	defer func() { p.indirections-- }()
	return p.parseType()
}

func (p *schemaParser) parseMap(s *shape) (err error) {
	s.kind = kindMap
	if s.key, err = p.parseIndirect(); err != nil {
		return err
	}
	if !p.accept("]") {
		return fmt.Errorf("want ] after the map's key")
	}
	s.elem, err = p.parseIndirect()
	return err
}

func (p *schemaParser) parseStruct(s *shape) (err error) {
	s.kind = kindStruct
	if p.accept(" ") {
		if s.name, err = p.parseName(); err != nil {
			return err
		}
	}
	if !p.accept("{") {
		return fmt.Errorf("want { after struct %s", s.name)
	}

	for seen := map[string]bool{}; !p.accept("}"); {
		if len(seen) > 0 && !p.accept("; ") {
			return fmt.Errorf("want ; or } after a field of struct %s", s.name)
		}
		var f field
		if f.name, err = p.parseName(); err != nil {
			return err
		}
		if seen[f.name] {
			return fmt.Errorf("field %s occurs twice in struct %s", f.name, s.name)
		}
		seen[f.name] = true
		if !p.accept(" ") {
			return fmt.Errorf("want a type after field %s", f.name)
		}
		if f.shape, err = p.parseType(); err != nil {
			return err
		}
		s.fields = append(s.fields, f)
	}
	return nil
}

func (p *schemaParser) parseScalar(s *shape) error {
	start := p.pos
	name := p.acceptRun(func(r rune) bool { return 'a' <= r && r <= 'z' || isDigit(r) })
	for k := kindBool; k <= kindTime; k++ {
		if kindNames[k] == name {
			s.kind = k
			return nil
		}
	}
	return fmt.Errorf("unknown type %.20q", p.text[start:])
}

// parseName parses a name, which may be quoted.
func (p *schemaParser) parseName() (string, error) {
	rest := p.text[p.pos:]
	if strings.HasPrefix(rest, `"`) {
		quoted, err := strconv.QuotedPrefix(rest)
		if err != nil {
			return "", fmt.Errorf("quoted name: %w", err)
		}
		p.pos += len(quoted)
		return strconv.Unquote(quoted)
	}

	name := p.acceptRun(isNameRune)
	if name == "" {
		return "", fmt.Errorf("want a name at %.20q", rest)
	}
	return name, nil
}

func (p *schemaParser) parseLength() (int, error) {
	n, err := strconv.ParseUint(p.acceptRun(isDigit), 10, 64)
	if err != nil || n > math.MaxInt32 {
		return 0, fmt.Errorf("array length missing or over %d", math.MaxInt32)
	}
	if !p.accept("]") {
		return 0, fmt.Errorf("want ] after the array's length")
	}
	return int(n), nil
}

func isDigit(r rune) bool { return '0' <= r && r <= '9' }

// acceptRun consumes the runes that satisfy f, and returns them.
func (p *schemaParser) acceptRun(f func(rune) bool) string {
	start := p.pos
	p.pos = len(p.text) - len(strings.TrimLeftFunc(p.text[start:], f))
	return p.text[start:p.pos]
}

// accept consumes prefix if the remaining text starts with it.
func (p *schemaParser) accept(prefix string) bool {
	if !strings.HasPrefix(p.text[p.pos:], prefix) {
		return false
	}
	p.pos += len(prefix)
	return true
}
