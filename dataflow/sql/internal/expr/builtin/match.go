package builtin

import (
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

var matchers = table{
	"~~(text, text!) bool":   like,
	"!~~(text, text!) bool":  not(like),
	"~~*(text, text!) bool":  ilike,
	"!~~*(text, text!) bool": not(ilike),
	"~(text, text!) bool":    matcher(""),
	"!~(text, text!) bool":   not(matcher("")),
	"~*(text, text!) bool":   matcher("i"),
	"!~*(text, text!) bool":  not(matcher("i")),

	"like_escape(text, text!) text":         likeEscape,
	`similar_to_escape(text, text!=\) text`: similar,
	"regexp_like(text, text!, text!=) bool": func(c *Site, a []value) value {
		return row.BoolOf(c.regex(a[1].S, a[2].S, forTest).MatchString(a[0].S))
	},
	"substring(text, text!) text": func(c *Site, a, pattern value) value {
		r := c.regex(pattern.S, "", forGroups)
		return group(a.S, r.FindStringSubmatchIndex(a.S), min(r.NumSubexp(), 1))
	},
	"regexp_match(text, text!, text!=) text[]": func(c *Site, a []value) value {
		return groups(a[0].S, c.regex(a[1].S, a[2].S, forGroups).FindStringSubmatchIndex(a[0].S))
	},
	"regexp_matches(text, text!, text!=) text[]": func(c *Site, a []value, yield func(string, value)) {
		flags := strings.ReplaceAll(a[2].S, "g", "")
		for _, m := range c.regex(a[1].S, flags, forGroups).all(a[0].S, 0) {
			yield("", groups(a[0].S, m))
			if flags == a[2].S {
				break
			}
		}
	},
	"regexp_count(text, text!, int4=1, text!=) int4": func(c *Site, a []value) value {
		count := int64(0)
		for range c.regex(a[1].S, a[3].S, forBounds).all(a[0].S, c.start(a[0], a[2].N)) {
			count++
		}
		return c.number(count)
	},
	"regexp_substr(text, text!, int4=1, int4=1, text!=, int4!=0) text": func(c *Site, a []value) value {
		return group(a[0].S, c.nth(a), 0)
	},
	"regexp_instr(text, text!, int4=1, int4=1, int4=0, text!=, int4!=0) int4": func(c *Site, a []value) value {
		c.need(uint64(a[4].N) <= 1, "endoption must be 0 or 1")
		if m := c.nth(a); m != nil && m[0] >= 0 {
			return c.number(length(row.TextOf(a[0].S[:m[a[4].N]])) + 1)
		}
		return c.number(0)
	},
	"regexp_replace(text, text!, text!, text!=) text": func(c *Site, a []value) value {
		return c.replace(a, 1, row.BoolOf(!strings.Contains(a[3].S, "g")).N)
	},
	"regexp_replace(text, text!, text!, int4, int4=1, text!=) text": func(c *Site, a []value) value {
		return c.replace(a, a[3].N, a[4].N)
	},
	"regexp_split_to_table(text, text!, text!=) text":   splitRegex,
	"regexp_split_to_array(text, text!, text!=) text[]": collected(splitRegex),
}

func not(f Two) Two {
	return func(c *Site, a, b value) value { return row.BoolOf(!f(c, a, b).IsTrue()) }
}

func like(c *Site, a, pattern value) value {
	return row.BoolOf(cached(c, pattern.S, "", func() func(string) bool { return c.like(pattern.S) })(a.S))
}

func ilike(c *Site, a, pattern value) value {
	matches := cached(c, pattern.S, "", func() func(string) bool { return c.like(strings.ToLower(pattern.S)) })
	return row.BoolOf(matches(strings.ToLower(a.S)))
}

// like compiles a pattern of LIKE. Without "_" it only searches for the pieces between the percent signs.
func (c *Site) like(pattern string) func(string) bool {
	const many, one = "\xfe", "\xff" // which no text has
	marked := make([]byte, 0, len(pattern))
	for i := 0; i < len(pattern); i++ {
		switch pattern[i] {
		case '%':
			marked = append(marked, many...)
		case '_':
			marked = append(marked, one...)
		case '\\':
			i++
			c.need(i < len(pattern), "LIKE pattern must not end with escape character")
			fallthrough
		default:
			marked = append(marked, pattern[i])
		}
	}
	if pattern = string(marked); strings.Contains(pattern, one) {
		pattern = strings.NewReplacer(many, ".*", one, ".").Replace(regexp.QuoteMeta(pattern))
		return c.compile("(?s)^" + pattern + "$").MatchString
	}
	pieces := strings.Split(pattern, many)
	last := len(pieces) - 1
	return func(s string) bool {
		s, ok := strings.CutPrefix(s, pieces[0])
		for i := 1; ok && i < last; i++ {
			_, s, ok = strings.Cut(s, pieces[i])
		}
		return ok && (last == 0 && s == "" || last > 0 && strings.HasSuffix(s, pieces[last]))
	}
}

const badEscape = "the escape must be empty or one character"

// likeEscape rewrites a pattern so that its escape is the backslash.
func likeEscape(c *Site, pattern, escape value) value {
	c.need(length(escape) <= 1, badEscape)
	var b []byte
	isEscaped := false
	for _, r := range pattern.S {
		isEscape := !isEscaped && string(r) == escape.S
		if isEscape || !isEscaped && r == '\\' {
			b = append(b, '\\')
		}
		isEscaped = isEscape
		if !isEscape {
			b = utf8.AppendRune(b, r)
		}
	}
	return row.TextOf(string(b))
}

var similarToken = regexp.MustCompile(`(?s)\\.?|\[\^?\]?(?:\[:\w+:\]|\\.|[^\]])*\]?|[%_(.^$]`)

// similar returns the regular expression for a pattern of SIMILAR TO.
func similar(c *Site, pattern, escape value) value {
	changes := map[string]string{"%": ".*", "_": ".", "(": "(?:", ".": `\.`, "^": `\^`, "$": `\$`, `\`: ""}
	pattern = likeEscape(c, pattern, escape)
	return row.TextOf("^(?:" + similarToken.ReplaceAllStringFunc(pattern.S, func(s string) string {
		if s == `\"` {
			fault.Refuse(c.At, "an escaped double quote in SIMILAR TO", "use a regular expression")
		}
		if to, ok := changes[s]; ok {
			return to
		}
		return s
	}) + ")$")
}

