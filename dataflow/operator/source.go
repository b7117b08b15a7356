package operator

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// A Split is a part of a source that is read as one unit: a file, a range of a
// file, a partition. Its ID identifies it in checkpoints and must be the same in
// every run. Payload is data of the source that is passed along with the split.
//
// The records of one split keep their order up to the first step that redistributes
// them. Different splits are read concurrently, and the order between them is
// unspecified. So records that must stay in order belong in one split. A source
// that divides an ordered sequence into several splits must be [Unordered].
type Split struct {
	ID      string
	Payload []byte
}

// A Source reads records from outside the flow. The engine calls its methods
// outside the tasks, one call at a time, so they may block on I/O. Readers of
// different splits run concurrently.
type Source interface {
	// Splits returns the current splits, in the order in which they should be read.
	// It is called once for a bounded source, and repeatedly if [Source.Grows]
	// returns true. If a part of the input cannot be listed, a bounded source must
	// return an error. A growing source can return the other splits with an
	// [Unlisted] error.
	Splits(ctx context.Context) ([]Split, error)
	// Grows reports whether new splits may appear while the flow runs. A growing
	// source never ends.
	Grows() bool
	// Open returns a reader of s that starts at offset, an earlier result of
	// [Reader.Offset], or at the beginning if offset is nil.
	Open(ctx context.Context, s Split, offset []byte) (Reader, error)
	// Replayable reports whether a reader opened at an offset returns exactly the
	// same records as the first time. Only a best-effort flow may have a source
	// that is neither replayable nor a [Redeliverer].
	Replayable() bool
}

// Unlisted is returned by the Splits method of a growing source if it could not
// list a part of its input. It has one error for each such part. The splits
// returned with it are valid, and the flow continues with them. Each new error text
// is logged and counted once in the step's counter "unlisted".
type Unlisted []error

// Error returns the first error and the number of others.
func (u Unlisted) Error() string {
	switch len(u) {
	case 0:
		return "nothing is unlisted"
	case 1:
		return u[0].Error()
	}
	return fmt.Sprintf("%v (and %d more)", u[0], len(u)-1)
}

// Unwrap returns the errors.
func (u Unlisted) Unwrap() []error { return u }

// An Unordered is a source that may divide an ordered sequence of records, such as
// a file, into several splits, so that the order is lost.
type Unordered interface {
	// Unordered reports whether it does.
	Unordered() bool
}

// An Endless is a growing source whose splits have no end, such as the partitions of
// a topic. If one of its readers returns io.EOF, the attempt fails. A split that a
// checkpoint contains as read to its end is read on from its offset.
type Endless interface {
	// Endless reports whether no split of the source can end.
	Endless() bool
}

// IsEndless reports whether a source is [Endless] and none of its splits can end.
func IsEndless(source any) bool {
	e, ok := As[Endless](source)
	return ok && e.Endless()
}

// ErrEndless is the error of an attempt in which a reader of an [Endless] source has
// returned io.EOF.
var ErrEndless = errors.New("the reader returned io.EOF, but the split has no end; " +
	"it must wait for input, and wrap the errors of its connection")

// A Catcher is a growing source whose readers know when they have read what their splits
// had when they were opened. Only such a growing source can be preloaded.
//
// While [Intake.Loading] is true, a reader that has come so far calls [Intake.CatchUp]
// and returns, with or without records. A split that ends has caught up, too.
type Catcher interface {
	// CatchesUp reports whether the readers do so.
	CatchesUp() bool
}

// A Restorer is a source whose list of splits depends on the splits that have
// already been read.
type Restorer interface {
	// Restored is called at the start of an attempt, before Splits, with the splits
	// in the restored checkpoint. There are none if the flow starts from the
	// beginning.
	Restored(positions []Committed)
}

// A Resumer is a source whose configuration, such as its path, may have changed
// since a checkpoint was taken.
type Resumer interface {
	// Resumes returns an error, with a remedy, if the source cannot continue from
	// the splits of a checkpoint. It is called before anything runs and must not do
	// I/O.
	Resumes(positions []Committed) error
}

