package keep

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5"
)

// A job is a row of flyball_keep.jobs.
type job struct {
	Name                           string
	ID                             int32
	Directory, Publication, Script string
	Version                        int64

	jobDetails
	views []*view
}

// jobDetails are a row of flyball_keep.job_details.
type jobDetails struct {
	Revision   int64
	Ledger     string
	hasDetails bool // for its version
	isNew      bool // it is not stored
}

func (j *job) view(name string) *view {
	if i := slices.IndexFunc(j.views, func(v *view) bool { return v.Name == name }); i >= 0 {
		return j.views[i]
	}
	return nil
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

	viewDetails

	// The other fields are set for a revision.
	plan        tablePlan
	isRedefined bool     // it has got another Digest
	asksOrder   bool     // see the flag -byte-order
	remarks     []string // on its cost, for -check
}

// viewDetails are a row of flyball_keep.view_details.
type viewDetails struct {
	Stamp, Digest          string
	Since                  int64
	FollowsQuery           bool
	Accepts                acceptance
	IsSecured, IsRefused   bool
	TableSchema, TableName string
	Columns                []string
	Successor              relation
	Warning                string
}

func (v *view) isNew() bool { return v.Query == "" }

// beginsAnew reports whether no earlier script vouches for the table that the next one writes.
func (v *view) beginsAnew() bool { return v.isRedefined || v.written().OID == 0 }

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

// oidOf returns an expression like to_regclass, for a name with its schema. It needs no privilege on that.
func oidOf(name string) string {
	return `(SELECT named.oid FROM parse_ident(` + name + `) p, pg_class named
		WHERE named.relname = p[2]::name AND named.relnamespace = to_regnamespace(quote_ident(p[1])))`
}

// listViews has the views of job $1. A migration may drop a view and create it again, or put another one in its place.
// So of the views with its OID, its latest name and its first name, it takes one that does not read the table and is
// named like that, or else the one with the latest name.
var listViews = `
SELECT name,
	coalesce((` + relationJSON + `
		WHERE c.oid IN (source, latest_named, first_named) AND relkind IN ('v', 'm')
		ORDER BY EXISTS (SELECT FROM pg_rewrite w JOIN pg_depend ON classid = 'pg_rewrite'::regclass AND objid = w.oid
				WHERE ev_class = c.oid AND refobjid = target),
			(SELECT length(c.relname) FROM pg_class WHERE oid = target AND starts_with(relname, c.relname || '_'))
				DESC NULLS LAST,
			c.oid = latest_named DESC NULLS LAST, c.oid = source DESC LIMIT 1
	), json_build_object('SQL', source_name)),
	coalesce((` + relationJSON + `WHERE c.oid = target), '{}'),
	query, relations::oid[], functions, problem, is_closed, is_suspended
FROM flyball_keep.views,
	LATERAL (SELECT ` + oidOf("source_name") + `, ` + oidOf("name") + `) o (latest_named, first_named)
WHERE job = $1 ORDER BY name COLLATE "C"`

// jobs returns all jobs with their views.
func (d *database) jobs(ctx context.Context) ([]*job, error) {
	state, err := d.inspect(ctx)
	if state == notInstalled {
		return nil, err
	}
	const query = "SELECT name, id, directory, publication, script, version FROM flyball_keep.jobs ORDER BY 1"
	rows, _ := d.Query(ctx, query) // rows has the error
	jobs, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (*job, error) {
		j := new(job)
		return j, row.Scan(&j.Name, &j.ID, &j.Directory, &j.Publication, &j.Script, &j.Version)
	})
	for _, j := range jobs {
		rows, _ = d.Query(ctx, listViews, j.Name)
		j.views, err = pgx.CollectRows(rows, scanView)
		if err == nil && state == installed {
			err = d.loadDetails(ctx, j)
		}
		if err != nil {
			break
		}
	}
	return jobs, err
}

// scanView returns a row of listViews, with the details of a view of release 0.6.0.
func scanView(row pgx.CollectableRow) (*view, error) {
	v := &view{viewDetails: viewDetails{Accepts: acceptsAll}}
	return v, row.Scan(&v.Name, &v.Source, &v.Target, &v.Query, &v.Relations, &v.Functions, &v.Problem, &v.IsClosed,
		&v.IsSuspended)
}

