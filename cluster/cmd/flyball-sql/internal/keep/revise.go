package keep

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/cluster/cmd/flyball-sql/internal/imports"
)

// A revision writes the script of a job from the catalog. It stores the script, and creates, replaces and drops tables,
// all or nothing. Its caller holds the exclusive lock.
//
// It runs just when a deploy is under way. So it waits for no lock longer than a moment, commits no temporary object,
// and gives up if a further migration commits meanwhile; see [isMigrating].
type revision struct {
	*keeper
	jobs    []*job
	job     *job
	removed []*view
	// isDue reports whether a view is examined although its stamp has not changed.
	isDue func(*view) bool
}

func everyView(*view) bool { return true }
func noView(*view) bool    { return false }

var errMigrating = errors.New("a migration has changed the catalog while it was read")

// isMigrating reports whether a migration is in the way, so that a later attempt may succeed.
func isMigrating(err error) bool {
	return errors.Is(err, errMigrating) || errors.Is(err, errTableInUse) || serverError(err).Code == lockTimeout
}

func (r revision) run(ctx context.Context) error {
	d, j := &r.db, r.job
	if len(r.jobs) > 0 {
		if err := d.install(ctx); err != nil {
			return err
		}
	}
	stamps, err := d.stamps(ctx, j) // before the catalog is read, so that a change meanwhile causes another revision
	if err != nil {
		return err
	}
	err = r.examineViews(ctx, stamps)
	if err == nil {
		err = d.install(ctx)
	}
	if err == nil {
		err = d.rewrite(ctx, j)
	}
	if after, failed := d.stamps(ctx, j); failed == nil && j.hasChanged(stamps, after) {
		err = errMigrating
	}
	if err == nil {
		err = d.completeSuccessors(ctx, j)
	}
	if err == nil {
		err = d.atomically(ctx, func() error { return r.apply(ctx) })
		r.blockage.note(err)
	}
	if err != nil && len(r.jobs) == 0 {
		err = errors.Join(err, d.atomically(ctx, func() error { return d.uninstall(ctx) }))
	}
	return err
}

// stamps returns the present stamps of the views of a job that are stored. It fails with errMigrating if the session is
// older than the user's settings.
func (d *database) stamps(ctx context.Context, j *job) (map[string]string, error) {
	stamps := map[string]string{}
	if j.isNew {
		return stamps, nil
	}
	const query = `SELECT view_name, stamp, ` + defaultsSQL + `
		FROM flyball_keep.stamps(ARRAY(SELECT name FROM flyball_keep.views WHERE job = $1))`
	var name, stamp, defaults string
	rows, _ := d.Query(ctx, query, j.Name) // rows has the error
	_, err := pgx.ForEachRow(rows, []any{&name, &stamp, &defaults}, func() error {
		stamps[name] = stamp
		if defaults != d.defaults {
			return errMigrating
		}
		return nil
	})
	return stamps, err
}

func (j *job) hasChanged(before, after map[string]string) bool {
	return slices.ContainsFunc(j.views, func(v *view) bool { return before[v.Name] != after[v.Name] })
}

// examineViews chooses the input of each view that is new, has changed or is due.
func (r revision) examineViews(ctx context.Context, stamps map[string]string) error {
	var errs []error
	for _, v := range r.job.views {
		if !v.isNew() && v.Stamp == stamps[v.Name] && !r.isDue(v) {
			continue
		}
		v.Stamp = stamps[v.Name]
		if err := r.chooseInput(ctx, r.jobs, r.job, v); err != nil {
			errs = append(errs, fmt.Errorf("cannot keep %s: %w", v.Name, indented{err}))
			if r.db.concernsAll(ctx, err) {
				break
			}
		}
	}
	return errors.Join(errs...)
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
	inputs := []imports.Input{{Object: imports.Object{OID: marks.OID}, Columns: []string{"id", "at", "is_probe"}}}
	for _, v := range j.active() {
		inputs = append(inputs, v.input())
	}
	c, err := imports.Declare(ctx, d.Conn, j.sourceOptions, j.Script, inputs...)
	if err != nil {
		return err
	}
	if j.write(c.Text) == j.Script && !slices.ContainsFunc(j.active(), (*view).beginsAnew) {
		return nil
	}
	j.Version++
	j.Script = j.write(c.Text)
	for _, v := range j.active() {
		if v.beginsAnew() {
			v.Since, v.isRedefined = j.Version, false
		}
	}
	if _, err := compile(j.Script); err != nil {
		return fmt.Errorf("the views do not fit into one job; keep some with -job NAME: %w", err)
	}
	return nil
}

// apply makes the changes of a revision.
func (r revision) apply(ctx context.Context) error {
	d, j := &r.db, r.job
	if err := d.lockTables(ctx, j.views, r.removed); err != nil {
		return err
	}
	if err := d.dropTables(ctx, r.removed); err != nil {
		return err
	}
	for _, v := range j.views {
		if err := r.makeTable(ctx, j, v); err != nil {
			return fmt.Errorf("make the table of %s: %w", v.Name, err)
		}
	}
	if err := d.save(ctx, j); err != nil {
		return err
	}
	if err := d.execEach(ctx, addProcedures, signature); err != nil {
		return err
	}
	if err := d.execEach(ctx, publishMarks, j.Publication); err != nil {
		return err
	}
	return r.copyRights(ctx, j.Name)
}
