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
			errs = append(errs, fmt.Errorf("cannot keep %s: %w", v.Name, indented{err}))
			if d.concernsAll(ctx, err) {
				break
			}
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

// indented indents the further lines of an error.
type indented struct{ error }

func (e indented) Error() string { return indent(e.error.Error()) }
func (e indented) Unwrap() error { return e.error }

func indent(text string) string { return strings.ReplaceAll(text, "\n", "\n    ") }

// rewrite sets the script and the version of a job.
func (d *database) rewrite(ctx context.Context, j *job) error {
	marks, err := d.find(ctx, "flyball_keep.marks")
	if err != nil {
		return err
	}
	inputs := []uint32{marks.OID}
	for _, v := range j.active() {
		inputs = append(inputs, v.input.OID)
	}
	c, err := imports.Declare(ctx, d.Conn, j.sourceOptions, inputs...)
	if err != nil {
		return err
	}
	lacksTable := func(v *view) bool { return v.Target.OID == 0 }
	if j.write(c.Text) == j.Script && !slices.ContainsFunc(j.active(), lacksTable) {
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
	for _, v := range j.active() {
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
