package rowformat

import (
	"cmp"
	"fmt"
	"reflect"
	"regexp"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/sql/connector"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

var (
	avroName  = regexp.MustCompile(`^[A-Za-z_]\w*$`)
	avroTypes = map[row.Kind]string{
		row.Bool: `"boolean"`, row.Int2: `"int"`, row.Int4: `"int"`, row.Int8: `"long"`, row.Float4: `"float"`,
		row.Float8: `"double"`, row.Bytea: `"bytes"`,
		row.UUID:        `{"type":"string","logicalType":"uuid"}`,
		row.Date:        `{"type":"int","logicalType":"date"}`,
		row.Timestamp:   `{"type":"long","logicalType":"local-timestamp-micros"}`,
		row.Timestamptz: `{"type":"long","logicalType":"timestamp-micros"}`,
	}
)

// Avro returns the schema of a table as a record with a name, and a function that makes a struct of a row.
func Avro(t *connector.Table, name string) (schema string, structOf func(connector.Row) (any, error)) {
	var fields []string
	for _, c := range t.Columns {
		if !avroName.MatchString(c.Name) {
			t.Options.Fail("format", "names in Avro have only ASCII letters, digits and _; rename the column %q",
				c.Name)
		}
		field := `{"name":%q,"type":["null",%s],"default":null}`
		if c.NotNull {
			field = `{"name":%q,"type":%s}`
		}
		fields = append(fields, fmt.Sprintf(field, c.Name, avroType(c.Type)))
	}
	r := recordOf(t, func(c *column) string { return fmt.Sprintf("avro:%q", c.Name) })
	schema = fmt.Sprintf(`{"type":"record","name":%q,"fields":[%s]}`, name, strings.Join(fields, ","))
	return schema, func(from row.Row) (any, error) {
		to := reflect.New(r.Type)
		return to.Interface(), r.set(to.Elem(), from)
	}
}

func avroType(t row.Type) string {
	switch {
	case t.Kind == row.Array:
		return fmt.Sprintf(`{"type":"array","items":["null",%s]}`, avroType(t.Element()))
	case isDecimal(t):
		return fmt.Sprintf(`{"type":"bytes","logicalType":"decimal","precision":%d,"scale":%d}`, t.Precision, t.Scale)
	}
	return cmp.Or(avroTypes[t.Kind], `"string"`)
}
