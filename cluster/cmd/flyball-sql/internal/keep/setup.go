package keep

import (
	"context"
	"fmt"
	"strings"
)

// Names that the script of -check gives to a new user and a new publication.
const ownUser, ownPublication = "flyball", "flyball"

// describeUser has the user of the database's jobs, or else the present one. It says whether that is a superuser or has
// the rights of an owner of one of the relations $1.
const describeUser = `
SELECT rolname::text,
	rolsuper OR EXISTS (SELECT FROM pg_class WHERE oid = ANY ($1) AND pg_has_role(r.oid, relowner, 'USAGE'))
FROM pg_roles r WHERE rolname = coalesce(
	(SELECT pg_get_userbyid(nspowner) FROM pg_namespace WHERE nspname = 'flyball_keep'), current_user)`

// listSetup has the statements that role $4, which need not exist, lacks to keep the views $3. These reach the relations
// $1 and the functions $2. Their tables go into publication $5, unless that is empty.
const listSetup = `
WITH k AS (
	SELECT quote_ident($4) AS keeper, oid AS me, rolsuper, rolreplication, rolbypassrls
	FROM (SELECT) one LEFT JOIN pg_roles ON rolname = $4
),
reached AS (SELECT c.oid, relkind, relnamespace, relowner, relrowsecurity FROM pg_class c WHERE c.oid = ANY ($1)),
publication AS (SELECT oid, puballtables FROM pg_publication WHERE pubname = $5),
unpublished AS (
	SELECT string_agg(oid::regclass::text, ', ' ORDER BY oid::regclass::text) AS tables FROM reached c
	WHERE relkind IN ('r', 'p') AND NOT EXISTS (SELECT FROM publication p WHERE puballtables
		OR EXISTS (SELECT FROM pg_publication_rel WHERE prpubid = p.oid AND prrelid = c.oid))
)
SELECT statement FROM k, LATERAL (
	SELECT 1, 'ALTER SYSTEM SET wal_level = logical; -- then restart the server'
	WHERE current_setting('wal_level') <> 'logical'
	UNION SELECT 1, 'ALTER SYSTEM SET max_wal_senders = 10; -- then restart the server'
	WHERE current_setting('max_wal_senders') = '0'
	UNION SELECT 2, format('CREATE ROLE %s LOGIN; -- set its password in psql with \password %1$s', keeper)
	WHERE me IS NULL
	UNION SELECT 3, format(CASE WHEN rds IS NULL THEN 'ALTER ROLE %s REPLICATION;' ELSE 'GRANT rds_replication TO %s;' END,
		keeper)
	FROM to_regrole('rds_replication') rds WHERE (rolsuper OR rolreplication OR pg_has_role(me, rds, 'MEMBER')) IS NOT TRUE
	UNION SELECT 4, format('ALTER ROLE %s BYPASSRLS;', keeper) FROM reached
	WHERE relrowsecurity AND (rolsuper OR rolbypassrls) IS NOT TRUE
	UNION SELECT 4, format('ALTER ROLE %s SET %s TO %L;', keeper, split_part(s, '=', 1), substring(s FROM '=(.*)'))
	FROM pg_db_role_setting, unnest(setconfig) s
	WHERE me IS NULL AND setrole = quote_ident(current_user)::regrole AND s ~* '^(timezone|datestyle|intervalstyle)='
		AND setdatabase IN (0, (SELECT oid FROM pg_database WHERE datname = current_database()))
	UNION SELECT 5, format('GRANT CONNECT, CREATE, TEMPORARY ON DATABASE %I TO %s;', current_database(), keeper)
	FROM unnest('{CONNECT,CREATE,TEMPORARY}'::text[]) p WHERE has_database_privilege(me, current_database(), p) IS NOT TRUE
	UNION SELECT 6, format('GRANT %s ON SCHEMA %s TO %s;', string_agg(DISTINCT p, ', '), schema::regnamespace, keeper)
	FROM (
		SELECT relnamespace, 'USAGE' FROM reached
		UNION SELECT pronamespace, 'USAGE' FROM pg_proc WHERE oid = ANY ($2)
		UNION SELECT relnamespace, 'CREATE' FROM reached WHERE oid = ANY ($3)
		UNION SELECT oid, unnest('{USAGE,CREATE}'::text[]) FROM pg_namespace WHERE nspname = 'public' -- for flyball_wait
			AND me IS NULL
	) needs (schema, p) WHERE has_schema_privilege(me, schema, p) IS NOT TRUE GROUP BY schema
	UNION SELECT 7, 'GRANT SELECT ON ' || string_agg(oid::regclass::text, ', ' ORDER BY oid::regclass::text) || ' TO ' ||
		keeper || ';'
	FROM reached WHERE has_table_privilege(me, oid, 'SELECT') IS NOT TRUE
	UNION SELECT 8, format('GRANT EXECUTE ON FUNCTION %s TO %s;', f::regprocedure, keeper) FROM unnest($2::oid[]) f
	WHERE NOT coalesce(has_function_privilege(me, f, 'EXECUTE'), has_function_privilege('public', f, 'EXECUTE'))
	UNION SELECT 9, format('ALTER DEFAULT PRIVILEGES FOR ROLE %s IN SCHEMA %s GRANT SELECT ON TABLES TO %s; -- for views '
		'and tables that migrations create again', relowner::regrole, relnamespace::regnamespace, keeper)
	FROM reached WHERE has_table_privilege(me, oid, 'SELECT') IS NOT TRUE
	UNION SELECT 10, CASE WHEN EXISTS (TABLE publication) THEN format('ALTER PUBLICATION %I ADD TABLE %s;', $5, tables)
		ELSE format(E'CREATE PUBLICATION %I%s WITH (publish_via_partition_root = true%s);\n'
			'ALTER PUBLICATION %1$I OWNER TO %4$s;', $5, ' FOR TABLE ' || tables, CASE
			WHEN current_setting('server_version_num')::int >= 180000 THEN ', publish_generated_columns = stored' END, keeper)
		END
	FROM unpublished WHERE $5 <> '' AND (tables IS NOT NULL OR NOT EXISTS (TABLE publication))
	UNION SELECT 11, ` + grantMembership + ` || ' -- for pg_dump, and for indexes on the kept tables' FROM pg_roles r
	WHERE oid IN (SELECT relowner FROM reached UNION SELECT datdba FROM pg_database WHERE datname = current_database())
		AND NOT r.rolsuper AND rolname !~ '^pg_' AND (pg_has_role(r.oid, me, 'USAGE') OR pg_has_role(me, r.oid, 'MEMBER')) IS NOT TRUE
) s (place, statement) WHERE statement IS NOT NULL ORDER BY place, statement`

