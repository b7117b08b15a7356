package keep

import (
	"context"
	_ "embed" // the schema
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
)

var (
	//go:embed schema.sql
	schemaSQL string
	//go:embed details.sql
	detailsSQL string
	//go:embed status.sql
	statusSQL string
)

// ownSchema has all objects of the command except the kept tables.
const ownSchema = "flyball_keep"

// signature is the comment of the schema, and of the procedures outside it.
const signature = "flyball-sql keep, format 1"

// An installation says which objects of the schema a database has.
type installation int

const (
	notInstalled installation = iota
	lacksDetails              // as release 0.6.0 has made it
	installed
)

// inspect returns the state of the schema. That must belong to the user.
func (d *database) inspect(ctx context.Context) (installation, error) {
	const query = `SELECT coalesce(obj_description(oid, 'pg_namespace'), ''), nspowner::regrole::text,
		pg_get_userbyid(nspowner) = current_user OR $1 AND pg_has_role(nspowner, 'USAGE'),
		EXISTS (SELECT FROM pg_class WHERE relnamespace = n.oid AND relname = 'job_details')
		FROM pg_namespace n WHERE nspname = 'flyball_keep'`
	var comment, owner string
	var isOwn, hasDetails bool
	switch err := d.QueryRow(ctx, query, d.onlyReads).Scan(&comment, &owner, &isOwn, &hasDetails); {
	case errors.Is(err, pgx.ErrNoRows):
		return notInstalled, nil
	case err != nil:
		return notInstalled, err
	case comment != signature:
		return notInstalled, fmt.Errorf("the schema flyball_keep lacks the comment %q; use the release that has made "+
			"it, or rename the schema if it is yours", signature)
	case !isOwn:
		return notInstalled, fmt.Errorf("user %s keeps the views of this database; connect as that user. If a "+
			"restore has made it the owner, run keep -remove as that user, and then name the views again", owner)
	case !hasDetails:
		return lacksDetails, nil
	}
	return installed, nil
}

const openSchema = `
GRANT USAGE ON SCHEMA flyball_keep TO PUBLIC;
GRANT SELECT ON flyball_keep.status, flyball_keep.positions, flyball_keep.tables TO PUBLIC;
GRANT EXECUTE ON ALL ROUTINES IN SCHEMA flyball_keep TO PUBLIC`

// closeSchema has the statements that revoke the default privileges on the objects which this transaction has made.
const closeSchema = `
SELECT DISTINCT format('REVOKE ALL ON %s FROM %s', object, ` + granteeSQL + `)
FROM (
	SELECT oid::regclass::text, relacl, relowner, xmin FROM pg_class WHERE relnamespace = to_regnamespace('flyball_keep')
	UNION ALL SELECT 'SCHEMA flyball_keep', nspacl, nspowner, xmin FROM pg_namespace WHERE nspname = 'flyball_keep'
) o (object, acl, owner, made), aclexplode(acl)
WHERE grantee <> owner AND made = pg_current_xact_id()::xid AND object <> ALL ($1)`

// install creates the objects of the schema that are missing.
func (d *database) install(ctx context.Context) error {
	state, err := d.inspect(ctx)
	if err != nil || state == installed {
		return err
	}
	// It locks none of the user's objects, and a caller of flyball_wait may hold the status until its timeout.
	statements := "SET LOCAL lock_timeout = '1 min';" + detailsSQL + statusSQL
	altered := []string{"flyball_keep.marks", "flyball_keep.progress", "flyball_keep.status", "flyball_keep.jobs",
		"flyball_keep.views"}
	if state == notInstalled {
		statements = schemaSQL + statements + "COMMENT ON SCHEMA flyball_keep IS " + literal(signature)
		altered = []string{}
	}
	return d.atomically(ctx, func() error {
		if err := d.exec(ctx, statements); err != nil {
			return fmt.Errorf("create the schema flyball_keep: %w", err)
		}
		if err := d.execEach(ctx, closeSchema, altered); err != nil {
			return err
		}
		return d.exec(ctx, openSchema)
	})
}

