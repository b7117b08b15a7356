package keep

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/cluster/command"
)

// A table and its view are compared in one snapshot. If they are equal there, that is the answer. A difference counts
// only if the table had all writes in the snapshot. So it is looked for again in one that is taken while the view's
// tables are locked against writers, and after the job has caught up. The locks end before the comparison begins.
const (
	catchUpTime  = 30 * time.Second
	lockTime     = 100 * time.Millisecond // below the default deadlock_timeout, so that no writer is aborted
	lockedTime   = 400 * time.Millisecond // for the job to catch up
	lockAttempts = 20
)

// verify compares the tables of some views, or of all, with PostgreSQL's answer.
func (k *keeper) verify(ctx context.Context, names []string) error {
	jobs, err := k.db.jobs(ctx)
	if err != nil {
		return err
	}
	chosen, err := k.choose(ctx, jobs, names)
	if err != nil {
		return err
	}
	if len(chosen) == 0 {
		return errors.New("no view is kept, so there is nothing to verify")
	}
	codes := map[int]bool{}
	for _, j := range jobs {
		for _, v := range chosen[j] {
			code, err := k.verifyView(ctx, j, v)
			if err != nil {
				return fmt.Errorf("verify %s: %w", v.Name, err)
			}
			codes[code] = true
		}
	}
	switch {
	case codes[exitNo]:
		return &command.ExitError{Code: exitNo, Err: errors.New("a table differs from its view; see whether -check " +
			"warns of the cause. If somebody has changed its rows, drop the table, and keep makes it again")}
	case codes[exitOpen]:
		return &command.ExitError{Code: exitOpen, Err: errors.New("a table differs, but may be right")}
	}
	return nil
}

// verifyView prints the outcome for one view, and returns its exit code.
func (k *keeper) verifyView(ctx context.Context, j *job, v *view) (code int, err error) {
	if j, v, err = k.db.awaitRevision(ctx, j, v); err != nil {
		return 0, err
	}
	out := k.host.Stdout()
	if v.Problem != "" {
		fmt.Fprintf(out, "%s no longer follows its view: %s\n", cmp.Or(v.Target.SQL, v.Name), indent(v.Problem))
		return exitNo, nil
	}
	c, err := k.compareNow(ctx, j, v, false)
	if err == nil && c.differing > 0 {
		c, err = k.compareNow(ctx, j, v, true)
	}
	if err != nil {
		return 0, err
	}
	if c.differing == 0 {
		fmt.Fprintf(out, "%s equals its view (rows: %d)\n", v.Target.SQL, c.rows)
		return command.ExitOK, nil
	}

	fmt.Fprintf(out, "%s differs from its view (rows: %d, differences: %d)\n    %s\n", v.Target.SQL, c.rows,
		c.differing, strings.Join(c.examples, "\n    "))
	return k.explainDifference(ctx, j, v)
}

// explainDifference prints why a table may differ from its view, and returns the exit code.
func (k *keeper) explainDifference(ctx context.Context, j *job, v *view) (code int, err error) {
	defer func() { _ = k.db.exec(ctx, "DISCARD TEMP") }() // temporary views would block migrations
	if err := k.chooseInput(ctx, nil, j, v); err != nil {
		return 0, err
	}
	out := k.host.Stdout()
	if i := slices.IndexFunc(v.warnings, isOfCollation); i >= 0 {
		fmt.Fprintf(out, "    a collation is the likely cause: %s\n", v.warnings[i])
		return exitNo, nil
	}
	functions, err := k.db.texts(ctx, "SELECT pg_get_functiondef(unnest($1::oid[]))", v.Functions)
	switch bodies := strings.Join(functions, "\n"); {
	case readsClock(bodies):
		fmt.Fprintln(out, "    a function reads the clock, so PostgreSQL's answer is of a later time")
	case openChoice(v.Query+" "+bodies) != "":
		fmt.Fprintf(out, "    %s leaves the answer open, unless its ORDER BY has no ties\n",
			openChoice(v.Query+" "+bodies))
	default:
		return exitNo, err
	}
	return exitOpen, nil
}

// awaitRevision returns a job and its view after its processes have dealt with all migrations so far.
func (d *database) awaitRevision(ctx context.Context, j *job, v *view) (*job, *view, error) {
	const query = `SELECT is_running, stamp = (` + stampSQL + `)
		FROM flyball_keep.jobs JOIN flyball_keep.positions ON job = name WHERE name = $1`
	for end := time.Now().Add(catchUpTime); ; _ = pause(ctx, 100*time.Millisecond) { // the query fails with ctx
		var isRunning, isRevised bool
		switch err := d.QueryRow(ctx, query, j.Name).Scan(&isRunning, &isRevised); {
		case err != nil:
			return nil, nil, err
		case !isRunning:
			return nil, nil, fmt.Errorf("job %q is stopped; verify while keep runs", j.Name)
		case isRevised:
			jobs, err := d.jobs(ctx)
			if err == nil {
				j, v, err = d.lookUp(ctx, jobs, v.Name)
			}
			if err == nil && j == nil {
				err = errors.New("it has been removed")
			}
			return j, v, err
		case time.Now().After(end):
			return nil, nil, fmt.Errorf("job %q has not followed a migration; see flyball_keep.status", j.Name)
		}
	}
}

