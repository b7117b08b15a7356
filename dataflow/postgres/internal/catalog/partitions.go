package catalog

import (
	"context"

	"github.com/jackc/pgx/v5"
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