// An Omitter is a bounded source whose input may have grown since it was listed.
type Omitter interface {
	// Omitted returns an error, with a remedy, for each part of the input that is
	// missing in the splits of a checkpoint. It is called at the start of each
	// attempt that resumes from one. The errors are logged and counted like those
	// of Splits.
	Omitted(positions []Committed) Unlisted
}

// A Pruner is a growing source whose splits can also disappear, such as files that
// are removed.
type Pruner interface {
	// Forgotten returns the IDs of splits that checkpoints no longer need to
	// contain, each once. It is called after each call of Splits. The source may
	// return an ID only if a durable checkpoint contains the split as read to its
	// end; see [Committer]. If Splits returns the ID again later, it is a new
	// split.
	Forgotten() []string
}

// Located is a source or sink whose data may be bound to the machine that it runs
// on, such as files that other machines cannot see. Without this interface, or if
// it returns false, every machine must be able to open every split and commit every
// token.
type Located interface {
	// Located reports whether the data is bound to this machine.
	Located() bool
}

// Sharded is a sink whose writers have destinations of their own, such as files, so
// that records of different writers have no order.
//
// When keys move to another task, the new writer of other sinks gets no records
// until Persist of the old writer has returned. That keeps the records of a key in
// order. The writers of a sharded sink do not wait for each other.
type Sharded interface {
	// Sharded reports whether each writer has its own destination.
	Sharded() bool
}

// A Describer is a source or sink whose input or output must be the same on all
// hosts. The hosts of a flow compare the descriptions before they start.
type Describer interface {
	// Describe returns a string that must be the same on all hosts, or an error if
	// this host cannot take part.
	Describe() (string, error)
}

// A Committer is a source that needs to know which records will not be read again,
// such as a broker that keeps messages until they are acknowledged.
type Committer interface {
	// Committed is called when a checkpoint is durable. Positions has the
	// unfinished splits and those that were finished since the previous checkpoint.
	// It is not called for commits between checkpoints.
	//
	// Calls do not overlap. A call is skipped if the next checkpoint is durable
	// before it has started. An error is logged and has no other effect, because
	// the next call covers the same records. An attempt repeats the call for the
	// checkpoint that it resumes from, in case a failure prevented the first call.
	// It also repeats the latest call in place of a checkpoint in which nothing has
	// changed. Sinks have committed a checkpoint whose call is repeated.
	//
	// A [Located] source is called on each host, with the splits that the host reads.
	// At the end of the flow, only the leader's host is certain to be told about the
	// last checkpoint.
	Committed(ctx context.Context, checkpoint uint64, positions []Committed) error
}

// Committed is the position in one split in a durable checkpoint.
type Committed struct {
	Split  Split
	Offset []byte // nil if no record has been read
	Done   bool   // the split was read to its end
}

// A Reopener is a reader of a split that is expensive to open at any offset but 0,
// such as a compressed file.
type Reopener interface {
	// Reopening returns the cost of opening the split at the current position, for
	// example the number of bytes that would be read again. 0 means that the cost
	// is negligible. If many splits are read in turn, expensive ones are read for
	// longer at a time.
	Reopening() int64
}

// A Reader reads one split. Only one goroutine uses it.
type Reader interface {
	// Read waits for input and passes it to f, until f is full or no more input is
	// available. At the end of the split it returns io.EOF, with or without
	// records. An error that only wraps io.EOF, such as that of a closed connection,
	// is a failure. When ctx ends, Read returns the error of ctx.
	//
	// Read may return without records if the offset has changed, for example past
	// the end of a transaction. The next checkpoint then has the new offset. See
	// [Advancer] for another reason.
	Read(ctx context.Context, f *Fetch) error
	// Offset returns the position after the last piece of input read, in an
	// encoding of the source's choice. The caller owns the bytes.
	Offset() []byte
	Close() error
}

