package apply

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/schema"
)

// A Plan has the statements that write records to a table. Their names come from the catalog.
//
// Rows are appended by COPY. Changes are copied to a temporary table, the stage, with their numbers. One statement
// deletes and one upserts the rows that the last change of each key there asks for. So the database decides which keys
// are equal.
type Plan struct {
	Table *schema.Table

	columns  []schema.Column
	keys     int
	isParent bool // it takes changes, and a foreign key refers to it

	copy                          string
	stage, create, delete, upsert string // empty if rows are appended
}

// NewPlan returns the plan for a layout. Plans of one transaction need different slots.
func NewPlan(ctx context.Context, conn *pgx.Conn, l Layout, slot int) (*Plan, error) {
	t, err := schema.Describe(ctx, conn, l.Table)
	if err != nil {
		return nil, err
	}
	p := &Plan{Table: t, keys: l.Keys}
	for _, name := range l.Columns {
		i := slices.IndexFunc(t.Columns, func(c schema.Column) bool { return c.Name == name })
		if i < 0 {
			return nil, operator.Permanent(fmt.Errorf("table %s has lost its column %q, for which a checkpoint has "+
				"values; add the column again, and start the flow; stop the flow before you drop a column",
				t.SQL, name))
		}
		p.columns = append(p.columns, t.Columns[i])
	}
	if p.keys == 0 {
		p.copy = fmt.Sprintf("COPY %s (%s) FROM STDIN", t.SQL, schema.List(p.columns))
		return p, nil
	}
	p.planChanges(slot)
	const isParent = "SELECT EXISTS (SELECT FROM pg_catalog.pg_constraint WHERE confrelid = $1)"
	return p, conn.QueryRow(ctx, isParent, t.OID).Scan(&p.isParent)
}

// Columns returns the columns of the key, and the others that the records have.
func (p *Plan) Columns() (key, others []schema.Column) { return p.columns[:p.keys], p.columns[p.keys:] }

func (p *Plan) planChanges(slot int) {
	var selected, staged, equal, set []string
	for i, c := range p.columns {
		name := fmt.Sprint("c", i)
		staged = append(staged, name)
		if i < p.keys {
			selected = append(selected, c.SQL+" AS "+name)
			equal = append(equal, fmt.Sprintf("t.%s = s.%s", c.SQL, name))
		} else {
			// The type below a domain takes the NULL of a deletion.
			selected = append(selected, fmt.Sprintf("coalesce(%s, NULL) AS %s", c.SQL, name))
			set = append(set, fmt.Sprintf("%s = excluded.%[1]s", c.SQL))
		}
	}
	onConflict := "NOTHING"
	if len(set) > 0 {
		onConflict = "UPDATE SET " + strings.Join(set, ", ")
	}

	// The stage lasts as long as the connection. It gets another name when the types of the columns change.
	sum := sha256.Sum256(fmt.Append(nil, slot, p.Table.OID, p.keys, p.columns))
	p.stage = fmt.Sprintf("pg_temp.flyball_%x", sum[:8])
	p.create = fmt.Sprintf("CREATE TEMPORARY TABLE IF NOT EXISTS %s ON COMMIT DELETE ROWS AS SELECT 0::bigint AS n, "+
		"false AS deletes, %s FROM %s WITH NO DATA", p.stage, strings.Join(selected, ", "), p.Table.SQL)
	p.copy = "COPY " + p.stage + " FROM STDIN"

	key := p.stagedKey()
	last := fmt.Sprintf("(SELECT DISTINCT ON (%s) * FROM %s ORDER BY %[1]s, n DESC) s", key, p.stage)
	p.delete = fmt.Sprintf("DELETE FROM %s t USING %s WHERE s.deletes AND %s", p.Table.SQL, last,
		strings.Join(equal, " AND "))
	p.upsert = fmt.Sprintf("INSERT INTO %s AS t (%s) OVERRIDING SYSTEM VALUE SELECT %s FROM %s WHERE NOT deletes "+
		"ORDER BY %s ON CONFLICT (%s) DO %s", p.Table.SQL, schema.List(p.columns), strings.Join(staged, ", "),
		last, key, schema.List(p.columns[:p.keys]), onConflict)
}

// describe returns a record for messages.
func (p *Plan) describe(record []byte) string {
	verb, columns := "insert", p.columns
	values := strings.Split(strings.TrimSuffix(string(record), "\n"), "\t")
	if p.keys > 0 {
		verb, values = "upsert", values[1:]
		if record[0] == deletion {
			verb, values, columns = "delete", values[:p.keys], columns[:p.keys]
		}
	}
	return fmt.Sprintf("%s (%s) = (%s)", verb, schema.List(columns), strings.Join(values, ", "))
}
