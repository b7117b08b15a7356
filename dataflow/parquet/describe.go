package parquet

import (
	"io"

	pq "github.com/parquet-go/parquet-go"
)

// describeColumns implements [container.Format.Describe].
func describeColumns(in *io.SectionReader) (names, types []string, err error) {
	defer recoverDamage(&err)
	f, err := openFooter(in)
	if err != nil {
		return nil, nil, err
	}
	root := rootOf(f)
	_ = setDurationUnits(root, f) // without their units, durations are integers
	for _, n := range root.children {
		names, types = append(names, n.Name()), append(types, n.sqlType())
	}
	return names, types, nil
}

// sqlType returns the type for the values that [decoder.getterOf] gives.
func (n *node) sqlType() string {
	element := n
	if n.meaning == isList && !n.Repeated() {
		element = n.element()
	}
	switch {
	case n.Leaf() && !n.Repeated():
		return n.scalarSQLType()
	case element.Leaf() && element.meaning != isAlwaysNull:
		return element.scalarSQLType() + "[]"
	}
	return "jsonb"
}

func (n *node) scalarSQLType() string {
	switch m := n.meaning; {
	case m == isSigned && n.unit > 0:
		return "interval"
	case m == isUnsigned && n.Type().Kind() == pq.Int64:
		return "numeric"
	case m == isFloat && n.Type().Kind() == pq.Double:
		return "float8"
	case m == isTime && n.unit == day:
		return "date"
	case m == isTime && n.isLocal:
		return "timestamp"
	}
	return map[meaning]string{
		isBool: "bool", isSigned: "int8", isUnsigned: "int8", isFloat: "float4", isDecimal: "numeric", isText: "text",
		isBinary: "bytea", isIdentifier: "uuid", isTime: "timestamptz", isTimeOfDay: "interval",
	}[n.meaning]
}
