package expr

import (
	"cmp"
	"slices"
	"strings"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr/builtin"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// Types holds the types that a script declares or builds. The zero value has none.
type Types struct {
	declared    map[typeName]row.Type
	extensions  map[row.Kind]*row.Definition
	built       map[string]*row.Definition // by their identity
	hasVarchar  bool                       // the script names varchar without a length, which binds as text
	hasCollateC bool
}

// A typeName has no schema for public and pg_catalog.
type typeName struct{ schema, name string }

func keyOf(d *row.Definition) typeName {
	if d.Schema == "public" || d.Schema == "pg_catalog" {
		return typeName{"", d.Name}
	}
	return typeName{d.Schema, d.Name}
}

// extensionKinds has the types of extensions that are built in, in any schema.
var extensionKinds = map[string]row.Kind{"citext": row.Citext, "ltree": row.Ltree}

func (b *Binder) types() *Types {
	if b.Types == nil {
		b.Types = &Types{}
	}
	if b.Types.declared == nil {
		*b.Types = Types{
			declared:   map[typeName]row.Type{},
			extensions: map[row.Kind]*row.Definition{},
			built:      map[string]*row.Definition{},
		}
	}
	return b.Types
}

// extension returns the type of an extension. A database has it once, so it keeps the first schema that is named.
func (t *Types) extension(k row.Kind, schema string) row.Type {
	if t.extensions[k] == nil {
		t.extensions[k] = &row.Definition{Name: k.String()}
	}
	d := t.extensions[k]
	d.Schema = cmp.Or(d.Schema, schema)
	return row.Type{Kind: k, Def: d}
}

// intern returns the same type for all equal ones that expressions build.
func (t *Types) intern(r row.Type) row.Type {
	key := r.Identity()
	r.Def = cmp.Or(t.built[key], r.Def)
	t.built[key] = r.Def
	return r
}

// definitionOf returns a definition that has only a name.
func definitionOf(name []*ast.Node) *row.Definition {
	last := len(name) - 1
	return &row.Definition{Schema: nameOf(name[:last]), Name: name[last].GetString_().GetSval()}
}

// lookup returns the type with a name, without the modifiers that are written behind it.
func (b *Binder) lookup(name []*ast.Node) (t row.Type, ok bool) {
	if k := builtin.Kinds[nameOf(name)]; k != row.Null {
		return row.Type{Kind: k}, true
	}
	d := definitionOf(name)
	if t, ok = b.types().declared[keyOf(d)]; !ok && extensionKinds[d.Name] != row.Null {
		return b.types().extension(extensionKinds[d.Name], d.Schema), true
	}
	return t, ok
}

// routineName returns the name of a function or an operator, without the schema of a built-in extension.
func (b *Binder) routineName(name []*ast.Node) string {
	d := definitionOf(name)
	for kind, extension := range b.types().extensions {
		isOfExtension := func(s *builtin.Signature) bool {
			return s.Result.Kind == kind || slices.Contains(s.Args, row.Type{Kind: kind})
		}
		if d.Schema == cmp.Or(extension.Schema, "public") && slices.ContainsFunc(builtin.All()[d.Name], isOfExtension) {
			return d.Name
		}
	}
	return nameOf(name)
}

// Declare binds CREATE TYPE or CREATE DOMAIN.
func (b *Binder) Declare(statement *ast.Node, at fault.Pos) {
	switch n := content(statement).(type) {
	case *ast.CreateEnumStmt:
		d := definitionOf(n.TypeName)
		for _, v := range n.Vals {
			label := v.GetString_().GetSval()
			if slices.Contains(d.Labels, label) {
				fault.Throw(at, "the enum %v has the label %q twice; remove one", d, label)
			}
			d.Labels = append(d.Labels, label)
		}
		b.declare(d, row.Type{Kind: row.Enum, Def: d}, at)
	case *ast.CreateDomainStmt:
		if n.Constraints != nil || n.CollClause != nil {
			fault.Refuse(at, "a domain with a constraint, a default or a collation", "write only its base type")
		}
		b.declare(definitionOf(n.Domainname), b.Type(n.TypeName), at)
	case *ast.DefineStmt:
		b.declareOpaque(n, at)
	default:
		fault.Refuse(at, "a composite or range type", opaqueRemedy)
	}
}

const opaqueRemedy = "to copy its values, declare it as CREATE TYPE name, with nothing after the name"

func (b *Binder) declareOpaque(n *ast.DefineStmt, at fault.Pos) {
	switch d := definitionOf(n.Defnames); {
	case n.Kind != ast.ObjectType_OBJECT_TYPE:
		fault.Refuse(at, "CREATE "+strings.TrimPrefix(n.Kind.String(), "OBJECT_"), "use the built-in ones")
	case n.Definition != nil:
		fault.Refuse(at, "a type with functions of its own", opaqueRemedy)
	case extensionKinds[d.Name] != row.Null:
		b.types().extension(extensionKinds[d.Name], d.Schema)
	case row.Opaques[nameOf(n.Defnames)] != nil:
		b.declare(d, row.Type{Kind: row.Opaque, Def: row.Opaques[d.Name]}, at)
	default:
		b.declare(d, row.Type{Kind: row.Opaque, Def: d}, at)
	}
}

func (b *Binder) declare(name *row.Definition, t row.Type, at fault.Pos) {
	if _, ok := b.types().declared[keyOf(name)]; ok {
		fault.Throw(at, "the type %v exists already; choose another name", name)
	}
	b.Types.declared[keyOf(name)] = t
}
