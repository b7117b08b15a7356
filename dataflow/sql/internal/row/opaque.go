package row

import (
	"net/netip"
	"strconv"
	"strings"
	"time"
)

// Opaques has the opaque types of PostgreSQL whose texts functions can read and write.
var Opaques = map[string]*Definition{
	"inet":      {Name: "inet"},
	"int4range": {Name: "int4range", Bound: Int4},
	"int8range": {Name: "int8range", Bound: Int8},
	"numrange":  {Name: "numrange", Bound: Numeric},
	"daterange": {Name: "daterange", Bound: Date},
	"tsrange":   {Name: "tsrange", Bound: Timestamp},
	"tstzrange": {Name: "tstzrange", Bound: Timestamptz},
}

// IsReadable reports whether a definition is one of [Opaques].
func (d *Definition) IsReadable() bool { return Opaques[d.Name] == d }

// parseOpaque gives a value of a readable type the text that PostgreSQL prints in UTC, and leaves any other as it is.
func (d *Definition) parseOpaque(s string, zone *time.Location, order DateOrder) (Value, error) {
	switch {
	case !d.IsReadable():
		return parseString(s, Opaque)
	case d.Bound == Null:
		return parseInet(s)
	}
	r, err := parseRange(s, d.Bound, zone, order)
	if err != nil {
		return Value{}, err
	}
	return r.Value()
}

func parseInet(s string) (Value, error) {
	p, err := netip.ParsePrefix(WithMask(s))
	if err != nil {
		return Value{}, errSyntax
	}
	s = p.Addr().String()
	if b := p.Addr().As16(); [12]byte(b[:]) == [12]byte{} && b[12]|b[13] != 0 {
		s = "::" + netip.AddrFrom4([4]byte(b[12:])).String()
	}
	if !p.IsSingleIP() {
		s += "/" + strconv.Itoa(p.Bits())
	}
	return Value{Kind: Opaque, S: s}, nil
}

// WithMask returns the text of an inet with its mask, as a cast to text does.
func WithMask(s string) string {
	switch {
	case strings.Contains(s, "/"):
		return s
	case strings.Contains(s, ":"):
		return s + "/128"
	}
	return s + "/32"
}

// MatrixRow returns the text of a row of an array with two dimensions, counted from 1.
func (v Value) MatrixRow(n int64) (text string, ok bool) {
	start, isQuoted := 0, false
	for i := 1; i < len(v.S)-1; i++ {
		switch c := v.S[i]; {
		case c == '\\':
			i++
		case c == '"':
			isQuoted = !isQuoted
		case c == '{' && !isQuoted:
			start, n = i, n-1
		case c == '}' && !isQuoted && n == 0:
			return v.S[start : i+1], true
		}
	}
	return "", false
}
