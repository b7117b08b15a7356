package imports

import (
	"context"
	"fmt"

	"github.com/flyball-stream/flyball/dataflow/sql/outline"
)

// A database imports objects from one catalog.
type database struct {
	*catalog
	all     *declarations
	reached Closure

	// The script's statements about this database: its imports, and its tables without columns.
	imports []*outline.Statement
	blanks  []*blank

	tables    []*relation // including the tables of blanks
	relations map[uint32]*relation
	types     map[uint32]outline.Name
	functions map[uint32]bool
	overloads map[outline.Name]outline.Name // the script's name for the functions of a name
	scopes    []operatorScope
}

func newDatabase(c *catalog, all *declarations) *database {
	return &database{
		catalog: c, all: all, relations: map[uint32]*relation{},
		types: map[uint32]outline.Name{}, functions: map[uint32]bool{}, overloads: map[outline.Name]outline.Name{},
		reached: Closure{Names: map[uint32]outline.Name{}},
	}
}

// A search says where the names of a text are looked up.
type search struct {
	path []string
	// calls, unless nil, has the only functions that the text can mean. They are set to true when they are found.
	calls map[uint32]bool
}

// of returns the search for one name.
func (s search) of(name outline.Name) search {
	if name.Schema != "" {
		s.path = []string{name.Schema}
	}
	return s
}

// resolve imports the object that a reference means, and returns its name in the script. The name is zero if there is
// no such object.
func (d *database) resolve(ctx context.Context, r *outline.Reference, s search) (none outline.Name, err error) {
	switch {
	case r.Name.Class == outline.Function:
		return d.call(ctx, r, s)
	case r.Name.Class == outline.Type && r.Name.Schema == "pg_catalog" && outline.IsBuiltinType(r.Name.Name):
		return none, nil // saves a query
	}
	found, err := list[Object](ctx, d.catalog, findNames[r.Name.Class], r.Name.Name, s.path)
	if err != nil || len(found) == 0 {
		return none, err
	}
	if r.Name.Class == outline.Type {
		return d.namedType(ctx, found[0].OID)
	}
	t, err := d.relation(ctx, found[0].OID)
	if err != nil {
		return none, err
	}
	return t.local, d.refer(ctx, t, r)
}

// follow imports the objects that a definition refers to, and returns the edits that keep their meanings.
func (d *database) follow(
	ctx context.Context, in *outline.Script, references []*outline.Reference, s search,
) (edits []edit, err error) {
	for _, r := range references {
		name, err := d.resolve(ctx, r, s.of(r.Name))
		if err != nil {
			return nil, in.Locate(r.Offset(), err)
		}
		edits = append(edits, redirect(r, name)...)
	}
	return edits, nil
}

// refuse returns the error for an object that scripts cannot have.
func refuse(what, remedy string) error { return fmt.Errorf("%s is not supported; %s", what, remedy) }
