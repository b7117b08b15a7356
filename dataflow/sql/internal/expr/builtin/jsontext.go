package builtin

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// jsons has the functions of the type json. Their results have the spaces that PostgreSQL writes.
var jsons = table{
	"->(json, text|int4) json":                   rawChild,
	"->>(json, text|int4) text":                  rawChild,
	"#>(json, text[]) json":                      rawAtPath,
	"#>>(json, text[]) text":                     rawAtPath,
	"json_extract_path(json, text...) json":      rawAtKeys,
	"json_extract_path_text(json, text...) text": rawAtKeys,

	"json_typeof(json) text": func(_ *Site, a value) value { return row.TextOf(a.RawJSON().Type()) },
	"json_array_length(json) int4": func(c *Site, a value) value {
		return c.number(int64(len(rawElements(c.rawContainer(a, "array")))))
	},
	"json_strip_nulls(json, bool=f) json": func(c *Site, a, inArrays value) value {
		return row.JSONTextOf(string(c.appendStripped(nil, a.RawJSON(), inArrays.IsTrue())))
	},

	"to_json(any) json": func(c *Site, a value) value {
		return row.JSONTextOf(string(row.AppendJSONText(nil, a, c.Zone)))
	},
	"row_to_json(record, bool=f) json":     partsToJSON,
	"array_to_json(elem[], bool=f) json":   partsToJSON,
	"json_build_array() json":              buildRawArray,
	"json_build_array(any...) json nulls":  buildRawArray,
	"json_build_object() json":             buildRawObject,
	"json_build_object(any...) json nulls": buildRawObject,
	"json_object(text[], text[]) json":     zipObject(buildRawObject),
	"jsonb_object(text[], text[]) jsonb":   zipObject(buildObject),

	"json_array_elements(json) json":      rawMembers("array"),
	"json_array_elements_text(json) text": rawMembers("array"),
	"json_each(json) json":                rawMembers("object"),
	"json_each_text(json) text":           rawMembers("object"),
	"json_object_keys(json) text": func(c *Site, a []value, yield func(string, value)) {
		for key := range c.rawContainer(a[0], "object").All {
			yield("", row.TextOf(c.rawText(key)))
		}
	},
}

// rawContainer returns a json that must be an "array" or an "object".
func (c *Site) rawContainer(a value, want string) row.RawJSON {
	j := a.RawJSON()
	if j.Type() != want {
		c.failAs(row.InvalidParameter,
			fmt.Sprintf("the %v %.40s is not an %s; check it with %[1]v_typeof", a.Kind, j, want))
	}
	return j
}

func (c *Site) rawText(j row.RawJSON) string {
	s, err := j.Text()
	c.Check(err)
	return s
}

// raw returns j as the result, which is a json or a text; NULL if j is empty.
func (c *Site) raw(j row.RawJSON) value {
	if c.Kind == row.JSONText || j == "" {
		return only(j != "", row.JSONTextOf(string(j)))
	}
	return only(j != "null", row.TextOf(c.rawText(j)))
}

// rawMember returns the last value of a key, or "".
func (c *Site) rawMember(j row.RawJSON, key string) (found row.RawJSON) {
	for k, v := range j.All {
		if k != "" && c.rawText(k) == key {
			found = v
		}
	}
	return found
}

func rawElements(j row.RawJSON) (all []row.RawJSON) {
	for key, v := range j.All {
		if key == "" {
			all = append(all, v)
		}
	}
	return all
}

// rawElement is like [element].
func rawElement(j row.RawJSON, i int64) row.RawJSON {
	all := rawElements(j)
	if i < 0 {
		i += int64(len(all))
	}
	if i < 0 || i >= int64(len(all)) {
		return ""
	}
	return all[i]
}

func rawChild(c *Site, a, key value) value {
	if key.Kind == row.Text {
		return c.raw(c.rawMember(a.RawJSON(), key.S))
	}
	return c.raw(rawElement(a.RawJSON(), key.N))
}

func rawAtKeys(c *Site, a []value) value { return c.raw(c.rawAt(a[0].RawJSON(), a[1:])) }

// rawAtPath keeps the space before a scalar if the path is empty and nothing is unquoted, as PostgreSQL does.
func rawAtPath(c *Site, a, path value) value {
	j, keys := a.RawJSON(), elements(path)
	found := c.raw(c.rawAt(j, keys))
	isUnquoted := c.Kind != row.JSONText && (j[0] == '"' || j == "null")
	if len(keys) == 0 && isScalar(row.JSON(j)) && !isUnquoted {
		found.S = a.S[:strings.Index(a.S, string(j))+len(j)]
	}
	return found
}

// rawAt returns the last value with a path, or "". It searches all members with a repeated key.
func (c *Site) rawAt(j row.RawJSON, path []value) (found row.RawJSON) {
	if j == "" || len(path) == 0 {
		return j
	}
	if i, ok := index(path[0]); ok && j[0] == '[' {
		return c.rawAt(rawElement(j, i), path[1:])
	}
	for key, v := range j.All {
		if key != "" && row.TextOf(c.rawText(key)) == path[0] {
			found = cmp.Or(c.rawAt(v, path[1:]), found)
		}
	}
	return found
}

func rawMembers(of string) Rows {
	return func(c *Site, a []value, yield func(string, value)) {
		for key, j := range c.rawContainer(a[0], of).All {
			yield(c.rawText(cmp.Or(key, `""`)), c.raw(j))
		}
	}
}

func (c *Site) appendStripped(b []byte, j row.RawJSON, inArrays bool) []byte {
	if j[0] == '"' {
		return row.AppendJSON(b, row.TextOf(c.rawText(j)), nil)
	}
	if isScalar(row.JSON(j)) {
		return append(b, j...)
	}
	b = append(b, j[0])
	separator := ""
	for key, v := range j.All {
		if v == "null" && (key != "" || inArrays) {
			continue
		}
		b, separator = append(b, separator...), ","
		if key != "" {
			b = append(c.appendStripped(b, key, false), ':')
		}
		b = c.appendStripped(b, v, inArrays)
	}
	return append(b, j[len(j)-1])
}

func partsToJSON(c *Site, a, isPretty value) value {
	separator := ","
	if isPretty.IsTrue() {
		separator = ",\n "
	}
	return row.JSONTextOf(string(row.AppendJSONParts(nil, a, separator, c.Zone)))
}

func buildRawArray(c *Site, a []value) value {
	return row.JSONTextOf(string(row.AppendJSONParts(nil, row.ArrayOf(a...), ", ", c.Zone)))
}

func buildRawObject(c *Site, a []value) value {
	c.need(len(a)%2 == 0, "json_build_object needs pairs of a key and a value")
	b := []byte("{")
	for i := 0; i < len(a); i += 2 {
		if i > 0 {
			b = append(b, ", "...)
		}
		b = c.AppendMember(b, a[i], a[i+1])
	}
	return row.JSONTextOf(string(append(b, '}')))
}

// zipObject returns the function that builds an object from an array of keys and one of values.
func zipObject(build Many) Two {
	return func(c *Site, a, b value) value {
		keys, values := elements(a), elements(b)
		c.need(len(keys) == len(values), "the arrays of keys and values must have the same length")
		var pairs []value
		for i, key := range keys {
			pairs = append(pairs, key, values[i])
		}
		return build(c, pairs)
	}
}

// AppendMember appends a member of a json object that is built from values.
func (c *Site) AppendMember(b []byte, key, v row.Value) []byte {
	b = row.AppendJSON(b, row.TextOf(c.Key(key)), nil)
	return row.AppendJSONText(append(b, " : "...), v, c.Zone)
}
