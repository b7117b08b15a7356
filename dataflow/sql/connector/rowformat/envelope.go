package rowformat

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"time"

	"github.com/flyball-stream/flyball/dataflow/internal/connect"
	"github.com/flyball-stream/flyball/dataflow/internal/dynamic"
	"github.com/flyball-stream/flyball/dataflow/sql/connector"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// AlwaysUnwrap says that all messages have an envelope, so a column called payload is one of its content.
func (j *JSON) AlwaysUnwrap() { j.envelopes = &connect.Unwrapper{Plan: j.plan} }

// ExpectProtobuf says that messages follow the JSON mapping of protobuf, which has no envelope, and bytes in base64.
func (j *JSON) ExpectProtobuf() {
	j.envelopes = nil
	for i, c := range j.columns {
		if c.Type.Kind == row.Bytea || c.Type.Kind == row.Array && c.Type.Element().Kind == row.Bytea {
			j.columns[i].convert = fromBase64
		}
	}
}

// DecodeMessage is Decode for an object that may be in the envelope of Kafka Connect. It returns "" for null.
func (j *JSON) DecodeMessage(message []byte) (connector.Row, error) {
	return j.decodeWith(j.unwrap(message))
}

// DecodeKey is DecodeMessage for the decoder of a [KeyTable]. A single column needs no object.
func (j *JSON) DecodeKey(message []byte) (connector.Row, error) {
	payload, decode := j.unwrap(message)
	switch payload = skipSpaces(payload); {
	case isNull(payload):
		return "", errors.New("there is none")
	case payload[0] != '{' && len(j.keys) == 1:
		payload = fmt.Appendf(nil, "{%s%s}", j.keys[0], payload)
	}
	return j.decodeWith(payload, decode)
}

func (j *JSON) unwrap(message []byte) (payload []byte, decode connect.Conversion) {
	if j.envelopes == nil {
		return message, nil
	}
	payload, decode, _ = j.envelopes.Unwrap(message)
	return payload, decode
}

func (j *JSON) decodeWith(object []byte, decode connect.Conversion) (row.Row, error) {
	switch {
	case object == nil || connect.IsNull(object):
		return "", nil
	case decode == nil:
		return j.Decode(object)
	}
	b, err := decode(object)
	return row.Row(b), err
}

// plan returns the function that makes rows of the objects of a schema, which may be nil.
func (j *JSON) plan(s *connect.Schema) connect.Conversion {
	if s == nil {
		return nil
	}
	typed := &JSON{members: j.members, columns: slices.Clone(j.columns), watch: j.watch}
	fields := slices.DeleteFunc(slices.Clone(s.Fields), func(f *connect.Schema) bool { return f == nil })
	var names []string
	for _, f := range fields {
		names = append(names, f.Field)
	}
	for i, c := range j.columns {
		if s.Type != "struct" { // the only column of a key
			typed.columns[i].convert = conversionOf(s, c.Type)
		} else if at := dynamic.Index(names, c.Name); at >= 0 {
			typed.columns[i].convert = conversionOf(fields[at], c.Type)
		}
	}
	return func(object []byte) ([]byte, error) { return typed.appendRow(make([]byte, 0, 128), object) }
}

func conversionOf(s *connect.Schema, t row.Type) connect.Conversion {
	switch {
	case t.Kind == row.Array && s.Items != nil:
		return conversionOf(s.Items, t.Element())
	case t.Kind == row.Bytea && s.Type == "bytes":
		return fromBase64
	case t.Kind.IsJSON() && s.Type == "string":
		return func(value []byte) ([]byte, error) { return []byte(row.JSON(value).Text()), nil }
	case t.Kind.IsInt():
		return connect.Convert(s, reflect.TypeFor[int64]())
	case timeUnits[s.Name] != 0:
		return fromCount(timeUnits[s.Name])
	}
	return connect.Convert(s, reflect.TypeFor[string]())
}

const day = 24 * time.Hour

var timeUnits = map[string]time.Duration{
	"org.apache.kafka.connect.data.Date": day, "org.apache.kafka.connect.data.Timestamp": time.Millisecond,
	"io.debezium.time.Date": day, "io.debezium.time.Timestamp": time.Millisecond,
	"io.debezium.time.MicroTimestamp": time.Microsecond,
}

// fromCount converts units since 1970 to a time in UTC. Unlike package connect it takes all years of SQL.
func fromCount(unit time.Duration) connect.Conversion {
	// Debezium writes infinite timestamps as the largest numbers. Infinite dates have overflowed.
	const infinity, dateInfinity, minusDateInfinity = 9223372036825200000, -2147472692, -2147472691
	return func(value []byte) ([]byte, error) {
		n, err := strconv.ParseInt(view(value), 10, 64)
		v, ok := row.Value{Kind: row.Date, N: n}, true
		if unit != day {
			v.Kind = row.Timestamptz
			v.N, ok = row.Mul(n, unit.Microseconds())
		}
		switch {
		case err == nil && n >= infinity, unit == day && n == dateInfinity:
			v = row.InfinityOf(v.Kind, 1)
		case err == nil && n <= -infinity, unit == day && n == minusDateInfinity:
			v = row.InfinityOf(v.Kind, -1)
		case err != nil || !ok || !v.Kind.HoldsTime(v.N):
			return nil, fmt.Errorf("%.40s is not the number of a time; declare the column as bigint", value)
		}
		return row.AppendJSON(make([]byte, 0, 40), v, nil), nil
	}
}

// guessConversion returns the conversion for Debezium's values without a schema. It also takes to_jsonb's output.
func guessConversion(t row.Type) connect.Conversion {
	var name string
	switch t.Kind {
	case row.Array:
		return guessConversion(t.Element())
	case row.Bytea:
		return fromBase64
	case row.Date:
		name = "io.debezium.time.Date"
	case row.Interval:
		name = "io.debezium.time.MicroDuration"
	default:
		return nil
	}
	convert := conversionOf(&connect.Schema{Name: name}, t)
	return func(value []byte) ([]byte, error) {
		if value[0] == '"' {
			return value, nil
		}
		return convert(value)
	}
}

func fromBase64(value []byte) ([]byte, error) {
	var b []byte
	if bytes.HasPrefix(value, []byte(`"\\x`)) {
		return value, nil
	} else if json.Unmarshal(value, &b) != nil {
		return nil, errors.New("the value is not in base64")
	}
	return fmt.Appendf(nil, `"\\x%x"`, b), nil
}
