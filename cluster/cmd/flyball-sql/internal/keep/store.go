package keep

import (
	"context"
	_ "embed" // schema.sql
	"errors"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"
)

// A job is a row of flyball_keep.jobs.
type job struct {
	Name                           string
	ID                             int32
	Directory, Publication, Script string
	Version                        int64 // 0 until the job is stored
	Stamp                          string

	views []*view
}

// active returns the views whose tables the script writes.
func (j *job) active() []*view {
	return slices.DeleteFunc(slices.Clone(j.views), func(v *view) bool { return v.IsSuspended })
}

// A view is a row of flyball_keep.views, with the present names of its relations.
type view struct {
	Name           string
	Source, Target relation
	Query          string
	Relations      []uint32
	Functions      []uint32
	Problem        string
	IsClosed       bool
	IsSuspended    bool

	// The other fields are set for a revision.
	input     relation // that the script reads: Source, or a temporary view of Query
	additions []string // definitions of the columns that Target lacks
	warnings  []string
}

func (v *view) isNew() bool { return v.Query == "" }

// A relation is a table or a view. Its OID is 0 if it does not exist.
type relation struct {
	OID          uint32
	Schema, Name string
	Kind         string // as in pg_class
	SQL          string // with its schema, and with quotes only where needed
}

// relationJSON is a query for a [relation] c, without its condition.
const relationJSON = `
SELECT json_build_object('OID', c.oid::bigint, 'Schema', nspname, 'Name', relname, 'Kind', relkind,
	'SQL', format('%I.%I', nspname, relname))
FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace `

// find returns the relation with a name as in SQL, or none.
func (d *database) find(ctx context.Context, name string) (r relation, err error) {
	err = d.QueryRow(ctx, "SELECT coalesce(("+relationJSON+"WHERE c.oid = to_regclass($1)), '{}')", name).Scan(&r)
	if err != nil {
		err = fmt.Errorf("find %s: %w", name, err)
	}
	return r, err
}

//go:embed schema.sql
var schema string

// signature is the comment of the schema, and of the procedures outside it.
const signature = "flyball-sql keep, format 1"

// isInstalled reports whether the database has the schema. That must belong to the user.
func (d *database) isInstalled(ctx context.Context) (bool, error) {
	const query = `SELECT coalesce(obj_description(oid, 'pg_namespace'), ''), nspowner::regrole::text,
		pg_get_userbyid(nspowner) = current_user FROM pg_namespace WHERE nspname = 'flyball_keep'`
	var comment, owner string
	var isOwn bool
	switch err := d.QueryRow(ctx, query).Scan(&comment, &owner, &isOwn); {
	case errors.Is(err, pgx.ErrNoRows):
		return false, nil
	case err != nil:
		return false, err
	case comment != signature:
		return false, fmt.Errorf("the schema flyball_keep lacks the comment %q; use the release that has made it, "+
			"or rename the schema if it is yours", signature)
	case !isOwn:
		return false, fmt.Errorf("user %s keeps the views of this database; connect as that user", owner)
	}
	return true, nil
}

const openSchema = `
GRANT USAGE ON SCHEMA flyball_keep TO PUBLIC;
GRANT SELECT ON flyball_keep.status, flyball_keep.positions TO PUBLIC;
GRANT EXECUTE ON ALL ROUTINES IN SCHEMA flyball_keep TO PUBLIC`

// closeSchema has the statements that revoke default privileges.
const closeSchema = `
SELECT DISTINCT format('REVOKE ALL ON %s FROM %s', object, ` + granteeSQL + `)
FROM (
	SELECT oid::regclass::text, relacl, relowner FROM pg_class WHERE relnamespace = to_regnamespace('flyball_keep')
	UNION ALL SELECT 'SCHEMA flyball_keep', nspacl, nspowner FROM pg_namespace WHERE nspname = 'flyball_keep'
) o (object, acl, owner), aclexplode(acl) WHERE grantee <> owner`

