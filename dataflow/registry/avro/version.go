package avro

import (
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/avro"
	"github.com/twmb/avro/atype"

	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// checkVersion returns an error unless records with the own schema can be written with a version of the registry, and
// mean the same. The version must have the same fields. Their order, documentation and defaults and the names of nested
// types may differ. It may also allow null, have a wider number, or have an enum or a UUID for a string.
func checkVersion(own, version node) error {
	if isRecord(own.Type) && isRecord(version.Type) && !namesMatch(version, own) {
		return fmt.Errorf("it is a record %s, so use the option "+remedy.Say("avro.Name(%[1]q)"),
			fullName(version.SchemaNode))
	}
	return comparison{}.check(own, version)
}

// A comparison has the pairs of records that are being compared or have been found to fit.
type comparison map[[2]*avro.SchemaNode]bool

// check compares two types, which may be unions.
func (c comparison) check(own, version node) error {
	from, writesNull := own.branches()
	to, takesNull := version.branches()
	if writesNull && !takesNull {
		return errors.New("it cannot be null")
	}

	for _, o := range from {
		err := fmt.Errorf("it cannot be %v", o)
		for _, v := range to {
			if err = c.checkBranch(o, v); err == nil {
				break
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// checkBranch compares two types that are not unions.
func (c comparison) checkBranch(own, version node) error {
	from, to := own.String(), version.String()
	switch {
	case from == atype.String && (to == atype.Enum || to == atype.UUID),
		from == atype.Int && to == atype.Long, from == atype.Float && to == atype.Double:
		return nil
	case from != to || own.Type == version.Type && own.Size != version.Size:
		return fmt.Errorf("it is %s, not %s", to, from)
	case version.logical() != "" && !version.OkLogicalType():
		return fmt.Errorf("it is a plain number for %s", version.connectName())
	case own.Type == atype.Enum && !slices.Equal(own.Symbols, version.Symbols):
		return fmt.Errorf("it has the symbols %v", version.Symbols)
	case own.Type == atype.Array:
		return c.check(own.at(own.Items), version.at(version.Items))
	case own.Type == atype.Map:
		return c.check(own.at(own.Values), version.at(version.Values))
	case isRecord(own.Type):
		return c.checkFields(own, version)
	}
	return nil
}

// checkFields compares two records.
func (c comparison) checkFields(own, version node) (err error) {
	p := [2]*avro.SchemaNode{own.SchemaNode, version.SchemaNode}
	if c[p] {
		return nil
	}
	c[p] = true
	defer func() { c[p] = err == nil }()

	for _, f := range version.Fields {
		if own.field(f.Name) < 0 {
			return fmt.Errorf("it also has the field %s", f.Name)
		}
	}
	for i, f := range own.Fields {
		at := version.field(f.Name)
		if at < 0 {
			return fmt.Errorf("it has no field %s", f.Name)
		}
		if err := c.check(own.at(&own.Fields[i].Type), version.at(&version.Fields[at].Type)); err != nil {
			return fmt.Errorf("field %s: %w", f.Name, err)
		}
	}
	return nil
}
