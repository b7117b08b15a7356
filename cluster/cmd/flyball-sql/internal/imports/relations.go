package imports

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/sql/connector"
	"github.com/flyball-stream/flyball/dataflow/sql/outline"
)

// A relation is an imported table or view.
type relation struct {
	relationEntry
	local outline.Name // in the script

	// The other fields are for tables.
	columns   []columnEntry
	used      map[string]string // the columns in use, with the text behind their names
	options   []connector.Option
	isWritten bool
}

func (r *relation) isView() bool { return r.Kind == 'v' || r.Kind == 'm' }

// relation imports a view, or a table without any columns.
func (d *database) relation(ctx context.Context, oid uint32) (*relation, error) {
	if r := d.relations[oid]; r != nil {
		return r, nil
	}
	for _, b := range d.blanks {
		if b.entry.OID == oid && b.entry.Name == b.Name.Name {
			return b.relation(ctx)
		}
	}
	entry, err := one[relationEntry](ctx, d.catalog, describeRelation, oid)
	if err != nil {
		return nil, err
	}
	r := &relation{relationEntry: entry}
	r.local, r.options = d.nameAndOptions(r.Object)
	d.relations[oid], d.reached.Names[oid] = r, r.local
	return r, d.declare(ctx, r)
}

// declare adds the declaration of a relation that has its name and options.
func (d *database) declare(ctx context.Context, r *relation) (err error) {
	const unpublished = "the server does not publish it, so copy it to a table"
	switch {
	case r.Schema == "pg_catalog" || r.Schema == "information_schema":
		return refuse("the system catalog "+r.label(), unpublished)
	case r.isView():
		return d.declareView(ctx, r)
	case r.Kind != 'r' && r.Kind != 'p':
		return refuse("the foreign table or sequence "+r.label(), unpublished)
	}
	err = d.briefly(ctx, func() error { // the formula of a generated column needs a lock
		r.columns, err = list[columnEntry](ctx, d.catalog, describeColumns, r.OID)
		return err
	})
	if err != nil {
		return err
	}
	if len(r.columns) == 0 {
		return refuse("table "+r.label()+", which has no columns,", "add one")
	}
	r.used = map[string]string{}
	d.tables, d.all.tables = append(d.tables, r), append(d.all.tables, r)
	return nil
}

// nameAndOptions returns the name of a relation in the script, and the options of the statement that imports it. One
// that is only reached through others gets the options of the first import.
func (d *database) nameAndOptions(o Object) (outline.Name, []connector.Option) {
	name := o.name(outline.Relation)
	for _, s := range d.imports {
		if (s.From == o.Schema || s.From == allSchemas) && lists(s, o.Name) {
			if s.From != allSchemas {
				name.Schema = s.Into
			}
			return d.all.claim(name), s.Options.List
		}
	}
	switch name = d.all.claim(name); {
	case len(d.imports) > 0:
		return name, d.imports[0].Options.List
	case len(d.blanks) > 0:
		return name, d.blanks[0].Options.List
	}
	return name, nil
}

// allSchemas stands for all schemas in IMPORT FOREIGN SCHEMA.
const allSchemas = "*"

// lists reports whether the LIMIT TO or EXCEPT of an import admits a relation.
func lists(s *outline.Statement, name string) bool {
	return (s.Only == nil || slices.Contains(s.Only, name)) && !slices.Contains(s.Except, name)
}

func withSchema(name outline.Name) outline.Name {
	if name.Schema == "" {
		name.Schema = "public"
	}
	return name
}

// refer notes a use of a relation.
func (d *database) refer(ctx context.Context, r *relation, ref *outline.Reference) error {
	switch {
	case ref.IsOnly && r.IsParent:
		return refuse("ONLY before "+r.label()+", which has partitions or children,", "leave it out")
	case ref.IsWritten && r.isView():
		return fmt.Errorf("%s is a view; insert into a table", r.label())
	}
	r.isWritten = r.isWritten || ref.IsWritten
	return d.use(ctx, r, ref.Uses(r.columnNames()))
}

func (d *database) declareView(ctx context.Context, r *relation) error {
	v, err := d.readView(ctx, r, r.OID)
	if err != nil {
		return err
	}
	return d.addView(ctx, r, v)
}

// addView imports the objects that a view uses, and adds its declaration.
func (d *database) addView(ctx context.Context, r *relation, v viewEntry) error {
	s, calls := v.declaration, map[uint32]bool{}
	for _, x := range v.dependencies {
		calls[x.OID] = false
	}
	edits, err := d.follow(ctx, s, s.Statements[0].References, search{printPath, calls})
	if err != nil {
		return err
	}
	for _, x := range v.dependencies { // the binder would take a built-in operator or cast for it
		if !calls[x.OID] && !x.InExtension {
			return s.Locate(0, refuse("the user-defined operator or cast with "+x.Description, "call its function"))
		}
	}
	d.all.views = append(d.all.views, edited(s.Text, edits))
	d.reached.Views = append(d.reached.Views, View{r.Object, r.Kind == 'm', v.query})
	return nil
}

// A viewEntry describes a view.
type viewEntry struct {
	query        string
	declaration  *outline.Script
	dependencies []dependency
}

// readView describes the view with an OID under the name of a relation. The server promises the meaning only of the
// form with all parentheses, so the other one serves only if those are nested too deep.
func (d *database) readView(ctx context.Context, r *relation, oid uint32) (v viewEntry, err error) {
	for _, isPretty := range []bool{false, true} {
		if v.query, err = d.print(ctx, "pg_get_viewdef($1::pg_catalog.oid, $2::boolean)", oid, isPretty); err != nil {
			return v, err
		}
		v.query = strings.TrimSuffix(strings.TrimSpace(v.query), ";")
		v.declaration, err = parseDefinition("view "+r.label(), "CREATE VIEW "+r.local.String()+" AS "+v.query)
		if err == nil {
			v.dependencies, err = list[dependency](ctx, d.catalog, describeDependencies, oid)
			return v, err
		}
	}
	return v, err
}
