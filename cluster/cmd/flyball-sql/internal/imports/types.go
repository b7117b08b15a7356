package imports

import (
	"context"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/sql/outline"
)

// namedType imports a type that a query or function names. The type of a table's rows comes with that table.
func (d *database) namedType(ctx context.Context, oid uint32) (outline.Name, error) {
	if name, ok := d.types[oid]; ok && name.Schema == "" {
		return name, nil
	}
	t, err := one[typeEntry](ctx, d.catalog, describeType, oid)
	if err != nil || t.Element != 0 {
		return outline.Name{}, err
	}
	if t.Collation != DefaultCollation {
		d.noteCollation(t.Collation)
	}
	if t.Relation == 0 {
		return d.valueType(ctx, oid)
	}
	r, err := d.relation(ctx, t.Relation)
	if err != nil {
		return outline.Name{}, err
	}
	name := r.local
	name.Class = outline.Type
	return name, d.use(ctx, r, r.columnNames())
}

// DefaultCollation is the OID of the collation that stands for the database's.
const DefaultCollation = 100

// noteCollation adds a collation to the closure, unless it is 0.
func (d *database) noteCollation(oid uint32) {
	if oid != 0 && !slices.Contains(d.reached.Collations, oid) {
		d.reached.Collations = append(d.reached.Collations, oid)
	}
}

// valueType imports a type, or the elements of an array. The name has no schema if the server's own spelling is valid.
func (d *database) valueType(ctx context.Context, oid uint32) (outline.Name, error) {
	if name, ok := d.types[oid]; ok {
		return name, nil
	}
	t, err := one[typeEntry](ctx, d.catalog, describeType, oid)
	if err != nil {
		return outline.Name{}, err
	}
	if t.Element != 0 {
		return d.valueType(ctx, t.Element)
	}
	name, isOfServer := t.name(outline.Type), t.Schema == "pg_catalog"
	switch isBuiltin := outline.IsBuiltinType(t.Name); {
	case t.Kind == 'p', isBuiltin && (isOfServer || t.Kind == 'b'):
		d.types[oid] = outline.Name{Class: outline.Type, Name: t.Name}
		return d.types[oid], nil
	case isBuiltin:
		d.all.taken[outline.Name{Class: outline.Type, Name: t.Name}] = true
	case isOfServer:
		name.Schema = ""
	}
	name = d.all.claim(name)
	d.types[oid] = name

	statement := "CREATE TYPE " + name.String()
	switch t.Kind {
	case 'e':
		statement += " AS ENUM (" + joined(t.Labels, outline.Literal) + ")"
	case 'd':
		base, err := d.typeText(ctx, t.BaseOID, t.Base)
		if err != nil {
			return name, err
		}
		statement = "CREATE DOMAIN " + name.String() + " AS " + base
	}
	d.all.types = append(d.all.types, statement+";")
	return name, nil
}

// typeText imports the type of a column or domain, and returns the script's text for that which the server prints.
func (d *database) typeText(ctx context.Context, oid uint32, printed string) (string, error) {
	name, err := d.valueType(ctx, oid)
	switch {
	case err != nil:
		return "", err
	case name.Schema == "" && outline.IsBuiltinType(name.Name) && name.Name != "interval":
		return printed, nil
	case strings.HasSuffix(printed, "[]"):
		return name.String() + "[]", nil
	}
	return name.String(), nil // the server has applied the modifiers
}
