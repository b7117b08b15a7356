package builtin

import (
	"regexp"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// characters returns the functions that see the padding of a char(n). All others get it as a text, without.
func characters() table {
	t := table{"octet_length(bpchar) int4": func(c *Site, a value) value { return c.number(size(a)) }}
	for op := range strings.FieldsSeq("~~ !~~ ~~* !~~* ~ !~ ~* !~*") {
		t[op+"(bpchar, text!) bool"] = matchers[op+"(text, text!) bool"]
	}
	return t
}

// citexts returns the functions that the extension citext defines to ignore case. All others get a citext as a text.
func citexts() table {
	match := matchers["regexp_match(text, text!, text!=) text[]"].(Many)
	matches := matchers["regexp_matches(text, text!, text!=) text[]"].(Rows)
	replace := matchers["regexp_replace(text, text!, text!, text!=) text"].(Many)
	split := func(c *Site, a []value, yield func(string, value)) { splitRegex(c, inAnyCase(a), yield) }
	return table{
		"~~ ~~*(citext, text|citext!) bool":   ilike,
		"!~~ !~~*(citext, text|citext!) bool": not(ilike),
		"~ ~*(citext, text|citext!) bool":     matcher("i"),
		"!~ !~*(citext, text|citext!) bool":   not(matcher("i")),

		"regexp_match(citext, citext!, text!=) text[]": func(c *Site, a []value) value {
			return match(c, inAnyCase(a))
		},
		"regexp_matches(citext, citext!, text!=) text[]": func(c *Site, a []value, yield func(string, value)) {
			matches(c, inAnyCase(a), yield)
		},
		"regexp_replace(citext, citext!, text!, text!=) text": func(c *Site, a []value) value {
			return replace(c, inAnyCase(a))
		},
		"regexp_split_to_table(citext, citext!, text!=) text":   split,
		"regexp_split_to_array(citext, citext!, text!=) text[]": collected(split),
		"replace(citext, citext, citext) text": func(c *Site, a []value) value {
			return replace(c, []value{a[0], literally(a[1]), a[2], row.TextOf("gi")})
		},
		"split_part(citext, citext, int4) text": func(c *Site, a []value) value {
			parts := elements(collected(split)(c, []value{a[0], literally(a[1]), row.TextOf("")}))
			if a[2].N < 1 || a[2].N > int64(len(parts)) {
				return value{}
			}
			return parts[a[2].N-1]
		},
		"strpos(citext, citext) int4": func(c *Site, a, part value) value {
			return texts["strpos(text, text) int4"].(Two)(c, lowered(a), lowered(part))
		},
		"translate(citext, citext, text) text": func(c *Site, a []value) value {
			translate := texts["translate(text, text, text) text"].(Many)
			once := translate(c, []value{row.TextOf(a[0].S), lowered(a[1]), a[2]})
			return translate(c, []value{once, row.TextOf(strings.ToUpper(a[1].S)), a[2]})
		},
	}
}

func lowered(a value) value { return row.TextOf(strings.ToLower(a.S)) }

// literally returns the regular expression that matches a text.
func literally(a value) value { return row.TextOf(regexp.QuoteMeta(a.S)) }

// inAnyCase adds i to the flags, which are the last argument, unless they have c.
func inAnyCase(a []value) []value {
	a = slices.Clone(a)
	if flags := &a[len(a)-1].S; !strings.Contains(*flags, "c") {
		*flags += "i"
	}
	return a
}
