package connect

import (
	"bytes"
	"encoding/json"
	"sync/atomic"
)

// A Schema is a type of Kafka Connect.
type Schema struct {
	Type          string
	Name          string // of the logical type
	Parameters    map[string]string
	Fields        []*Schema
	Items, Values *Schema
	Field         string // the name of the field that has the type
}

// FieldNamed returns the type of a struct's field, or nil.
func (s *Schema) FieldNamed(name string) *Schema {
	for _, f := range s.Fields {
		if f != nil && f.Field == name {
			return f
		}
	}
	return nil
}

// An Unwrapper removes envelopes. Several goroutines may use it at the same time.
type Unwrapper struct {
	// Plan returns the conversion for the values of a schema.
	Plan func(*Schema) Conversion

	recent atomic.Pointer[[]knownSchema] // the latest first; replaced, but never changed
}

// maxSchemas is the number of schemas that an Unwrapper remembers.
const maxSchemas = 16

type knownSchema struct {
	text    []byte
	convert Conversion
}

// Unwrap returns the payload of an envelope, and the conversion for its schema. If data is no envelope, it returns
// data and false.
func (u *Unwrapper) Unwrap(data []byte) (payload []byte, convert Conversion, ok bool) {
	rest, _ := bytes.CutPrefix(bytes.TrimSpace(data), []byte("{"))
	rest = bytes.TrimSpace(rest)
	if !bytes.HasPrefix(rest, []byte(`"schema"`)) && !bytes.HasPrefix(rest, []byte(`"payload"`)) {
		return data, nil, false
	}
	var recent []knownSchema
	if p := u.recent.Load(); p != nil {
		recent = *p
	}

	// Most of a record is its schema, which is not parsed again.
	for _, known := range recent {
		if payload, ok := cutSchema(rest, known.text); ok {
			return payload, known.convert, true
		}
	}

	var members map[string]json.RawMessage
	err := json.Unmarshal(data, &members)
	text, payload := members["schema"], members["payload"]
	if err != nil || len(members) != 2 || text == nil || payload == nil {
		return data, nil, false
	}
	for _, known := range recent {
		if bytes.Equal(known.text, text) {
			return payload, known.convert, true
		}
	}

	var schema *Schema // nil for data without a schema
	if json.Unmarshal(text, &schema) != nil || schema != nil && schema.Type == "" {
		return data, nil, false
	}
	if schema != nil {
		convert = u.Plan(schema)
	}
	next := append([]knownSchema{{text, convert}}, recent[:min(len(recent), maxSchemas-1)]...)
	u.recent.Store(&next)
	return payload, convert, true
}

// cutSchema returns the payload of an envelope that has the given schema and is spelled as Connect does. The opening
// brace is already cut.
func cutSchema(rest, schema []byte) (payload []byte, ok bool) {
	for _, part := range [][]byte{[]byte(`"schema":`), schema, []byte(`,"payload":`)} {
		if rest, ok = bytes.CutPrefix(rest, part); !ok {
			return nil, false
		}
	}
	payload, ok = bytes.CutSuffix(rest, []byte("}"))
	return bytes.TrimSpace(payload), ok && json.Valid(payload)
}

// IsNull reports whether a JSON value is null.
func IsNull(value []byte) bool { return string(value) == "null" }
