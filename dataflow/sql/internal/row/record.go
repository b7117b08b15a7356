package row

import (
	"strings"
	"time"
)

// A Field is a field of a record.
type Field struct {
	Name string
	Type Type
}

// AppendField appends a field to the S of a record.
func AppendField(b []byte, name string, v Value) []byte { return Append(Append(b, TextOf(name)), v) }

// Fields yields the names and values of a record's fields.
func (v Value) Fields(yield func(string, Value) bool) {
	var pair [2]Value
	for r := Row(v.S); r != ""; {
		r = r.Decode(pair[:])
		if !yield(pair[0].S, pair[1]) {
			return
		}
	}
}

// canonicalRecord drops the names, which comparisons ignore.
func canonicalRecord(v Value) Value {
	var b []byte
	for _, field := range v.Fields {
		b = AppendField(b, "", Canonical(field))
	}
	return Value{Kind: Record, S: string(b)}
}

func orderRecord(b []byte, v Value) []byte {
	for values := Row(v.S).Values(); len(values) > 0; values = values[2:] {
		b = AppendOrder(b, values[1], false, false)
	}
	return append(b, 0)
}

var fieldEscaper = strings.NewReplacer(`\`, `\\`, `"`, `""`)

func appendRecord(b []byte, v Value, zone *time.Location) []byte {
	var texts []string
	for _, field := range v.Fields {
		s := Format(field, zone)
		if field.IsNull() {
			s = ""
		} else if s == "" || strings.ContainsAny(s, `(),"\`+spaces) {
			s = `"` + fieldEscaper.Replace(s) + `"`
		}
		texts = append(texts, s)
	}
	return append(b, "("+strings.Join(texts, ",")+")"...)
}
