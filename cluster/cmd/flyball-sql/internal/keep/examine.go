package keep

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/cluster/cmd/flyball-sql/internal/connect"
	"github.com/flyball-stream/flyball/cluster/cmd/flyball-sql/internal/imports"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/sql"
)

var errOwnTable = errors.New("it reads its own table")

// examine returns why a job cannot keep a view as it is now. Otherwise it prepares v for the script. It changes
// nothing in the database.
func (k *keeper) examine(ctx context.Context, jobs []*job, j *job, v *view) error {
	now := *v
	now.FollowsQuery, now.Problem, now.IsClosed, now.IsSuspended, now.IsRefused = false, "", false, false, false
	c, err := k.db.declareTrial(ctx, j, &now)
	if err != nil {
		return err
	}
	if err := checkLoops(c, jobs, v); err != nil {
		return err
	}
	v.reach(relationsOf(c)) // if it fails, its stamp will show a remedy
	if now.IsSecured, err = k.db.checkReaders(ctx, c, v.Source.OID); err != nil {
		return err
	}
	if err := k.db.checkPartitions(ctx, j, c); err != nil {
		return err
	}
	if err := k.db.describe(ctx, c, &now); err != nil {
		return err
	}
	err = errors.Join(k.planTable(ctx, &now, v), k.db.checkScript(ctx, j, &now, c))
	if err == nil {
		*v = now
	} else if v.isNew() { // for -check
		v.Functions, v.Warning, v.remarks = now.Functions, now.Warning, now.remarks
	}
	return err
}

// checkScript compiles the closure of a view, checks its sources, and sets its digest and its warnings.
func (d *database) checkScript(ctx context.Context, j *job, v *view, c *imports.Closure) error {
	g, err := compile(c.Text + j.sink(v))
	if err != nil {
		return err
	}
	divergences, err := d.findDivergences(ctx, c)
	if err != nil {
		return err
	}
	warnings, refusal := v.accept(divergences)
	guards, err := d.texts(ctx, listGuards, v.Target.OID)
	if err != nil {
		return err
	}
	v.Warning = strings.Join(slices.Concat(warnings, guards), "\n")
	v.remarks, err = d.checkSources(ctx, j, c, g)
	return errors.Join(refusal, err)
}

// checkLoops refuses a view of a kept table, whose changes would come behind the mark that vouches for them.
func checkLoops(c *imports.Closure, jobs []*job, v *view) error {
	reads := func(of *view) bool {
		return slices.ContainsFunc(c.Tables, func(t imports.Table) bool { return t.OID == of.Target.OID })
	}
	if reads(v) {
		return errOwnTable
	}
	for _, j := range jobs {
		if i := slices.IndexFunc(j.views, reads); i >= 0 {
			return fmt.Errorf("it reads the kept table %s, so flyball_wait would return too early; let it read the "+
				"view %s", j.views[i].Target.SQL, j.views[i].Source.SQL)
		}
	}
	return nil
}

// checkPartitions refuses to publish a table whose future partitions would have no replica identity. They inherit a
// primary key, but not REPLICA IDENTITY.
func (d *database) checkPartitions(ctx context.Context, j *job, c *imports.Closure) error {
	if j.Publication != "" {
		return nil
	}
	const query = `SELECT oid::regclass::text FROM pg_class WHERE oid = ANY ($1) AND relkind = 'p'
		AND NOT EXISTS (SELECT FROM pg_index WHERE indrelid = oid AND indisprimary AND indimmediate) ORDER BY 1`
	keyless, err := d.texts(ctx, query, relationsOf(c))
	for _, table := range keyless {
		err = errors.Join(err, fmt.Errorf("publishing table %s would make updates fail in each new partition; give "+
			"it a primary key that is not deferrable, or pass a -publication of your own", table))
	}
	return err
}

func relationsOf(c *imports.Closure) (oids []uint32) {
	for _, t := range c.Tables {
		oids = append(oids, t.OID)
	}
	for _, v := range c.Views {
		if v.OID != 0 { // it is no stored query
			oids = append(oids, v.OID)
		}
	}
	return oids
}

// reach adds to the relations of a view.
func (v *view) reach(oids []uint32) {
	v.Relations = slices.Compact(slices.Sorted(slices.Values(slices.Concat(v.Relations, oids))))
}

func functionsOf(c *imports.Closure) (oids []uint32) {
	for _, f := range c.Functions {
		oids = append(oids, f.OID)
	}
	return oids
}

// describe sets the query of a view, and the objects that it reaches.
func (d *database) describe(ctx context.Context, c *imports.Closure, v *view) error {
	const query = `SELECT oid::regclass::text, relname, pg_get_viewdef(oid) FROM pg_class
		WHERE oid = ANY ($1) AND relkind IN ('v', 'm')`
	v.Relations, v.Functions = relationsOf(c), functionsOf(c)
	return d.atomically(ctx, func() error {
		var name string
		var one definition
		all := map[string]definition{}
		rows, _ := d.Query(ctx, query, v.Relations) // rows has the error
		_, err := pgx.ForEachRow(rows, []any{&name, &one.name, &one.query}, func() error {
			all[name] = one
			return nil
		})
		if err != nil {
			return err
		}
		own := all[v.Source.SQL]
		delete(all, v.Source.SQL)
		v.Query = expand(own.query, all)
		return nil
	})
}

// compile returns the steps of a script. Its error names the view or function that has the mistake.
func compile(script string) (*plan.Graph, error) {
	g, err := dataflow.Define("sql", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
		sql.Run(g, "its table", script, connect.All(io.Discard))
	}).WithPlanner(plan.NewestPlanner).Build(new(struct{}))
	if mistake, ok := errors.AsType[*dataflow.BuildError](err); ok {
		return nil, fmt.Errorf("%s: %w", mistake.At.File, mistake.Err)
	}
	return g, err
}
