package catalog

import (
	"context"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/dataflow/postgres/internal/position"
)

// listDigests has a text for each of the tables with the names $2, as a member of publication $1. Each change of a row
// of the catalog gives that another xmin.
const listDigests = `
WITH RECURSIVE tree (place, oid, link) AS (
	SELECT place, to_regclass(name)::oid, 0::int8 FROM unnest($2::text[]) WITH ORDINALITY n (name, place)
	UNION ALL SELECT place, inhrelid, i.xmin::text::int8 FROM tree JOIN pg_catalog.pg_inherits i ON inhparent = tree.oid
)
SELECT md5(concat_ws(';', string_agg(concat_ws(',', tree.oid, link,
		(SELECT xmin FROM pg_catalog.pg_class c WHERE c.oid = tree.oid),
		(SELECT sum(xmin::text::int8) FROM pg_catalog.pg_attribute WHERE attrelid = tree.oid AND attnum > 0 AND link = 0),
		(SELECT sum(xmin::text::int8) FROM pg_catalog.pg_index WHERE indrelid = tree.oid AND link = 0),
		(SELECT sum(oid::int8) FROM pg_catalog.pg_publication_rel WHERE prrelid = tree.oid)
	), ';' ORDER BY tree.oid),
	(SELECT xmin FROM pg_catalog.pg_publication WHERE pubname = $1),
	(SELECT sum(xmin::text::int8) FROM pg_catalog.pg_enum)))
FROM tree GROUP BY place ORDER BY place`

// Digests returns a text for each of some tables, which changes with each migration that [DescribeTable] or
// [DescribePublication] would show. It sees all commits before the end of the WAL that it returns. It takes one round
// trip, writes nothing, and locks no table.
func Digests(
	ctx context.Context, conn *pgx.Conn, publication string, tables []string,
) (end position.LSN, digests []string, err error) {
	var b pgx.Batch
	var flushed string
	b.Queue("SELECT pg_current_wal_flush_lsn()::text, set_config('plan_cache_mode', 'force_generic_plan', true), " +
		"set_config('jit', 'off', true)").QueryRow(func(row pgx.Row) error { return row.Scan(&flushed, nil, nil) })
	b.Queue(listDigests, publication, tables).Query(func(rows pgx.Rows) (err error) {
		digests, err = pgx.CollectRows(rows, pgx.RowTo[string])
		return err
	})
	if err = conn.SendBatch(ctx, &b).Close(); err == nil {
		err = end.UnmarshalText([]byte(flushed))
	}
	return end, digests, err
}
