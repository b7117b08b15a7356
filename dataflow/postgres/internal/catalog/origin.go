package catalog

import (
	"context"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"
)

// An Origin says where the values of a column come from if an insertion has none.
type Origin struct {
	IsSerial bool   // from a sequence
	Missing  []byte // the text of the value in rows that are older than the column; nil if it is NULL or not known
}

// Only tables that store rows have missing values, and a rewrite clears them.
const describeOrigins = `
SELECT attnum, attidentity <> '' OR EXISTS (
		SELECT FROM pg_catalog.pg_attrdef d
		JOIN pg_catalog.pg_depend ON classid = d.tableoid AND objid = d.oid
		JOIN pg_catalog.pg_sequence ON seqrelid = refobjid AND NOT seqcycle
		WHERE adrelid = attrelid AND adnum = attnum),
	(SELECT convert_to((l.attmissingval::text::text[])[1], 'UTF8') FROM pg_catalog.pg_attribute l
		WHERE l.attrelid = ANY ($2) AND l.attname = a.attname AND l.atthasmissing LIMIT 1)
FROM pg_catalog.pg_attribute a WHERE attrelid = $1 AND attnum > 0 AND NOT attisdropped`

// DescribeOrigins returns the origins of a table's columns by their numbers.
func DescribeOrigins(ctx context.Context, conn *pgx.Conn, t *Table) (map[int16]Origin, error) {
	leaves := []uint32{}
	for _, l := range t.Leaves {
		leaves = append(leaves, l.OID)
	}
	var number int16
	var o Origin
	all := map[int16]Origin{}
	rows, _ := conn.Query(ctx, describeOrigins, t.OID, leaves) // rows has the error
	_, err := pgx.ForEachRow(rows, []any{&number, &o.IsSerial, &o.Missing}, func() error {
		all[number] = o
		return nil
	})
	return all, err
}

// HasRow reports whether a table has the row with a key, given the text of its columns.
func HasRow(ctx context.Context, conn *pgx.Conn, t *Table, key []string) (bool, error) {
	var terms []string
	var args [][]byte
	for i, c := range t.Key {
		terms = append(terms, fmt.Sprintf("%s = $%d", c.SQL, i+1))
		args = append(args, []byte(key[i]))
	}
	query := "SELECT 1 FROM " + t.SQL + " WHERE " + strings.Join(terms, " AND ")
	var isFound bool
	err := t.ReadAll(ctx, conn.PgConn(), query, args, func([][]byte) { isFound = true })
	if strings.HasPrefix(SQLState(err), "22") { // the key has another type now
		return false, nil
	}
	return isFound, err
}
