package operator

import (
	"context"
	"log/slog"
	"time"
)

// A Checker is a source or sink that can tell whether a run could start. The engine asks all of them before it changes
// anything, and the command plan asks them, too.
type Checker interface {
	// Check returns an error, with a remedy, if the connector cannot go on from a checkpoint. It must change nothing
	// and disturb no one: another process may be running the flow. It is called on one host, possibly without
	// [Starter.Start].
	//
	// After an error of [Unavailable], a run that resumes an unchanged flow from its latest checkpoint starts all the
	// same. So the connector must repeat its checks when it opens.
	Check(ctx context.Context, t Trial) error
}

// A Trial describes a start to a [Checker].
type Trial struct {
	// Flow, State and Step are as in [Place]. State is empty if there is no state yet.
	Flow, State, Step string
	// Job is as in [Site].
	Job Job
	// Restored is the checkpoint that the run would resume from, or 0.
	Restored uint64
	// IsOwner says that the run has taken the state over, or that the state is in a directory which no other process
	// uses. Otherwise another process may have taken checkpoints after Restored, and moved the service on. That is a
	// reason to refuse only if GoesBack is set.
	IsOwner bool
	// GoesBack says that a user has chosen Restored, although there are later checkpoints.
	GoesBack bool
	// Consent is as in [Site].
	Consent Consent
	// IsStart says that this process runs the flow if all checks pass, so it needs its ports now.
	IsStart bool
	// IsRepeated says that the run has passed the checks before. A connector that repeats them when it opens may
	// return at once.
	IsRepeated bool
	// Warn, if not nil, takes the warnings that the connector would log in a run. The command plan shows them.
	Warn func(text string)
	// SkipsCollations says that the caller compares a script with the collations of its database, so Warn is not told.
	SkipsCollations bool
	// Uses, if not nil, takes the server of a connector's database. The engine warns if a failover of that server would
	// break the flow's guarantee. It is for the built-in connectors, as are the next two fields.
	Uses func(Primary)
	// Reloads, if not nil, is called by a source that will read its tables again because it cannot go on from its
	// position. Their results are then held back. The argument says that the state is [Outdated].
	Reloads func(isOutdated bool)
	// IsOutdated tells a sink that a source has reported such state.
	IsOutdated bool

	// Generation, Kept, Host, Bucket and Interval are as in [Site], as far as they are known.
	Generation uint64
	Kept       []uint64
	Host       string
	Bucket     string
	Interval   time.Duration
	// Dir returns the path of the directory that [Site.Dir] would create for a step. It is nil if the flow would run
	// on another host.
	Dir func(step string) string

	// Positions has the splits of a source in the checkpoint.
	Positions []Committed
	// Discarded has the splits of all sources that the start discards.
	Discarded []Committed
	// IsFresh reports whether a step is new or loses its state at this start. It is nil without a checkpoint.
	IsFresh func(step string) bool
	// Renewal and Rereads are as in [Site].
	Renewal func(step string) uint64
	Rereads map[string]string

	// Tokens and Previous are as in the [Output] of a sink.
	Tokens   [][]byte
	Previous uint64
	// IsFilled says that a fill of the sink would begin. IsRefilled says that it has written rows before, which the
	// table may no longer have. Fill is as in the sink's Output for Restored.
	IsFilled, IsRefilled bool
	Fill                 Fill
	// HasSameKeys says that the fill would only correct values, and bring all keys that the sink has written.
	HasSameKeys bool
}

// Site returns a site for code that a [Checker] shares with [Starter.Start]. Its functions have no effect. Its Dir is
// nil if that of the trial is.
func (t Trial) Site() Site {
	wait := func(string) func() { return func() {} }
	s := Site{
		Flow: t.Flow, State: t.State, Step: t.Step, Generation: t.Generation, Restored: t.Restored, Kept: t.Kept,
		Rereads: t.Rereads, Host: t.Host, Interval: t.Interval, Log: slog.New(slog.DiscardHandler),
		Count: func(string, int64) {}, Gauge: func(string, func() float64) {}, Wait: wait, Idle: wait,
	}
	s.Job, s.Consent, s.Bucket = t.Job, t.Consent, t.Bucket
	if t.Dir != nil {
		s.Dir = func() (string, error) { return t.Dir(t.Step), nil }
	}
	return s
}

// Recovery returns the argument for code that a [Checker] shares with [Claimer.Claim].
func (t Trial) Recovery() Recovery {
	return Recovery{
		Flow: t.Flow, State: t.State, Step: t.Step, Restored: t.Restored, Kept: t.Kept, Consent: t.Consent,
		Tokens: t.Tokens,
	}
}

// Differs is returned by the [Checker] of a sink whose destination no longer equals its table, for example after a
// restore from a backup. The engine then fills the sink, and checks it again. The text is the reason.
type Differs string

// Error returns the reason.
func (d Differs) Error() string { return string(d) }

// A Fill says that a sink is getting all rows of its table. The zero value means that it is not.
//
// From its first checkpoint to its last, a fill writes each row of the table at least once. A row that is made of
// others may change or be deleted on the way. If a source is loading its tables, the fill lasts until it has done so.
type Fill struct {
	// ID is the same in all checkpoints of the fill, also after a restart. A fill that is given up has no last
	// checkpoint, and another one follows with another ID.
	ID uint64
	// IsFirst says that the checkpoint was taken before the fill, which begins after it. Its tokens may be for a
	// destination that [Differs].
	IsFirst bool
	// IsLast says that the sink has all rows with this checkpoint.
	IsLast bool
}

// A RowEmitter is an operator that stores a table, and can emit it to fill new steps.
type RowEmitter interface {
	// EmitRows emits an insertion for each row that the operator has emitted so far for the keys of one key group, at
	// [MinTimestamp]. It changes no state, and its memory does not grow with the group. The task does not touch the
	// operator's state while Emit waits.
	EmitRows(group int, out Outbox) error
}

// A Rereader is a source that can read tables again on request, and delete the rows that are gone.
type Rereader interface {
	// Tables returns the names that Reread takes. It must not do I/O.
	Tables() []string
	// Reread returns when a durable checkpoint has the request, and does not wait for the rows. It is called on each
	// host while an attempt runs, and returns false at once on a host that does not read the tables.
	Reread(ctx context.Context, tables []string) (isHere bool, err error)
}