const listDetails = `
SELECT d.name, stamp, digest, since, follows_query, accepts, is_secured, is_refused, table_schema, table_name, columns,
	coalesce((` + relationJSON + `WHERE c.oid = successor), '{}'), warning
FROM flyball_keep.view_details d JOIN flyball_keep.views USING (name) WHERE job = $1`

// loadDetails adds the details to a job and its views. If these are void, each view counts as changed.
func (d *database) loadDetails(ctx context.Context, j *job) error {
	const query = "SELECT version = $2, revision, ledger FROM flyball_keep.job_details WHERE job = $1"
	err := d.QueryRow(ctx, query, j.Name, j.Version).Scan(&j.hasDetails, &j.Revision, &j.Ledger)
	if errors.Is(err, pgx.ErrNoRows) {
		return nil
	} else if err != nil {
		return err
	}
	var name string
	var x viewDetails
	rows, _ := d.Query(ctx, listDetails, j.Name) // rows has the error
	_, err = pgx.ForEachRow(rows, []any{
		&name, &x.Stamp, &x.Digest, &x.Since, &x.FollowsQuery, &x.Accepts, &x.IsSecured, &x.IsRefused, &x.TableSchema,
		&x.TableName, &x.Columns, &x.Successor, &x.Warning,
	}, func() error {
		if !j.hasDetails {
			x.Stamp, x.Digest, x.Columns = "", "", nil
		}
		if v := j.view(name); v != nil {
			v.viewDetails = x
		}
		x = viewDetails{}
		return nil
	})
	return err
}

const (
	saveJob = `
INSERT INTO flyball_keep.jobs VALUES ($1, $2, $3, $4, $5, $6, '')
ON CONFLICT (name) DO UPDATE SET script = $5, version = $6 WHERE jobs.version <> $6`
	saveJobDetails = `
INSERT INTO flyball_keep.job_details VALUES ($1, $2, $3, $4) ON CONFLICT (job) DO UPDATE SET version = $2, revision = $3`
	saveView = `
INSERT INTO flyball_keep.views AS v VALUES ($1, $2, nullif($3::oid, 0), $4, $5::oid, $6, $7::oid[],
	coalesce($8::oid[], '{}'), $9, $10, $11)
ON CONFLICT (name) DO UPDATE SET source = excluded.source, source_name = $4, target = $5, query = $6, relations = $7,
	functions = excluded.functions, problem = $9, is_closed = $10, is_suspended = $11,
	granted = CASE WHEN v.target = $5 THEN v.granted ELSE '{}' END`
	saveViewDetails = `
INSERT INTO flyball_keep.view_details VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, nullif($13::oid, 0), $14)
ON CONFLICT (name) DO UPDATE SET stamp = $3, digest = $4, since = $5, follows_query = $6, accepts = $7, is_secured = $8,
	is_refused = $9, table_schema = $10, table_name = $11, columns = $12, successor = excluded.successor, warning = $14`
)

func (d *database) save(ctx context.Context, j *job) error {
	var b pgx.Batch
	j.Revision, j.hasDetails, j.isNew = j.Revision+1, true, false
	b.Queue(saveJob, j.Name, j.ID, j.Directory, j.Publication, j.Script, j.Version)
	b.Queue(saveJobDetails, j.Name, j.Version, j.Revision, j.Ledger)
	for _, v := range j.views {
		if v.Target.OID != 0 {
			v.TableSchema, v.TableName = v.Target.Schema, v.Target.Name
		}
		b.Queue(saveView, v.Name, j.Name, v.Source.OID, v.Source.SQL, v.Target.OID, v.Query, v.Relations, v.Functions,
			v.Problem, v.IsClosed, v.IsSuspended)
		b.Queue(saveViewDetails, v.Name, v.step(), v.Stamp, v.Digest, v.Since, v.FollowsQuery, v.Accepts, v.IsSecured,
			v.IsRefused, v.TableSchema, v.TableName, v.Columns, v.Successor.OID, v.Warning)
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

// hintAtJobs returns a clause that names the existing jobs, for a -job that is none of them.
func hintAtJobs(jobs []*job) string {
	if len(jobs) == 0 {
		return ""
	}
	var names []string
	for _, j := range jobs {
		names = append(names, strconv.Quote(j.Name))
	}
	return "; for -job, the database has only " + strings.Join(names, ", ")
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
