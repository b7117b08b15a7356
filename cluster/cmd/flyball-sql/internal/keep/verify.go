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

	"github.com/jackc/pgx/v5"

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
		return errors.New("no view is kept, so there is nothing to verify" + hintAtJobs(jobs))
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
	l, cause, err := k.db.findLeeway(ctx, v)
	if err != nil {
		return 0, err
	}
	var c comparison
	for _, locks := range []bool{false, true} {
		err = k.db.patiently(ctx, func() (err error) {
			c, err = k.compareNow(ctx, j, v, l, locks)
			return err
		})
		if err != nil {
			return 0, err
		}
		if c.differing == 0 {
			fmt.Fprintf(out, "%s equals its view (rows: %d)\n", v.Target.SQL, c.rows)
			return command.ExitOK, nil
		}
	}

	fmt.Fprintf(out, "%s differs from its view (rows: %d, differences: %d)\n    %s\n", v.Target.SQL, c.rows,
		c.differing, strings.Join(c.examples, "\n    "))
	for line := range strings.Lines(v.Warning) {
		fmt.Fprintf(out, "    a likely cause: %s\n", strings.TrimSpace(line))
	}
	if c.isCertain || v.Warning != "" && v.Accepts != acceptsNone {
		return exitNo, nil
	}
	fmt.Fprintf(out, "    %s; all that is determined is equal\n", cause)
	return exitOpen, nil
}

// findLeeway returns what a view leaves open, and why.
func (d *database) findLeeway(ctx context.Context, v *view) (l leeway, cause string, err error) {
	const query = "SELECT lower(proname), pg_get_functiondef(oid) FROM pg_proc WHERE oid = ANY ($1)"
	var names []string
	var name, definition, bodies string
	rows, _ := d.Query(ctx, query, v.Functions) // rows has the error
	_, err = pgx.ForEachRow(rows, []any{&name, &definition}, func() error {
		names, bodies = append(names, name), bodies+"\n"+definition
		return nil
	})
	cause = openChoice(v.Query+" "+bodies) + " leaves the answer open, unless its ORDER BY has no ties"
	if readsClock(bodies) {
		cause = "a function reads the clock, so PostgreSQL's answer is of a later time"
	} else if openChoice(bodies) == "" {
		names = nil
	}
	isOpen := func(word string) bool { // any function may call the one with the choice
		call, ok := strings.CutSuffix(word, "(")
		return ok && slices.Contains(names, lastPart(call))
	}
	return leewayOf(v.Query, isOpen), cause, err
}

// awaitRevision returns a job and its view after its processes have dealt with all migrations so far.
func (d *database) awaitRevision(ctx context.Context, j *job, v *view) (*job, *view, error) {
	const query = "SELECT is_running FROM flyball_keep.positions WHERE job = $1"
	var isRunning bool
	if err := d.QueryRow(ctx, query, j.Name).Scan(&isRunning); err != nil {
		return nil, nil, err
	} else if !isRunning {
		return nil, nil, fmt.Errorf("job %q is stopped; verify while keep runs", j.Name)
	}
	err := d.exec(ctx, "CALL flyball_keep.flyball_wait($1, $2, nullif($3::oid, 0))", catchUpTime, j.Name, v.Target.OID)
	if err != nil && serverError(err).Code != notInPrerequisiteState { // the view has the problem
		return nil, nil, err
	}
	jobs, err := d.jobs(ctx)
	if err == nil {
		j, v, err = d.lookUp(ctx, jobs, v.Name)
	}
	if err == nil && j == nil {
		err = errors.New("it has been removed")
	}
	return j, v, err
}

// compareNow compares a table with its view in a new snapshot, with the clock of the job's latest commit.
func (k *keeper) compareNow(ctx context.Context, j *job, v *view, l leeway, locks bool) (c comparison, err error) {
	d, query := &k.db, v.Query
	columns, err := d.columnsOfQuery(ctx, query)
	if err != nil {
		return c, err
	}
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
	if err := d.exec(ctx, userSettings); err != nil {
		return c, err
	}
	return d.compare(ctx, v.Target, query, namesOf(columns), l)
}

func (d *database) catchUp(ctx context.Context, v *view, timeout time.Duration) error {
	return d.exec(ctx, "CALL flyball_keep.flyball_wait($1, NULL, $2::oid)", timeout, v.Target.OID)
}

// beginCaughtUp waits for a table, and then takes a snapshot.
func (d *database) beginCaughtUp(ctx context.Context, v *view, timeout time.Duration) error {
	if err := d.catchUp(ctx, v, timeout); err != nil {
		return err
	}
	return d.exec(ctx, "BEGIN ISOLATION LEVEL REPEATABLE READ, READ ONLY; "+limitLocks+"; SELECT")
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
			return k.db.lacksLockPrivilege(ctx, tables)
		default:
			return err
		}
		if err := errors.Join(k.db.exec(ctx, "ROLLBACK"), pause(ctx, time.Second)); err != nil {
			return err
		}
	}
	return errors.New("long transactions, a vacuum or the job's lag have left no moment to compare; try again later")
}

// lacksLockPrivilege returns the error for a user that may not lock some tables.
func (d *database) lacksLockPrivilege(ctx context.Context, tables []string) error {
	const query = `SELECT format('GRANT %s ON %s TO %I', CASE WHEN current_setting('server_version_num')::int >= 170000
		THEN 'MAINTAIN' ELSE 'UPDATE' END, $1::text, current_user)`
	var grant string
	if err := d.QueryRow(ctx, query, strings.Join(tables, ", ")).Scan(&grant); err != nil {
		return err
	}
	return errors.New("the table differs, perhaps by recent writes; to tell, the user needs a brief lock. Have the " +
		"owner run: " + grant)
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
	err := locker.exec(ctx, fmt.Sprintf(begin, lockTime.Milliseconds(), lockedTime.Milliseconds(), tables))
	if serverError(err).Code == insufficientPrivilege {
		return err
	}
	defer func() { k.host.Say("blocked the writers of %s for %d ms", tables, time.Since(began).Milliseconds()) }()
	if err != nil {
		return err
	}
	if err := k.db.beginCaughtUp(ctx, v, lockedTime); err != nil {
		return err
	}
	return locker.exec(ctx, "COMMIT")
}
