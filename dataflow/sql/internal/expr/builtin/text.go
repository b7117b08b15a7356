package builtin

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

var texts = table{
	"||(text|bytea, T) T":       join,
	"||(text, scalar) text":     joinAsText,
	"||(scalar, text) text":     joinAsText,
	"concat(any...) text nulls": func(c *Site, a []value) value { return c.concat(a, "", value{}) },
	"concat_ws(text, any...) text nulls": func(c *Site, a []value) value {
		return only(!a[0].IsNull(), c.concat(a[1:], a[0].S, value{}))
	},
	"length(text|bytea) int4":                 func(c *Site, a value) value { return c.number(length(a)) },
	"char_length character_length(text) int4": func(c *Site, a value) value { return c.number(length(a)) },
	"octet_length(text|bytea) int4":           func(c *Site, a value) value { return c.number(size(a)) },
	"bit_length(text|bytea) int4":             func(c *Site, a value) value { return c.integer(8*size(a), true) },
	"^@ starts_with(text, text) bool": func(_ *Site, a, b value) value {
		return row.BoolOf(strings.HasPrefix(a.S, b.S))
	},

	"lower(text) text":                     ofText(strings.ToLower),
	"upper(text) text":                     ofText(strings.ToUpper),
	"initcap(text) text":                   ofText(capitalize),
	"btrim(text, text= ) text":             trimmer(strings.Trim),
	"ltrim(text, text= ) text":             trimmer(strings.TrimLeft),
	"rtrim(text, text= ) text":             trimmer(strings.TrimRight),
	"position(text|bytea, T) int4":         position,
	"strpos(text, text) int4":              position,
	"substring substr(text|bytea, int4) T": func(_ *Site, a, start value) value { return drop(a, start.N-1) },
	"substring substr(text|bytea, int4, int4) T": func(c *Site, a []value) value {
		c.needAs(a[2].N >= 0, "22011", "negative substring length not allowed")
		return drop(take(a[0], a[1].N-1+a[2].N), a[1].N-1)
	},
	"overlay(text|bytea, T, int4) T":       func(c *Site, a []value) value { return c.overlay(a, length(a[1])) },
	"overlay(text|bytea, T, int4, int4) T": func(c *Site, a []value) value { return c.overlay(a, a[3].N) },
	"left(text, int4) text": func(_ *Site, a, n value) value {
		if n.N < 0 {
			n.N += length(a)
		}
		return take(a, n.N)
	},
	"right(text, int4) text": func(_ *Site, a, n value) value {
		if n.N >= 0 {
			n.N -= length(a)
		}
		return drop(a, -n.N)
	},
	"lpad(text, int4, text= ) text": func(c *Site, a []value) value {
		return join(c, c.padding(a), take(a[0], a[1].N))
	},
	"rpad(text, int4, text= ) text": func(c *Site, a []value) value {
		return join(c, take(a[0], a[1].N), c.padding(a))
	},
	"repeat(text, int4) text": func(c *Site, a, n value) value { return row.TextOf(c.repeat(a.S, n.N)) },
	"reverse(text) text": func(_ *Site, a value) value {
		r := []rune(a.S)
		slices.Reverse(r)
		return row.TextOf(string(r))
	},
	"replace(text, text, text) text": func(c *Site, a []value) value {
		if a[1].S == "" {
			return a[0]
		}
		c.Limit(int64(strings.Count(a[0].S, a[1].S)) * size(a[2]))
		return row.TextOf(strings.ReplaceAll(a[0].S, a[1].S, a[2].S))
	},
	"translate(text, text, text) text":  translate,
	"split_part(text, text, int4) text": splitPart,
	"ascii(text) int4": func(c *Site, a value) value {
		r, n := utf8.DecodeRuneInString(a.S)
		return c.number(int64(r) * int64(min(n, 1)))
	},
	"chr(int4) text": func(c *Site, a value) value {
		c.need(a.N > 0 && utf8.ValidRune(rune(a.N)), "chr needs a code point of Unicode other than 0")
		return row.TextOf(string(rune(a.N)))
	},
	"quote_literal(text|any) text":    func(c *Site, a value) value { return row.TextOf(quote(c.asText(a))) },
	"format(text) text":               format,
	"format(text, any...) text nulls": format,
}

// length counts the characters of a text or the bytes of a bytea, as take and drop do.
func length(a value) int64 {
	if a.Kind == row.Bytea {
		return size(a)
	}
	return int64(utf8.RuneCountInString(a.S))
}

func take(a value, n int64) value {
	if a.Kind == row.Bytea {
		return bytea(a.S[:min(max(n, 0), size(a))])
	}
	return row.TextOf(row.Prefix(a.S, n))
}

