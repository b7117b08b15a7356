package apply

import (
	"context"
	"errors"
	"fmt"
	"reflect"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/dataflow/postgres/internal/catalog"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/client"
)

// cacheKey names the latest plan of each slot in the custom data of a connection.
const cacheKey = "flyball plans"

// tableVersion has a text that changes when the table t is replaced, when a column changes, and when an index or a
// foreign key comes or goes. The definition of t follows.
const tableVersion = `
SELECT concat(t::oid,
	ARRAY(SELECT xmin FROM pg_catalog.pg_attribute WHERE attrelid = t AND attnum > 0 ORDER BY attnum),
	ARRAY(SELECT objid FROM pg_catalog.pg_depend WHERE refclassid = 'pg_class'::regclass AND refobjid = t ORDER BY 1),
	ARRAY(SELECT indexrelid FROM pg_catalog.pg_index WHERE indrelid = t AND NOT indisvalid ORDER BY 1))
FROM `

// CachedPlan is like [NewPlan], but takes only one query if the table has not changed since the last call for the slot.
// The connection must not be in a transaction.
//
// It does not notice that an operator or a collation has been renamed. The plan's statements then fail.
func CachedPlan(ctx context.Context, conn *pgx.Conn, l Layout, slot int) (*Plan, error) {
	var version string
	err := conn.QueryRow(ctx, tableVersion+"to_regclass($1) t", l.Table).Scan(&version)
	if catalog.SQLState(err) == "42501" {
		return NewPlan(ctx, conn, l, slot) // its error names the privilege
	} else if err != nil {
		return nil, err
	}
	cache, ok := conn.PgConn().CustomData()[cacheKey].(map[int]*Plan)
	if !ok {
		cache = map[int]*Plan{}
		conn.PgConn().CustomData()[cacheKey] = cache
	}
	if p, ok := cache[slot]; ok && p.version == version && reflect.DeepEqual(p.Layout, l) {
		return p, nil
	}
	p, err := NewPlan(ctx, conn, l, slot)
	if err == nil {
		cache[slot], p.version = p, version
	}
	return p, err
}

// ErrChanged says that a table has changed between the plan and the write. The transaction must be repeated.
var ErrChanged = errors.New("the table has changed during the commit")

// execAndConfirm runs statements that delete rows. For a derived key it then checks, in the same round trip, that the
// plan is still that of the table. They may have waited for a migration that has added a unique index and a foreign
// key, by which a deleted row should have moved.
func (x *Transaction) execAndConfirm(ctx context.Context, p *Plan, statements string) error {
	if !p.Layout.IsDerived || p.version == "" {
		return x.exec(ctx, statements)
	}
	var version string
	query := fmt.Sprintf("%s; %s CAST(%d AS oid) t", statements, tableVersion, p.Table.OID)
	err := x.query(ctx, query, func(row [][]byte) { version = string(row[0]) })
	if err == nil && version != p.version {
		return ErrChanged
	}
	return err
}

// Rollback ends a transaction that has failed. It forgets the cached plans, which may be the cause, and whose stages
// may be gone.
func Rollback(ctx context.Context, conn *pgx.Conn) error {
	delete(conn.PgConn().CustomData(), cacheKey)
	return client.Rollback(ctx, conn)
}