// addProcedures has the statements that let callers find flyball_wait in public, and wherever they find a table.
const addProcedures = `
SELECT format($f$
	CREATE PROCEDURE %1$I.flyball_wait(timeout interval DEFAULT '10 s', job text DEFAULT NULL,
		live_table regclass DEFAULT NULL)
	LANGUAGE plpgsql AS 'BEGIN CALL flyball_keep.flyball_wait(timeout, job, live_table); END';
	COMMENT ON PROCEDURE %1$I.flyball_wait IS %2$L;
	GRANT EXECUTE ON PROCEDURE %1$I.flyball_wait TO PUBLIC$f$, nspname, $1::text)
FROM pg_namespace n
WHERE (nspname = 'public' OR oid IN (SELECT relnamespace FROM flyball_keep.views JOIN pg_class c ON c.oid = target))
	AND has_schema_privilege(oid, 'CREATE') AND has_schema_privilege(oid, 'USAGE')
	AND NOT EXISTS (SELECT FROM pg_proc WHERE pronamespace = n.oid AND proname = 'flyball_wait')`

// publishMarks has the statement that adds the marks to publication $1, if that lacks them and belongs to the user.
const publishMarks = `
SELECT format('ALTER PUBLICATION %I ADD TABLE flyball_keep.marks', pubname) FROM pg_publication p
WHERE pubname = $1 AND pg_get_userbyid(pubowner) = current_user AND NOT puballtables
	AND NOT EXISTS (SELECT FROM pg_publication_rel WHERE prpubid = p.oid AND prrelid = 'flyball_keep.marks'::regclass)`

// dropOutside has the statements that drop the procedures in other schemas, and the ledgers that no other flow uses.
const dropOutside = `
SELECT 'DROP PROCEDURE ' || oid::regprocedure FROM pg_proc
WHERE proname = 'flyball_wait' AND obj_description(oid, 'pg_proc') = $1 AND pg_get_userbyid(proowner) = current_user
UNION ALL SELECT format('DO %L', format('BEGIN LOCK %1$I.flyball_ledger; IF NOT EXISTS (TABLE %1$I.flyball_ledger) '
	'THEN DROP TABLE %1$I.flyball_ledger, %1$I.flyball_spill; END IF; END', schema))
FROM flyball_keep.ledgers JOIN pg_class ON oid = to_regclass(quote_ident(schema) || '.flyball_ledger')
WHERE pg_get_userbyid(relowner) = current_user`

const dropSchema = `
DROP ROUTINE flyball_keep.flyball_wait, flyball_keep.mark;
DROP VIEW IF EXISTS flyball_keep.status, flyball_keep.positions, flyball_keep.tables;
DROP TABLE IF EXISTS flyball_keep.jobs, flyball_keep.views, flyball_keep.ledgers, flyball_keep.marks,
	flyball_keep.progress, flyball_keep.clocks, flyball_keep.job_details, flyball_keep.view_details, flyball_keep.holds,
	flyball_keep.flyball_blobs, flyball_keep.flyball_leases, flyball_keep.flyball_ledger, flyball_keep.flyball_spill;
DROP FUNCTION IF EXISTS flyball_keep.note_holds, flyball_keep.stamps;
DROP SCHEMA flyball_keep`

// uninstall drops the schema if it has no job. It runs in a transaction.
func (d *database) uninstall(ctx context.Context) error {
	if state, err := d.inspect(ctx); state == notInstalled {
		return err
	}
	if jobs, err := d.jobs(ctx); err != nil || len(jobs) > 0 {
		return err
	}
	if err := d.execEach(ctx, dropOutside, signature); err != nil {
		return err
	}
	return d.exec(ctx, dropSchema)
}