func matcher(flags string) Two {
	return func(c *Site, a, pattern value) value {
		return row.BoolOf(c.regex(pattern.S, flags, forTest).MatchString(a.S))
	}
}

func group(s string, match []int, i int) value {
	if 2*i >= len(match) || match[2*i] < 0 {
		return value{}
	}
	return row.TextOf(s[match[2*i]:match[2*i+1]])
}

// groups returns the array of a match's groups, or of the whole if there are none.
func groups(s string, match []int) value {
	all := make([]value, 0, 4)
	for i := min(len(match)/4, 1); i < len(match)/2; i++ {
		all = append(all, group(s, match, i))
	}
	return only(match != nil, row.ArrayOf(all...))
}

// start returns the offset of a character, counted from 1; an offset beyond the text if it is beyond its end.
func (c *Site) start(a value, n int64) int {
	c.need(n > 0, "start must be 1 or more")
	if n > 1 && n > length(a)+1 {
		return len(a.S) + 1
	}
	return len(take(a, n-1).S)
}

// nth returns the bounds for the arguments (text, pattern, start, n, ..., flags, group), or nil.
func (c *Site) nth(a []value) []int {
	i := int(a[len(a)-1].N)
	c.need(a[3].N > 0 && i >= 0, "n must be 1 or more, and subexpr 0 or more")
	r := c.regex(a[1].S, a[len(a)-2].S, forBounds+min(i, 1))
	if i == 1 && r.NumSubexp() == 0 {
		i = 0
	}
	for n, m := range r.all(a[0].S, c.start(a[0], a[2].N)) {
		if n == a[3].N && i <= r.NumSubexp() {
			return m[2*i:]
		}
	}
	return nil
}

// replace replaces the nth match, or all for 0. The arguments are (text, pattern, replacement, ..., flags).
func (c *Site) replace(a []value, start, nth int64) value {
	c.need(nth >= 0, "n must be 0 or more")
	s, with, use := a[0].S, a[2].S, forBounds
	if strings.Contains(with, `\`) && strings.ContainsAny(with, "123456789") {
		use = forGroups
	}
	b, copied := make([]byte, 0, len(s)), 0
	for n, m := range c.regex(a[1].S, strings.ReplaceAll(a[len(a)-1].S, "g", ""), use).all(s, c.start(a[0], start)) {
		if n < nth {
			continue
		}
		b, copied = append(b, s[copied:m[0]]...), m[1]
		for i := 0; i < len(with); i++ {
			part := with[i : i+1]
			if part == `\` && i+1 < len(with) {
				if g := strings.IndexByte("&123456789", with[i+1]); g >= 0 {
					part, i = group(s, m, g).S, i+1
				} else if with[i+1] == '\\' {
					i++
				}
			}
			b = append(b, part...)
			c.Limit(int64(len(b)))
		}
		if n == nth {
			break
		}
	}
	return row.TextOf(string(b) + s[copied:])
}

func splitRegex(c *Site, a []value, yield func(string, value)) {
	s, start := a[0].S, 0
	for _, m := range c.regex(a[1].S, a[2].S, forBounds).all(s, 0) {
		if m[0] < len(s) && m[1] > start {
			yield("", row.TextOf(s[start:m[0]]))
			start = m[1]
		}
	}
	yield("", row.TextOf(s[start:]))
}
