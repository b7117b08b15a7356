package keep

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/cluster/cmd/flyball-sql/internal/imports"
)

// revise writes the script of a job from the catalog. It stores the script, creates missing tables and drops those of
// the removed views, all or nothing. The caller holds the exclusive lock.
func (k *keeper) revise(ctx context.Context, jobs []*job, j *job, removed ...*view) error {
	d := &k.db
	if j.Version > 0 { // before the catalog is read, so that a change meanwhile causes another revision
		if err := d.QueryRow(ctx, stampSQL, j.Name).Scan(&j.Stamp); err != nil {
			return err
		}
	}
	defer func() { _ = d.exec(ctx, "DISCARD TEMP") }() // temporary views would block migrations
	var errs []error
	for _, v := range j.views {
		if err := k.chooseInput(ctx, jobs, j, v); err != nil {
			errs = append(errs, fmt.Errorf("cannot keep %s: %s", v.Name, indent(err.Error())))
		}
	}
	if errs != nil {
		return errors.Join(errs...)
	}

	if err := d.install(ctx); err != nil {
		return err
	}
	err := d.rewrite(ctx, j)
	if err == nil {
		err = d.atomically(ctx, func() error { return k.apply(ctx, j, removed) })
	}
	if err != nil && len(jobs) == 0 {
		err = errors.Join(err, d.atomically(ctx, func() error { return d.uninstall(ctx) }))
	}
	return err
}

func indent(text string) string { return strings.ReplaceAll(text, "\n", "\n    ") }

// chooseInput lets a table follow its view. If that is dropped or no longer qualifies, the table follows the stored
// query, so that one view does not stop the others.
func (k *keeper) chooseInput(ctx context.Context, jobs []*job, j *job, v *view) error {
	why := errors.New("the view is dropped")
	if v.Source.OID != 0 {
		if why = k.examine(ctx, jobs, j, v); why == nil || v.isNew() {
			return why
		}
	}
	c, err := k.db.revive(ctx, j, v)
	if err != nil {
		return fmt.Errorf("%w, and %w; to give it up, run: keep -remove URL %s", why, err, v.Name)
	}
	v.Functions = functionsOf(c)
	for _, t := range c.Tables { // they may have been created anew
		if !slices.Contains(v.Relations, t.OID) {
			v.Relations = append(v.Relations, t.OID)
		}
	}
	if v.Source.OID == 0 || why == errOwnTable {
		why = nil
	}
	if err := k.db.checkReaders(ctx, c); err != nil {
		why = err
	}
	v.Problem, v.IsClosed = "", errors.Is(why, errOfReader)
	if why != nil {
		v.Problem = why.Error()
	}
	return nil
}

// revive makes the stored query the input of a table.
func (d *database) revive(ctx context.Context, j *job, v *view) (_ *imports.Closure, err error) {
	if v.Target.OID == 0 {
		return nil, errors.New("its table is gone")
	}
	name := identifier("pg_temp", v.step())
	if err := d.exec(ctx, "CREATE VIEW "+name+" AS "+v.Query); err != nil {
		return nil, fmt.Errorf("its stored query fails: %w", err)
	}
	if v.input, err = d.find(ctx, name); err != nil {
		return nil, err
	}
	return imports.Declare(ctx, d.Conn, j.sourceOptions, v.input.OID)
}

// rewrite sets the script and the version of a job.
func (d *database) rewrite(ctx context.Context, j *job) error {
	marks, err := d.find(ctx, "flyball_keep.marks")
	if err != nil {
		return err
	}
	inputs := []uint32{marks.OID}
	for _, v := range j.views {
		inputs = append(inputs, v.input.OID)
	}
	c, err := imports.Declare(ctx, d.Conn, j.sourceOptions, inputs...)
	if err != nil {
		return err
	}
	lacksTable := func(v *view) bool { return v.Target.OID == 0 }
	if j.write(c.Text) == j.Script && !slices.ContainsFunc(j.views, lacksTable) {
		return nil
	}
	j.Version++
	j.Script = j.write(c.Text)
	if _, err := compile(j.Script); err != nil {
		return fmt.Errorf("the views do not fit into one job; keep some with -job NAME: %w", err)
	}
	return nil
}

// apply makes the changes of a revision.
func (k *keeper) apply(ctx context.Context, j *job, removed []*view) error {
	d := &k.db
	if err := d.dropTables(ctx, removed); err != nil {
		return err
	}
	for _, v := range j.views {
		if err := d.makeTable(ctx, v); err != nil {
			return fmt.Errorf("make the table of %s: %w", v.Name, err)
		}
	}
	if err := d.save(ctx, j); err != nil {
		return err
	}
	if err := d.execEach(ctx, addProcedures, signature); err != nil {
		return err
	}
	return k.copyRights(ctx, j.Name)
}
