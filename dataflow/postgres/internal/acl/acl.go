// Package acl keeps other roles out of the connector's own tables.
//
// These tables hold rows that row security may protect elsewhere. Default privileges may open each new table to other
// roles, such as the anonymous one of a REST gateway.
package acl

import (
	"context"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/dataflow/postgres/internal/client"
)

const grantee = `CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END`

// CloseNew returns the statement that revokes the default privileges on a table of the user, whose name is quoted.
func CloseNew(table string) string {
	body := fmt.Sprintf("DECLARE s text; BEGIN FOR s IN SELECT DISTINCT "+
		"concat('REVOKE ALL ON ', oid::regclass, ' FROM ', %s) FROM pg_catalog.pg_class, aclexplode(relacl) "+
		"WHERE oid = '%s'::regclass AND grantee <> relowner AND pg_has_role(relowner, 'USAGE') "+
		"LOOP EXECUTE s; END LOOP; END", grantee, strings.ReplaceAll(table, "'", "''"))
	quote := "$$"
	for strings.Contains(body, quote) {
		quote = "$x" + quote[1:]
	}
	return "DO " + quote + body + quote
}

// listOthers has the tables in $1 on which other roles have privileges, and these roles. A group does not count
// if the user's own access depends on it.
const listOthers = `
WITH grants AS (
	SELECT format('%s.%I', relnamespace::regnamespace, relname) AS name, grantee, relowner, me,
		pg_has_role(relowner, 'USAGE') OR bool_or(grantee = me) OVER (PARTITION BY oid) AS has_own
	FROM pg_catalog.pg_class, aclexplode(relacl), to_regrole(quote_ident(current_user)) me
	WHERE oid IN (SELECT to_regclass(t) FROM unnest($1::text[]) t)
)
SELECT coalesce(string_agg(DISTINCT name, ', '), ''), coalesce(string_agg(DISTINCT ` + grantee + `, ', '), ''),
	bool_or(grantee = 0 AND NOT has_own) IS TRUE, quote_ident(current_user)
FROM grants
WHERE grantee NOT IN (relowner, me) AND (grantee = 0 OR has_own OR NOT pg_has_role(nullif(grantee, 0), 'USAGE'))`

// Audit returns a warning with its remedy if other roles have privileges on some tables, or else "". The tables need
// not exist.
func Audit(ctx context.Context, conn *pgx.Conn, tables ...string) (warning string, err error) {
	var open, roles, user string
	var needsGrant bool
	err = client.Do(ctx, conn, func() error {
		return conn.QueryRow(ctx, listOthers, tables).Scan(&open, &roles, &needsGrant, &user)
	})
	if err != nil || roles == "" {
		return "", err
	}
	statement := fmt.Sprintf("REVOKE ALL ON %s FROM %s", open, roles)
	if needsGrant {
		statement = fmt.Sprintf("GRANT SELECT, INSERT, UPDATE, DELETE ON %s TO %s; %s", open, user, statement)
	}
	return "other roles have privileges on the tables that hold the flow's records and progress; unless they are " +
		"for other flows or for backups, let the owner run: " + statement, nil
}
