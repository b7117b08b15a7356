package keep

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/cluster/cmd/flyball-sql/internal/imports"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

var errDropped = errors.New("the view is dropped; create it again")

// chooseInput lets a table follow its view. If that is dropped or no longer qualifies, the table follows the stored
// query. If that does not qualify either, the table is suspended: the script leaves it out.
//
// Invariant: each input of a script has passed the checks of a start on its own. So one view does not stop the others.
func (k *keeper) chooseInput(ctx context.Context, jobs []*job, j *job, v *view) error {
	why := errDropped
	if v.Source.OID != 0 {
		if why = k.examine(ctx, jobs, j, v); why == nil || v.isNew() || k.db.concernsAll(ctx, why) {
			return why
		}
	}
	c, err := k.db.revive(ctx, j, v)
	if err == nil {
		if why == errDropped || why == errOwnTable {
			why = nil
		}
		if err := k.db.checkReaders(ctx, c); err != nil {
			why = err
		}
		err = k.db.examineStored(ctx, j, v, c)
	}
	if all := errors.Join(why, err); k.db.concernsAll(ctx, all) {
		return all
	}

	v.Problem, v.IsSuspended = "", err != nil
	v.IsClosed = errors.Is(why, errOfReader) || v.IsClosed && v.IsSuspended
	if why == nil || why == errDropped || why == errOwnTable { // otherwise the user has to fix the view anyway
		why = errors.Join(err, why)
	}
	if why != nil {
		v.Problem = why.Error()
	}
	if v.IsSuspended {
		v.Problem += "\nor to give the table up, run: keep -remove URL " + v.Name
	}
	return nil
}

// concernsAll reports whether an error says nothing about the view at which it has occurred.
func (d *database) concernsAll(ctx context.Context, err error) bool {
	return err != nil && (ctx.Err() != nil || d.IsClosed() || isTransient(err) || errors.As(err, new(setupError)))
}

// isTransient reports whether an error is one of connections, conflicts, resources or timeouts.
func isTransient(err error) bool {
	isOf := func(class string) bool { return strings.HasPrefix(serverError(err).Code, class) }
	return operator.IsUnavailable(err) || slices.ContainsFunc([]string{"08", "40", "53", "57", lockTimeout}, isOf)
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
	c, err := d.declareTrial(ctx, j, v.input)
	if err != nil {
		return nil, err
	}
	v.Functions = functionsOf(c)
	for _, t := range c.Tables { // they may have been recreated
		if !slices.Contains(v.Relations, t.OID) {
			v.Relations = append(v.Relations, t.OID)
		}
	}
	return c, nil
}

// examineStored returns why a table cannot follow its revived query.
func (d *database) examineStored(ctx context.Context, j *job, v *view, c *imports.Closure) error {
	want, have, err := d.columns(ctx, v)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(want, func(column string) bool { return !slices.Contains(have, column) }) {
		return fmt.Errorf("its stored query has other columns now; alter %s to have (%s)", v.Target.SQL,
			strings.Join(want, ", "))
	}
	if err := d.checkPartitions(ctx, j, c); err != nil {
		return err
	}
	g, err := compile(c.Text + v.sink())
	if err == nil {
		v.warnings, err = d.checkSources(ctx, c, g)
	}
	return err
}