// install creates the schema unless it exists.
func (d *database) install(ctx context.Context) error {
	if ok, err := d.isInstalled(ctx); ok || err != nil {
		return err
	}
	return d.atomically(ctx, func() error {
		if err := d.exec(ctx, schema+"COMMENT ON SCHEMA flyball_keep IS "+literal(signature)); err != nil {
			return fmt.Errorf("create the schema flyball_keep: %w", err)
		}
		if err := d.execEach(ctx, closeSchema); err != nil {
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

// listViews takes a view that was dropped and created again for the same.
const listViews = `
SELECT name,
	coalesce((` + relationJSON + `
		WHERE c.oid IN (source, to_regclass(source_name), to_regclass(name)) AND relkind IN ('v', 'm')
		ORDER BY c.oid = source DESC, c.oid = to_regclass(source_name) DESC LIMIT 1
	), json_build_object('SQL', source_name)),
	coalesce((` + relationJSON + `WHERE c.oid = target), '{}'),
	query, relations::oid[], functions, problem, is_closed, is_suspended
FROM flyball_keep.views WHERE job = $1 ORDER BY name COLLATE "C"`

// jobs returns all jobs with their views.
func (d *database) jobs(ctx context.Context) ([]*job, error) {
	if ok, err := d.isInstalled(ctx); !ok {
		return nil, err
	}
	const query = "SELECT name, id, directory, publication, script, version, stamp FROM flyball_keep.jobs ORDER BY 1"
	rows, _ := d.Query(ctx, query) // rows has the error
	jobs, err := pgx.CollectRows(rows, pgx.RowToAddrOfStructByPos[job])
	for _, j := range jobs {
		rows, _ = d.Query(ctx, listViews, j.Name)
		if j.views, err = pgx.CollectRows(rows, pgx.RowToAddrOfStructByPos[view]); err != nil {
			break
		}
	}
	return jobs, err
}

// stampSQL changes with the entries of the catalog that the script of job $1 is written from.
const stampSQL = `
SELECT md5(concat(string_agg(concat_ws(';', to_regclass(source_name)::oid, to_regclass(name)::oid,
	ARRAY(SELECT (oid, relnamespace::regnamespace, relname, relrowsecurity, relreplident) FROM pg_class
		WHERE oid = ANY (reached) ORDER BY oid),
	ARRAY(SELECT (attname, atttypid, atttypmod, attcollation) FROM pg_attribute
		WHERE attrelid = ANY (reached) AND attnum > 0 ORDER BY attrelid, attnum),
	ARRAY(SELECT indexrelid FROM pg_index
		WHERE indrelid = ANY (reached) AND (indisprimary OR indisreplident) ORDER BY indexrelid),
	ARRAY(SELECT xmin FROM pg_rewrite WHERE ev_class = ANY (reached) ORDER BY oid),
	ARRAY(SELECT xmin FROM pg_proc WHERE oid = ANY (functions) ORDER BY oid)
), ';' ORDER BY name), (SELECT sum(xmin::text::bigint) FROM pg_enum)))
FROM flyball_keep.views, LATERAL (SELECT (relations || source || target)::oid[]) r (reached) WHERE job = $1`

const saveJob = `
INSERT INTO flyball_keep.jobs VALUES ($1, $2, $3, $4, $5, $6, $7)
ON CONFLICT (name) DO UPDATE SET script = $5, version = $6, stamp = $7`

const saveView = `
INSERT INTO flyball_keep.views AS v VALUES ($1, $2, nullif($3::oid, 0), $4, $5::oid, $6, $7::oid[],
	coalesce($8::oid[], '{}'), $9, $10, $11)
ON CONFLICT (name) DO UPDATE SET source = excluded.source, source_name = $4, target = $5, query = $6, relations = $7,
	functions = excluded.functions, problem = $9, is_closed = $10, is_suspended = $11,
	granted = CASE WHEN v.target = $5 THEN v.granted ELSE '{}' END`

func (d *database) save(ctx context.Context, j *job) error {
	var b pgx.Batch
	b.Queue(saveJob, j.Name, j.ID, j.Directory, j.Publication, j.Script, j.Version, j.Stamp)
	for _, v := range j.views {
		b.Queue(saveView, v.Name, j.Name, v.Source.OID, v.Source.SQL, v.Target.OID, v.Query, v.Relations, v.Functions,
			v.Problem, v.IsClosed, v.IsSuspended)
	}
	return d.SendBatch(ctx, &b).Close()
}

// meanings has the names with a schema that the name $1 may stand for.
const meanings = `
SELECT format('%I.%I', s, p[cardinality(p)])
FROM parse_ident($1) p, unnest(CASE cardinality(p) WHEN 1 THEN current_schemas(false)::text[] ELSE p[1:1] END) s`

// lookUp returns the view that a user has named directly, by its table or by a former name. The job is nil if none
// keeps it.
func (d *database) lookUp(ctx context.Context, jobs []*job, name string) (*job, *view, error) {
	r, err := d.find(ctx, name)
	names := []string{r.SQL}
	if err == nil && r.OID == 0 {
		names, err = d.texts(ctx, meanings, name)
	}
	if err != nil {
		return nil, nil, err
	}
	for _, j := range jobs {
		for _, v := range j.views {
			isNamed := func(n string) bool { return n == v.Name || n == v.Source.SQL || n == v.Target.SQL }
			if slices.ContainsFunc(names, isNamed) {
				return j, v, nil
			}
		}
	}
	if r.Kind != "v" && r.Kind != "m" {
		return nil, nil, fmt.Errorf("the database has no view %s; write its name as in SQL, such as "+
			`'sales."Daily"'; keep -check URL lists all views`, name)
	}
	return nil, &view{Name: r.SQL, Source: r}, nil
}

// choose returns the kept views with some names, or without a name all that -job allows.
func (k *keeper) choose(ctx context.Context, jobs []*job, names []string) (map[*job][]*view, error) {
	chosen := map[*job][]*view{}
	for _, j := range jobs {
		if len(names) == 0 && (k.jobName == "" || k.jobName == j.Name) {
			chosen[j] = j.views
		}
	}
	for _, name := range names {
		switch j, v, err := k.db.lookUp(ctx, jobs, name); {
		case err != nil:
			return nil, err
		case j == nil:
			return nil, fmt.Errorf("view %s is not kept; flyball_keep.status lists the tables", v.Name)
		case !slices.Contains(chosen[j], v):
			chosen[j] = append(chosen[j], v)
		}
	}
	return chosen, nil
}
