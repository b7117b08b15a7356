package parquet

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	pq "github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/deprecated"
	meta "github.com/parquet-go/parquet-go/format"
)

// A node is a column or a group of columns in the schema of a file that is read.
type node struct {
	*pq.Column
	children []*node
	meaning  meaning
	unit     time.Duration // of a time, a time of day, and an integer that is a duration
	scale    int           // of a decimal
	isLocal  bool          // a time is what a clock shows, and no instant
}

// A meaning says what the values of a node are.
type meaning int

const (
	isGroup meaning = iota
	isList
	isMap
	isBool
	isSigned
	isUnsigned
	isFloat
	isDecimal
	isText
	isBinary
	isIdentifier // a UUID
	isTime       // also a date
	isTimeOfDay
	isAlwaysNull
)

func rootOf(f *pq.File) *node {
	elements := []meta.SchemaElement(f.Metadata().Schema)
	return nodeOf(f.Root(), &elements)
}

// appendLeaves appends the columns below a node.
func (n *node) appendLeaves(leaves []*node) []*node {
	if n.Leaf() {
		return append(leaves, n)
	}
	for _, c := range n.children {
		leaves = c.appendLeaves(leaves)
	}
	return leaves
}

// nodeOf returns the tree below a column. Elements is the rest of the file's schema, which lists nodes depth first.
func nodeOf(c *pq.Column, elements *[]meta.SchemaElement) *node {
	e, n := &(*elements)[0], &node{Column: c}
	*elements = (*elements)[1:]
	for _, child := range c.Columns() {
		n.children = append(n.children, nodeOf(child, elements))
	}
	if c.Leaf() {
		n.interpret()
		return n
	}

	_, list := e.LogicalType.Value.(*meta.ListType)
	_, entries := e.LogicalType.Value.(*meta.MapType)
	converted := func(t deprecated.ConvertedType) bool { return e.ConvertedType.Valid && e.ConvertedType.V == t }
	switch {
	case len(n.children) != 1 || !n.children[0].Repeated():
	case list || converted(deprecated.List):
		n.meaning = isList
	case entries || converted(deprecated.Map) || converted(deprecated.MapKeyValue):
		n.meaning = isMap
	}
	return n
}

// interpret sets the meaning of a leaf. The library has turned the annotations of old files into logical types.
func (n *node) interpret() {
	n.meaning = map[pq.Kind]meaning{
		pq.Boolean: isBool, pq.Int32: isSigned, pq.Int64: isSigned, pq.Int96: isTime, pq.Float: isFloat,
		pq.Double: isFloat, pq.ByteArray: isBinary, pq.FixedLenByteArray: isBinary,
	}[n.Type().Kind()]
	logical := n.Type().LogicalType()
	if logical == nil {
		return
	}
	switch t := logical.Value.(type) {
	case *meta.StringType, *meta.EnumType, *meta.JsonType:
		n.meaning = isText
	case *meta.IntType:
		if !t.IsSigned {
			n.meaning = isUnsigned
		}
	case *meta.Float16Type:
		n.meaning = isFloat
	case *meta.DecimalType:
		n.meaning, n.scale = isDecimal, int(t.Scale)
	case *meta.UUIDType:
		n.meaning = isIdentifier
	case *meta.DateType:
		n.meaning, n.unit = isTime, day
	case *meta.TimestampType:
		n.meaning, n.unit, n.isLocal = isTime, unitOf(t.Unit), !t.IsAdjustedToUTC
	case *meta.TimeType:
		n.meaning, n.unit = isTimeOfDay, unitOf(t.Unit)
	case *meta.NullType:
		n.meaning = isAlwaysNull
	}
}

// unitOf returns 0 for a unit that is unknown.
func unitOf(u meta.TimeUnit) time.Duration {
	switch u.Value.(type) {
	case *meta.MilliSeconds:
		return time.Millisecond
	case *meta.MicroSeconds:
		return time.Microsecond
	case *meta.NanoSeconds:
		return time.Nanosecond
	}
	return 0
}

// element returns the node of the elements of a list. Old writers left out a level, and the repeated node is then the
// element itself; the rules are those of LogicalTypes.md in the specification.
func (n *node) element() *node {
	r := n.children[0]
	if len(r.children) != 1 || r.children[0].Repeated() || r.Name() == "array" || r.Name() == n.Name()+"_tuple" {
		return r
	}
	return r.children[0]
}

// child returns the member with a name, or else the one whose name differs only in case and the space around it, or
// else also in underscores. It returns nil if there is none.
func (n *node) child(name string) (found *node, err error) {
	bare := func(s string) string { return strings.ReplaceAll(strings.TrimSpace(s), "_", "") }
	for _, same := range []func(string) bool{
		func(s string) bool { return s == name },
		func(s string) bool { return strings.EqualFold(strings.TrimSpace(s), strings.TrimSpace(name)) },
		func(s string) bool { return strings.EqualFold(bare(s), bare(name)) },
	} {
		for _, c := range n.children {
			if !same(c.Name()) {
				continue
			}
			if found != nil {
				return nil, fmt.Errorf("the columns %q and %q have the same name; tag the field with the exact one",
					found.path(), c.path())
			}
			found = c
		}
		if found != nil {
			break
		}
	}
	return found, nil
}

func (n *node) path() string { return strings.Join(n.Path(), ".") }

// names lists the members for an error.
func (n *node) names() string {
	const maxListed = 20
	var names []string
	for _, c := range n.children[:min(len(n.children), maxListed)] {
		names = append(names, fmt.Sprintf("%q", c.Name()))
	}
	if more := len(n.children) - maxListed; more > 0 {
		names = append(names, fmt.Sprintf("and %d more", more))
	}
	return strings.Join(names, ", ")
}

// suitableTypes says for an error which types can have the values of a meaning, other than text and bytes.
var suitableTypes = map[meaning]string{
	isGroup:     "a struct",
	isList:      "a slice",
	isMap:       "a map, or a slice of structs with the fields Key and Value",
	isBool:      "a bool",
	isSigned:    "a number, or a time.Duration whose tag has the unit",
	isUnsigned:  "a number, or a time.Duration whose tag has the unit",
	isFloat:     "a number",
	isDecimal:   "a string, a number or a type with UnmarshalText",
	isTime:      "a time.Time",
	isTimeOfDay: "a time.Duration",
}

// suitable says for an error what the values of a node are, and which types can have them.
func (n *node) suitable() (values, types string) {
	values = map[meaning]string{isGroup: "groups", isList: "lists", isMap: "maps"}[n.meaning]
	if values == "" {
		values = "values of the type " + n.Type().String()
	}
	return values, cmp.Or(suitableTypes[n.meaning], "a string, []byte or a type with UnmarshalText")
}
