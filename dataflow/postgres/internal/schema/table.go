// Package schema describes tables, and matches the fields of structs with their columns.
package schema

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A Table is a table or a view as the catalog describes it. The server has quoted its names where SQL needs it, so
// they are the only names that statements may contain.
type Table struct {
	OID     uint32
	SQL     string // the name with its schema, quoted
	Schema  string // quoted
	Kind    byte   // pg_class.relkind: 'r' for a plain table, 'p' for a partitioned one, 'v' for a view
	Columns []Column
}

// A Column is a column of a table.
type Column struct {
	Name      string
	SQL       string // the name, quoted
	Number    int16  // pg_attribute.attnum
	Type      uint32 // the OID of the declared type
	Base      uint32 // Type, or the type below its domains
	Modifier  int32  // of Base, such as a length or a precision, or -1
	TypeSQL   string // the declared type with its modifier, quoted
	NotNull   bool
	Default   bool // it has a default, or is an identity or generated
	Generated bool // it is computed from other columns
	IsAlways  bool // it is an identity that no update may set
}

const describeTable = `
SELECT c.oid, format('%I.%I', n.nspname, c.relname), quote_ident(n.nspname), c.relkind
FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
WHERE c.oid = to_regclass($1)`

const describeColumns = `
WITH RECURSIVE types (attnum, oid, modifier, depth) AS (
	SELECT attnum, atttypid, atttypmod, 0 FROM pg_catalog.pg_attribute WHERE attrelid = $1
	UNION ALL
	SELECT attnum, t.typbasetype, greatest(modifier, t.typtypmod), depth + 1
	FROM types JOIN pg_catalog.pg_type t USING (oid) WHERE t.typtype = 'd'
)
SELECT DISTINCT ON (attnum) attname, quote_ident(attname), attnum, atttypid, types.oid, modifier,
	format_type(atttypid, atttypmod), attnotnull, atthasdef OR attidentity <> '' OR t.typdefault IS NOT NULL,
	attgenerated <> '', attidentity = 'a'
FROM pg_catalog.pg_attribute JOIN types USING (attnum) JOIN pg_catalog.pg_type t ON t.oid = atttypid
WHERE attrelid = $1 AND attnum > 0 AND NOT attisdropped
ORDER BY attnum, depth DESC`

// ErrNoTable is wrapped by the error for a table that does not exist.
var ErrNoTable = errors.New("does not exist")

// Describe returns the table with a name as SQL has it: orders, sales.orders or "Orders". If the name is wrong, or the
// user may not use the schema, the error is permanent.
func Describe(ctx context.Context, conn *pgx.Conn, name string) (*Table, error) {
	var t Table
	err := conn.QueryRow(ctx, describeTable, name).Scan(&t.OID, &t.SQL, &t.Schema, &t.Kind)
	if err != nil {
		return nil, explain(ctx, conn, name, err)
	}
	rows, _ := conn.Query(ctx, describeColumns, t.OID) // rows has the error
	t.Columns, err = pgx.CollectRows(rows, pgx.RowToStructByPos[Column])
	return &t, err
}

// explain adds the remedy to an error of looking up a name.
func explain(ctx context.Context, conn *pgx.Conn, name string, err error) error {
	refusal, ok := errors.AsType[*pgconn.PgError](err)
	switch {
	case errors.Is(err, pgx.ErrNoRows):
		return operator.Permanent(fmt.Errorf("table %s %w in the search path of user %s; create it, or name it as SQL "+
			`does: schema.table, with "quotes" around capital letters`, name, ErrNoTable, conn.Config().User))
	case !ok:
		return err
	case refusal.Code == "42501":
		if conn.PgConn().TxStatus() == 'E' {
			_, _ = conn.Exec(ctx, "ROLLBACK AND CHAIN") // the query reports a failure
		}
		var grant string
		const query = `SELECT format('GRANT USAGE ON SCHEMA %I TO %I', (parse_ident($1))[1], current_user)`
		if conn.QueryRow(ctx, query, name).Scan(&grant) == nil {
			return operator.Permanent(fmt.Errorf("table %s: %s; run: %s", name, refusal.Message, grant))
		}
	case refusal.Code[:2] == "42", refusal.Code[:2] == "22", refusal.Code == "0A000":
		return operator.Permanent(fmt.Errorf("%q is not the name of a table: %s", name, refusal.Message))
	}
	return err
}

// Match returns the column of each field. Its error is permanent.
func (t *Table) Match(fields []Field) ([]Column, error) {
	names := make([]string, len(t.Columns))
	for i, c := range t.Columns {
		names[i] = c.Name
	}
	indexes, err := Match(fields, names)
	if err != nil {
		return nil, operator.Permanent(fmt.Errorf("table %s: %w", t.SQL, err))
	}
	columns := make([]Column, len(fields))
	for i, c := range indexes {
		columns[i] = t.Columns[c]
	}
	return columns, nil
}

// missingGrants has a statement if the user lacks some of the privileges $2 on the columns $3 of the table $1.
const missingGrants = `
SELECT format('GRANT %s ON %s TO %I', string_agg(p, ', '), $4::text, current_user) FROM unnest($2::text[]) p
WHERE CASE p
	WHEN 'DELETE' THEN NOT has_table_privilege($1::oid, p)
	ELSE EXISTS (SELECT FROM unnest($3::int2[]) c WHERE NOT has_column_privilege($1::oid, c, p)) END
HAVING count(*) > 0`

// MissingGrants returns the statements that give the user privileges on columns of the table, unless it has them.
func (t *Table) MissingGrants(
	ctx context.Context, conn *pgx.Conn, columns []Column, privileges ...string,
) ([]string, error) {
	numbers := make([]int16, len(columns))
	for i, c := range columns {
		numbers[i] = c.Number
	}
	rows, _ := conn.Query(ctx, missingGrants, t.OID, privileges, numbers, t.SQL) // rows has the error
	return pgx.CollectRows(rows, pgx.RowTo[string])
}

// Lacking returns the permanent error for privileges that some statements would grant, or nil if there are none.
func Lacking(conn *pgx.Conn, table string, statements []string) error {
	if len(statements) == 0 {
		return nil
	}
	return operator.Permanent(fmt.Errorf("user %s lacks privileges for %s; if only the flow has this user, run: %s",
		conn.Config().User, table, strings.Join(statements, "; ")))
}

// LockCreation precedes statements that create something. Without it, one of two flows that start together would fail
// in spite of IF NOT EXISTS.
const LockCreation = "SELECT pg_advisory_xact_lock(hashtext('flyball_targets')); "

// Briefly joins statements for users that lock a table. They give up if it is busy, because all other statements on
// the table would wait behind them.
func Briefly(statements ...string) string {
	return "SET lock_timeout = '1s'; " + strings.Join(statements, "; ")
}
