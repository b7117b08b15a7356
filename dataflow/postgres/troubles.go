package postgres

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/flyball-stream/flyball/dataflow/postgres/internal/catalog"
	"github.com/flyball-stream/flyball/dataflow/remedy"
	"github.com/flyball-stream/flyball/dataflow/remote"
)

// A blockedError is the timeout of a request whose server was there, and waited for something.
type blockedError struct {
	error
	cause remote.Cause
}

func (e *blockedError) Unwrap() error { return e.error }

// endRemedy says how to end the transaction of a process. The server has the process 0 for a prepared transaction.
func endRemedy(pid int32) string {
	if pid == 0 {
		return "end the transaction that pg_prepared_xacts lists, with COMMIT PREPARED or ROLLBACK PREPARED"
	}
	return fmt.Sprintf("commit or roll back the transaction of that process, or end it: SELECT "+
		"pg_terminate_backend(%d). The job then goes on by itself", pid)
}

// awaitedStandby returns the cause for a commit that no synchronous standby has confirmed.
func awaitedStandby(db Database) remote.Cause {
	return remote.Cause{
		What:   "a synchronous standby of the database " + db.address(),
		Remedy: fmt.Sprintf(standbyRemedy, "synchronous_standby_names"),
	}
}

const (
	lockRemedy    = "end the transaction that holds the lock, which pg_locks and pg_stat_activity show"
	standbyRemedy = "start that standby, or remove it from %s and reload the server's configuration"
	// longLock is the time from which on a lock that keeps a source from its tables is a trouble.
	longLock = 5 * time.Second
)

// causeOf is awaited with a remedy.
func (s *source) causeOf(err error) remote.Cause {
	c := remote.Cause{What: s.awaited(err), Remedy: s.db.causeOf(err).Remedy}
	switch {
	case errors.As(err, new(*catalog.InUse)):
		c.Remedy = "stop the other reader of the slot; if that is gone, the server frees it after wal_sender_timeout"
	case errors.As(err, new(*goneTable)):
		c.Remedy = "create the table again, or remove it from the flow"
	}
	return c
}

// AdviseOnQuiet says how to advance the watermark while no table changes.
func (s *source) AdviseOnQuiet() string {
	return remedy.Say("the option postgres.CommitTime for the feed, which follows the server's clock, with a "+
		"disorder in Retime that covers the time until a row is committed; or ") +
		"heartbeat rows with the present time"
}

// These are topics of a reader's troubles, with the step of a table.
type (
	suspicionOf string
	repeatsOf   string
	lockOn      string
	updatesOf   string
)

// showSuspicion reports that the flow's rows may differ from those of a table, until that is read again.
func (r *reader) showSuspicion(b *binding, why string) {
	advice := "to read it again, " +
		remedy.Say("give the table the option postgres.Reread with a new label, which acts once and may stay, or ") +
		"run the command reread, or " + remedy.Say("give the feed the option postgres.AutoReread") + b.repeatNotice()
	if r.cannotReread(b.followed) {
		advice = "to go on without those rows, " + acceptGapRemedy + ". " + b.recountRemedy()
	}
	what := fmt.Sprintf("the rows of step %s may differ from those of table %s: %s", b.step, b.table.SQL, why)
	r.troubles.Begin(r.site, suspicionOf(b.step), what, advice)
}

// showRepeats reports that a reread gives rows to steps which only may be able to tell them from new ones. Only the
// author of the flow knows, so the report stays until the flow stops.
func (r *reader) showRepeats(f *followed) {
	names := f.listHolders(func(h holder) bool { return h.isGuess && !slices.Contains(f.repeatable, h.Name) })
	if names == "" {
		return
	}
	what := fmt.Sprintf("step %s gets the rows of table %s a second time, and may count or append them twice",
		names, f.name)
	advice := "check its results; if it handles Gap or duplicates, give the table the option postgres.AllowRepeats(" +
		names + "), and otherwise read the table with postgres.ReadEvents"
	r.troubles.Begin(r.site, repeatsOf(f.step), what, advice)
}

// noteFailingUpdates notes whether a published table has changed so that the server refuses its updates.
func (r *reader) noteFailingUpdates(b *binding) {
	if err := b.table.Admit(nil); err != nil {
		r.troubles.Begin(r.site, updatesOf(b.step), "the server refuses updates of table "+b.table.SQL, err.Error())
	} else {
		r.troubles.End(updatesOf(b.step))
	}
}

// noteLock notes whether a lock has kept the snapshot of a table from its next rows.
func (r *reader) noteLock(b *binding, isLocked bool) {
	if isLocked {
		what := "the snapshot waits for a lock on table " + b.table.SQL
		r.troubles.BeginAfter(longLock, r.site, lockOn(b.step), what, lockRemedy)
	} else {
		r.troubles.End(lockOn(b.step))
	}
}