// printSetup prints the script with which an administrator lets some views be kept, and the command that follows. An
// owner or a superuser gets one for a user of its own, if the database has no job yet. Without a script, the command is
// printed only if the present user and flags would not do.
func (k *keeper) printSetup(ctx context.Context, j *job, views []*view, isFirst, needsSetup bool) error {
	d := &k.db
	var relations, functions, sources []uint32
	var names []string
	for _, v := range views {
		relations, functions = append(relations, v.Relations...), append(functions, v.Functions...)
		sources, names = append(sources, v.Source.OID), append(names, shellWord(v.Source.SQL))
	}
	var user string
	var isOwner bool
	if err := d.QueryRow(ctx, describeUser, relations).Scan(&user, &isOwner); err != nil {
		return err
	}
	intro, publication := "to complete the set-up", j.Publication
	if isFirst && isOwner {
		intro, user = "to give keep a user of its own", ownUser
	}
	if j.isNew && publication == "" && (isFirst || !isOwner) {
		publication = ownPublication
	}
	var script []string
	err := d.atomically(ctx, func() (err error) {
		script, err = d.texts(ctx, listSetup, relations, functions, sources, user, publication)
		return err
	})
	if err != nil || len(script) == 0 && !needsSetup {
		return err
	}

	command := "flyball-sql keep"
	if publication != "" {
		command += " -publication " + shellWord(publication)
	}
	if k.jobName != "" {
		command += " -job " + k.jobName
	}
	if k.ByteOrder {
		command += " -byte-order"
	}
	before := ""
	if len(script) > 0 {
		before = fmt.Sprintf("%s, have an administrator run this in the database:\n\n%s\n\nthen ", intro,
			strings.Join(script, "\n"))
	}
	_, err = fmt.Fprintf(k.host.Stdout(), "\n%sstart it with the URL of user %s:\n\n%s URL %s\n\n", before, user, command,
		strings.Join(names, " "))
	return err
}

// shellWord quotes a text for a shell if it needs that.
func shellWord(text string) string {
	if !notPlain.MatchString(strings.ReplaceAll(text, ".", "")) {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}
