package keep

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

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
	j := cmp.Or(findJob(jobs, cmp.Or(k.jobName, defaultJob)), k.newJob())
	out := k.host.Stdout()
	var fit []*view
	var setup error // the latest that the administrator's script mends
	k.acceptOrder(views...)
	for _, v := range views {
		var why error
		if v.Source.OID != 0 {
			why = k.db.patiently(ctx, func() error { return k.examine(ctx, jobs, j, v) })
		}
		if rest := withoutSetup(why); why != nil && rest == nil || errors.As(why, new(setupError)) {
			setup, why = why, rest
		}
		switch {
		case k.db.IsClosed() || ctx.Err() != nil:
			return cmp.Or(ctx.Err(), why)
		case why != nil && why != errOwnTable:
			fmt.Fprintf(out, "%s: no\n    %s\n", v.Source.SQL, indent(cmp.Or(withoutSetup(why), why).Error()))
		case v.Target.OID != 0:
			fit = append(fit, v)
			fmt.Fprintf(out, "%s: kept in %s\n", v.Source.SQL, v.Target.SQL)
		default:
			fit = append(fit, v)
			fmt.Fprintf(out, "%s: yes\n", v.Source.SQL)
		}
		for _, text := range slices.Concat(slices.Collect(strings.Lines(v.Warning)), v.remarks) {
			fmt.Fprintf(out, "    warning: %s\n", indent(strings.TrimSpace(text)))
		}
	}

	k.printAdvice(ctx, jobs, j, fit)
	if setup == nil {
		fmt.Fprintf(out, "%d of %d views can be kept\n", len(fit), len(views))
	}
	if len(fit) > 0 {
		if err := k.printSetup(ctx, j, fit, len(jobs) == 0, setup != nil); err != nil {
			return err
		}
		warnings, err := k.db.serverWarnings(ctx)
		if err != nil {
			return err
		}
		for _, text := range warnings {
			fmt.Fprintln(out, "warning:", text)
		}
	}
	switch refused := len(views) - len(fit); {
	case setup != nil && (errors.As(setup, new(setupError)) || len(names) > 0):
		return &command.ExitError{Code: exitNo, Err: fmt.Errorf("%d of %d views would qualify with the set-up "+
			"above, which takes the place of the following remedies. As it is, this user cannot keep them:\n    %w", len(fit), len(views), indented{setup})}
	case setup != nil:
		fmt.Fprintf(out, "%d of %d views can be kept after the set-up\n", len(fit), len(views))
	case refused > 0 && len(names) > 0:
		return &command.ExitError{Code: exitNo, Err: fmt.Errorf("%d of %d views cannot be kept", refused, len(views))}
	}
	return nil
}

// printAdvice prints how a job could keep some views more cheaply. A failure does not change the verdicts on them.
func (k *keeper) printAdvice(ctx context.Context, jobs []*job, j *job, fit []*view) {
	var advice []string
	err := k.db.patiently(ctx, func() (err error) {
		advice, err = k.db.advise(ctx, jobs, j, fit)
		return err
	})
	if err != nil {
		const text = "to learn of joins that these views could share, name fewer; together they fail: "
		advice = []string{text + indent(err.Error())}
	}
	for _, text := range advice {
		fmt.Fprintln(k.host.Stdout(), "advice:", text)
	}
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
