package keep

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/cluster/command"
)

// listAll has the views that belong neither to the server nor to an extension.
const listAll = relationJSON + `
WHERE relkind IN ('v', 'm') AND nspname !~ '^(pg_|information_schema$|flyball_keep$)'
	AND NOT EXISTS (SELECT FROM pg_depend WHERE (classid, objid, deptype) = ('pg_class'::regclass, c.oid, 'e'))
ORDER BY nspname, relname`

// check prints for some views, or for all, whether they can be kept.
func (k *keeper) check(ctx context.Context, names []string) error {
	jobs, err := k.db.jobs(ctx)
	if err != nil {
		return err
	}
	views, err := k.db.candidates(ctx, jobs, names)
	if err != nil {
		return err
	}
	j := cmp.Or(findJob(jobs, cmp.Or(k.jobName, defaultJob)), &job{Publication: k.Publication})
	out, refused := k.host.Stdout(), 0
	var setup setupError
	for _, v := range views {
		var why error
		if v.Source.OID != 0 {
			why = k.examine(ctx, jobs, j, v)
		}
		if errors.As(why, &setup) {
			why = withoutSetup(why)
		}
		switch {
		case k.db.IsClosed() || ctx.Err() != nil:
			return cmp.Or(ctx.Err(), why)
		case why != nil && why != errOwnTable:
			refused++
			fmt.Fprintf(out, "%s: no\n    %s\n", v.Source.SQL, indent(why.Error()))
		case v.Target.OID != 0:
			fmt.Fprintf(out, "%s: kept in %s\n", v.Source.SQL, v.Target.SQL)
		default:
			fmt.Fprintf(out, "%s: yes\n", v.Source.SQL)
		}
		for _, text := range v.warnings {
			fmt.Fprintf(out, "    warning: %s\n", indent(text))
		}
	}
	if setup.error != nil {
		return &command.ExitError{Code: exitNo, Err: fmt.Errorf("%d of %d views would qualify; set up replication, "+
			"and check again:\n    %w", len(views)-refused, len(views), indented{setup})}
	}
	if refused > 0 && len(names) > 0 {
		return &command.ExitError{Code: exitNo, Err: fmt.Errorf("%d of %d views cannot be kept", refused, len(views))}
	}
	_, err = fmt.Fprintf(out, "%d of %d views can be kept\n", len(views)-refused, len(views))
	return err
}

// candidates returns the views with some names, or without a name all.
func (d *database) candidates(ctx context.Context, jobs []*job, names []string) (views []*view, _ error) {
	for _, name := range names {
		_, v, err := d.lookUp(ctx, jobs, name)
		if err != nil {
			return nil, err
		}
		views = append(views, v)
	}
	if views != nil {
		return views, nil
	}
	kept := map[relation]*view{}
	for _, j := range jobs {
		for _, v := range j.views {
			kept[v.Source] = v
		}
	}
	rows, _ := d.Query(ctx, listAll) // rows has the error
	all, err := pgx.CollectRows(rows, pgx.RowTo[relation])
	for _, r := range all {
		views = append(views, cmp.Or(kept[r], &view{Name: r.SQL, Source: r}))
	}
	return views, err
}
