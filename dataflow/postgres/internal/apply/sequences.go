package apply

import (
	"context"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"
)

// Automatic IDs
//
// INSERT with ON CONFLICT computes the defaults of each row before it finds the row to update, and no rollback returns
// a value to its sequence. So in a table whose defaults may use one, the rows that exist are updated, and only the
// others reach the INSERT. That keeps its ON CONFLICT, for a row that another session inserts meanwhile.

// findSequences reports whether one of the columns $2 of the table $1 is an identity, or has a default that uses a
// sequence or calls a function of the user, which may do so. The default may come from a domain.
const findSequences = `
SELECT EXISTS (
	SELECT FROM pg_catalog.pg_attribute a JOIN pg_catalog.pg_type t ON t.oid = atttypid
	LEFT JOIN pg_catalog.pg_attrdef def ON adrelid = attrelid AND adnum = attnum
	WHERE attrelid = $1 AND attnum = ANY ($2) AND attgenerated = '' AND (attidentity <> '' OR EXISTS (
		SELECT FROM pg_catalog.pg_depend
		WHERE classid = CASE WHEN atthasdef THEN 'pg_attrdef' ELSE 'pg_type' END::regclass
			AND objid = coalesce(def.oid, t.oid)
			AND (refclassid = 'pg_proc'::regclass OR refclassid = 'pg_class'::regclass
				AND (SELECT relkind = 'S' FROM pg_catalog.pg_class WHERE oid = refobjid)))))`

// describeDefaults sets takesIDs.
func (p *Plan) describeDefaults(ctx context.Context, conn *pgx.Conn) error {
	var unwritten []int16
	for _, c := range p.Table.Columns {
		if c.Default && !slices.Contains(p.columns, c) {
			unwritten = append(unwritten, c.Number)
		}
	}
	if unwritten == nil {
		return nil
	}
	return conn.QueryRow(ctx, findSequences, p.Table.OID, unwritten).Scan(&p.takesIDs)
}

// insertMissing returns the start of a statement that updates the rows which the table has for some changes, and
// inserts the others. It ends in the WHERE clause of the insertion.
func (p *Plan) insertMissing(changes string) string {
	statement := fmt.Sprintf("WITH s AS (SELECT * FROM %s l WHERE NOT deletes AND num_nulls(%s) = 0)",
		changes, p.stagedKey())
	isMissing := fmt.Sprintf("NOT EXISTS (SELECT FROM %s t WHERE %s)", p.Table.SQL, p.hasKey("s"))
	if update := p.updateFrom(p.hasKey("s")); update != "" {
		// The count runs the update first. If that is refused, no insertion has taken an ID.
		statement += ", u AS (" + update + " RETURNING 1)"
		isMissing += " AND (SELECT count(*) FROM u) >= 0"
	}
	return statement + " " + p.insertFrom("s") + " WHERE " + isMissing
}
