package apply

import (
	"context"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"
)

// Hashed keys
//
// A derived key need not fit a unique index: it may be too long, lack an order as json does, or change
// with the query. So its rows are found by an index on a hash, and changed by their ctid. That index is not unique. A
// fill removes the duplicates that the table has had before.
//
// The key of a bag is the text of the whole row. A change has the numbers of copies before and after it. If one of them
// is 0, as in a fill, the table gets exactly the second. Otherwise it gets the difference, so that a change does not
// visit all copies.

// A hashing says how a column is hashed.
type hashing string

const (
	byValue  hashing = "value"
	byText   hashing = "text"
	unhashed hashing = "" // its text depends on settings, so no index may have it
)

// describeHashing has the hashing of the type $1.
const describeHashing = `
WITH RECURSIVE types (oid, depth) AS (
	SELECT $1::oid, 0
	UNION ALL SELECT greatest(typbasetype, typelem), depth + 1 FROM types JOIN pg_catalog.pg_type USING (oid)
	WHERE typtype = 'd' OR typelem <> 0 AND typlen = -1
)
SELECT CASE
	WHEN typtype = 'e' OR typtype IN ('r', 'm') AND t.oid < 16384 OR t.oid IN ('varchar'::regtype, 'cidr'::regtype)
		OR 2 = (SELECT count(*) FROM pg_catalog.pg_opclass JOIN pg_catalog.pg_am m ON m.oid = opcmethod
			WHERE opcintype = t.oid AND opcdefault AND amname IN ('btree', 'hash')) THEN 'value'
	WHEN depth = 0 AND (SELECT provolatile = 'i' FROM pg_catalog.pg_proc WHERE oid = typoutput) THEN 'text'
	ELSE '' END
FROM types JOIN pg_catalog.pg_type t USING (oid) ORDER BY depth DESC LIMIT 1`

func (p *Plan) isHashed() bool { return p.hashings != nil }

// describeHashes makes p a plan for hashed keys.
func (p *Plan) describeHashes(ctx context.Context, conn *pgx.Conn) error {
	var b pgx.Batch
	p.hashings = make([]hashing, p.keys)
	for i, k := range p.key {
		p.key[i].collate = "" // it came from a unique index
		b.Queue(describeHashing, k.Base).QueryRow(func(row pgx.Row) error { return row.Scan(&p.hashings[i]) })
	}
	if err := conn.SendBatch(ctx, &b).Close(); err != nil {
		return err
	}
	return p.describeIndex(ctx, conn)
}

// keyIn returns the columns of the key in the table, each after a prefix.
func (p *Plan) keyIn(prefix string) (columns []string) {
	for _, k := range p.key {
		columns = append(columns, prefix+k.SQL)
	}
	return columns
}

// stagedKeyIn is keyIn for the stage.
func (p *Plan) stagedKeyIn(prefix string) []string {
	return strings.Split(numbered(prefix+"c", p.keys), ", ")
}

func textOf(value string) string { return "(" + value + `::text COLLATE "C")` }

// hashOf returns the hash of a key's columns.
func (p *Plan) hashOf(key []string) string {
	var parts []string
	for i, column := range key {
		switch p.hashings[i] {
		case byValue:
			parts = append(parts, column)
		case byText:
			parts = append(parts, textOf(column))
		}
	}
	return "pg_catalog.hash_record(ROW(" + strings.Join(parts, ", ") + "))"
}

// identityOf returns a list of values that can be sorted, and that are equal for equal keys.
func (p *Plan) identityOf(key []string) string {
	if p.Layout.IsBag {
		return textOf("ROW(" + strings.Join(key, ", ") + ")")
	}
	var parts []string
	for i, column := range key {
		if p.hashings[i] != byValue {
			column = textOf(column)
		}
		parts = append(parts, column)
	}
	return strings.Join(parts, ", ")
}