// An Acknowledger is a reader that tells its service which input will not be read again,
// on the connection that it reads from. Unlike a [Committer], it is called on the host
// that reads.
type Acknowledger interface {
	// Acknowledge is called when a checkpoint or a commit is durable, with the offset that
	// it has of the split. The offset is one that this reader has returned, and may be the
	// same as in the last call. An error is logged, and the next checkpoint calls again.
	// Otherwise an idle flow may make only one call in an hour.
	//
	// If a bucket is written behind, the call comes when the bucket has the checkpoint, and
	// is skipped if the bucket has a later one by then.
	//
	// Calls do not overlap each other or Close, but they do overlap Read. The next
	// checkpoint begins when the call has returned, and its context ends after ten seconds.
	//
	// A reader whose split has ended, moved or been drained is closed only after the call
	// for its last offset, although the context of Open and Read has ended. The call may be
	// missing if the attempt fails, and it is not repeated for the reader of the next one.
	Acknowledge(ctx context.Context, offset []byte) error
}

// An Urger is an [Acknowledger] whose senders wait for their acknowledgement.
type Urger interface {
	// Urgent is called after each Read. If it returns true, the flow commits behind the
	// batch as soon as possible, unless it works in micro-batches. Reading goes on meanwhile.
	// If that takes a checkpoint, it goes to a bucket at once, even if others are written behind.
	Urgent() bool
}

// An Awaiter is a reader that knows when a client waits for the results of its records.
//
// It is for the engine and the built-in connectors, and may change in any release.
type Awaiter interface {
	// Awaited is called after each Read. If it returns true, no pause for paced sinks delays the commit of the batch.
	Awaited() bool
}

// A Pacer is a source whose readers are [Urger]s. The command plan names the cost of
// their checkpoints.
type Pacer interface {
	// Pace returns the least time between two checkpoints that the readers ask for, and the
	// name of the option that sets it. It must not do I/O.
	Pace() (least time.Duration, option string)
}

// A Continuer is a reader whose records form units, such as the transactions of a
// database. Checkpoints are taken between units, so a transactional sink shows all of a
// unit or nothing.
type Continuer interface {
	// Continues is called after each Read. It returns 0 if the batch ends with a unit.
	// Otherwise it returns how long a checkpoint or a drain may wait for the rest. After
	// that time the unit is divided, which the step's counter "divided" counts. So Offset
	// must be exact within a unit, too.
	//
	// A Read that continues a unit must return at the end of it. Otherwise no batch might
	// ever end with a unit.
	Continues() time.Duration
}

// An Advancer is a reader that knows how far event time has come while its split has no
// records, for example from the clock of a server. Windows then close on a quiet input.
type Advancer interface {
	// Reached is called after each Read. The watermark of the split advances as if the
	// batch had ended with a record of the returned event time. [MinTimestamp] means that
	// the reader knows of none. Read may return without records if this time has risen.
	//
	// It has no effect on a source without event time.
	Reached() Timestamp
}

// A Reserver is a source whose service keeps a resource for a split until the source
// releases it; see [Forgetter]. If a flow discards the position in the split, for example
// because it no longer has the step, the engine names the resource.
type Reserver interface {
	// Reserved names the resource and says how to release it by hand. Checkpoints store
	// the text. It must not do I/O.
	Reserved(s Split) string
}

// A Poller is a growing source whose readers know when they are at the end of their splits. Only such a growing
// source can have the option dataflow.Advance.
//
// While [Intake.Polling] is true, a reader that waits for input looks for the end of its split about once in
// [PollInterval]. If it is there, it calls [Intake.ReachEnd] and returns. Silence is not enough: a service that does
// not answer may have records. A reader whose split ends needs to do nothing.
type Poller interface {
	// Polls reports whether the readers do so.
	Polls() bool
}

// PollInterval is how often the reader of a [Poller] looks for the end of its split.
const PollInterval = time.Second

// A CachedLister is a [Poller] whose method Splits may return an earlier listing. The clock advances event time only
// up to that listing, because a split that has appeared since may have earlier records.
type CachedLister interface {
	// ListedAt returns the time at which the latest listing began.
	ListedAt() time.Time
}
