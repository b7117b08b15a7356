package schema

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A Key is the Go type by which a flow identifies the rows of a table.
type Key struct {
	Type    reflect.Type
	IsValue bool    // it takes one column, and is not a struct with a field for each
	Column  string  // of a value; "" for that of the primary key
	Fields  []Field // in place of the others, if they are dynamic
}

// Match returns the fields of the key and their columns. A value is its own only field.
func (k Key) Match(ctx context.Context, conn *pgx.Conn, t *Table) ([]Field, []Column, error) {
	fields := []Field{{Name: k.Column, Tagged: true, Path: "the key", Type: k.Type}}
	var err error
	switch {
	case k.Fields != nil:
		fields = k.Fields
	case !k.IsValue:
		fields, err = Fields(k.Type)
		err = operator.Permanent(err)
	case k.Column == "":
		fields[0].Name, err = t.onlyKeyColumn(ctx, conn)
	case !slices.ContainsFunc(t.Columns, func(c Column) bool { return c.Name == k.Column }):
		err = operator.Permanent(fmt.Errorf("table %s has no column %q for the key; its columns are %s",
			t.SQL, k.Column, List(t.Columns)))
	}
	if err != nil {
		return nil, nil, err
	}
	columns, err := t.Match(fields)
	return fields, columns, err
}

// List returns the quoted names of columns, with commas between them.
func List(columns []Column) string {
	names := make([]string, len(columns))
	for i, c := range columns {
		names[i] = c.SQL
	}
	return strings.Join(names, ", ")
}

// A uniqueIndex is on plain columns of all rows.
type uniqueIndex struct {
	Columns               []int16
	Primary, IsDeferrable bool
}

const describeIndexes = `
SELECT (indkey::int2[])[0:indnkeyatts - 1], indisprimary, NOT indimmediate FROM pg_catalog.pg_index
WHERE indrelid = $1 AND indisunique AND indisvalid AND indpred IS NULL AND indexprs IS NULL
ORDER BY indisprimary DESC`

func (t *Table) uniqueIndexes(ctx context.Context, conn *pgx.Conn) ([]uniqueIndex, error) {
	rows, _ := conn.Query(ctx, describeIndexes, t.OID) // rows has the error
	return pgx.CollectRows(rows, pgx.RowToStructByPos[uniqueIndex])
}

// onlyKeyColumn returns the column of the primary key, or else of the only unique index.
func (t *Table) onlyKeyColumn(ctx context.Context, conn *pgx.Conn) (string, error) {
	indexes, err := t.uniqueIndexes(ctx, conn)
	if err != nil {
		return "", err
	}
	if len(indexes) > 0 && (indexes[0].Primary || len(indexes) == 1) && len(indexes[0].Columns) == 1 {
		for _, c := range t.Columns {
			if c.Number == indexes[0].Columns[0] {
				return c.Name, nil
			}
		}
	}
	return "", operator.Permanent(fmt.Errorf("%s has no primary key of one column; name the column of the key in the "+
		"field Key, make the key a struct with a field for each column, or %s", t.SQL, AddPrimaryKey))
}

// AddPrimaryKey is the remedy for a table without a key. ADD PRIMARY KEY alone would lock the table while it builds the
// index.
const AddPrimaryKey = "add one with CREATE UNIQUE INDEX CONCURRENTLY, and then ALTER TABLE with ADD PRIMARY KEY " +
	"USING INDEX"

// CheckUnique returns a permanent error unless a unique index has exactly these columns. For upserts it may not be
// deferrable.
func (t *Table) CheckUnique(ctx context.Context, conn *pgx.Conn, columns []Column, upserts bool) error {
	indexes, err := t.uniqueIndexes(ctx, conn)
	if err != nil {
		return err
	}
	indexes = slices.DeleteFunc(indexes, func(x uniqueIndex) bool {
		lacks := func(c Column) bool { return !slices.Contains(x.Columns, c.Number) }
		return len(x.Columns) != len(columns) || slices.ContainsFunc(columns, lacks)
	})
	switch {
	case len(indexes) == 0 && t.Kind == 'p':
		return operator.Permanent(fmt.Errorf("table %s has no unique index on the key; create one on (%s) for each "+
			"partition with CREATE UNIQUE INDEX CONCURRENTLY, and then one for the table", t.SQL, List(columns)))
	case len(indexes) == 0:
		return operator.Permanent(fmt.Errorf("table %s has no unique index on the key; run: CREATE UNIQUE INDEX "+
			"CONCURRENTLY ON %[1]s (%s)", t.SQL, List(columns)))
	case upserts && slices.ContainsFunc(indexes, func(x uniqueIndex) bool { return x.IsDeferrable }):
		return operator.Permanent(fmt.Errorf("the unique constraint on %s (%s) is deferrable, which upserts cannot "+
			"use; drop it, and add it again without DEFERRABLE", t.SQL, List(columns)))
	}
	return nil
}
