package apply

import (
	"context"
	"reflect"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/dataflow/postgres/internal/catalog"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/client"
)

// A cachedPlan is the latest plan of a slot on a connection.
type cachedPlan struct {
	plan    *Plan
	version string
}

// cacheKey names the cached plans in the custom data of a connection.
const cacheKey = "flyball plans"

// tableVersion has a text that changes when the table $1 is replaced, when a column changes, and when an index or a
// foreign key comes or goes.
const tableVersion = `
SELECT concat(t::oid,
	ARRAY(SELECT xmin FROM pg_catalog.pg_attribute WHERE attrelid = t AND attnum > 0 ORDER BY attnum),
	ARRAY(SELECT objid FROM pg_catalog.pg_depend WHERE refclassid = 'pg_class'::regclass AND refobjid = t ORDER BY 1))
FROM to_regclass($1) t`

// CachedPlan is like [NewPlan], but takes only one query if the table has not changed since the last call for the slot.
// The connection must not be in a transaction.
//
// It does not notice that an operator or a collation has been renamed. The plan's statements then fail.
func CachedPlan(ctx context.Context, conn *pgx.Conn, l Layout, slot int) (*Plan, error) {
	var version string
	if err := conn.QueryRow(ctx, tableVersion, l.Table).Scan(&version); catalog.SQLState(err) == "42501" {
		return NewPlan(ctx, conn, l, slot) // its error names the privilege
	} else if err != nil {
		return nil, err
	}
	cache, ok := conn.PgConn().CustomData()[cacheKey].(map[int]cachedPlan)
	if !ok {
		cache = map[int]cachedPlan{}
		conn.PgConn().CustomData()[cacheKey] = cache
	}
	if c, ok := cache[slot]; ok && c.version == version && reflect.DeepEqual(c.plan.Layout, l) {
		return c.plan, nil
	}
	p, err := NewPlan(ctx, conn, l, slot)
	if err == nil {
		cache[slot] = cachedPlan{p, version}
	}
	return p, err
}

// Rollback ends a transaction that has failed. It forgets the cached plans, which may be the cause, and whose stages
// may be gone.
func Rollback(ctx context.Context, conn *pgx.Conn) error {
	delete(conn.PgConn().CustomData(), cacheKey)
	return client.Rollback(ctx, conn)
}
