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

// input returns what the script reads for a view.
func (v *view) input() imports.Input {
	if v.FollowsQuery {
		return imports.Input{Object: imports.Object{Schema: ownSchema, Name: v.step()}, Query: v.Query}
	}
	return imports.Input{Object: imports.Object{OID: v.Source.OID, Schema: v.Source.Schema, Name: v.Source.Name}}
}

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
	v.FollowsQuery, v.IsRefused = true, false
	v.abandonSuccessor()
	c, err := k.db.revive(ctx, j, v)
	if err == nil {
		if why == errDropped || why == errOwnTable {
			why = nil
		}
		if _, err := k.db.checkReaders(ctx, c, 0); err != nil && !(v.IsSecured && v.Source.Kind == "m" && why != nil) {
			why = err
		}
		err = k.db.examineStored(ctx, j, v, c)
	}
	if all := errors.Join(why, err); k.db.concernsAll(ctx, all) {
		return all
	}

	v.Problem, v.IsSuspended = "", false
	v.IsClosed = errors.Is(why, errOfReader) || v.IsClosed && err != nil
	if why == nil || why == errDropped || why == errOwnTable { // otherwise the user has to fix the view anyway
		why = errors.Join(err, why)
	}
	if err != nil {
		v.suspend(why.Error())
	} else if why != nil {
		v.Problem = why.Error()
	}
	return nil
}

// suspend takes a table out of the script.
func (v *view) suspend(why string) {
	v.Problem = why + "\nor to give the table up, run: keep -remove URL " + v.Name
	v.IsSuspended, v.Digest = true, ""
	v.abandonSuccessor()
}

// concernsAll reports whether an error says nothing about the view at which it has occurred.
func (d *database) concernsAll(ctx context.Context, err error) bool {
	return err != nil && (ctx.Err() != nil || d.IsClosed() || isTransient(err) || errors.As(err, new(setupError)))
}

// isTransient reports whether an error is one of connections, conflicts, resources or timeouts.
func isTransient(err error) bool {
	isOf := func(class string) bool { return strings.HasPrefix(serverError(err).Code, class) }
	return operator.IsUnavailable(err) || isMigrating(err) || slices.ContainsFunc([]string{"08", "40", "53", "57"}, isOf)
}

// revive returns the closure of the stored query of a table.
func (d *database) revive(ctx context.Context, j *job, v *view) (*imports.Closure, error) {
	if v.Target.OID == 0 {
		return nil, errors.New("its table is gone")
	}
	c, err := d.declareTrial(ctx, j, v)
	if errors.As(err, new(imports.QueryError)) {
		return nil, fmt.Errorf("its stored query fails: %w", err)
	} else if err != nil {
		return nil, err
	}
	v.Functions = functionsOf(c)
	v.reach(relationsOf(c)) // they may have been recreated
	return c, nil
}

// examineStored returns why a table cannot follow its revived query.
func (d *database) examineStored(ctx context.Context, j *job, v *view, c *imports.Closure) error {
	want, err := d.columnsOfQuery(ctx, v.Query)
	if err != nil {
		return err
	}
	have, err := d.columnsOf(ctx, v.Target)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(want, func(c column) bool { return !slices.Contains(have, c) }) {
		return fmt.Errorf("its stored query has other columns now; alter %s to have (%s)", v.Target.SQL,
			strings.Join(definitionsOf(want), ", "))
	}
	if err := d.checkPartitions(ctx, j, c); err != nil {
		return err
	}
	return d.checkScript(ctx, j, v, c)
}
