package schema

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// judgePolicies reports whether one of the user's policies on table $1 passes every row, and whether one may hold some
// back. Only the constant true counts. Deparsing any other expression would lock the table.
const judgePolicies = `
SELECT bool_or(polpermissive AND is_true) IS TRUE AS is_open,
	bool_or(NOT polpermissive AND NOT is_true) IS TRUE AS is_restricted
FROM pg_catalog.pg_policy,
	coalesce(CASE WHEN polqual::text LIKE '{CONST %' THEN pg_get_expr(polqual, 0) = 'true' END, false) is_true
WHERE polrelid = $1 AND polcmd IN ('r', '*') AND polqual IS NOT NULL
	AND EXISTS (SELECT FROM unnest(polroles) r WHERE r = 0 OR pg_has_role(nullif(r, 0), 'USAGE'))`

// RowSecurity says how the policies of a table affect the user's queries.
type RowSecurity struct {
	IsActive bool
	// Remedy is the statement that lets the user see all rows, or "" if it does.
	Remedy string
}

// RowSecurity describes the table's policies. It locks nothing.
func (t *Table) RowSecurity(ctx context.Context, conn *pgx.Conn) (s RowSecurity, err error) {
	const query = `SELECT row_security_active($1::oid), is_open, is_restricted, quote_ident(current_user),
		quote_ident('flyball_' || current_user) FROM (` + judgePolicies + `) p`
	var isOpen, isRestricted bool
	var user, policy string
	err = conn.QueryRow(ctx, query, t.OID).Scan(&s.IsActive, &isOpen, &isRestricted, &user, &policy)
	switch {
	case s.IsActive && isRestricted:
		s.Remedy = "ALTER ROLE " + user + " BYPASSRLS"
	case s.IsActive && !isOpen:
		s.Remedy = Briefly(fmt.Sprintf("CREATE POLICY %s ON %s FOR SELECT TO %s USING (true)", policy, t.SQL, user))
	}
	return s, err
}

// queueLock queues statements without rows, after which a query in the same READ COMMITTED transaction either sees all
// rows of the table or fails.
//
// They take the lock of any query, which keeps the policies as they are. LOCK TABLE would need a privilege on all
// columns. Row security then stays on only if the policies hide nothing; while it is off, the server refuses a query
// to which they apply.
func (t *Table) queueLock(b *pgconn.Batch) {
	b.ExecParams("SET LOCAL row_security = on", nil, nil, nil, nil)
	b.ExecParams("SELECT FROM "+t.SQL+" LIMIT 0", nil, nil, nil, nil)
	b.ExecParams("SELECT FROM ("+judgePolicies+") p WHERE set_config('row_security', "+
		"(is_open AND NOT is_restricted AND $2::regclass = $1)::text, true) IS NULL",
		[][]byte{fmt.Append(nil, t.OID), []byte(t.SQL)}, nil, nil, nil)
}

// ReadAll runs a query that sees all rows of the table or fails, and calls row with each result. The settings are
// statements for its transaction.
//
// The server gets all statements at once, so the transaction never waits for the client.
func (t *Table) ReadAll(
	ctx context.Context, conn *pgconn.PgConn, query string, args [][]byte, row func([][]byte), settings ...string,
) error {
	var batch pgconn.Batch
	begins := conn.TxStatus() == 'I'
	if begins {
		batch.ExecParams("BEGIN ISOLATION LEVEL READ COMMITTED READ ONLY", nil, nil, nil, nil)
	}
	for _, statement := range settings {
		batch.ExecParams(statement, nil, nil, nil, nil)
	}
	t.queueLock(&batch)
	batch.ExecParams(query, args, nil, nil, nil)
	if begins {
		batch.ExecParams("COMMIT", nil, nil, nil, nil)
	}

	results := conn.ExecBatch(ctx, &batch)
	for results.NextResult() {
		result := results.ResultReader()
		for result.NextRow() {
			row(result.Values())
		}
		_, _ = result.Close() // results has the error
	}
	err := results.Close()
	if begins && !conn.IsClosed() && conn.TxStatus() != 'I' {
		if failed := conn.Exec(ctx, "ROLLBACK").Close(); failed != nil {
			return failed
		}
	}
	return err
}
