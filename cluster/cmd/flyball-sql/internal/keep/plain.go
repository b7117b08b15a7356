package keep

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// plainHead begins the output of -plain. Its procedure puts a view in the place of whatever has a name.
const plainHead = `-- Plain views in place of the tables of flyball-sql keep, for a test database.
BEGIN;
DO $$BEGIN
    IF EXISTS (SELECT FROM pg_replication_slots WHERE database = current_database() AND slot_name ~ '^flyball_') THEN
        RAISE 'a job of Flyball follows this database; these statements are for a test database';
    END IF;
END$$;
DROP SCHEMA IF EXISTS flyball_keep CASCADE;
CREATE SCHEMA flyball_keep;
GRANT USAGE ON SCHEMA flyball_keep TO PUBLIC;

CREATE PROCEDURE pg_temp.stand_in(name text, source text, query text) LANGUAGE plpgsql AS $$
DECLARE
    old pg_class := (SELECT c FROM pg_class c WHERE oid = to_regclass(name));
    later text[] := ARRAY(
        SELECT DISTINCT format('CREATE OR REPLACE VIEW %s AS %s', ev_class::regclass, pg_get_viewdef(ev_class))
        FROM pg_depend JOIN pg_rewrite r ON classid = 'pg_rewrite'::regclass AND r.oid = objid
        WHERE refobjid = old.oid AND ev_class <> old.oid
    ) || ARRAY(
        SELECT DISTINCT format('GRANT SELECT ON %s TO %s', name, coalesce(nullif(grantee, 0)::regrole::text, 'PUBLIC'))
        FROM pg_class, aclexplode(coalesce(relacl, acldefault('r', relowner)))
        WHERE oid IN (old.oid, to_regclass(source)) AND privilege_type = 'SELECT'
    );
    statement text;
BEGIN
    IF old.relkind IN ('r', 'm') THEN -- of a dump, or a view whose name the table has taken
        EXECUTE format('ALTER TABLE %s RENAME TO flyball_replaced', name);
        later := later || format('DROP %s %s', CASE old.relkind WHEN 'r' THEN 'TABLE' ELSE 'MATERIALIZED VIEW' END,
            old.oid::regclass);
    END IF;
    FOREACH statement IN ARRAY format('CREATE OR REPLACE VIEW %s AS %s', name, query) || later LOOP
        EXECUTE statement;
    END LOOP;
END$$;
`

const plainWait = `CREATE OR REPLACE PROCEDURE %s.flyball_wait(timeout interval DEFAULT '10 s', job text DEFAULT NULL,
    live_table regclass DEFAULT NULL) LANGUAGE plpgsql AS 'BEGIN END';
`

const plainTail = `CREATE VIEW flyball_keep.status AS
SELECT live_table::regclass::text, job, 'live' AS state, clock_timestamp() AS as_of, interval '0' AS age,
    NULL AS problem, NULL AS warning
FROM (VALUES %s) t (live_table, job);
GRANT SELECT ON flyball_keep.status TO PUBLIC;
DROP PROCEDURE pg_temp.stand_in;
COMMIT;
`

// printPlain prints SQL that gives a test database the names of some kept tables, or of all, without a job. A named
// view need not be kept. Nested views are expanded, so that a materialized one needs no refresh.
func (k *keeper) printPlain(ctx context.Context, names []string) error {
	jobs, err := k.db.jobs(ctx)
	if err != nil {
		return err
	}
	var calls, rows []string
	schemas := []string{ownSchema, "public"}
	add := func(jobName string, v *view) {
		table := literal(identifier(v.Target.Schema, v.Target.Name))
		calls = append(calls, fmt.Sprintf("CALL pg_temp.stand_in(%s, %s, %s);\n", table, literal(v.Name), literal(v.Query)))
		rows, schemas = append(rows, "("+table+", "+literal(jobName)+")"), append(schemas, v.Target.Schema)
	}
	for _, j := range jobs {
		for _, v := range j.views {
			if len(names) == 0 && (k.jobName == "" || k.jobName == j.Name) && v.Target.OID != 0 {
				add(j.Name, v)
			}
		}
	}
	for _, name := range names {
		j, v, err := k.db.lookUp(ctx, jobs, name)
		if err == nil && (j == nil || v.Target.OID == 0) {
			j, err = k.newJob(), k.describePlain(ctx, v)
		}
		if err != nil {
			return err
		}
		add(j.Name, v)
	}
	if calls == nil {
		return errors.New("no view is kept; name the views after the URL")
	}

	text := plainHead + "\n" + strings.Join(calls, "") + "\n"
	slices.Sort(schemas)
	for _, schema := range slices.Compact(schemas) {
		text += fmt.Sprintf(plainWait, identifier(schema))
	}
	_, err = fmt.Fprintf(k.host.Stdout(), "%s"+plainTail, text, strings.Join(rows, ", "))
	return err
}

// describePlain sets the query and the name of the table of a view that is not kept.
func (k *keeper) describePlain(ctx context.Context, v *view) error {
	if v.Source.OID == 0 {
		return fmt.Errorf("%s: %w", v.Name, errDropped)
	}
	v.Target = relation{Schema: v.Source.Schema, Name: withSuffix(v.Source.Name, k.Suffix)}
	return k.db.patiently(ctx, func() error {
		c, err := k.db.declareTrial(ctx, k.newJob(), v)
		if err != nil {
			return fmt.Errorf("cannot keep %s: %w", v.Name, err)
		}
		return k.db.describe(ctx, c, v)
	})
}
