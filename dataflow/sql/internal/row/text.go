package row

import (
	"cmp"
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"math/big"
	"regexp"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
)

// Parse adds the text and the type to these errors.
var (
	errSyntax = errors.New("invalid input syntax")
	errRange  = errors.New("value out of range")
)

const spaces = " \t\n\r\v\f"

func trim(s string) string {
	if s != "" && s[0] > ' ' && s[len(s)-1] > ' ' {
		return s
	}
	return strings.Trim(s, spaces)
}

// Parse reads a value as PostgreSQL's input function does, and applies the modifiers. Zone applies to a timestamptz
// that names none; nil means UTC. The value may share memory with the text.
func Parse(text string, t Type, zone *time.Location) (Value, error) { return MDY.Parse(text, t, zone) }

// Parse is like the function [Parse], but reads the numbers of a date in this order.
func (o DateOrder) Parse(text string, t Type, zone *time.Location) (v Value, err error) {
	switch t.Kind {
	case Bool:
		v, err = parseBool(strings.ToLower(trim(text)))
	case Int2, Int4, Int8:
		v, err = parseInt(trim(text), t.Kind)
	case Float4, Float8:
		v, err = parseFloat(trim(text), t.Kind)
	case Numeric:
		v, err = parseNumeric(trim(text))
	case Date, Timestamp, Timestamptz:
		v, err = parseTime(trim(text), t.Kind, zone, o)
	case Interval:
		v, err = parseInterval(trim(text), "second")
	case Bytea:
		v, err = parseBytea(text)
	case UUID:
		v, err = parseUUID(text)
	case JSONB:
		v, err = parseJSON(text)
	case Array:
		v, err = parseArray(trim(text), t.Element(), zone, o)
	case JSONText:
		v, err = parseJSONText(text)
	case Enum:
		v, err = t.Def.parseLabel(text)
	case Opaque:
		v, err = t.Def.parseOpaque(text, zone, o)
	case OID:
		v, err = parseOID(trim(text))
	case Time:
		v, err = parseTimeOfDay(trim(text))
	case Record:
		err = Unsupported("reading a row from a text is not supported; write ROW(...)")
	default:
		v, err = parseString(text, cmp.Or(t.Kind, Text))
	}
	if err != nil {
		return Value{}, explain(err, text, t)
	}
	return Fit(v, t)
}

var forms = map[Kind]string{
	Date: "; write it like 2024-01-31", Timestamp: "; write it like 2024-01-31 23:59:59",
	Timestamptz: "; write it like 2024-01-31 23:59:59+01", Interval: "; write it like 1 day 2 hours",
	Array: "; write it like {1,2}", Text: "; it must be UTF-8 without zero bytes",
	Time: "; write it like 23:59:59",
}

func explain(err error, text string, t Type) error {
	switch err {
	case errSyntax:
		return inputError{fmt.Errorf("%w for type %v: %.100q%s", err, t, text, forms[t.Kind]), err, text, t}
	case errRange:
		return inputError{fmt.Errorf("%w for type %v: %.100q", err, t, text), err, text, t}
	}
	return err
}

// maxName is the most bytes of a name.
const maxName = 63

var ltreePath = regexp.MustCompile(`^([-_\pL\pM\pN]+(\.[-_\pL\pM\pN]+)*)?$`)

// IsText reports whether s is UTF-8 without zero bytes. It reads ASCII a word at a time.
func IsText(s string) bool {
	const lowBits, highBits = 0x0101010101010101, 0x8080808080808080
	var odd uint64 // gets a high bit from each byte that is zero or not ASCII
	if len(s) < 8 {
		for i := range len(s) {
			odd |= uint64(s[i] | (s[i] - 1))
		}
	} else {
		for i := 0; i < len(s)-8; i += 8 {
			w := word(s[i : i+8])
			odd |= w | (w - lowBits)
		}
		w := word(s[len(s)-8:])
		odd |= w | (w - lowBits)
	}
	return odd&highBits == 0 || utf8.ValidString(s) && strings.IndexByte(s, 0) < 0
}

