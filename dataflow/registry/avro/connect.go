package avro

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/avro"
	"github.com/twmb/avro/atype"

	"github.com/flyball-stream/flyball/dataflow/format"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/registry"
	"github.com/flyball-stream/flyball/dataflow/registry/internal/schemas"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// ConnectJSON returns a format for the Avro that Kafka Connect writes. It decodes a key or value to the JSON that
// Connect's JSON converter would have written, with "schema" and "payload". With it, kafka.ReadChangesFormat reads
// the topics of Debezium. The format cannot encode.
func ConnectJSON(s registry.Subject) format.Format[json.RawMessage] {
	f := &connectFormat{}
	f.Subject = s
	return f
}

// A connectFormat implements ConnectJSON. Several goroutines may use it at the same time.
type connectFormat struct {
	schemas.Format
	known schemas.Cache[translation] // by ID of the schema
}

var _ interface {
	operator.Checker
	operator.Starter
} = (*connectFormat)(nil)

// A translation decodes the values of one schema, without their logical types.
type translation struct {
	resolved
	start []byte // the JSON before the payload
}

var errDecodeOnly = errors.New("avro.ConnectJSON only decodes; write records with avro.Format")

func (f *connectFormat) CheckAppend() error { return errDecodeOnly }

func (f *connectFormat) Append(dst []byte, _ *json.RawMessage) ([]byte, error) {
	return dst, errDecodeOnly
}

func (f *connectFormat) Decode(data []byte, v *json.RawMessage) error {
	id, data, err := f.CutHeader(data)
	if err != nil {
		return err
	}
	t, err := f.known.Get(id, f.translate)
	if err != nil {
		return err
	}

	var value any
	if err := t.decode(id, data, &value); err != nil {
		return err
	}
	payload, err := json.Marshal(quoteNonFinite(value))
	if err != nil {
		return fmt.Errorf("a value of schema %d: %w", id, err)
	}
	*v = slices.Concat(t.start, payload, []byte("}"))
	return nil
}

// translate returns the translation for a schema in the registry.
func (f *connectFormat) translate(id int) (t translation, err error) {
	all, err := f.Get(id)
	if err != nil {
		return t, err
	}
	var plain []avro.SchemaOpt
	for logical := range connectNames {
		plain = append(plain, avro.CustomType{LogicalType: logical})
	}

	var schema *connectSchema
	if t.schema, err = parse(all, plain...); err == nil {
		schema, err = connectSchemaOf(rootOf(t.schema), nil)
	}
	if err != nil {
		t.err = fmt.Errorf("schema %d: %w", id, err)
		return t, nil
	}
	text, err := json.Marshal(schema)
	t.start = fmt.Appendf(nil, `{"schema":%s,"payload":`, text)
	return t, err
}

// A connectSchema is a type of Kafka Connect, in the form of its JSON converter.
type connectSchema struct {
	Type       string            `json:"type"`
	Optional   bool              `json:"optional"`
	Name       string            `json:"name,omitempty"`
	Parameters map[string]string `json:"parameters,omitempty"`
	Fields     []*connectSchema  `json:"fields,omitempty"`
	Items      *connectSchema    `json:"items,omitempty"`
	Keys       *connectSchema    `json:"keys,omitempty"`
	Values     *connectSchema    `json:"values,omitempty"`
	Field      string            `json:"field,omitempty"`
}

// connectTypes has Connect's names of the types that Avro names differently.
var connectTypes = map[string]string{
	atype.Record: "struct", atype.Error: "struct", atype.Int: "int32", atype.Long: "int64", atype.Enum: "string",
	atype.Fixed: "bytes",
}

// connectNames has the names of logical types, for schemas without the property connect.name.
var connectNames = map[string]string{
	atype.Decimal:              "org.apache.kafka.connect.data.Decimal",
	atype.Date:                 "org.apache.kafka.connect.data.Date",
	atype.TimeMillis:           "org.apache.kafka.connect.data.Time",
	atype.TimeMicros:           "io.debezium.time.MicroTime",
	atype.TimestampMillis:      "org.apache.kafka.connect.data.Timestamp",
	atype.TimestampMicros:      "io.debezium.time.MicroTimestamp",
	atype.TimestampNanos:       "io.debezium.time.NanoTimestamp",
	atype.LocalTimestampMillis: "io.debezium.time.Timestamp",
	atype.LocalTimestampMicros: "io.debezium.time.MicroTimestamp",
	atype.LocalTimestampNanos:  "io.debezium.time.NanoTimestamp",
}

// connectSchemaOf translates a type that is within the given records.
func connectSchemaOf(n node, within []*avro.SchemaNode) (s *connectSchema, err error) {
	branches, isNullable := n.branches()
	if len(branches) != 1 || slices.Contains(within, branches[0].SchemaNode) {
		return nil, errors.New("it is a union or recursive, unlike the types of Kafka Connect; " +
			remedy.Say("use avro.Format"))
	}
	n = branches[0]
	s = &connectSchema{
		Type: cmp.Or(connectTypes[n.Type], n.Type), Optional: isNullable, Parameters: map[string]string{},
		Name: cmp.Or(n.connectName(), connectNames[n.logical()]),
	}

	parameters, _ := n.Props["connect.parameters"].(map[string]any)
	for name, value := range parameters {
		s.Parameters[name] = fmt.Sprint(value)
	}
	if n.logical() == atype.Decimal {
		s.Parameters["scale"] = strconv.Itoa(n.Scale)
	}

	switch {
	case n.Type == atype.Array:
		s.Items, err = connectSchemaOf(n.at(n.Items), within)
	case n.Type == atype.Map:
		s.Keys = &connectSchema{Type: "string"}
		s.Values, err = connectSchemaOf(n.at(n.Values), within)
	case isRecord(n.Type):
		s.Name = cmp.Or(s.Name, fullName(n.SchemaNode))
		for i, f := range n.Fields {
			field, err := connectSchemaOf(n.at(&n.Fields[i].Type), append(within, n.SchemaNode))
			if err != nil {
				return nil, fmt.Errorf("field %s: %w", f.Name, err)
			}
			field.Field = f.Name
			s.Fields = append(s.Fields, field)
		}
	}
	return s, err
}

// quoteNonFinite replaces the numbers in a value that JSON does not have by strings, as Connect does.
func quoteNonFinite(value any) any {
	switch v := value.(type) {
	case map[string]any:
		for name, member := range v {
			v[name] = quoteNonFinite(member)
		}
	case []any:
		for i, element := range v {
			v[i] = quoteNonFinite(element)
		}
	case float32:
		if quoted, ok := quoteNonFinite(float64(v)).(string); ok {
			return quoted
		}
	case float64:
		if math.IsNaN(v) || math.IsInf(v, 0) {
			return strings.NewReplacer("+", "", "Inf", "Infinity").Replace(fmt.Sprint(v))
		}
	}
	return value
}
