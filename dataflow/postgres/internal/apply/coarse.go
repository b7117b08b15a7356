package apply

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// Coarse keys
//
// A table may take keys for equal that the flow keeps apart: citext ignores case, and numeric(5,2) rounds. Changes are
// in order only for each key of the flow. So the stage also has the flow's key, and the last change is found by that.
// A row is deleted only if none of its keys is left.
//
// A row has the spelling of the key that has written it last, and only that spelling deletes it. So a key may also be
// replaced in two transactions, unless the column rounds.

// coarseKey has the additional statements of a plan for such a table.
type coarseKey struct {
	// mark notes in the stage which rows have another spelling than their changes. It may be "".
	mark string
	// A transaction that writes in parts has its earlier changes in a second table, the history. Recall moves those for
	// the rows of the stage back to it, and remember adds the stage to the history.
	history, createHistory, recall, remember string
}

// flowKey returns the columns of the flow's key in the stage.
func (p *Plan) flowKey() string { return numbered("k", p.keys) }

// lastChanges returns a query for the last change of each key of the flow, in the stage or the history.
func (p *Plan) lastChanges(table string) string {
	return fmt.Sprintf("(SELECT DISTINCT ON (%s) * FROM %s ORDER BY %[1]s, n DESC)", p.flowKey(), table)
}

// spellings returns the expressions for the spelling of the key in the table t, and in the staged row s.
func (p *Plan) spellings() (stored, staged string) {
	var inTable, inStage []string
	for i, k := range p.key {
		if k.keepsSpelling() {
			inTable, inStage = append(inTable, "t."+k.SQL), append(inStage, fmt.Sprint("s.c", i))
		}
	}
	const text = `(ROW(%s)::text COLLATE "C")`
	return fmt.Sprintf(text, strings.Join(inTable, ", ")), fmt.Sprintf(text, strings.Join(inStage, ", "))
}

// planCoarseChanges is planChanges for a coarse key.
func (p *Plan) planCoarseChanges(slot int) {
	var added, sameRow []string
	for i, k := range p.key {
		added = append(added, fmt.Sprintf("NULL::%s AS k%d", k.identitySQL(), i))
		sameRow = append(sameRow, fmt.Sprintf("h.c%d %s s.c%[1]d", i, k.equals))
	}
	p.planStage(slot, append(added, `NULL::text COLLATE "C" AS found`)...)
	p.copy = fmt.Sprintf("COPY %s (n, %s, deletes, %s) FROM STDIN", p.stage, p.flowKey(), numbered("c", len(p.columns)))

	key, last := p.stagedKey(), p.lastChanges(p.stage)
	stored, staged := p.spellings()
	p.delete = fmt.Sprintf("DELETE FROM %s t USING (SELECT *, bool_and(deletes) OVER (PARTITION BY %s) AS is_gone "+
		"FROM %s l) s WHERE s.is_gone AND %s AND %s = %s", p.Table.SQL, key, last, p.hasKey("s"), stored, staged)
	p.planUpsert(fmt.Sprintf("(SELECT DISTINCT ON (%s) * FROM %s l ORDER BY %[1]s, deletes, n DESC)", key, last))

	c := coarseKey{history: p.stage + "_history"}
	if slices.ContainsFunc(p.key, keyColumn.keepsSpelling) {
		c.mark = fmt.Sprintf("UPDATE %s s SET found = %s FROM %s t WHERE %s AND %[2]s <> %[5]s",
			p.stage, stored, p.Table.SQL, p.hasKey("s"), staged)
	}
	c.createHistory = fmt.Sprintf("CREATE TEMPORARY TABLE %s (LIKE %s) ON COMMIT DROP; CREATE INDEX ON %[1]s (%[3]s)",
		c.history, p.stage, key)
	c.recall = fmt.Sprintf("WITH earlier AS (DELETE FROM %s h USING %s s WHERE %s RETURNING h.*) "+
		"INSERT INTO %[2]s TABLE earlier", c.history, p.stage, strings.Join(sameRow, " AND "))
	c.remember = fmt.Sprintf("INSERT INTO %s SELECT DISTINCT ON (%s, found) * FROM %s ORDER BY %[2]s, found, n DESC",
		c.history, p.flowKey(), p.stage)
	p.coarseKey = c
}

func (p *Plan) isCoarse() bool { return p.history != "" }

// keyOf returns the columns of the key in the record of a change.
func (p *Plan) keyOf(record []byte) []byte {
	const start = len("f\t")
	end := start
	for range p.keys {
		end += bytes.IndexAny(record[end:], "\t\n") + 1
	}
	return record[start : end-1]
}

// A Merge describes keys of a transaction that the table does not keep apart from others.
type Merge struct {
	Counter string // the name of its kind
	Keys    int64
	Err     error // has an example and the remedy
}

// findMerges has the keys that share a row with another one, now or from an earlier transaction, and the keys that the
// table alters. Nothing tells whether these share a row with an earlier key.
const findMerges = `
WITH live AS (SELECT *, ROW(%[1]s)::text AS given FROM %[2]s l WHERE NOT deletes)
SELECT counter, count(*), min(example) FROM (
	SELECT 'merged_keys', min(given) || ' and ' || max(given) FROM live GROUP BY %[3]s HAVING count(*) > 1
	UNION ALL
	SELECT 'merged_keys', min(found || ' and ' || %[5]s) FROM %[4]s s
	WHERE EXISTS (SELECT FROM %[4]s WHERE found IS NOT NULL) GROUP BY %[3]s
	HAVING NOT array_agg(found) FILTER (WHERE found IS NOT NULL) <@ array_agg(DISTINCT %[5]s)
	UNION ALL
	SELECT 'altered_keys', given || ' and ' || ROW(%[3]s)::text FROM live WHERE %[6]s
) merges (counter, example) GROUP BY 1`

// reportMerges reports the merges among all changes of a write, which are in its stage or its history.
func (x *Transaction) reportMerges(ctx context.Context, w Write) error {
	p := w.Plan
	if !p.isCoarse() {
		return nil
	}
	if err := x.Flush(ctx); err != nil { // a transaction that fails has merged nothing
		return err
	}
	var altered, columns []string
	for i, k := range p.key {
		if k.isCoarse() {
			altered = append(altered, k.altered(fmt.Sprint("k", i), fmt.Sprint("c", i)))
			columns = append(columns, k.SQL+" "+k.TypeSQL+k.collate)
		}
	}
	changes := p.history
	if x.Care == Bulk {
		changes = p.stage
	}
	_, staged := p.spellings()
	query := fmt.Sprintf(findMerges, p.flowKey(), p.lastChanges(changes), p.stagedKey(), changes, staged,
		strings.Join(altered, " OR "))

	var m Merge
	var example string
	rows, _ := x.Conn.Query(ctx, query, pgx.QueryExecModeExec) // rows has the error
	_, err := pgx.ForEachRow(rows, []any{&m.Counter, &m.Keys, &example}, func() error {
		m.Err = operator.Errorf("table %s has one row for the keys %.200s, because of its column %s; give the column "+
			"the type of the flow's key, or let the flow round its keys or change their case as the column does",
			p.Table.SQL, operator.Private(example), strings.Join(columns, " or "))
		w.Merged(m)
		return nil
	})
	return err
}
