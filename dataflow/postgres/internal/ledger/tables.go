package ledger

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"
)

// tables has the definition of each table and the privileges that a sink needs on it.
var tables = []struct{ name, columns, privileges string }{
	{"flyball_ledger", "state text, step text, flow text NOT NULL, checkpoint bigint NOT NULL DEFAULT 0, " +
		"committed timestamptz, PRIMARY KEY (state, step)", "SELECT, INSERT, UPDATE"},
	{"flyball_spill", `id text COLLATE "C" PRIMARY KEY, data bytea NOT NULL`, "SELECT, INSERT, DELETE"},
}

const inspect = `
SELECT to_regclass($1) IS NOT NULL, has_schema_privilege($2::text::regnamespace, 'CREATE'), quote_ident(current_user),
	(SELECT coalesce(bool_and(has_table_privilege(to_regclass($1), p)), false)
	FROM unnest(string_to_array($3, ', ')) p)`

// Create creates the tables in a schema, which the server has quoted, unless they exist. It returns the statements
// that another user must run first, if any.
func Create(ctx context.Context, conn *pgx.Conn, schema string) (missing []string, err error) {
	for _, t := range tables {
		var exists, mayCreate, mayUse bool
		var user string
		name := schema + "." + t.name
		err := conn.QueryRow(ctx, inspect, name, schema, t.privileges).Scan(&exists, &mayCreate, &user, &mayUse)
		if err != nil {
			return nil, err
		}
		create := fmt.Sprintf("CREATE TABLE IF NOT EXISTS %s (%s)", name, t.columns)
		grant := fmt.Sprintf("GRANT %s ON %s TO %s", t.privileges, name, user)
		switch {
		case !exists && mayCreate:
			// Without the lock, one of two hosts that start together would fail in spite of IF NOT EXISTS.
			const lock = "SELECT pg_advisory_xact_lock(hashtext('flyball_ledger')); "
			if _, err := conn.Exec(ctx, lock+create); err != nil {
				return nil, err
			}
		case !exists:
			missing = append(missing, create, grant)
		case !mayUse:
			missing = append(missing, grant)
		}
	}
	return missing, nil
}
