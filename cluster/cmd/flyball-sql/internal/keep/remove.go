package keep

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"
)

// remove drops the tables of some views or of all, each job that is left without one, and with the last job the schema.
func (k *keeper) remove(ctx context.Context, names []string) error {
	what := "all kept views"
	if k.jobName != "" {
		what = "job " + k.jobName
	}
	if err := k.host.Confirm("Drop the tables of " + cmp.Or(strings.Join(names, ", "), what) + "?"); err != nil {
		return err
	}
	d := &k.db
	err := d.exclusively(ctx, func() error {
		jobs, err := d.jobs(ctx)
		if err != nil {
			return err
		}
		chosen, err := k.choose(ctx, jobs, names)
		if err == nil && len(chosen) == 0 {
			fmt.Fprintln(k.host.Stdout(), "there is no table to remove"+hintAtJobs(jobs))
			return d.atomically(ctx, func() error { return d.uninstall(ctx) }) // after a kill during the first start
		}
		for _, j := range jobs {
			if err == nil && chosen[j] != nil {
				err = d.patiently(ctx, func() error { return k.removeViews(ctx, j.Name, chosen[j]) })
			}
		}
		return err
	})
	if e := serverError(err); e.Code == hasDependents {
		return fmt.Errorf("%s; change or drop these first:\n    %s", e.Message, indent(e.Detail))
	}
	return err
}

func (k *keeper) removeViews(ctx context.Context, jobName string, views []*view) error {
	jobs, err := k.db.jobs(ctx) // a failed attempt has changed the earlier ones
	if err != nil {
		return err
	}
	j := findJob(jobs, jobName)
	isWhole := len(views) == len(j.views)
	if isWhole {
		err = k.db.atomically(ctx, func() error { return k.db.dropJob(ctx, j) })
	} else {
		for _, gone := range views {
			j.views = slices.DeleteFunc(j.views, func(v *view) bool { return v.Name == gone.Name })
		}
		err = revision{keeper: k, jobs: jobs, job: j, removed: views, isDue: noView}.run(ctx)
	}
	if err != nil {
		return err
	}

	out := k.host.Stdout()
	for _, v := range views {
		fmt.Fprintf(out, "removed %s\n", cmp.Or(v.Target.SQL, v.Name))
		if v.Source.OID == 0 {
			fmt.Fprintf(out, "to have the view again, run: CREATE VIEW %s AS %s;\n", v.Name, v.Query)
		} else if v.Target.SQL == v.Name {
			fmt.Fprintf(out, "to give the view its name again, run: ALTER TABLE %s RENAME TO %s;\n", v.Source.SQL,
				identifier(v.Target.Name))
		}
	}
	if isWhole && j.Directory != "" {
		fmt.Fprintf(out, "removed job %q and its slot; you can delete %s\n", j.Name, j.stateIn(j.Directory))
	} else if isWhole {
		fmt.Fprintf(out, "removed job %q, its slot and its state\n", j.Name)
	}
	if isWhole && j.Publication != "" && len(jobs) == 1 {
		fmt.Fprintf(out, "unless something else needs its publication, run: DROP PUBLICATION %s;\n", identifier(j.Publication))
	}
	return nil
}

func (d *database) dropTables(ctx context.Context, views []*view) error {
	for _, v := range views {
		err := d.exec(ctx, "DELETE FROM flyball_keep.views WHERE name = $1", v.Name)
		for _, table := range []relation{v.Target, v.Successor} {
			if err == nil && table.OID != 0 {
				err = d.exec(ctx, "DROP TABLE "+table.SQL)
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// deleteRows has the statements that delete the rows of job $1 with the states $2 from the tables that jobs share.
// The IDs of spilled rows begin with a hash of their state and step.
const deleteRows = `
SELECT format('DELETE FROM flyball_keep.%I WHERE %I = %L', name, key, $1::text)
FROM (VALUES ('progress', 'job'), ('holds', 'job'), ('clocks', 'job'), ('flyball_blobs', 'prefix'),
	('flyball_leases', 'prefix')) t (name, key)
WHERE to_regclass('flyball_keep.' || name) IS NOT NULL
UNION ALL SELECT format($f$
	WITH gone AS (DELETE FROM %1$s.flyball_ledger WHERE state = ANY (%2$L) RETURNING state || '/' || step AS name)
	DELETE FROM %1$s.flyball_spill USING gone
	WHERE id ~ ('^(keys-)?' || left(encode(sha256(convert_to(name, 'UTF8')), 'hex'), 16))
$f$, relnamespace::regnamespace, $2::text[])
FROM pg_class
WHERE relname = 'flyball_ledger' AND has_schema_privilege(relnamespace, 'USAGE')
	AND pg_get_userbyid(relowner) = current_user`

const (
	dropPublications = "SELECT format('DROP PUBLICATION %I', pubname) FROM pg_publication WHERE pubname ~ $1"
	dropSlots        = "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots " +
		"WHERE slot_name ~ $1 AND database = current_database()"
)

// lockJob takes the lock of a job until the transaction ends, unless a process has it. It gives the sessions of one
// that has just ended time to go.
func (d *database) lockJob(ctx context.Context, j *job) (isFree bool, err error) {
	for range 20 {
		err = d.QueryRow(ctx, "SELECT pg_try_advisory_xact_lock($1, $2)", lockClass, j.ID).Scan(&isFree)
		if err != nil || isFree {
			break
		}
		_ = pause(ctx, 100*time.Millisecond) // the query fails with ctx
	}
	return isFree, err
}

// checkStopped is lockJob with an error if the job has a process.
func (d *database) checkStopped(ctx context.Context, j *job) error {
	if isFree, err := d.lockJob(ctx, j); err != nil || isFree {
		return err
	}
	return fmt.Errorf("job %q is running; stop its processes first", j.Name)
}

// dropJob removes a job. The slot goes last, because no rollback brings it back.
func (d *database) dropJob(ctx context.Context, j *job) error {
	if err := d.checkStopped(ctx, j); err != nil {
		return err
	}
	if err := d.lockTables(ctx, nil, j.views); err != nil {
		return err
	}
	if err := d.dropTables(ctx, j.views); err != nil {
		return err
	}
	if err := d.deleteState(ctx, j); err != nil {
		return err
	}
	if err := d.exec(ctx, "DELETE FROM flyball_keep.jobs WHERE name = $1", j.Name); err != nil {
		return err
	}
	if err := d.uninstall(ctx); err != nil {
		return err
	}
	err := d.exec(ctx, dropSlots, j.slots())
	if serverError(err).Code == insufficientPrivilege {
		return fmt.Errorf("the user may not drop the job's slot; first have an administrator run: %s", j.slotRemoval())
	}
	return err
}

// slotRemoval returns the statement that drops the slots of a job, for people.
func (j *job) slotRemoval() string { return strings.Replace(dropSlots, "$1", literal(j.slots()), 1) }

// deleteState deletes the objects that a job has made in the database, except its slot and the rows of its tables. It
// needs no help from the state, which may be lost or on another machine.
func (d *database) deleteState(ctx context.Context, j *job) error {
	var states []string
	ledger, err := d.find(ctx, "flyball_keep.flyball_ledger")
	if ledger.OID != 0 {
		states, err = d.texts(ctx, "SELECT state FROM flyball_keep.flyball_ledger WHERE step = $1", j.progressStep())
	}
	if err != nil {
		return err
	}
	if err := d.execEach(ctx, deleteRows, j.Name, states); err != nil {
		return err
	}
	return d.execEach(ctx, dropPublications, j.slots())
}
