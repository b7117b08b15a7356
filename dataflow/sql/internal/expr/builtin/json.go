package builtin

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

var jsonbs = table{
	"->(jsonb, text|int4) jsonb": child,
	"->>(jsonb, text|int4) text": child,
	"#>(jsonb, text[]) jsonb":    atPath,
	"#>>(jsonb, text[]) text":    atPath,
	"[](jsonb, text|int4) jsonb": func(c *Site, a, key value) value {
		return atPath(c, a, row.ArrayOf(row.TextOf(c.asText(key))))
	},
	"jsonb_extract_path(jsonb, text...) jsonb":     atKeys,
	"jsonb_extract_path_text(jsonb, text...) text": atKeys,

	"@>(jsonb, jsonb) bool":            containsJSON,
	"<@(jsonb, jsonb) bool":            swapped(containsJSON),
	"? jsonb_exists(jsonb, text) bool": func(_ *Site, a, key value) value { return row.BoolOf(hasKey(a, key)) },
	"?| jsonb_exists_any(jsonb, text[]) bool": func(_ *Site, a, keys value) value {
		return row.BoolOf(slices.ContainsFunc(elements(keys), func(k value) bool {
			return !k.IsNull() && hasKey(a, k)
		}))
	},
	"?& jsonb_exists_all(jsonb, text[]) bool": func(_ *Site, a, keys value) value {
		return row.BoolOf(!slices.ContainsFunc(elements(keys), func(k value) bool {
			return !k.IsNull() && !hasKey(a, k)
		}))
	},
	"||(jsonb, jsonb) jsonb": joinJSON,
	"-(jsonb, text[]) jsonb": withoutKeys,
	"-(jsonb, text) jsonb":   func(c *Site, a, key value) value { return withoutKeys(c, a, row.ArrayOf(key)) },
	"-(jsonb, int4) jsonb": func(c *Site, a, i value) value {
		c.container(a, "array")
		return c.edit(a, row.ArrayOf(row.TextOf(c.asText(i))), "", false)
	},
	"#-(jsonb, text[]) jsonb": func(c *Site, a, path value) value { return c.edit(a, path, "", false) },
	"jsonb_set(jsonb, text[], jsonb, bool=t) jsonb": func(c *Site, a []value) value {
		return c.edit(a[0], a[1], row.JSON(a[2].S), a[3].IsTrue())
	},
	"jsonb_strip_nulls(jsonb, bool=f) jsonb": func(_ *Site, a, inArrays value) value {
		return stripNulls(row.JSON(a.S), inArrays.IsTrue()).Value()
	},
	"jsonb_pretty(jsonb) text": func(c *Site, a value) value {
		return row.TextOf(string(c.appendPretty(nil, row.JSON(a.S), "\n")))
	},
	"jsonb_typeof(jsonb) text": func(_ *Site, a value) value { return row.TextOf(row.JSON(a.S).Type()) },
	"jsonb_array_length(jsonb) int4": func(c *Site, a value) value {
		return c.number(int64(len(c.container(a, "array").Members())))
	},
	"to_jsonb(any) jsonb":                    toJSON,
	"jsonb_build_array() jsonb":              buildArray,
	"jsonb_build_array(any...) jsonb nulls":  buildArray,
	"jsonb_build_object() jsonb":             buildObject,
	"jsonb_build_object(any...) jsonb nulls": buildObject,
}

// container returns a jsonb that must be an "array" or an "object".
func (c *Site) container(a value, want string) row.JSON {
	j := row.JSON(a.S)
	if j.Type() != want {
		c.failAs(row.InvalidParameter, fmt.Sprintf("the jsonb %.40s is not an %s; check it with jsonb_typeof", j, want))
	}
	return j
}

// json returns j as the result, which is a jsonb or a text.
func (c *Site) json(j row.JSON) value {
	if c.Kind == row.JSONB || j == "" {
		return j.Value()
	}
	return only(j != "null", row.TextOf(j.Text()))
}