func parseString(s string, k Kind) (Value, error) {
	if !IsText(s) || k == Ltree && !ltreePath.MatchString(s) {
		return Value{}, errSyntax
	}
	if k == Name && len(s) > maxName {
		s = strings.ToValidUTF8(s[:maxName], "")
	}
	return Value{Kind: k, S: s}, nil
}

func parseOID(s string) (Value, error) {
	n, err := strconv.ParseInt(s, 0, 64)
	if err != nil {
		return Value{}, errSyntax
	}
	if n < math.MinInt32 || n > math.MaxUint32 {
		return Value{}, errRange
	}
	return Value{Kind: OID, N: int64(uint32(n))}, nil
}

func parseBool(s string) (Value, error) {
	for i, word := range [...]string{"false", "true", "no", "yes", "off", "on", "0", "1"} {
		if s != "" && s != "o" && strings.HasPrefix(word, s) {
			return BoolOf(i%2 == 1), nil
		}
	}
	return Value{}, errSyntax
}

func parseInt(s string, k Kind) (Value, error) {
	n, err := strconv.ParseInt(s, 10, 64)
	if err != nil {
		if _, digits := cutSign(s); !hasRadix(digits) && strings.Trim(digits, "0123456789_") != "" {
			return Value{}, errSyntax
		}
		v, err := parseNumeric(s)
		if err != nil {
			return v, err
		}
		n = v.N
		if v.S != "" {
			return Value{}, errRange
		}
	}
	if !k.Holds(n) {
		return Value{}, errRange
	}
	return Value{Kind: k, N: n}, nil
}

func floatSize(k Kind) int { return 32 << (k - Float4) }

func parseFloat(s string, k Kind) (Value, error) {
	f, err := strconv.ParseFloat(s, floatSize(k))
	if errors.Is(err, strconv.ErrSyntax) || strings.Contains(s, "_") {
		return Value{}, errSyntax
	}
	if err != nil || f == 0 && strings.IndexAny(strings.TrimLeft(s, "+-0."), "123456789") == 0 {
		return Value{}, errRange
	}
	return Value{Kind: k, N: FloatOf(f).N}, nil
}

