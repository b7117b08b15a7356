package keep

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/actors/snapshot"
)

// A watcher accompanies the runs of a job: it follows migrations and rights, and sets marks.
type watcher struct {
	*keeper
	job   *job     // as last stored, or nil if it is removed
	added []string // the views that this command has added, until they are live

	pulse    pulse
	follower follower

	hasMigrated    bool // a stamp has changed during the run
	hasReconnected bool // during the run

	history   history
	isSetBack bool          // the database has lost the job, or some of its revisions
	damage    error         // of the state, which ends the run
	holdOff   time.Duration // before the next discard; it grows until the tables are live

	previous *job // the job before a change of definitions, or nil; its unchanged views are not announced again
	reported string
	notices  []string // the problems and warnings that have been reported
}

// period returns the time until the next look.
func (w *watcher) period() time.Duration {
	if w.pulse.isLive && w.follower.isSettled {
		return time.Second
	}
	return 250 * time.Millisecond
}

// report prints an error unless it repeats.
func (w *watcher) report(err error) {
	text := fmt.Sprint(err)
	switch {
	case err == nil || text == w.reported || errors.Is(err, errMigrating):
	case isMigrating(err):
		w.host.Say("waiting for the locks of another session: %s", text)
	default:
		w.host.Warn(text)
	}
	w.reported = text
}

// adopt makes a job the present one, and reports its new problems and warnings.
func (w *watcher) adopt(j *job) {
	before := w.notices
	w.notices = nil
	for _, v := range j.views {
		if w.job != nil {
			was := w.job.view(v.Name)
			w.hasMigrated = w.hasMigrated || was != nil && was.Stamp != "" && was.Stamp != v.Stamp
		}
		w.notices = append(w.notices, v.notices()...)
	}
	for _, text := range w.notices {
		if !slices.Contains(before, text) {
			w.host.Warn(indent(text))
		}
	}
	w.job = j
	w.follower.scheduleRecheck(j)
}

// notices returns the problem and the warnings of a view as messages.
func (v *view) notices() (all []string) {
	table := cmp.Or(v.Target.SQL, v.Name)
	switch {
	case v.IsClosed:
		all = append(all, table+" is closed to its readers: "+v.Problem)
	case v.IsSuspended:
		all = append(all, table+" is no longer updated: "+v.Problem)
	case v.Problem != "":
		all = append(all, table+" goes on with the earlier definition of its view: "+v.Problem)
	}
	for line := range strings.Lines(v.Warning) {
		all = append(all, table+": "+strings.TrimSpace(line))
	}
	return all
}

// look does all that is due.
func (w *watcher) look(ctx context.Context) error {
	if w.job == nil || w.mustBegin() {
		return nil
	}
	if err := w.db.export(); err != nil { // a file may have a new password
		return err
	}
	if w.db.IsClosed() {
		w.hasReconnected, w.follower.retry = true, time.Time{}
		if err := w.db.connect(ctx); err != nil {
			return err
		}
		if err := w.announce(ctx); err != nil {
			w.db.close()
			return err
		}
	}
	if err := w.renewSession(ctx); err != nil {
		return err
	}
	script := w.job.Script
	err := w.db.exclusively(ctx, func() error {
		if err := w.followCatalog(ctx); err != nil || w.job == nil || w.mustBegin() {
			return err
		}
		return errors.Join(w.withdraw(ctx), w.db.atomically(ctx, func() error { return w.copyRights(ctx, w.job.Name) }))
	})
	if w.job == nil || w.isSetBack || w.job.Script != script || w.db.IsClosed() {
		return err
	}
	if w.pulse.isLive && w.directory != "" { // the run would wait a minute for it to come back
		if _, err := snapshot.Owner(w.job.stateIn(w.directory)); errors.Is(err, fs.ErrNotExist) {
			w.damage = fmt.Errorf("the state directory is gone: %w", err)
		}
	}
	return errors.Join(err, w.follower.failure, w.beat(ctx), w.troubles.store(ctx, &w.db, w.job))
}

// renewSession replaces a session that is older than the user's settings, because imports take their values from it.
// The job has its lock throughout.
func (w *watcher) renewSession(ctx context.Context) error {
	var defaults string
	var loaded time.Time
	if err := w.db.QueryRow(ctx, "SELECT pg_conf_load_time(), "+defaultsSQL).Scan(&loaded, &defaults); err != nil {
		return err
	}
	if f := &w.follower; !loaded.Equal(f.configured) { // the session has the server's new settings by itself
		f.isThorough, f.configured = f.isThorough || !f.configured.IsZero(), loaded
	}
	if defaults == w.db.defaults {
		return nil
	}
	earlier := w.db
	defer earlier.close()
	if err := w.db.connect(ctx); err != nil {
		return err
	}
	if err := w.announce(ctx); err != nil {
		w.db.close()
		return err
	}
	return nil
}

// withdraw stops publishing the tables that have lost their replica identity.
func (w *watcher) withdraw(ctx context.Context) error {
	j := w.job
	if len(j.active()) == len(j.views) {
		return nil
	}
	return w.db.atomically(ctx, func() error { return w.db.execEach(ctx, withdrawTables, j.Name, j.slots(), j.Publication) })
}
