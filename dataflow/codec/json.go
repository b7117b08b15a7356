package codec

import (
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"math"
	"strconv"
	"time"
	"unicode/utf8"
)

// AppendJSON decodes the value at the beginning of src without its Go type, and appends it to dst
// as JSON. It returns the bytes behind the value. The schema must not be empty.
//
// Values look as with package encoding/json, except that all stored fields appear, under their
// stored names; a map whose keys are neither strings nor integers is a list of pairs; NaN and
// infinities are strings; a complex number is a pair; a string that is not UTF-8 is an object with
// the field "base64"; and a value that encodes itself is a string in base64.
func (s Schema) AppendJSON(dst, src []byte) (text, rest []byte, err error) {
	p := jsonPrinter{text: dst, src: src, budget: 1<<24 + 64*len(src)}
	p.value(s.root, 0)
	return p.text, p.src, p.err
}

// A jsonPrinter turns encoded values into JSON. After an error it prints no further value.
type jsonPrinter struct {
	text, src []byte
	err       error
	budget    int // values that may follow; it limits those that take no bytes
}

func (p *jsonPrinter) put(s string) { p.text = append(p.text, s...) }

// take consumes n bytes, at most 8.
func (p *jsonPrinter) take(n int) []byte {
	if len(p.src) < n {
		p.err = errShort
		return make([]byte, n)
	}
	b := p.src[:n]
	p.src = p.src[n:]
	return b
}

func (p *jsonPrinter) value(s *shape, depth int) {
	p.budget--
	if p.err == nil && (p.budget < 0 || depth > maxDepth) {
		p.err = errTooDeep
	}
	if p.err != nil {
		return
	}
	switch s.kind {
	case kindStruct:
		p.each("{", len(s.fields), "}", func(i int) {
			p.quote([]byte(s.fields[i].name))
			p.put(":")
			p.value(s.fields[i].shape, depth)
		})
	case kindArray:
		p.each("[", s.length, "]", func(int) { p.value(s.elem, depth) })
	case kindSlice, kindMap:
		p.counted(s, depth+1)
	case kindPointer:
		var present bool
		if present, p.src, p.err = decodeFlag(p.src); present {
			p.value(s.elem, depth+1)
		} else {
			p.put("null")
		}
	default:
		p.scalar(s.kind)
	}
}

func (p *jsonPrinter) each(open string, n int, end string, f func(i int)) {
	p.put(open)
	for i := 0; i < n && p.err == nil; i++ {
		if i > 0 {
			p.put(",")
		}
		f(i)
	}
	p.put(end)
}

// counted prints a slice or a map.
func (p *jsonPrinter) counted(s *shape, depth int) {
	var n int
	switch n, p.src, p.err = decodeCount(p.src, 0); {
	case n < 0:
		p.put("null")
	case s.kind == kindSlice && s.elem.kind == kindUint8 && n <= len(p.src):
		p.base64(p.src[:n])
		p.src = p.src[n:]
	case s.kind == kindSlice:
		p.each("[", n, "]", func(int) { p.value(s.elem, depth) })
	case s.key.kind == kindString || kindInt <= s.key.kind && s.key.kind <= kindUint64:
		p.each("{", n, "}", func(int) {
			from := len(p.text)
			p.value(s.key, depth)
			if p.err == nil && p.text[from] != '"' {
				key := string(p.text[from:])
				p.text = strconv.AppendQuote(p.text[:from], key)
			}
			p.put(":")
			p.value(s.elem, depth)
		})
	default:
		pair := [2]*shape{s.key, s.elem}
		p.each("[", n, "]", func(int) { p.each("[", 2, "]", func(i int) { p.value(pair[i], depth) }) })
	}
}

func (p *jsonPrinter) scalar(k kind) {
	switch k {
	case kindBool:
		p.text = strconv.AppendBool(p.text, p.take(1)[0] != 0)
	case kindInt8:
		p.text = strconv.AppendInt(p.text, int64(int8(p.take(1)[0])), 10)
	case kindUint8:
		p.text = strconv.AppendInt(p.text, int64(p.take(1)[0]), 10)
	case kindFloat32:
		p.float(float64(math.Float32frombits(binary.LittleEndian.Uint32(p.take(4)))), 32)
	case kindFloat64:
		p.float(math.Float64frombits(binary.LittleEndian.Uint64(p.take(8))), 64)
	case kindComplex64:
		p.each("[", 2, "]", func(int) { p.scalar(kindFloat32) })
	case kindComplex128:
		p.each("[", 2, "]", func(int) { p.scalar(kindFloat64) })
	case kindString, kindBinary:
		var run []byte
		run, p.src, p.err = decodePrefixed(p.src)
		if k == kindString {
			p.quote(run)
		} else {
			p.base64(run)
		}
	case kindTime:
		var t time.Time
		t, p.src, p.err = decodeTime(p.src)
		p.quote(t.AppendFormat(nil, time.RFC3339Nano))
	default:
		u, rest, ok := decodeUvarint(p.src)
		p.src = rest
		if !ok {
			p.err = errVarint
		} else if k <= kindInt64 {
			p.text = strconv.AppendInt(p.text, int64(u>>1)^-int64(u&1), 10)
		} else {
			p.text = strconv.AppendUint(p.text, u, 10)
		}
	}
}

func (p *jsonPrinter) float(f float64, bits int) {
	var v any = f
	if bits == 32 {
		v = float32(f)
	}
	if b, err := json.Marshal(v); err == nil {
		p.text = append(p.text, b...)
	} else {
		p.quote(strconv.AppendFloat(nil, f, 'g', -1, bits))
	}
}

func (p *jsonPrinter) quote(s []byte) {
	if !utf8.Valid(s) {
		p.put(`{"base64":`)
		p.base64(s)
		p.put("}")
		return
	}
	b, _ := json.Marshal(string(s))
	p.text = append(p.text, b...)
}

func (p *jsonPrinter) base64(b []byte) {
	p.text = append(base64.StdEncoding.AppendEncode(append(p.text, '"'), b), '"')
}