// Member returns a member of an object that is built from values.
func (c *Site) Member(key, v row.Value) row.Member {
	return row.Member{Key: c.Key(key), Value: row.JSON(toJSON(c, v).S)}
}

// Key returns a value as the key of an object.
func (c *Site) Key(key row.Value) string {
	c.need(!key.IsNull(), "the key of an object must not be null")
	c.need(key.Kind != row.Array && key.Kind != row.Record && !key.Kind.IsJSON(),
		"the key of an object must not be an array, a row or JSON")
	if key.Kind.IsTime() || key.Kind == row.Char {
		return row.JSON(row.AppendJSON(nil, key, c.Zone)).Text()
	}
	return c.asText(key)
}

func toJSON(c *Site, a value) value {
	text := string(row.AppendJSON(nil, a, c.Zone))
	if keepsLayout(a) {
		return c.must(row.Parse(text, row.Type{Kind: row.JSONB}, nil))
	}
	return row.JSON(text).Value()
}

// keepsLayout reports whether a value has a part that [row.AppendJSON] does not print as a jsonb.
func keepsLayout(a value) bool {
	if a.Kind == row.Array {
		return slices.ContainsFunc(elements(a), keepsLayout)
	}
	return a.Kind == row.JSONText || a.Kind == row.Record
}

func buildArray(c *Site, a []value) value { return toJSON(c, row.ArrayOf(a...)) }

func buildObject(c *Site, a []value) value {
	c.need(len(a)%2 == 0, "jsonb_build_object needs pairs of a key and a value")
	members := make([]row.Member, 0, 8)
	for pair := range slices.Chunk(a, 2) {
		members = append(members, c.Member(pair[0], pair[1]))
	}
	return row.JSONOf('{', members).Value()
}

func isScalar(j row.JSON) bool { return j[0] != '{' && j[0] != '[' }

// listed returns a scalar as an array of it, which is how some operators see it.
func listed(a value) row.JSON {
	if isScalar(row.JSON(a.S)) {
		a.S = "[" + a.S + "]"
	}
	return row.JSON(a.S)
}

// member returns the value of a key, or "".
func member(j row.JSON, key string) row.JSON {
	for k, v := range j.All {
		if k == key && j[0] == '{' {
			return v
		}
	}
	return ""
}

// element returns the element with an index, which counts from the end if it is negative; or "".
func element(j row.JSON, i int64) row.JSON {
	if i < 0 {
		i += int64(len(j.Members()))
	}
	for _, v := range j.All {
		if i--; i == -1 && j[0] == '[' {
			return v
		}
	}
	return ""
}

func child(c *Site, a, key value) value {
	if key.Kind == row.Text {
		return c.json(member(row.JSON(a.S), key.S))
	}
	return c.json(element(listed(a), key.N))
}

func index(key value) (int64, bool) {
	i, err := strconv.ParseInt(strings.TrimLeft(key.S, " "), 10, 32)
	return i, err == nil
}

func atKeys(c *Site, a []value) value { return atPath(c, a[0], row.ArrayOf(a[1:]...)) }

func atPath(c *Site, a, path value) value {
	j := row.JSON(a.S)
	for key := range path.Elements {
		if j == "" || key.IsNull() {
			return value{}
		}
		if j[0] == '{' {
			j = member(j, key.S)
		} else if i, ok := index(key); ok {
			j = element(j, i)
		} else {
			j = ""
		}
	}
	return c.json(j)
}

func containsJSON(_ *Site, a, b value) value {
	return row.BoolOf(contains(listed(a), listed(b)) && (b.S[0] != '[' || a.S[0] == '['))
}

func contains(a, b row.JSON) bool {
	if a[0] != b[0] || isScalar(a) {
		return a[0] == b[0] && row.Canonical(a.Value()) == row.Canonical(b.Value())
	}
	all := a.Members()
	for key, part := range b.All {
		if !slices.ContainsFunc(all, func(m row.Member) bool { return m.Key == key && contains(m.Value, part) }) {
			return false
		}
	}
	return true
}

