package keep

import (
	"context"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
)

const granteeSQL = `CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END`

// listRights has the [rights] of each view of job $1.
//
// A grant on a view is not enough to read it. Unless the view is materialized, the reader must be allowed to call its
// functions, and to read what these and views with security_invoker read. The owners of other views must be allowed to
// read theirs. Where the catalog does not tell which tables or columns a reader needs, all count.
//
// A new grant waits while the table may have the rows of an earlier definition, which its role never could read.
var listRights = `
SELECT v.name, t.oid::regclass::text, r.* FROM flyball_keep.views v JOIN pg_class t ON t.oid = target
LEFT JOIN pg_class s ON s.oid = source, LATERAL (
	WITH grants AS (
		SELECT rel, grantee, CASE grantee WHEN 0 THEN 'public' ELSE pg_get_userbyid(grantee) END AS role, attname,
			jsonb_build_object('Role', ` + granteeSQL + `,
				'Column', coalesce('(' || quote_ident(attname) || ')', '')) AS entry
		FROM (
			VALUES (s.oid, NULL::name, coalesce(s.relacl, acldefault('r', s.relowner))), (t.oid, NULL, t.relacl)
			UNION ALL SELECT attrelid, attname, attacl FROM pg_attribute
			WHERE attrelid IN (s.oid, t.oid) AND attnum > 0 AND NOT attisdropped
		) a (rel, attname, acl), aclexplode(acl)
		WHERE privilege_type = 'SELECT' AND grantee <> t.relowner
	), reads AS (
		SELECT refobjid AS rel, relowner AS owner, EXISTS (
			SELECT FROM pg_options_to_table(reloptions)
			WHERE CASE option_name WHEN 'security_invoker' THEN option_value::boolean END
		) AS by_reader
		FROM pg_class c JOIN pg_rewrite w ON ev_class = c.oid JOIN pg_depend ON objid = w.oid
		WHERE c.oid = ANY (relations::oid[]) AND relkind = 'v' AND refobjid = ANY (relations::oid[])
			AND refobjid <> c.oid AND classid = 'pg_rewrite'::regclass AND refclassid = 'pg_class'::regclass
		UNION SELECT unnest(relations), NULL, true FROM unnest(functions) f
		WHERE pg_get_functiondef(f) ~* '\m(from|table)\M'
	)
	SELECT ARRAY(
		SELECT DISTINCT entry FROM grants g
		WHERE rel = s.oid AND NOT is_closed
			AND (entry = ANY (granted) OR problem = '' AND (
				(SELECT mark > 0 AND NOT is_replaced FROM flyball_keep.tables WHERE name = v.name)
				OR pg_relation_size(t.oid) = 0
			))
			AND (attname IS NULL OR attname IN (SELECT attname FROM pg_attribute WHERE attrelid = t.oid))
			AND (s.relnamespace = t.relnamespace OR has_schema_privilege(role, s.relnamespace, 'USAGE'))
			AND (s.relkind = 'm' OR NOT EXISTS (
				SELECT FROM unnest(functions) f WHERE NOT has_function_privilege(role, f, 'EXECUTE')
				UNION ALL SELECT FROM reads WHERE NOT CASE WHEN by_reader THEN has_table_privilege(role, rel, 'SELECT')
					ELSE has_any_column_privilege(owner, rel, 'SELECT') END
			))
		ORDER BY 1
	), ARRAY(SELECT DISTINCT entry FROM grants WHERE rel = t.oid), granted,
	t.oid IS NOT DISTINCT FROM ` + oidOf("v.name") + ` AND NOT is_closed
) r
WHERE job = $1 AND (s.oid IS NOT NULL OR is_closed)`

// A grant lets a role read a table. Both fields are SQL.
type grant struct {
	Role   string
	Column string // in parentheses, or "" for all
}

// rights are the grants of a view and of its table.
type rights struct {
	View, Table string
	Want        []grant // the view's effective grants
	Have        []grant // the table's grants
	Before      []grant // Want at the time of the latest change
	// IsSwapped says that the table has the view's name, so the user's GRANT and REVOKE now apply to it.
	IsSwapped bool
}

// changes returns the statements that let the table follow the view. They undo no REVOKE of a user.
func (r rights) changes() (statements []string) {
	cleared := map[string]bool{} // a REVOKE on a table also takes the grants on its columns
	for _, g := range r.Have {
		if !slices.Contains(r.Want, g) && (!r.IsSwapped || slices.Contains(r.Before, g)) {
			statements = append(statements, "REVOKE SELECT"+g.Column+" ON "+r.Table+" FROM "+g.Role+" CASCADE")
			cleared[g.Role] = true
		}
	}
	for _, g := range r.Want {
		if !slices.Contains(r.Before, g) || cleared[g.Role] && slices.Contains(r.Have, g) {
			statements = append(statements, "GRANT SELECT"+g.Column+" ON "+r.Table+" TO "+g.Role)
		}
	}
	return statements
}

// copyRights lets the tables of a job follow the rights on their views. It runs in a transaction.
func (k *keeper) copyRights(ctx context.Context, job string) error {
	rows, _ := k.db.Query(ctx, listRights, job) // rows has the error
	all, err := pgx.CollectRows(rows, pgx.RowToStructByPos[rights])
	if err != nil {
		return err
	}
	for _, r := range all {
		if statements := strings.Join(r.changes(), "; "); statements != "" {
			if err := k.db.exec(ctx, statements); err != nil {
				return err
			}
			k.host.Say("following the rights on the view: %s", statements)
		}
		if !slices.Equal(r.Want, r.Before) {
			const note = "UPDATE flyball_keep.views SET granted = $2 WHERE name = $1"
			if err := k.db.exec(ctx, note, r.View, r.Want); err != nil {
				return err
			}
		}
	}
	return nil
}