// compareNow compares a table with its view in a new snapshot, with the clock of the job's latest commit.
func (k *keeper) compareNow(ctx context.Context, j *job, v *view, locks bool) (c comparison, err error) {
	d, query := &k.db, v.Query
	var probe int64
	if readsClock(query) {
		const insert = "INSERT INTO flyball_keep.marks (is_probe) VALUES (true) RETURNING id"
		if err := d.QueryRow(ctx, insert).Scan(&probe); err != nil {
			return c, err
		}
		defer func() { _ = d.exec(ctx, "DELETE FROM flyball_keep.marks WHERE id = $1", probe) }() // or the job does
	}
	defer func() { _ = d.exec(ctx, "ROLLBACK") }() // nothing is written
	if locks {
		err = k.beginAtRest(ctx, v)
	} else {
		err = d.beginCaughtUp(ctx, v, catchUpTime)
	}
	if err != nil {
		return c, err
	}
	if probe != 0 {
		const read = "SELECT clock::text FROM flyball_keep.clocks WHERE job = $1"
		var now string
		if err := d.QueryRow(ctx, read, j.Name).Scan(&now); err != nil {
			return c, fmt.Errorf("read the job's clock: %w", err)
		}
		query = atTime(query, now)
	}
	return d.compare(ctx, v.Target, query)
}

func (d *database) catchUp(ctx context.Context, v *view, timeout time.Duration) error {
	return d.exec(ctx, "CALL flyball_keep.flyball_wait($1, NULL, $2::oid)", timeout, v.Target.OID)
}

// beginCaughtUp waits for a table, and then takes a snapshot.
func (d *database) beginCaughtUp(ctx context.Context, v *view, timeout time.Duration) error {
	if err := d.catchUp(ctx, v, timeout); err != nil {
		return err
	}
	return d.exec(ctx, "BEGIN ISOLATION LEVEL REPEATABLE READ, READ ONLY; SET LOCAL timezone TO DEFAULT; SELECT")
}

// beginAtRest takes a snapshot in which the table of a view has all writes.
func (k *keeper) beginAtRest(ctx context.Context, v *view) error {
	const query = "SELECT oid::regclass::text FROM pg_class WHERE oid = ANY ($1) AND relkind IN ('r', 'p')"
	tables, err := k.db.texts(ctx, query, v.Relations)
	if err != nil {
		return err
	}
	if len(tables) == 0 {
		return k.db.beginCaughtUp(ctx, v, catchUpTime)
	}
	for range lockAttempts {
		if err := k.db.catchUp(ctx, v, catchUpTime); err != nil {
			return err
		}
		rand.Shuffle(len(tables), func(a, b int) { tables[a], tables[b] = tables[b], tables[a] }) // as writers may
		err := k.beginLocked(ctx, v, strings.Join(tables, ", "))
		switch serverError(err).Code {
		case queryCanceled, lockTimeout, idleTimeout:
		case insufficientPrivilege:
			return fmt.Errorf("the table differs, perhaps by recent writes; to tell, the user needs the privilege "+
				"MAINTAIN or UPDATE for a brief lock: %w", err)
		default:
			return err
		}
		if err := errors.Join(k.db.exec(ctx, "ROLLBACK"), pause(ctx, time.Second)); err != nil {
			return err
		}
	}
	return errors.New("long transactions, a vacuum or the job's lag have left no moment to compare; try again later")
}

// beginLocked is beginCaughtUp while a second session blocks the writers of some tables. The server ends that session
// if this process stalls, and its COMMIT then fails.
func (k *keeper) beginLocked(ctx context.Context, v *view, tables string) error {
	var locker database
	if err := locker.connect(ctx); err != nil {
		return err
	}
	defer locker.close()
	const begin = "BEGIN; SET LOCAL statement_timeout = %d; SET LOCAL idle_in_transaction_session_timeout = %d; " +
		"LOCK %s IN SHARE MODE"
	began := time.Now()
	defer func() { k.host.Say("blocked the writers of %s for %d ms", tables, time.Since(began).Milliseconds()) }()
	err := locker.exec(ctx, fmt.Sprintf(begin, lockTime.Milliseconds(), lockedTime.Milliseconds(), tables))
	if err != nil {
		return err
	}
	if err := k.db.beginCaughtUp(ctx, v, lockedTime); err != nil {
		return err
	}
	return locker.exec(ctx, "COMMIT")
}
