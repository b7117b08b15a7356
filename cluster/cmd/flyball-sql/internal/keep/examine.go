package keep

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/cluster/cmd/flyball-sql/internal/connect"
	"github.com/flyball-stream/flyball/cluster/cmd/flyball-sql/internal/imports"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/sql"
)

var (
	errOfReader = errors.New("its rows depend on the reader")
	errOwnTable = errors.New("it reads its own table")
)

// examine returns why a job cannot keep a view as it is now. Otherwise it prepares v for the script. It changes
// nothing in the database.
func (k *keeper) examine(ctx context.Context, jobs []*job, j *job, v *view) error {
	c, err := k.db.declareTrial(ctx, j, v.Source)
	if err != nil {
		return err
	}
	if err := checkLoops(c, jobs, v); err != nil {
		return err
	}
	if err := k.db.checkReaders(ctx, c); err != nil {
		return err
	}
	if err := k.db.checkPartitions(ctx, j, c); err != nil {
		return err
	}
	now := *v
	now.input, now.Problem, now.IsClosed, now.IsSuspended = v.Source, "", false, false
	if err := k.db.describe(ctx, c, &now); err != nil {
		return err
	}
	errOfTable := k.planTable(ctx, &now)
	g, err := compile(c.Text + now.sink())
	if err != nil {
		return err
	}
	now.warnings, err = k.db.checkSources(ctx, c, g)
	if err = errors.Join(errOfTable, err); err == nil {
		*v = now
	}
	return err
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

// checkReaders returns an [errOfReader] unless all readers get the same rows.
func (d *database) checkReaders(ctx context.Context, c *imports.Closure) error {
	var errs []error
	check := func(kind string, o imports.Object, text string) {
		if input := readerInput(text); input != "" {
			errs = append(errs, fmt.Errorf("%w: %s %s uses %s; keep a view without that, and filter its table in "+
				"another view", errOfReader, kind, o.Name, input))
		}
	}
	for _, v := range c.Views {
		check("view", v.Object, v.Definition)
	}
	for _, f := range c.Functions {
		check("function", f.Object, f.Definition)
	}
	const query = "SELECT oid::regclass::text FROM pg_class WHERE oid = ANY ($1) AND relrowsecurity ORDER BY 1"
	secured, err := d.texts(ctx, query, relationsOf(c))
	for _, table := range secured {
		errs = append(errs, fmt.Errorf("%w: table %s has row security; write the result with a script and the "+
			"command run, to a table with policies of your own", errOfReader, table))
	}
	return errors.Join(append(errs, err)...)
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
		oids = append(oids, v.OID)
	}
	return oids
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
	}).Build(new(struct{}))
	if mistake, ok := errors.AsType[*dataflow.BuildError](err); ok {
		return nil, fmt.Errorf("%s: %w", mistake.At.File, mistake.Err)
	}
	return g, err
}
