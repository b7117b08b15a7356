package apply

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/client"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/schema"
)

// A Plan has the statements that write records to a table. Their names come from the catalog.
//
// Rows are appended by COPY. Changes are copied to a temporary table, the stage, with their numbers. One statement
// deletes and one upserts the rows that the last change of each key there asks for.
type Plan struct {
	Table  *schema.Table
	Layout Layout

	columns  []schema.Column
	keys     int
	key      []keyColumn
	isParent bool // it takes changes, and a foreign key refers to it
	takesIDs bool // it takes changes, and the defaults of a new row may use a sequence
	slot     int
	nulls    uint64    // a bit for each column that is NULL in the keys that the statements are for
	hashings []hashing // of the key's columns; nil unless it is hashed
	index    hashIndex

	recognizer *recognizer // nil if no row moves
	version    string      // of the table, if the plan is cached

	copy                          string
	stage, create, delete, upsert string // empty if rows are appended
	last                          string // a query for the last change of each row in the stage
	coarseKey                            // empty unless the table may merge keys of the flow

	hasStage bool // a transaction has run create
	staged   int  // bytes in the stage since it was truncated, including deleted rows
}

// NewPlan returns the plan for a layout. Plans of one transaction need different slots.
func NewPlan(ctx context.Context, conn *pgx.Conn, l Layout, slot int) (p *Plan, err error) {
	err = client.Do(ctx, conn, func() error {
		p, err = newPlan(ctx, conn, l, slot)
		return err
	})
	return p, err
}

func newPlan(ctx context.Context, conn *pgx.Conn, l Layout, slot int) (*Plan, error) {
	t, err := schema.Describe(ctx, conn, l.Table)
	if err != nil {
		return nil, err
	}
	p := &Plan{Table: t, Layout: l, keys: l.Keys}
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
	if err := p.describeKey(ctx, conn, l.KeyTypes); err != nil {
		return nil, err
	}
	if err := p.describeDefaults(ctx, conn); err != nil {
		return nil, err
	}
	if l.IsDerived {
		if err = t.CheckUnique(ctx, conn, p.columns[:p.keys], true); l.IsBag || operator.IsPermanent(err) {
			err = p.describeHashes(ctx, conn)
		}
		if err == nil {
			err = p.describeRecognizer(ctx, conn)
		}
		if err != nil {
			return nil, err
		}
	}
	if !p.isHashed() && slices.ContainsFunc(p.key, keyColumn.isCoarse) {
		p.planCoarseChanges(slot)
	} else {
		p.planChanges(slot)
	}
	const isParent = "SELECT EXISTS (SELECT FROM pg_catalog.pg_constraint WHERE confrelid = $1)"
	return p, conn.QueryRow(ctx, isParent, t.OID).Scan(&p.isParent)
}

// Columns returns the columns of the key, and the others that the records have.
func (p *Plan) Columns() (key, others []schema.Column) { return p.columns[:p.keys], p.columns[p.keys:] }

func (p *Plan) planChanges(slot int) {
	switch {
	case p.Layout.IsBag:
		p.planBagChanges(slot)
	case p.isHashed():
		p.planHashedChanges(slot)
	default:
		p.planUniqueChanges(slot)
	}
	p.copy = "COPY " + p.stage + " FROM STDIN"
}

func (p *Plan) planUniqueChanges(slot int) {
	p.planStage(slot)
	last := fmt.Sprintf("(SELECT DISTINCT ON (%s) * FROM %s ORDER BY %[1]s, n DESC)", p.stagedKey(), p.stage)
	p.delete = fmt.Sprintf("DELETE FROM %s t USING %s s WHERE s.deletes AND %s", p.Table.SQL, last, p.hasKey("s"))
	p.planUpsert(last)
}

// planStage plans a stage that has some more columns than the records.
func (p *Plan) planStage(slot int, more ...string) {
	var selected []string
	for i, c := range p.columns {
		if i < p.keys {
			selected = append(selected, fmt.Sprintf("%s%s AS c%d", c.SQL, p.key[i].collate, i))
		} else {
			// The type below a domain takes the NULL of a deletion.
			selected = append(selected, fmt.Sprintf("coalesce(%s, NULL) AS c%d", c.SQL, i))
		}
	}
	selected = append(selected, more...)

	// The stage lasts as long as the session. It gets another name when the types of the columns change.
	sum := sha256.Sum256(fmt.Append(nil, slot, p.Table.OID, selected, p.columns))
	p.slot, p.stage = slot, fmt.Sprintf("pg_temp.flyball_%x", sum[:8])
	p.create = fmt.Sprintf("CREATE TEMPORARY TABLE IF NOT EXISTS %s AS SELECT 0::bigint AS n, "+
		"false AS deletes, %s FROM %s WITH NO DATA", p.stage, strings.Join(selected, ", "), p.Table.SQL)
	p.hasStage, p.staged = false, maxStaged // an earlier plan may have used it
}