func parseBytea(s string) (Value, error) {
	var b []byte
	if digits, ok := strings.CutPrefix(s, `\x`); ok {
		for part := range strings.FieldsSeq(digits) {
			var err error
			if b, err = hex.AppendDecode(b, []byte(part)); err != nil {
				return Value{}, errSyntax
			}
		}
		return Value{Kind: Bytea, S: string(b)}, nil
	}
	for {
		plain, rest, found := strings.Cut(s, `\`)
		b = append(b, plain...)
		if !found {
			return Value{Kind: Bytea, S: string(b)}, nil
		}
		if strings.HasPrefix(rest, `\`) {
			b, s = append(b, '\\'), rest[1:]
			continue
		}
		c, err := strconv.ParseUint(rest[:min(3, len(rest))], 8, 8)
		if err != nil || len(rest) < 3 {
			return Value{}, errSyntax
		}
		b, s = append(b, byte(c)), rest[3:]
	}
}

func parseUUID(s string) (Value, error) {
	if strings.HasPrefix(s, "{") && strings.HasSuffix(s, "}") {
		s = s[1 : len(s)-1]
	}
	b := make([]byte, 0, 16)
	for part := range strings.SplitSeq(s, "-") {
		var err error
		if b, err = hex.AppendDecode(b, []byte(part)); err != nil || part == "" || len(part)%4 != 0 {
			return Value{}, errSyntax
		}
	}
	if len(b) != 16 {
		return Value{}, errSyntax
	}
	return Value{Kind: UUID, S: string(b)}, nil
}

// Format returns a value as PostgreSQL's output function does, and "NULL" for NULL. A nil zone means UTC.
func Format(v Value, zone *time.Location) string {
	if v.Kind == Text || v.Kind == JSONB {
		return v.S
	}
	return string(AppendText(make([]byte, 0, 40), v, zone))
}

// AppendText appends the result of [Format].
func AppendText(b []byte, v Value, zone *time.Location) []byte {
	switch v.Kind {
	case Null:
		return append(b, "NULL"...)
	case Bool:
		return append(b, "ft"[v.N&1])
	case Time:
		return appendInterval(b, IntervalOf(0, 0, v.N))
	case Record:
		return appendRecord(b, v, zone)
	case Int2, Int4, Int8, OID:
		return strconv.AppendInt(b, v.N, 10)
	case Float4, Float8:
		return appendFloat(b, v.Float(), floatSize(v.Kind))
	case Date, Timestamp, Timestamptz:
		return appendTime(b, v, zone, ' ')
	case Interval:
		return appendInterval(b, v)
	case Bytea:
		return hex.AppendEncode(append(b, `\x`...), []byte(v.S))
	case UUID:
		for _, part := range [...]string{v.S[:4], v.S[4:6], v.S[6:8], v.S[8:10], v.S[10:]} {
			b = append(hex.AppendEncode(b, []byte(part)), '-')
		}
		return b[:len(b)-1]
	case Array:
		return appendArray(b, v, zone)
	case Numeric:
		if v.S == "" {
			return appendPointed(b, strconv.AppendInt(make([]byte, 0, 20), v.N, 10), int(v.Scale))
		}
	}
	return append(b, v.S...)
}

func appendFloat(b []byte, f float64, size int) []byte {
	least, most := 1e-4, 1e15
	if size == 32 {
		f, least, most = float64(float32(f)), float64(float32(1e-4)), 1e6
	}
	switch a := math.Abs(f); {
	case math.IsInf(f, 1):
		return append(b, "Infinity"...)
	case math.IsInf(f, -1):
		return append(b, "-Infinity"...)
	case a == 0 || math.IsNaN(f) || least <= a && a < most:
		return strconv.AppendFloat(b, f, 'f', -1, size)
	}
	// Unlike Go, PostgreSQL never prints the number halfway between two floats.
	s := strconv.FormatFloat(f, 'e', -1, size)
	for places := 1; math.Abs(f) > most && !isNearest(s, f, size); places++ {
		s = strconv.FormatFloat(f, 'e', places, size)
	}
	return append(b, s...)
}

// isNearest reports whether f is nearer to a number than any other float of its size is.
func isNearest(number string, f float64, size int) bool {
	mantissa := uint(53)
	if size == 32 {
		mantissa = 24
	}
	exact, _, _ := big.ParseFloat(number, 10, 1100, big.ToZero)
	rounded, _ := strconv.ParseFloat(number, size)
	return rounded == f && exact.MinPrec() != mantissa+1
}

// Literal returns a value as a script would write it, without its type.
func (v Value) Literal() string {
	switch s := Format(v, nil); {
	case v.Kind == Bool:
		return strconv.FormatBool(v.IsTrue())
	case v.Kind == Null || v.isNumber():
		return s
	default:
		return "'" + strings.ReplaceAll(s, "'", "''") + "'"
	}
}

// isNumber reports whether v is a finite number.
func (v Value) isNumber() bool {
	return v.Kind.IsInt() || v.Kind == Numeric && !v.IsSpecial() ||
		v.Kind.IsFloat() && math.Abs(v.Float()) <= math.MaxFloat64
}

// String returns the values in parentheses, or the quoted bytes of something that is not a row.
func (r Row) String() (s string) {
	defer func() {
		if recover() != nil {
			s = strconv.Quote(string(r))
		}
	}()
	var parts []string
	for _, v := range r.Values() {
		parts = append(parts, v.Literal())
	}
	return "(" + strings.Join(parts, ", ") + ")"
}
