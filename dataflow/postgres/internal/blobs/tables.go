package blobs

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/acl"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/catalog"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/client"
)

// Codes of errors.
const (
	invalidSchema         = "3F000"
	insufficientPrivilege = "42501"
	undefinedTable        = "42P01"
)

func isMissingTable(err error) bool { return catalog.SQLState(err) == undefinedTable }

// definitions creates the tables in the first schema of the search path.
//
// Names are bytes, so their order depends on no encoding or collation. Rows are short-lived beside much stored state,
// so vacuum does not wait for a share of the table. Nor does it truncate, whose lock would hold up commits.
var definitions = `
CREATE TABLE IF NOT EXISTS flyball_blobs (
	prefix text COLLATE "C", name bytea, part int, data bytea NOT NULL, PRIMARY KEY (prefix, name, part)
) WITH (autovacuum_vacuum_scale_factor = 0, autovacuum_vacuum_threshold = 1000, vacuum_truncate = false);
ALTER TABLE flyball_blobs ALTER data SET STORAGE EXTERNAL;
CREATE UNLOGGED TABLE IF NOT EXISTS flyball_leases (prefix text COLLATE "C" PRIMARY KEY, value text NOT NULL);
` + acl.CloseNew("flyball_blobs") + "; " + acl.CloseNew("flyball_leases")

// createTables runs the definitions in one transaction. Without the lock, one of two replicas that start together would
// fail in spite of IF NOT EXISTS.
func createTables(ctx context.Context, conn *pgx.Conn) error {
	err := client.Do(ctx, conn, func() error {
		_, err := conn.Exec(ctx, "SELECT pg_advisory_xact_lock(hashtext('flyball_blobs'));"+definitions)
		return err
	})
	if code := catalog.SQLState(err); code == insufficientPrivilege || code == invalidSchema {
		oneLine := strings.Join(strings.Fields(definitions), " ")
		return operator.Permanent(fmt.Errorf("create the tables for checkpoints: %w; let the owner of a schema in the "+
			"role's search_path run: %s; %s", err, oneLine, grantStatement(conn)))
	}
	return err
}

// grantStatement returns the statement that lets the role of a connection use the tables.
func grantStatement(conn *pgx.Conn) string {
	return "GRANT SELECT, INSERT, UPDATE, DELETE ON flyball_blobs, flyball_leases TO " +
		pgx.Identifier{conn.Config().User}.Sanitize()
}

// explainDenied adds the remedy to an error, which may be nil, if the role of a connection may not use the tables.
func explainDenied(conn *pgx.Conn, err error) error {
	if catalog.SQLState(err) != insufficientPrivilege || operator.IsPermanent(err) {
		return err
	}
	if e, _ := errors.AsType[*pgconn.PgError](err); e.Routine == "check_enable_rls" {
		return operator.Permanent(fmt.Errorf("%w; if only the flow has this user, run: ALTER ROLE %s BYPASSRLS",
			err, pgx.Identifier{conn.Config().User}.Sanitize()))
	}
	return operator.Permanent(fmt.Errorf("%w; let the owner of the tables run: %s", err, grantStatement(conn)))
}
