package catalog

import (
	"context"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/dataflow/postgres/internal/position"
)

// A Partition has those fields of a [Leaf] that change when rows come or go without a message in the stream.
type Partition struct {
	OID, File uint32
	Link      int64
}

// listPartitions must find the same leaves and links as describeLeaves.
const listPartitions = `
WITH RECURSIVE tree (oid, file, link, kind) AS (
	SELECT $1::oid, 0::oid, 0::int8, 'p'::"char"
	UNION ALL SELECT c.oid, relfilenode, link + i.xmin::text::int8, relkind
	FROM tree JOIN pg_catalog.pg_inherits i ON inhparent = tree.oid AND kind = 'p'
	JOIN pg_catalog.pg_class c ON c.oid = inhrelid
)
SELECT oid, file, link FROM tree WHERE kind <> 'p'`

// Partitions returns the leaves of a partitioned table. It locks none, and is much cheaper than [DescribeTable].
func Partitions(ctx context.Context, conn *pgx.Conn, table uint32) ([]Partition, error) {
	rows, _ := conn.Query(ctx, listPartitions, table) // rows has the error
	return pgx.CollectRows(rows, func(row pgx.CollectableRow) (p Partition, err error) {
		err = row.Scan(&p.OID, &p.File, &p.Link)
		return p, err
	})
}

// IsCreatedSince reports whether a relation has become a partition in a transaction, or in one with a later ID.
func IsCreatedSince(ctx context.Context, conn *pgx.Conn, partition, xid uint32) (isNew bool, err error) {
	const query = `SELECT EXISTS (
		SELECT FROM pg_catalog.pg_inherits WHERE inhrelid = $1 AND age(xmin) BETWEEN 0 AND age($2::int8::text::xid))`
	err = conn.QueryRow(ctx, query, partition, int64(xid)).Scan(&isNew)
	return isNew, err
}

// EndOfWAL returns the position up to which the server has synced its WAL.
func EndOfWAL(ctx context.Context, conn *pgx.Conn) (end position.LSN, err error) {
	var text string
	if err = conn.QueryRow(ctx, "SELECT pg_current_wal_flush_lsn()::text").Scan(&text); err == nil {
		err = end.UnmarshalText([]byte(text))
	}
	return end, err
}
