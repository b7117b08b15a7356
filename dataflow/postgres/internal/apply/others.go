package apply

import (
	"bytes"
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/dataflow/postgres/internal/schema"
)

// portion is the number of keys in a piece of a list, or of the deletions of a sweep.
const portion = 4096

// sweepSlot keeps the deletions of a sweep apart from the changes of the same transaction.
const sweepSlot = -1

// longKeys is the query of StagedKeys for keys of any length. A piece has about a MiB.
const longKeys = `
SELECT min(n), convert_to(array_agg(k)::text, 'UTF8') FROM (
	SELECT n, k, sum(octet_length(k)) OVER (ROWS UNBOUNDED PRECEDING) >> 20 AS piece
	FROM (SELECT n, ROW(%s)::text AS k FROM %s WHERE NOT deletes OFFSET 0) s) s GROUP BY piece`

// StagedKeys returns a query for the keys of the upserts in the stage, in pieces. Each has a number and a bytea.
func (p *Plan) StagedKeys() string {
	if p.isHashed() {
		return fmt.Sprintf(longKeys, p.stagedKey(), p.stage)
	}
	return fmt.Sprintf("SELECT min(n), convert_to(array_agg(ROW(%s))::text, 'UTF8') FROM %s WHERE NOT deletes "+
		"GROUP BY n / %d", p.stagedKey(), p.stage, portion)
}

// Others are the rows of a table whose keys are not in a list. They are in a temporary table of a connection.
type Others struct {
	Count int64
	// Plan is for their deletions. These need not wait for other records, which would write them one by one.
	Plan Plan

	conn  *pgx.Conn
	query string
}

// findOthers reads the list and the table once, and locks no row. With nested loops it would take quadratic time.
const findOthers = `
CREATE TEMPORARY TABLE flyball_keys (%[1]s) AS SELECT %[2]s FROM %[3]s WITH NO DATA;
INSERT INTO pg_temp.flyball_keys
	SELECT k.* FROM (%[4]s) q, unnest(convert_from(data, 'UTF8')::pg_temp.flyball_keys[]) k;
ANALYZE pg_temp.flyball_keys;
SET LOCAL enable_nestloop = off;
CREATE TEMPORARY TABLE flyball_others (n, %[1]s) AS SELECT row_number() OVER (), %[2]s FROM %[3]s t
	WHERE %[5]s;
SET LOCAL enable_nestloop = DEFAULT;
DROP TABLE pg_temp.flyball_keys;
CREATE INDEX ON pg_temp.flyball_others (n);
ANALYZE pg_temp.flyball_others (n)`

// FindOthers finds the rows whose keys are not among the pieces of [Plan.StagedKeys] that a query has. The connection
// is in a transaction.
func (p *Plan) FindOthers(ctx context.Context, conn *pgx.Conn, pieces string) (*Others, error) {
	_, err := conn.Exec(ctx, fmt.Sprintf(findOthers, p.stagedKey(), schema.List(p.columns[:p.keys]),
		p.Table.SQL, pieces, p.isUnlisted()))
	if err != nil {
		return nil, err
	}
	o := &Others{Plan: *p, conn: conn}
	o.Plan.coarseKey = coarseKey{} // the keys are the table's own
	o.Plan.recognizer = nil
	o.Plan.planChanges(sweepSlot)
	o.query, o.Plan.isParent = "SELECT true, "+p.stagedKey()+strings.Repeat(", NULL", len(p.columns)-p.keys), false
	if p.Layout.IsBag {
		o.query += ", 0, 0"
	}
	return o, conn.QueryRow(ctx, "SELECT count(*) FROM pg_temp.flyball_others", pgx.QueryExecModeExec).Scan(&o.Count)
}

// isUnlisted returns the condition that the row t has a key which the flow could have, and the list lacks.
func (p *Plan) isUnlisted() string {
	const lacks = "NOT EXISTS (SELECT FROM pg_temp.flyball_keys k WHERE %s)"
	switch {
	case p.isHashed():
		return fmt.Sprintf(lacks, p.hasHashedKey("k"))
	case p.hasNullPatterns():
		return fmt.Sprintf(lacks+" AND "+lacks, p.hasKey("k"), p.hasKeyWithNulls("k"))
	}
	return fmt.Sprintf("ROW(%s) IS NOT NULL AND "+lacks, schema.List(p.columns[:p.keys]), p.hasKey("k"))
}

// Deletions returns the records that delete the rows. They are loaded through the connection.
func (o *Others) Deletions() (all []Piece) {
	for n := int64(0); n < o.Count; n += portion {
		load := func(ctx context.Context) (Records, error) {
			var text bytes.Buffer
			_, err := o.conn.PgConn().CopyTo(ctx, &text, fmt.Sprintf("COPY (%s FROM pg_temp.flyball_others "+
				"WHERE n > %d AND n <= %d) TO STDOUT", o.query, n, n+portion))
			return lines(text.Bytes()), err
		}
		all = append(all, Piece{fmt.Sprintf("others-%d-%d", o.Plan.Table.OID, n), load})
	}
	return all
}

// Drop drops the temporary table.
func (o *Others) Drop(ctx context.Context) error {
	_, err := o.conn.Exec(ctx, "DROP TABLE pg_temp.flyball_others")
	return err
}

// lines are records as COPY writes them.
type lines []byte

func (l lines) Size() int                   { return len(l) }
func (l lines) All() iter.Seq2[int, []byte] { return slices.All(slices.Collect(bytes.Lines(l))) }
