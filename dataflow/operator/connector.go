package operator

import (
	"context"
	"errors"
	"fmt"
	"io"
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
	// same records as the first time. Exactly-once flows require it.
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
	//
	// Calls do not overlap. A call is skipped if the next checkpoint is durable
	// before it has started. An error is logged and has no other effect, because
	// the next call covers the same records. An attempt repeats the call for the
	// checkpoint that it resumes from, in case a failure prevented the first call.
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

// A Place identifies a subtask that writes to a sink, and its attempt.
type Place struct {
	// Flow is the name of the flow. State is the ID of its state directory, a ULID
	// that is created with the directory. Runs that could write at the same time
	// never have the same State. A run that continues an earlier one has its State.
	Flow, State string
	Step        string
	// Subtask is unique among the writers of a step in a Generation. It is below
	// Parallelism until tasks move: a task that replaces another one gets a new
	// number, and its writer is opened before the old one is closed.
	Subtask, Parallelism int
	// Generation identifies the attempt among all attempts on the same state
	// directory. Writers that exist at the same time never have the same
	// Generation.
	Generation uint64
	// Restored is the checkpoint that the attempt resumes from, or 0 if it starts
	// from the beginning. The flow would write the output of later checkpoints
	// again. A sink that finds such output already visible must refuse to open.
	Restored uint64
}

// A Recovery identifies an attempt that is about to start.
type Recovery struct {
	// Flow, State and Step are as in [Place].
	Flow, State, Step string
	// Restored is the checkpoint that the attempt resumes from, or 0 if it starts
	// from the beginning.
	Restored uint64
	// Kept holds the checkpoints that can still be restored, in ascending order,
	// including Restored.
	Kept []uint64
	// Generation is the generation of the attempt if another node may already be
	// running a later attempt, otherwise 0. The sink must not remove output of a
	// higher generation.
	Generation uint64
}

// Delivery is the guarantee that a sink can give.
type Delivery int

// The kinds of delivery, weakest first.
const (
	// AtLeastOnce sinks publish records as they are written, so some records may be
	// written again after a failure.
	AtLeastOnce Delivery = iota
	// Idempotent sinks may receive a record twice but publish it once.
	Idempotent
	// Transactional sinks publish records only when their checkpoint is committed.
	Transactional
)

// A Sink writes records outside the flow.
type Sink interface {
	// Delivery returns the guarantee of the sink.
	Delivery() Delivery
	// Recover removes uncommitted output of earlier attempts on the same state
	// directory. It is called after all tokens of the restored checkpoint have been
	// committed again, and before any writer opens.
	Recover(ctx context.Context, r Recovery) error
	// Open returns a writer for one subtask. Records written through it become
	// visible only when their checkpoint is committed.
	Open(ctx context.Context, p Place) (Writer, error)
	// Commit makes the records of a token visible. It is called when the checkpoint
	// that holds the token is durable. It may be called more than once for a token,
	// also in a later process, and must then succeed without an effect. Calls with
	// the tokens of one subtask do not overlap each other.
	Commit(ctx context.Context, token []byte) error
}

// A Claimer is a sink that can detect that its target belongs to another flow.
// Claim is called on all sinks before any other call of an attempt except
// [Starter.Start]. It must return an error if the target holds the output of
// another flow or state directory, and must not change anything there.
type Claimer interface {
	Claim(ctx context.Context, r Recovery) error
}

// A ResourceWriter is a sink that can name the resource that it writes to, or the
// value that such a sink is made from. A flow is refused if two of its sinks write
// to the same resource, or if a source reads a resource that a sink writes.
type ResourceWriter interface {
	// Resource returns the name in a form that the connector's sources understand,
	// or an empty string if several sinks may write to the resource.
	Resource() string
}

// A ResourceReader is a source that can tell whether it reads the resource of a
// [ResourceWriter], or the value that such a source is made from.
type ResourceReader interface{ Reads(resource string) bool }

// A TokenChecker is a sink that can tell whether it is able to commit a token. It
// may not be, for example if its path or format has changed since.
type TokenChecker interface {
	// CheckToken returns an error if the sink cannot commit the token. It is called
	// before anything runs and must not change anything.
	CheckToken(token []byte) error
}

// A Writer writes the records of one subtask to a sink. Only its task calls it, one
// call at a time. The contexts passed to a writer, and to its transactions, end
// with the attempt.
type Writer interface {
	// Write writes the batch, which has the sink's record type, and releases it.
	Write(ctx context.Context, b Batch) error
	// Prepare closes the current transaction and starts the next one. It returns
	// nil if nothing was written. It must be fast: slow work belongs in
	// [Prepared.Persist].
	Prepare(checkpoint uint64) (Prepared, error)
	// Close releases the writer and discards the records that were not prepared.
	Close() error
}

// An Emitter is a writer that emits records to the flow. Its step has an output, and
// the engine calls WriteEmit instead of Write.
type Emitter interface {
	Writer
	WriteEmit(ctx context.Context, b Batch, out Outbox) error
}

// Prepared is a closed transaction. Persist makes its records durable but not yet
// visible, and returns the token for [Sink.Commit]. It does not run in the task's
// goroutine. After an error, the next checkpoint calls it again. It must then make
// all records durable or return an error again.
type Prepared interface {
	Persist(ctx context.Context) (token []byte, err error)
}

// OpenSplit opens a split at an offset. It returns a panic of the source as an
// error.
func OpenSplit(ctx context.Context, from Source, s Split, offset []byte) (in Reader, err error) {
	defer Recover(&err)
	return from.Open(ctx, s, offset)
}

// ReadBatch reads a batch and returns the offset after it. At the end of the split
// it returns io.EOF, with or without records. It returns a panic of the reader as
// an error.
func ReadBatch(ctx context.Context, in Reader, f *Fetch) (offset []byte, err error) {
	defer Recover(&err)
	if err = in.Read(ctx, f); err != nil && err != io.EOF {
		return nil, err
	}
	return in.Offset(), err
}
