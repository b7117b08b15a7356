package connect

import (
	"encoding/json"
	"fmt"
	"reflect"
)

// A Conversion rewrites a JSON value other than null. It is nil if values need no change.
type Conversion func(value []byte) ([]byte, error)

// Apply returns the rewritten value.
func (c Conversion) Apply(value []byte) ([]byte, error) {
	if c == nil || IsNull(value) {
		return value, nil
	}
	return c(value)
}

// Convert returns the conversion from values of a schema to the JSON that encoding/json decodes into t. It converts
// only the members that t has fields for. A field whose type takes a value as it is written gets it so: an int64 gets
// the microseconds of a timestamp, and a []byte the bytes of a decimal.
func Convert(s *Schema, t reflect.Type) Conversion {
	if s == nil {
		return nil
	}
	t = Indirect(t)
	if c, ok := convertLogical(s, t); ok {
		return c
	}
	if DecodesItself(t) {
		return nil
	}

	inner := t // an interface takes all parts of a value
	if k := t.Kind(); k == reflect.Slice || k == reflect.Array || k == reflect.Map {
		inner = t.Elem()
	}
	switch s.Type {
	case "struct":
		return convertStruct(s, t, inner)
	case "array":
		return convertArray(Convert(s.Items, inner))
	case "map":
		if c := Convert(s.Values, inner); c != nil {
			return convertObject(func(string) Conversion { return c })
		}
	}
	return nil
}

// convertStruct converts the members of a struct for the fields of t. If t is no struct, it converts them for inner.
func convertStruct(s *Schema, t, inner reflect.Type) Conversion {
	members := map[string]Conversion{}
	for _, member := range s.Fields {
		if member == nil {
			continue
		}
		if t.Kind() == reflect.Struct {
			f, ok := FieldOf(t, member.Field)
			if !ok {
				continue
			}
			inner = f.Type
		}
		if c := Convert(member, inner); c != nil {
			members[member.Field] = c
		}
	}

	if len(members) == 0 {
		return nil
	}
	return convertObject(func(name string) Conversion { return members[name] })
}

func convertObject(conversionOf func(member string) Conversion) Conversion {
	return func(value []byte) ([]byte, error) {
		var members map[string]json.RawMessage
		if err := json.Unmarshal(value, &members); err != nil {
			return nil, err
		}
		for name, member := range members {
			converted, err := conversionOf(name).Apply(member)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", name, err)
			}
			members[name] = converted
		}
		return json.Marshal(members)
	}
}

func convertArray(c Conversion) Conversion {
	if c == nil {
		return nil
	}
	return func(value []byte) (_ []byte, err error) {
		var elements []json.RawMessage
		if err := json.Unmarshal(value, &elements); err != nil {
			return nil, err
		}
		for i := range elements {
			if elements[i], err = c.Apply(elements[i]); err != nil {
				return nil, err
			}
		}
		return json.Marshal(elements)
	}
}
