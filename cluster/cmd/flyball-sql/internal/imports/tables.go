package imports

import (
	"context"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/sql/connector"
	"github.com/flyball-stream/flyball/dataflow/sql/outline"
)

func (r *relation) columnNames() (names []string) {
	for _, c := range r.columns {
		names = append(names, c.Name)
	}
	return names
}

// use adds columns to the declaration of a table. One that is read also gets its key, or else at least one column.
func (d *database) use(ctx context.Context, r *relation, names []string) error {
	if !r.isWritten {
		names = slices.Concat(names, r.Identity)
	}
	for _, c := range r.columns {
		isOnlyOne := len(names) == 0 && len(r.table().Columns) == 0 && c.Formula == ""
		if r.used[c.Name] != "" || !slices.Contains(names, c.Name) && !isOnlyOne {
			continue
		}
		text, err := d.typeText(ctx, c.TypeOID, c.Type)
		if err != nil {
			return err
		}
		r.used[c.Name] = text
		if c.Formula != "" {
			if err := d.compute(ctx, r, c); err != nil {
				return err
			}
		}
	}
	return nil
}

// compute lets the script compute a generated column from the others.
func (d *database) compute(ctx context.Context, r *relation, c columnEntry) error {
	const head, tail = "SELECT ", " FROM t"
	s, err := outline.Parse("column "+r.label()+"."+outline.Quote(c.Name), head+c.Formula+tail)
	if err != nil {
		return err
	}
	references := s.Statements[0].References
	last := len(references) - 1
	edits, err := d.follow(ctx, s, references[:last], search{path: printPath})
	if err != nil {
		return err
	}
	formula := strings.TrimSuffix(edited(s.Text, edits)[len(head):], tail)
	r.used[c.Name] += " GENERATED ALWAYS AS (" + formula + ")"
	d.noteCollation(c.Collation)
	return d.use(ctx, r, references[last].Uses(r.columnNames()))
}

// key returns the primary key of the declaration. A table that is written has none if the database fills it in.
func (r *relation) key() []string {
	switch {
	case !r.isWritten:
		return r.Identity
	case slices.ContainsFunc(r.Primary, func(name string) bool { return r.used[name] == "" }):
		return nil
	}
	return r.Primary
}

func (r *relation) table() Table {
	t := Table{Object: r.Object, Key: r.key()}
	for _, c := range r.columns {
		if r.used[c.Name] != "" && c.Formula == "" {
			t.Columns = append(t.Columns, c.Name)
		}
	}
	return t
}

// The options of an import that only some of its tables take.
var (
	sourceOptions = []string{"feed", "publication", "auto_reread", "reread", "fixed_keys", "max_transaction_wait"}
	sinkOptions   = []string{"others", "create", "early_results"}
)

// declaration returns the CREATE TABLE of a table.
func (r *relation) declaration() string {
	var parts []string
	for _, c := range r.columns {
		if text := r.used[c.Name]; text != "" {
			parts = append(parts, outline.Quote(c.Name)+" "+text)
		}
	}
	if key := r.key(); key != nil {
		parts = append(parts, "PRIMARY KEY ("+joined(key, outline.Quote)+")")
	}

	options, unfit := "connector = 'postgres', table = "+outline.Literal(r.name(0).String()), sinkOptions
	if r.isWritten {
		unfit = sourceOptions
	} else if !slices.ContainsFunc(r.options, func(o connector.Option) bool { return o.Name == "fixed_keys" }) {
		options += ", fixed_keys = false" // needs neither a promise nor REPLICA IDENTITY FULL
	}
	for _, o := range r.options {
		if o.Name != "connector" && o.Name != "table" && !slices.Contains(unfit, o.Name) {
			options += ", " + optionText(o)
		}
	}
	return outline.Begin("table "+r.label()) + "CREATE TABLE " + r.local.String() + " (" + strings.Join(parts, ", ") +
		")\n  WITH (" + options + ");"
}
