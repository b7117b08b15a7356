package keep

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/snapshot/remote"
	"github.com/flyball-stream/flyball/actors/snapshot/volume"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// Lost state
//
// A job whose state is lost or damaged starts over, in three steps that each survive a crash:
//
//  1. A process condemns the state: it empties the job's script and raises its version, so no mark vouches for a table.
//  2. All processes see that, end their runs, and release the job's lock.
//  3. The first that gets this lock for itself discards the state, and writes a new script.
//
// Invariant: a process condemns only the state of the script that it has run. Each discard changes the script, so a
// replica that has met the same damage leaves the new state alone. The tables keep their rows until the new result
// replaces them.

// isStateLost reports whether a run has failed for its state.
func isStateLost(err error) bool {
	if d, ok := errors.AsType[snapshot.Damage](err); ok {
		return !d.MayPass()
	}
	is := func(target error) bool { return errors.Is(err, target) }
	return operator.IsStateLost(err) || errors.As(err, new(*state.ReadError)) ||
		is(snapshot.ErrDamaged) || is(snapshot.ErrDamagedSegment) || is(volume.ErrChecksum) || is(remote.ErrNoLog)
}

// listTraces has the slots $2 of job $1, and whether it has committed. Only a run with a state leaves these.
const listTraces = `
SELECT ARRAY(SELECT slot_name::text FROM pg_replication_slots WHERE slot_name ~ $2 AND database = current_database()),
	EXISTS (SELECT FROM flyball_keep.progress WHERE job = $1)`

// findAbsence says why a job that has run has no state, or returns "".
func (k *keeper) findAbsence(ctx context.Context, j *job) (why string, err error) {
	var slots []string
	var hasCommitted, exists bool
	if err := k.db.QueryRow(ctx, listTraces, j.Name, j.slots()).Scan(&slots, &hasCommitted); err != nil {
		return "", err
	}
	hasRun := hasCommitted || len(slots) > 0
	if k.directory != "" {
		dir := j.stateIn(k.directory)
		owner, err := snapshot.Owner(dir)
		isOfOther := func(slot string) bool { return !strings.Contains(slot, strings.ToLower(owner.ID)) }
		isMissing := hasRun && errors.Is(err, fs.ErrNotExist)
		if isMissing || snapshot.HasLostIdentity(dir) || slices.ContainsFunc(slots, isOfOther) {
			return fmt.Sprintf("the latest state is not in %s; it began with -state %s", k.directory, j.Directory), nil
		}
		return "", nil
	}
	const query = "SELECT EXISTS (SELECT FROM flyball_keep.flyball_blobs WHERE prefix = $1)"
	if err := k.db.QueryRow(ctx, query, j.Name).Scan(&exists); err != nil && serverError(err).Code != undefinedTable {
		return "", err
	}
	if hasRun && !exists {
		return "the state is not in the database", nil
	}
	return "", nil
}

// errInUse says that other processes have yet to notice that the state is condemned.
var errInUse = errors.New("waiting for the other processes of the job to end their runs")

// replaceLostState discards the state of a stored job if it is lost or condemned. The caller holds the exclusive lock.
func (w *watcher) replaceLostState(ctx context.Context, j *job) error {
	if !j.isCondemned() {
		why, err := w.findAbsence(ctx, j)
		if w.damage != nil && w.job.Script == j.Script {
			why = w.damage.Error()
		}
		if err != nil || why == "" {
			return err
		}
		if err := w.condemn(ctx, j, why); err != nil {
			return err
		}
	}
	return w.db.atomically(ctx, func() error {
		if isFree, err := w.db.lockJob(ctx, j); err != nil {
			return err
		} else if !isFree {
			return errInUse
		}
		return w.discard(ctx, j)
	})
}

func (j *job) isCondemned() bool { return j.Version > 0 && j.Script == "" }

func (k *keeper) condemn(ctx context.Context, j *job, why string) error {
	return k.db.atomically(ctx, func() error {
		if k.directory != "" { // the directory of another process may be whole
			if err := k.db.checkStopped(ctx, j); err != nil {
				return fmt.Errorf("%s; %w", why, err)
			}
		}
		k.host.Warn(indent(fmt.Sprintf("discarding the state of job %q and its slot, and computing the tables again; "+
			"they keep their rows until then. You need not act on the cause:\n%s", j.Name, why)))
		j.Script, j.Version = "", j.Version+1
		const update = "UPDATE flyball_keep.jobs SET script = '', version = $2, directory = $3 WHERE name = $1"
		return k.db.exec(ctx, update, j.Name, j.Version, k.directory)
	})
}

// endSenders ends the sessions that still have the slots $1, as after a process was cut off.
const endSenders = `
SELECT pg_terminate_backend(active_pid, 5000) FROM pg_replication_slots
WHERE slot_name ~ $1 AND database = current_database() AND active`

// discard removes all state of a job that has no process. It runs in a transaction.
func (k *keeper) discard(ctx context.Context, j *job) error {
	if err := k.removeDirectory(j); err != nil {
		return err
	}
	if err := k.db.deleteState(ctx, j); err != nil {
		return err
	}
	if err := k.db.exec(ctx, endSenders, j.slots()); err != nil {
		return err
	}
	return k.db.exec(ctx, dropSlots, j.slots())
}

// removeDirectory removes the job's own directory below -state, unless a process has it open.
func (k *keeper) removeDirectory(j *job) error {
	if k.directory == "" {
		return nil
	}
	dir := j.stateIn(k.directory)
	lock, err := snapshot.LockDir(dir)
	if err == nil {
		err = errors.Join(lock.Unlock(), os.RemoveAll(dir))
	}
	if err != nil {
		return fmt.Errorf("remove the state directory %s: %w", dir, err)
	}
	return nil
}
