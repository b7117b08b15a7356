package schema

import (
	"context"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// missingGrants has a statement if the user lacks some of the privileges $2 on the columns $3 of the table $1, and one
// if policies hide rows from the user.
const missingGrants = `
SELECT format('GRANT %s ON %s TO %I', string_agg(p, ', '), $4::text, current_user) FROM unnest($2::text[]) p
WHERE CASE p
	WHEN 'DELETE' THEN NOT has_table_privilege($1::oid, p)
	ELSE EXISTS (SELECT FROM unnest($3::int2[]) c WHERE NOT has_column_privilege($1::oid, c, p)) END
HAVING count(*) > 0
UNION ALL
SELECT format('ALTER ROLE %I BYPASSRLS', current_user) WHERE row_security_active($1::oid)`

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
	return operator.Permanent(fmt.Errorf("user %s lacks privileges for %s; run: %s",
		conn.Config().User, table, strings.Join(statements, "; ")))
}
