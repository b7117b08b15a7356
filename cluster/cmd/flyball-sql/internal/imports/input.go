package imports

import (
	"context"
	"fmt"
	"slices"

	"github.com/flyball-stream/flyball/dataflow/sql/outline"
)

// An Input is a relation for [Declare]: that of the database with an OID, or else a view of Query with a name.
type Input struct {
	Object
	Columns []string // of a table; nil for all
	Query   string
}

// A QueryError says that the server refuses the query of an [Input].
type QueryError struct{ error }

// Unwrap returns the error of the server.
func (e QueryError) Unwrap() error { return e.error }

func (d *database) declareInput(ctx context.Context, in Input) error {
	if in.OID == 0 {
		return d.declareQuery(ctx, in)
	}
	r, err := d.relation(ctx, in.OID)
	if err != nil {
		return err
	}
	if in.Columns == nil {
		in.Columns = r.columnNames()
	}
	return d.use(ctx, r, in.Columns)
}

// declareQuery lets the server analyze a query as a temporary view. That is never committed, because it would keep
// migrations from dropping or altering its tables.
func (d *database) declareQuery(ctx context.Context, in Input) error {
	r := &relation{relationEntry: relationEntry{Object: in.Object, Kind: 'v'}}
	r.local, r.options = d.nameAndOptions(r.Object)
	d.reached.Names[0] = r.local
	var v viewEntry
	err := d.briefly(ctx, func() error {
		const setPath = "SELECT set_config('search_path', $1, true)"
		if _, err := d.tx.Exec(ctx, setPath, joined(d.path, outline.Quote)); err != nil {
			return err
		}
		if _, err := d.tx.Exec(ctx, "CREATE VIEW pg_temp.flyball_query AS "+in.Query); err != nil {
			return QueryError{err}
		}
		oid, err := d.oidOf(ctx, "pg_temp.flyball_query") // it also resets the path
		if err == nil {
			v, err = d.readView(ctx, r, oid)
		}
		return err
	})
	if err != nil {
		return err
	}
	return d.addView(ctx, r, v)
}

// keepColumns gives each table the columns that it has in an earlier script, if those suffice and can still be read.
// Any other list would make the job read the table again.
func (d *database) keepColumns(ctx context.Context, script string) error {
	earlier, err := outline.Parse("the earlier script", script)
	if err != nil {
		return nil // its tables are read again
	}
	const query = `SELECT count(*) = cardinality($2::text[]) FROM pg_attribute
		WHERE attrelid = $1 AND attname = ANY ($2) AND has_column_privilege(attrelid, attnum, 'SELECT')`
	for _, r := range d.tables {
		i := slices.IndexFunc(earlier.Statements, func(st *outline.Statement) bool {
			return st.Verb == outline.CreateTable && st.Options.Text("table") == r.name(0).String()
		})
		if i < 0 {
			continue
		}
		had := earlier.Statements[i].Columns
		isNew := func(name string) bool { return r.used[name] != "" && !slices.Contains(had, name) }
		if slices.ContainsFunc(r.columnNames(), isNew) {
			continue
		}
		var areReadable bool
		if err = d.tx.QueryRow(ctx, query, r.OID, had).Scan(&areReadable); err == nil && areReadable {
			err = d.use(ctx, r, had)
		}
		if err != nil {
			return fmt.Errorf("table %s: %w", r.label(), err)
		}
	}
	return nil
}
