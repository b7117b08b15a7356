// Package imports writes the declarations that a script leaves to the catalog of PostgreSQL, or to its files.
//
// An import begins with the names that the script uses and does not declare, and follows the names in the definitions
// of views and functions. So it never looks at an object that the script does not reach.
//
// Invariant: a name in an imported definition has the same meaning as in the database. A script has no search path, and
// may declare another object with that name. So each imported object gets a schema in which its name is free, and each
// reference is rewritten to that schema. The last part of a name never changes, because queries use it as an alias.
package imports

import (
	"context"
	"maps"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/dataflow/sql/connector"
	"github.com/flyball-stream/flyball/dataflow/sql/outline"
)

// An Object is a table, view, function or type of a database.
type Object struct {
	OID          uint32
	Schema, Name string
}

// SQL returns the quoted name of the object with its schema.
func (o Object) SQL() string { return pgx.Identifier{o.Schema, o.Name}.Sanitize() }

// A Table is an imported table.
type Table struct {
	Object
	Columns []string // the columns that are read from the database, with the key
	Key     []string // nil if the table has none
}

// A View is an imported view.
type View struct {
	Object
	IsMaterialized bool
	Definition     string // its query
}

// A Function is an imported function.
type Function struct {
	Object
	Definition string // its CREATE FUNCTION
}

// A Closure has some relations, and all that they depend on.
type Closure struct {
	// Text has the settings and the declarations. It is the beginning of a script.
	Text      string
	Tables    []Table
	Views     []View
	Functions []Function

	// Names has the names of the tables and views in the script, by their OIDs. The query of an input has 0.
	Names map[uint32]outline.Name
	// Collations has the collations that Text leaves out, other than those of stored columns: those of the domains that
	// definitions name, and of the generated columns that it computes.
	Collations []uint32
}

// Declare returns the closure of some inputs. Options returns the options of a table other than connector and table.
// Earlier is the script that the result replaces, or "". The connection must not be in a transaction. If a migration
// has locked one of the tables, Declare fails with SQLSTATE 55P03.
func Declare(
	ctx context.Context, conn *pgx.Conn, options func(Table) map[string]string, earlier string, inputs ...Input,
) (*Closure, error) {
	c, err := openCatalog(ctx, conn)
	if err != nil {
		return nil, err
	}
	defer c.close(ctx)

	all := newDeclarations()
	db := newDatabase(c, all)
	for _, in := range inputs {
		if err := db.declareInput(ctx, in); err != nil {
			return nil, err
		}
	}
	if err := db.keepColumns(ctx, earlier); err != nil {
		return nil, err
	}
	if err := db.checkOperators(ctx); err != nil {
		return nil, err
	}
	for _, r := range all.tables {
		t := r.table()
		given := options(t)
		for _, name := range slices.Sorted(maps.Keys(given)) {
			r.options = append(r.options, connector.Option{Name: name, Value: given[name]})
		}
		db.reached.Tables = append(db.reached.Tables, t)
	}
	db.reached.Text = withDateOrder(c.dateOrder, func(order string) string {
		return settings(c.zone, order, nil) + all.text() + outline.Begin("")
	})
	return &db.reached, nil
}
