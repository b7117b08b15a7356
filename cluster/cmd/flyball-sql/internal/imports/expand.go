package imports

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/postgres"
	"github.com/flyball-stream/flyball/dataflow/sql/connector"
	"github.com/flyball-stream/flyball/dataflow/sql/outline"
)

// An expansion writes the declarations that one script lacks.
type expansion struct {
	*outline.Script
	all       *declarations
	databases map[postgres.Database]*database
	imports   []source
	edits     []edit
	own       map[outline.Name]*outline.Statement // the first declaration of each name, by its key
	blanks    map[*outline.Statement]*blank

	inferences connector.Inferences
}

// A source is an import with its database.
type source struct {
	*outline.Statement
	db *database
}

// IsNeeded reports whether [Expand] has anything to do for a script. It does no I/O.
func IsNeeded(file, text string) bool {
	s, err := outline.Parse(file, text)
	if err != nil {
		path, _ := outline.FirstPath(text)
		return path != ""
	}
	return slices.ContainsFunc(s.Statements, func(st *outline.Statement) bool {
		return st.Verb == outline.Import || st.Blank != 0
	})
}

// Expand returns a script with declarations in place of its imports, and with columns in all its tables. Messages about
// the result have the lines of the original. They call it by the name file. Expand adds the reasons for the types that
// it infers from files to inferences.
func Expand(ctx context.Context, file, text string, inferences connector.Inferences) (string, error) {
	text = declareFiles(file, text)
	s, err := outline.Parse(file, text)
	if err != nil {
		return text, nil // the binder reports it, with an excerpt
	}
	e := &expansion{
		Script: s, all: newDeclarations(), databases: map[postgres.Database]*database{},
		own: map[outline.Name]*outline.Statement{}, blanks: map[*outline.Statement]*blank{}, inferences: inferences,
	}
	defer e.close(ctx)

	for _, st := range s.Statements {
		if err := e.add(ctx, st); err != nil {
			return "", s.Locate(st.Start, err)
		}
	}
	for _, st := range s.Statements {
		for _, r := range st.References {
			if err := e.resolve(ctx, st, r); err != nil {
				return "", s.Locate(r.Offset(), err)
			}
		}
	}
	for _, st := range s.Statements {
		if err := e.checkTarget(ctx, st); err != nil {
			return "", s.Locate(st.Start, err)
		}
	}
	for _, d := range e.databases {
		d.scopes = append(d.scopes, operatorScope{s, d.path})
		if err := d.checkOperators(ctx); err != nil {
			return "", err
		}
	}
	return e.text()
}

// checkTarget refuses a statement that writes an imported source. The binder cannot see that, because the target hides
// the source's name.
func (e *expansion) checkTarget(ctx context.Context, st *outline.Statement) error {
	target := st
	if i := slices.IndexFunc(st.References, func(r *outline.Reference) bool { return r.IsWritten }); i >= 0 {
		target = e.own[st.References[i].Name.Key()]
	} else if st.Verb != outline.CreateAs {
		return nil
	}
	if target == nil || target.Options == nil || e.databases[addressOf(target)] == nil {
		return nil
	}
	d := e.databases[addressOf(target)]
	oid, err := d.oidOf(ctx, remoteName(target))
	for _, r := range d.tables {
		if r.OID == oid && !r.isWritten {
			return fmt.Errorf("the script reads the table %s, so it cannot write it; give the result another name, "+
				"or the option table", r.label())
		}
	}
	return err
}

func addressOf(st *outline.Statement) postgres.Database {
	return postgres.Database{URL: st.Options.Text("url"), Password: st.Options.Secret("password")}
}

// remoteName returns the name that a table of the script has in its database.
func remoteName(st *outline.Statement) string {
	return cmp.Or(st.Options.Text("table"), st.Name.String())
}

// add records the declaration or import of a statement.
func (e *expansion) add(ctx context.Context, st *outline.Statement) (err error) {
	key := st.Name.Key()
	if e.own[key] != nil && key.Class == outline.Relation {
		return fmt.Errorf("%q exists already; choose another name", key.Name)
	}
	e.own[key], e.all.taken[key] = cmp.Or(e.own[key], st), true
	switch {
	case st.OptionsErr != nil:
		err = st.OptionsErr
	case st.Verb == outline.Import:
		err = e.addImport(ctx, st)
	case st.Blank != 0 && strings.EqualFold(st.Options.Text("connector"), "postgres"):
		e.blanks[st], err = e.addBlank(ctx, st)
	case st.Blank != 0:
		err = e.inferColumns(ctx, st)
	}
	return err
}

func (e *expansion) close(ctx context.Context) {
	for _, d := range e.databases {
		d.close(ctx)
		_ = d.tx.Conn().Close(ctx) // it has changed nothing
	}
}

// open returns the database of a statement, and removes the statement from the script.
func (e *expansion) open(ctx context.Context, st *outline.Statement) (*database, error) {
	e.edits = append(e.edits, removal(e.Script, st.Span))
	address := addressOf(st)
	if d := e.databases[address]; d != nil {
		return d, nil
	}
	conn, err := address.Connect(ctx)
	if err != nil {
		return nil, fmt.Errorf("read the catalog: %w", err)
	}
	c, err := openCatalog(ctx, conn)
	if err != nil {
		_ = conn.Close(ctx) // the first error counts
		return nil, fmt.Errorf("read the catalog: %w", err)
	}
	c.patience = scriptPatience
	e.databases[address] = newDatabase(c, e.all)
	return e.databases[address], nil
}

