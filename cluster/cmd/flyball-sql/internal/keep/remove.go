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
			fmt.Fprintln(k.host.Stdout(), "there is no table to remove")
			return d.atomically(ctx, func() error { return d.uninstall(ctx) }) // after a kill during the first start
		}
		for _, j := range jobs {
			if err == nil && chosen[j] != nil {
				err = k.removeViews(ctx, jobs, j, chosen[j])
			}
		}
		return err
	})
	if e := serverError(err); e.Code == hasDependents {
		return fmt.Errorf("%s; change or drop these first:\n    %s", e.Message, indent(e.Detail))
	}
	return err
}

func (k *keeper) removeViews(ctx context.Context, jobs []*job, j *job, views []*view) (err error) {
	isWhole := len(views) == len(j.views)
	if isWhole {
		err = k.db.atomically(ctx, func() error { return k.db.dropJob(ctx, j) })
	} else {
		j.views = slices.DeleteFunc(j.views, func(v *view) bool { return slices.Contains(views, v) })
		err = k.revise(ctx, jobs, j, views...)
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
	return nil
}

func (d *database) dropTables(ctx context.Context, views []*view) error {
	for _, v := range views {
		err := d.exec(ctx, "DELETE FROM flyball_keep.views WHERE name = $1", v.Name)
		if err == nil && v.Target.OID != 0 {
			err = d.exec(ctx, "DROP TABLE "+v.Target.SQL)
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
FROM (VALUES ('progress', 'job'), ('clocks', 'job'), ('flyball_blobs', 'prefix'), ('flyball_leases', 'prefix'))
	t (name, key)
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
	dropSlots        = `SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots
		WHERE slot_name ~ $1 AND database = current_database()`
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
	return d.exec(ctx, dropSlots, j.slots())
}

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

// dropOutside has the statements that drop the procedures in other schemas, and the ledgers that no other flow uses.
const dropOutside = `
SELECT 'DROP PROCEDURE ' || oid::regprocedure FROM pg_proc
WHERE proname = 'flyball_wait' AND obj_description(oid, 'pg_proc') = $1 AND pg_get_userbyid(proowner) = current_user
UNION ALL SELECT format('DO %L', format('BEGIN LOCK %1$I.flyball_ledger; IF NOT EXISTS (TABLE %1$I.flyball_ledger) '
	'THEN DROP TABLE %1$I.flyball_ledger, %1$I.flyball_spill; END IF; END', schema))
FROM flyball_keep.ledgers JOIN pg_class ON oid = to_regclass(quote_ident(schema) || '.flyball_ledger')
WHERE pg_get_userbyid(relowner) = current_user`

const dropSchema = `
DROP ROUTINE flyball_keep.flyball_wait, flyball_keep.mark;
DROP VIEW flyball_keep.status, flyball_keep.positions;
DROP TABLE IF EXISTS flyball_keep.jobs, flyball_keep.views, flyball_keep.ledgers, flyball_keep.marks,
	flyball_keep.progress, flyball_keep.clocks, flyball_keep.flyball_blobs, flyball_keep.flyball_leases,
	flyball_keep.flyball_ledger, flyball_keep.flyball_spill;
DROP SCHEMA flyball_keep`

// uninstall drops the schema if it has no job. It runs in a transaction.
func (d *database) uninstall(ctx context.Context) error {
	if ok, err := d.isInstalled(ctx); !ok {
		return err
	}
	if jobs, err := d.jobs(ctx); err != nil || len(jobs) > 0 {
		return err
	}
	if err := d.execEach(ctx, dropOutside, signature); err != nil {
		return err
	}
	return d.exec(ctx, dropSchema)
}