func drop(a value, n int64) value { return value{Kind: a.Kind, S: a.S[size(take(a, n)):]} }

func joinAsText(c *Site, a, b value) value { return row.TextOf(c.asText(a) + c.asText(b)) }

func ofText(f func(string) string) One {
	return func(_ *Site, a value) value { return row.TextOf(f(a.S)) }
}

func trimmer(f func(s, set string) string) Two {
	return func(_ *Site, a, set value) value { return row.TextOf(f(a.S, set.S)) }
}

func capitalize(s string) string {
	isInWord := false
	return strings.Map(func(r rune) rune {
		change := unicode.ToUpper
		if isInWord {
			change = unicode.ToLower
		}
		isInWord = '0' <= r && r <= '9' || unicode.In(r, unicode.L, unicode.Nl, unicode.Other_Alphabetic)
		return change(r)
	}, s)
}

func position(c *Site, a, part value) value {
	before, _, found := strings.Cut(a.S, part.S)
	a.S = before
	if !found {
		return c.number(0)
	}
	return c.number(length(a) + 1)
}

func (c *Site) overlay(a []value, count int64) value {
	start := a[2].N
	c.need(start > 0 && row.Int4.Holds(start+count), "the position of overlay is out of range")
	return value{Kind: c.Kind, S: take(a[0], start-1).S + a[1].S + drop(a[0], start-1+count).S}
}

func (c *Site) repeat(s string, n int64) string {
	c.Limit(int64(len(s)) * n)
	return strings.Repeat(s, int(max(n, 0)))
}

func (c *Site) padding(a []value) value {
	missing := a[1].N - length(a[0])
	return take(row.TextOf(c.repeat(a[2].S, (missing-1)/max(length(a[2]), 1)+1)), missing)
}

func translate(c *Site, a []value) value {
	changes := cached(c, a[1].S, a[2].S, func() map[rune]rune {
		changes, to := map[rune]rune{}, append([]rune(a[2].S), -1)
		for i, r := range slices.Backward([]rune(a[1].S)) {
			changes[r] = to[min(i, len(to)-1)]
		}
		return changes
	})
	return row.TextOf(strings.Map(func(r rune) rune { return cmp.Or(changes[r], r) }, a[0].S))
}

func splitPart(c *Site, a []value) value {
	s, separator, n := a[0].S, cmp.Or(a[1].S, "\x00"), a[2].N // no text has a zero byte
	c.need(n != 0, "field position must not be zero")
	if n < 0 {
		n += int64(strings.Count(s, separator)) + 2
	}
	for part := ""; n > 0 && s != ""; n-- {
		part, s, _ = strings.Cut(s, separator)
		if n == 1 {
			return row.TextOf(part)
		}
	}
	return row.TextOf("")
}

func quote(s string) string {
	if s = row.TextOf(s).Literal(); strings.Contains(s, `\`) {
		return "E" + strings.ReplaceAll(s, `\`, `\\`)
	}
	return s
}

var specifier = regexp.MustCompile(`(?s)%(?:(\d{1,9})\$)?(-*)(\d{0,9})(.?)|[^%]+`)

func format(c *Site, a []value) value {
	var b []byte
	next := 1
	for _, m := range cached(c, a[0].S, "", func() [][]string { return specifier.FindAllStringSubmatch(a[0].S, -1) }) {
		if m[0][0] != '%' || m[0] == "%%" {
			b = append(b, strings.TrimPrefix(m[0], "%")...)
			continue
		}
		if m[4] == "I" || m[4] == "*" {
			fault.Refuse(c.At, m[0]+" in format", "use %s or %L, with a fixed width")
		}
		if m[1] != "" {
			next, _ = strconv.Atoi(m[1])
		}
		c.need(m[4] == "s" || m[4] == "L", "unrecognized specifier in format; use %s, %L, or %% for a percent sign")
		c.need(0 < next && next < len(a), "too few arguments for format")
		s := row.Format(a[next], c.Zone)
		if isNull := a[next].IsNull(); isNull && m[4] == "s" {
			s = ""
		} else if !isNull && m[4] == "L" {
			s = quote(s)
		}
		width, _ := strconv.Atoi("0" + m[3])
		first, second := c.repeat(" ", int64(width-utf8.RuneCountInString(s))), s
		if m[2] != "" {
			first, second = second, first
		}
		b, next = append(append(b, first...), second...), next+1
		c.Limit(int64(len(b)))
	}
	return only(!a[0].IsNull(), row.TextOf(string(b)))
}