func (e *expansion) addImport(ctx context.Context, st *outline.Statement) error {
	switch o := st.Options; {
	case o.Text("connector") != "postgres":
		return fmt.Errorf("there is no server %q; write FROM SERVER postgres", o.Text("connector"))
	case o.Text("url") == "":
		return o.Fail("url", "it is missing; add OPTIONS (url 'postgres://USER@HOST/DATABASE')")
	case o.Text("table") != "":
		return o.Fail("table", "an import has none; write LIMIT TO (table) after the schema")
	case st.From == allSchemas && st.Into != "public":
		return fmt.Errorf("with %q, all schemas keep their names; write INTO public", allSchemas)
	}
	d, err := e.open(ctx, st)
	if err != nil {
		return err
	}
	d.imports, e.imports = append(d.imports, st), append(e.imports, source{st, d})
	schemas, err := d.schemas(ctx)
	if err == nil && st.From != allSchemas && !slices.Contains(schemas, st.From) {
		err = fmt.Errorf("the database has no schema %q; write %q for all, or use one of: %.500s", st.From, allSchemas,
			joined(schemas, outline.Quote))
	}
	return err
}

// resolve imports the object that a reference in a statement means, unless the script has declared it before. The body
// of a function also sees later declarations, because it is bound at its calls.
func (e *expansion) resolve(ctx context.Context, in *outline.Statement, r *outline.Reference) error {
	if own := e.own[r.Name.Key()]; own != nil && (own.Start < in.Start || in.Verb == outline.CreateFunction) {
		if b := e.blanks[own]; b != nil {
			return b.refer(ctx, r)
		}
		return nil
	}
	for _, s := range e.imports {
		name, err := s.db.resolve(ctx, r, search{path: s.pathOf(r.Name)})
		if err != nil || name.Name != "" {
			e.edits = append(e.edits, redirect(r, name)...)
			return err
		}
	}
	if r.Name.Class == outline.Relation && len(e.imports) > 0 {
		return e.missing(ctx, r.Name)
	}
	return nil
}

// pathOf returns the schemas of the database in which an import looks for a name of the script. Types and functions
// are also found as the database would find them, because tables of any schema use them.
func (s source) pathOf(name outline.Name) (path []string) {
	isRelation := name.Class == outline.Relation
	if isRelation && !lists(s.Statement, name.Name) {
		return nil
	}
	if name.Schema == "" {
		path = append(path, "pg_catalog")
	}
	if withSchema(name).Schema == s.Into {
		path = append(path, s.From)
	}
	if !isRelation || s.From == allSchemas {
		path = append(path, search{path: s.db.path}.of(name).path...)
	}
	return path
}

// missing returns the error for a relation that neither the script nor an import has.
func (e *expansion) missing(ctx context.Context, name outline.Name) error {
	remedy := "check its spelling, or declare it before this statement"
	for _, s := range slices.Backward(e.imports) {
		similar, err := list[Object](ctx, s.db.catalog, findSimilar, name.Name, withSchema(name).Schema)
		if err != nil {
			return err
		}
		if len(similar) > 0 {
			remedy = "the database has " + similar[0].name(0).String() + ", so import its schema or " +
				`"*" for all, and write the name as it is imported`
		}
	}
	return fmt.Errorf("there is no table or view %s in the script or its imports; %s", name, remedy)
}

// text returns the result. The declarations come behind the script's settings.
func (e *expansion) text() (string, error) {
	if len(e.databases) == 0 {
		return edited(e.Text, e.edits), nil
	}
	var set, zones, orders []string
	first := behindSettings(e.Script)
	for _, st := range e.Statements {
		if st.Verb == outline.Set {
			set = append(set, st.Name.Name)
		}
	}
	for _, d := range e.databases {
		zones, orders = append(zones, d.zone), append(orders, d.dateOrder)
	}
	slices.Sort(zones)
	if zones = slices.Compact(zones); len(zones) > 1 && !slices.Contains(set, "timezone") {
		return "", e.Locate(0, fmt.Errorf("the databases have the time zones %s; choose one with SET timezone",
			strings.Join(zones, " and ")))
	}
	write := func(order string) string {
		head := insertion(first, settings(zones[0], order, set)+e.all.text()+e.Resume(first))
		return edited(e.Text, append(slices.Clone(e.edits), head))
	}
	if slices.Contains(set, "datestyle") {
		return write(""), nil
	}
	slices.Sort(orders)
	orders = slices.Compact(orders)
	text := withDateOrder(orders[0], write)
	if slices.ContainsFunc(orders[1:], func(order string) bool { return withDateOrder(order, write) != text }) {
		return "", e.Locate(0, fmt.Errorf("the databases read dates as %s; choose one with SET datestyle",
			strings.Join(orders, " and ")))
	}
	return text, nil
}
