package catalog

import (
	"context"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// An Order compares the keys of a table as their index does.
//
// It assumes ascending columns and default operator classes, as every primary key has. If the replica identity is an
// index with others, the server sorts the table for each range.
type Order struct {
	Name  string // changes with the order
	table *Table
	parts []keyPart
}

type keyPart struct {
	Name            string
	Type, Collation string // as SQL
}

// The operators of an extension's type must be in the search path. Otherwise citext, for one, is compared as text.
const describeOrder = `
SELECT concat(indcollation[k], '/', opcfamily), format_type(($2::oid[])[k + 1], -1),
	coalesce((SELECT format(' COLLATE %s.%I', collnamespace::regnamespace, collname) FROM pg_catalog.pg_collation
		WHERE oid = indcollation[k]), ''),
	CASE WHEN NOT pg_opclass_is_visible(o.oid) THEN set_config('search_path',
		concat_ws(', ', nullif(current_setting('search_path'), ''), opcnamespace::regnamespace), false) END
FROM pg_catalog.pg_index, generate_series(0, indnkeyatts - 1) k, pg_catalog.pg_opclass o
WHERE indrelid = $1 AND indisvalid AND CASE WHEN $3 THEN indisreplident ELSE indisprimary END AND o.oid = indclass[k]
ORDER BY k`

// DescribeOrder returns the order of a table's key, for use on the same connection.
func DescribeOrder(ctx context.Context, conn *pgx.Conn, t *Table) (*Order, error) {
	var types []uint32
	for _, c := range t.Key {
		types = append(types, c.Base)
	}
	o, p := &Order{table: t}, keyPart{}
	rows, _ := conn.Query(ctx, describeOrder, t.OID, types, t.Identity == 'i') // rows has the error
	_, err := pgx.ForEachRow(rows, []any{&p.Name, &p.Type, &p.Collation, nil}, func() error {
		o.Name, o.parts = o.Name+p.Name+" ", append(o.parts, p)
		return nil
	})
	if err == nil && len(o.parts) != len(t.Key) {
		err = fmt.Errorf("the key of table %s has changed", t.SQL)
	}
	return o, err
}

// list returns a key as SQL, given the expression for each of its columns.
func (o *Order) list(value func(i int) string) string {
	all := make([]string, len(o.parts))
	for i, p := range o.parts {
		all[i] = value(i) + "::" + p.Type + p.Collation
	}
	return strings.Join(all, ", ")
}

// parameters returns a key whose texts are the parameters from a number on.
func (o *Order) parameters(first int) string {
	return o.list(func(i int) string { return fmt.Sprintf("$%d::text", first+i) })
}

// Select returns the query for some columns of the first rows, or of those behind the key in its parameters. It is
// for [ReadRange]: a further row comes first, with the snapshot of the query in a further column.
func (o *Order) Select(columns []string, isBehind bool, limit int) string {
	query := "SELECT NULL, t." + strings.Join(columns, ", t.") + " FROM " + o.table.SQL + " AS t"
	if isBehind {
		key := o.list(func(i int) string { return "t." + o.table.Key[i].SQL })
		query += " WHERE (" + key + ") > (" + o.parameters(1) + ")"
	}
	var order []string // a cast would hide the index
	for i, p := range o.parts {
		order = append(order, "t."+o.table.Key[i].SQL+p.Collation)
	}
	return fmt.Sprintf("SELECT pg_current_snapshot()::text%s UNION ALL (%s ORDER BY %s LIMIT %d)",
		strings.Repeat(", NULL", len(columns)), query, strings.Join(order, ", "), limit)
}

// Rank returns for some keys how many of the bounds are below each. Keys has the texts of each column.
func (o *Order) Rank(ctx context.Context, conn *pgx.Conn, keys, bounds [][]string) ([]int, error) {
	var args []any
	var arrays, names, terms []string
	for i, column := range keys {
		args, names = append(args, column), append(names, fmt.Sprint("c", i))
		arrays = append(arrays, fmt.Sprintf("$%d::text[]", i+1))
	}
	key := o.list(func(i int) string { return names[i] })
	for _, bound := range bounds {
		terms = append(terms, "(("+key+") > ("+o.parameters(len(args)+1)+"))::int")
		for _, text := range bound {
			args = append(args, text)
		}
	}
	query := fmt.Sprintf("SELECT %s FROM unnest(%s) WITH ORDINALITY AS k (%s, n) ORDER BY n",
		strings.Join(terms, " + "), strings.Join(arrays, ", "), strings.Join(names, ", "))
	rows, _ := conn.Query(ctx, query, args...) // rows has the error
	return pgx.CollectRows(rows, pgx.RowTo[int])
}

// ReadRange runs a query of [Order.Select] in a transaction of its own, and calls row with each result. It returns the
// text of the query's snapshot, also if the query fails after some rows.
//
// A migration waits for the transaction, and writers wait for the migration, so each statement has a timeout in
// milliseconds. The table is locked before the snapshot is taken, because an older snapshot would find it empty after a
// rewrite. A parallel plan could change the order of the rows.
func ReadRange(
	ctx context.Context, conn *pgconn.PgConn, t *Table, query string, args [][]byte, timeout int64, row func([][]byte),
) (snapshot string, err error) {
	each := func(values [][]byte) {
		if values[0] != nil {
			snapshot = string(values[0])
		} else {
			row(values[1:])
		}
	}
	err = t.ReadAll(ctx, conn, query, args, each, fmt.Sprint("SET LOCAL statement_timeout = ", timeout),
		"SET LOCAL lock_timeout = 100", "SET LOCAL enable_sort = off", "SET LOCAL jit = off",
		"SET LOCAL max_parallel_workers_per_gather = 0")
	return snapshot, err
}

// EstimateRows returns the number of rows of a table at its latest analysis.
func EstimateRows(ctx context.Context, conn *pgx.Conn, t *Table) (n int64, err error) {
	leaves := []uint32{}
	for _, l := range t.Leaves {
		leaves = append(leaves, l.OID)
	}
	const query = `SELECT coalesce(sum(greatest(reltuples, 0)), 0)::int8 FROM pg_catalog.pg_class WHERE oid = ANY($1)`
	err = conn.QueryRow(ctx, query, leaves).Scan(&n)
	return n, err
}