// hasHashedKey is hasKey for hashed keys. Unlike the operator =, record_eq takes NULLs for equal.
func (p *Plan) hasHashedKey(staged string) string {
	t, s := p.keyIn("t."), p.stagedKeyIn(staged+".")
	return fmt.Sprintf("%s = %s AND pg_catalog.record_eq(ROW(%s), ROW(%s))", p.hashOf(t), p.hashOf(s), p.identityOf(t),
		p.identityOf(s))
}

// atPlace is the condition that t is the row which [Plan.places] has found for s.
const atPlace = "t.ctid = s.place AND t.tableoid = s.part"

// places returns a query for the rows with the key of the change s.
func (p *Plan) places() string {
	return fmt.Sprintf("SELECT t.tableoid AS part, t.ctid AS place FROM %s t WHERE %s",
		p.Table.SQL, p.hasHashedKey("s"))
}

// deleteSome returns the statement that deletes those rows of each change which OFFSET and LIMIT select.
func (p *Plan) deleteSome(changes, clauses string) string {
	return fmt.Sprintf("DELETE FROM %s t USING (SELECT f.* FROM %s s, LATERAL (%s %s) f) s WHERE %s",
		p.Table.SQL, changes, p.places(), clauses, atPlace)
}

func (p *Plan) planHashedChanges(slot int) {
	p.planStage(slot)
	last := fmt.Sprintf("(SELECT DISTINCT ON (%s) * FROM %s ORDER BY %[1]s, n DESC)", p.identityOf(p.stagedKeyIn("")),
		p.stage)
	p.last, p.delete = last, p.deleteSome(last, "OFFSET (NOT s.deletes)::int")
	p.upsert = fmt.Sprintf("WITH s AS (SELECT * FROM %s s LEFT JOIN LATERAL (%s LIMIT 1) f ON true WHERE NOT deletes)",
		last, p.places()) + p.withUpdate(atPlace) + p.insertFrom("s") + " WHERE place IS NULL"
}

// lastCounts has the last change of each row of a bag. Its column added is NULL if the copies must be counted.
const lastCounts = `(SELECT * FROM (
	SELECT *, max(n) OVER w AS latest,
		CASE WHEN min(least(had, copies)) OVER w > 0 THEN (sum(copies - had) OVER w)::bigint END AS added
	FROM %s WINDOW w AS (PARTITION BY %s)) l WHERE n = latest)`

func (p *Plan) planBagChanges(slot int) {
	p.planStage(slot, "0::bigint AS had", "0::bigint AS copies")
	p.last = fmt.Sprintf(lastCounts, p.stage, p.identityOf(p.stagedKeyIn("")))
	p.delete = p.deleteSome(p.last, surplusCopies)
	p.upsert = p.insertFrom(p.last) + " s, generate_series(1, " + p.missingCopies() + ") WHERE NOT deletes"
}

// surplusCopies selects the rows of a bag that the change s deletes, among those with its key.
const surplusCopies = "OFFSET CASE WHEN s.added IS NULL THEN s.copies END " +
	"LIMIT CASE WHEN s.added > 0 THEN 0 ELSE -s.added END"

// missingCopies returns the number of rows that the change s inserts into a bag.
func (p *Plan) missingCopies() string {
	return "coalesce(added, copies - (SELECT count(*) FROM (" + p.places() + ") f))"
}

// byIndex keeps the statements for hashed keys from scanning the table for each change, as they would if its statistics
// were those of an empty table, or had many copies of a row.
func (p *Plan) byIndex(statements string) string {
	if !p.isHashed() {
		return statements
	}
	const set = "SET LOCAL enable_seqscan = %[1]s; SET LOCAL enable_bitmapscan = %[1]s; " +
		"SET LOCAL enable_hashjoin = %[1]s; SET LOCAL enable_mergejoin = %[1]s; SET LOCAL jit = %[1]s"
	return fmt.Sprintf(set, "off") + ";" + statements + ";" + fmt.Sprintf(set, "DEFAULT")
}