// isNamed reports whether a member of an object has a key, or an element of an array is that string.
func isNamed(of value, m row.Member, key value) bool {
	if of.S[0] == '{' {
		return key == row.TextOf(m.Key)
	}
	return m.Value[0] == '"' && key == row.TextOf(m.Value.Text())
}

func hasKey(a, key value) bool {
	return slices.ContainsFunc(listed(a).Members(), func(m row.Member) bool { return isNamed(a, m, key) })
}

func withoutKeys(c *Site, a, keys value) value {
	c.need(!isScalar(row.JSON(a.S)), "cannot delete from scalar")
	members := row.JSON(a.S).Members()
	for key := range keys.Elements {
		members = slices.DeleteFunc(members, func(m row.Member) bool { return isNamed(a, m, key) })
	}
	return row.JSONOf(a.S[0], members).Value()
}

func joinJSON(_ *Site, a, b value) value {
	open, all := byte('['), []row.Member{}
	if a.S[0] == '{' && b.S[0] == '{' {
		open = '{'
	}
	for _, j := range []row.JSON{row.JSON(a.S), row.JSON(b.S)} {
		if j[0] != open {
			j = "[" + j + "]"
		}
		all = append(all, j.Members()...)
	}
	return row.JSONOf(open, all).Value()
}

// edit sets the value at a path, or deletes it if to is empty.
func (c *Site) edit(a, path value, to row.JSON, creates bool) value {
	c.need(!isScalar(row.JSON(a.S)), "cannot change a path in a scalar")
	if path.S == "" || len(a.S) == 2 && !creates {
		return a
	}
	return c.editPart(row.JSON(a.S), elements(path), to, creates).Value()
}

func (c *Site) editPart(j row.JSON, path []value, to row.JSON, creates bool) row.JSON {
	if len(path) == 0 {
		return to
	}
	c.need(!path[0].IsNull(), "an element of the path is null")
	if isScalar(j) {
		return j
	}
	all := j.Members()
	i := slices.IndexFunc(all, func(m row.Member) bool { return m.Key == path[0].S })
	if j[0] == '[' {
		n, ok := index(path[0])
		c.need(ok, "an element of the path into an array is not an integer")
		if i = int(n); i < 0 {
			i += len(all)
		}
	}
	if 0 <= i && i < len(all) {
		if all[i].Value = c.editPart(all[i].Value, path[1:], to, creates); all[i].Value == "" {
			all = slices.Delete(all, i, i+1)
		}
	} else if creates && len(path) == 1 {
		all = slices.Insert(all, min(max(i, 0), len(all)), row.Member{Key: path[0].S, Value: to})
	}
	return row.JSONOf(j[0], all)
}

func stripNulls(j row.JSON, inArrays bool) row.JSON {
	if isScalar(j) {
		return j
	}
	var kept []row.Member
	for key, v := range j.All {
		if v != "null" || j[0] == '[' && !inArrays {
			kept = append(kept, row.Member{Key: key, Value: stripNulls(v, inArrays)})
		}
	}
	return row.JSONOf(j[0], kept)
}

// appendPretty appends a jsonb with a line for each member. The margin begins each line of the value's level.
func (c *Site) appendPretty(b []byte, j row.JSON, margin string) []byte {
	if isScalar(j) {
		return append(b, j...)
	}
	b = append(b, j[0])
	inner := margin + "    "
	for i, m := range j.Members() {
		if i > 0 {
			b = append(b, ',')
		}
		b = append(b, inner...)
		if j[0] == '{' {
			b = append(row.AppendJSON(b, row.TextOf(m.Key), nil), ": "...)
		}
		b = c.appendPretty(b, m.Value, inner)
		c.Limit(int64(len(b)))
	}
	return append(append(b, margin...), j[len(j)-1])
}