const (
	maxStaged   = 256 << 10 // bytes from which a stage is truncated
	rowOverhead = 40        // bytes of a staged row besides its values
)

// QueueFindStage queues a query for the stage of the session that a pooler has chosen for a transaction. Creating and
// dropping a stage for each commit would bloat the catalog.
func (p *Plan) QueueFindStage(b *pgx.Batch) {
	if p.keys == 0 {
		return
	}
	b.Queue("SELECT t IS NOT NULL, coalesce(pg_table_size(t), 0) FROM to_regclass($1) t", p.stage).
		QueryRow(func(row pgx.Row) error { return row.Scan(&p.hasStage, &p.staged) })
}

// emptyStage returns the statement that empties the stage. Vacuum cannot reach it, so only truncation frees its space.
// But that takes as long as the rest of a small commit, also by ON COMMIT DELETE ROWS.
func (p *Plan) emptyStage() string {
	if p.staged < maxStaged {
		return "DELETE FROM " + p.stage
	}
	p.staged = 0
	return "TRUNCATE " + p.stage
}

// planUpsert plans the upserts among the changes of a query, which has one for each row.
func (p *Plan) planUpsert(changes string) {
	p.last = changes
	if p.nulls != 0 {
		p.upsert = p.upsertWithNulls(changes)
		return
	}
	var set, values []string
	for _, i := range p.updated() {
		value := "excluded." + p.columns[i].SQL
		set, values = append(set, p.columns[i].SQL+" = "+value), append(values, value)
	}
	onConflict := "NOTHING"
	if len(set) > 0 {
		onConflict = "UPDATE SET " + strings.Join(set, ", ") + p.ifDifferent(" WHERE ", values)
	}
	insert := p.insertFrom(changes) + fmt.Sprintf(" s WHERE NOT deletes AND num_nulls(%s) = 0", p.stagedKey())
	if p.takesIDs {
		insert = p.insertMissing(changes)
	}
	p.upsert = fmt.Sprintf("%s ORDER BY %s ON CONFLICT (%s) DO %s", insert, p.stagedKey(),
		schema.List(p.columns[:p.keys]), onConflict)
}

// updated returns the indexes of the columns that an update sets. A derived key may get another form, as from
// 1.0 to 1.00.
func (p *Plan) updated() (all []int) {
	for i := range p.columns {
		if i >= p.keys || p.key[i].keepsSpelling() || p.Layout.IsDerived && !p.key[i].isPlain() {
			all = append(all, i)
		}
	}
	return all
}

// ifDifferent returns the condition that values differ from the updated columns of the row t, after a keyword. It is
// for a derived key, whose upserts leave a row alone that has moved already, or that a fill does not change.
func (p *Plan) ifDifferent(keyword string, values []string) string {
	if !p.Layout.IsDerived {
		return ""
	}
	var stored, given []string
	for j, i := range p.updated() { // coalesce gives the type below a domain
		stored = append(stored, "coalesce(t."+p.columns[i].SQL+", NULL)")
		given = append(given, "coalesce("+values[j]+", NULL)")
	}
	return fmt.Sprintf("%spg_catalog.record_image_ne(ROW(%s), ROW(%s))", keyword, strings.Join(stored, ", "),
		strings.Join(given, ", "))
}

// stagedKey returns the columns of the key in the stage.
func (p *Plan) stagedKey() string { return numbered("c", p.keys) }

// numbered returns a list of n names, such as "c0, c1".
func numbered(prefix string, n int) string {
	names := make([]string, n)
	for i := range names {
		names[i] = fmt.Sprint(prefix, i)
	}
	return strings.Join(names, ", ")
}

// describe returns a record for messages.
func (p *Plan) describe(record []byte) string {
	verb, columns := "insert", p.columns
	values := strings.Split(strings.TrimSuffix(string(record), "\n"), "\t")
	if p.keys > 0 {
		verb, values = "upsert", values[1:1+len(columns)]
		if record[0] == deletion {
			verb, values, columns = "delete", values[:p.keys], columns[:p.keys]
		}
	}
	return fmt.Sprintf("%s (%s) = (%s)", verb, schema.List(columns), strings.Join(values, ", "))
}
