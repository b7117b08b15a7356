package operator

import (
	"context"
	"errors"
	"io"
)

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
	// Interim says that the attempt may commit between checkpoints; see [CommitCost].
	Interim bool
}

// A Recovery identifies an attempt that is about to start.
type Recovery struct {
	// Flow, State and Step are as in [Place].
	Flow, State, Step string
	// Restored is the checkpoint that the attempt resumes from, or 0 if it starts
	// from the beginning.
	Restored uint64
	// Kept holds the checkpoints that can still be restored, in ascending order, including Restored. If the attempt
	// goes back behind commits, as after the loss of their log, one more number follows, which is no lower than theirs.
	Kept []uint64
	// Consent is as in [Site].
	Consent Consent
	// Generation is the generation of the attempt if another node may already be
	// running a later attempt, otherwise 0. The sink must not remove output of a
	// higher generation.
	Generation uint64
	// Tokens holds the transactions that this host passes to Commit between Claim
	// and Recover, in that order. The sink must not change them.
	Tokens [][]byte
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
	// If the attempt ends during a checkpoint, a prepared transaction may never get
	// its Persist, so Close also releases what that holds. Persist may be running
	// meanwhile, or begin later; its token is then not used.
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
	defer func() {
		if _, ok := errors.AsType[*Panic](err); ok { // of a parser, perhaps with its input
			err = ConcealInput(err, ViewOf(f.Batch).Value.Reflect(), latestInput(in))
		}
	}()
	defer Recover(&err)
	if err = in.Read(ctx, f); err != nil && err != io.EOF {
		return nil, err
	}
	return in.Offset(), err
}

// A Barrier describes the checkpoint that ends a writer's transaction.
type Barrier struct {
	Checkpoint uint64
	// Watermark is the event time that the writer's input has reached. It is [MinTimestamp] if there is none yet, and
	// [MaxTimestamp] after the end of the input. Each subtask has its own.
	Watermark Timestamp
	// Idle is false.
	//
	// Deprecated: use Watermark, which advances also while the writer's input is idle.
	Idle bool
	// Last says that the writer gets no further records and no further checkpoint: the flow ends or stops, or the
	// writer's task leaves. A failure ends a writer without such a barrier.
	Last bool
	// Savepoint says that the checkpoint is kept for long, so its tokens must not rely on data that later ones remove.
	Savepoint bool
	// Interim says that this is a commit between checkpoints; see [CommitCost].
	Interim bool
}

// A BarrierPreparer is a [Writer] that keeps output open across checkpoints, or acts on event time.
//
// Open output belongs to the state of the flow. Each checkpoint must have a token that names all of it, and the
// attempt that resumes from the checkpoint must finish it, because its records are not written again.
type BarrierPreparer interface {
	// PrepareAt is called in place of [Writer.Prepare]. It may return a transaction although nothing was written.
	PrepareAt(b Barrier) (Prepared, error)
}

// A Remainder is a transaction of a [BarrierPreparer] that knows which output it leaves open.
//
// A bucket drops the tokens of a checkpoint that it knows to be committed, and keeps the remainders in their place. For
// other transactions of a BarrierPreparer it keeps the whole token, and gets each checkpoint even if the flow is idle.
type Remainder interface {
	// Remainder is called after Persist. It returns a token whose commit by a later attempt finishes the open output,
	// or nil if there is none. The token must have the same bytes for as long as that output does not change.
	// IsEmpty says that the transaction makes no records visible.
	Remainder() (open []byte, isEmpty bool)
}

// A GroupCommitter is a [Transactional] sink that commits the tokens of all its subtasks
// at once, for example in one transaction of a database. The engine calls CommitAll
// instead of Commit, on the leader's host, so the sink cannot be [Located].
type GroupCommitter interface {
	// CommitAll makes the output of a durable checkpoint visible. Outputs has one element,
	// unless the sink is a [GroupMember]. Calls do not overlap, and there is none if no
	// writer has prepared a transaction, except at the final checkpoint for the sink of a
	// table that has never had a row.
	//
	// An attempt repeats the call for the checkpoint that it resumes from, between Claim
	// and Recover, even if that has no tokens. A repeated call must have no effect.
	CommitAll(ctx context.Context, checkpoint uint64, outputs []Output) error
}

// A GroupMember is a [GroupCommitter] that commits together with other sinks of the flow,
// such as those that write to the same database. CommitAll is called on the first sink of
// a group, with the outputs of all, in the order of their steps.
type GroupMember interface {
	// CommitGroup returns the name of the group, or "" for none. The name should begin
	// with that of the connector. It must not do I/O.
	CommitGroup() string
}

// Output is what the writers of one sink have prepared for a checkpoint.
type Output struct {
	Step string
	Sink GroupCommitter
	// Tokens has the tokens of all subtasks. Those of one subtask are in order. It has
	// several if checkpoints have failed.
	Tokens [][]byte
	// Previous is the latest earlier checkpoint in which the step had tokens, or 0 if none
	// is known. A destination that lacks it has lost output, for example because it was
	// restored from a backup. It is the checkpoint itself if that is known to be committed,
	// and its tokens have been dropped.
	Previous uint64
	// Uncopied is the first checkpoint that a bucket lacks, or 0 unless one is behind. A run
	// may resume from the checkpoint before, so the data of its [Remainder] must stay.
	Uncopied uint64
	// Progress is the result of [Progressor.Progress] after an earlier call, or nil.
	Progress []byte
	// Fill says whether the checkpoint is part of a fill. CommitAll is then called even without tokens.
	Fill Fill
	// Superseded is the Fill that the checkpoint had when it was taken. It is set only if Fill.IsFirst.
	Superseded Fill
	// IsHeld says that the step's results are held back, so its destination lacks some input before the checkpoint.
	IsHeld bool
	// MayQueue lets a [Backlogger] return before the output is sent. Otherwise it must send its backlog, too.
	MayQueue bool
	// IsLast says that the attempt ends with this checkpoint.
	IsLast bool
	// Verify returns an error if the checkpoint builds on anything that the job's store or a [Verifier] has lost. A
	// sink whose database may be theirs calls it before its first commit to each start of a server, and again until
	// the result is settled. It is nil without an engine, and is for the built-in connectors.
	Verify func(ctx context.Context, at Primary) (isSettled bool, err error)
}

// A Progressor is a [GroupCommitter] whose commit may take longer than a run. It keeps its
// progress in [Site.Dir]. A bucket gets that when an attempt ends, for a run without this disk.
type Progressor interface {
	// Progress returns how far a call of CommitAll that has failed had come, or nil.
	Progress() []byte
}

// A Filler is a writer that holds its transaction in memory, and asks for a checkpoint when its buffer is full. It is
// unrelated to a [Fill].
type Filler interface {
	// Filled reports whether the open transaction should end. It is called after each
	// Write, and must be fast.
	//
	// The flow then takes a checkpoint as soon as possible. If the one before is still
	// under way, the sources wait for it. A flow without periodic checkpoints does neither.
	// In any case more records may come before the barrier, and Write must take them: the
	// barrier cannot pass a writer that waits for it.
	Filled() bool
}
