package operator

import (
	"context"
	"log/slog"
	"time"
)

// A Site connects a connector to its step during one attempt on one host. Any
// goroutine may call its functions until the attempt ends.
type Site struct {
	// Flow, State and Step are as in [Place].
	Flow, State, Step string
	// Job is the job that the state belongs to.
	Job Job
	// Generation is as in [Place]. Restored and Kept are as in [Recovery].
	Generation uint64
	Restored   uint64
	Kept       []uint64
	// Renewal returns a number that changes whenever a step of the flow begins without its state. A source that keeps
	// it in its offset can tell when to read a table again. It is nil without an engine.
	Renewal func(step string) uint64
	// Rereads has a label for each table of a [Rereader] that a user wants read again at this start. The source does so
	// once for each label.
	Rereads map[string]string
	// Consent allows repeats or gaps for this start.
	Consent Consent
	// Fill is the fill that a sink gets in this attempt, as of Restored.
	Fill Fill
	// Host is the name of the host, or empty if there is only one.
	Host string
	// Bucket is the URL to which checkpoints are copied, without secrets, or empty.
	Bucket string
	// Interval is the requested time between checkpoints, or 0 if the flow takes
	// none before its end.
	Interval time.Duration
	// CommitGap is the least time between commits, or 0 if the flow commits only at checkpoints.
	CommitGap time.Duration
	// Buffers is the number of bytes that a [Buffered] connector may hold on a host
	// with all its subtasks. It is within the connector's own limits, or 0 without an engine.
	Buffers int64
	// Dir creates a directory for the step's own files on this host and returns its
	// path. It is in the state directory and just as durable, but it is not
	// replicated to other hosts.
	Dir func() (string, error)
	// Spill stores output that tokens only name. It is nil without an engine.
	Spill Spill
	// Log is the log of the flow. Its records name the step.
	Log *slog.Logger
	// Trace records spans of the step. It is nil unless the program has a provider of
	// OpenTelemetry.
	Trace Tracer
	// Count adds n to the step's counter with the given name. Metrics and summaries
	// show it.
	Count func(name string, n int64)
	// Gauge defines a gauge of the step. Value is called for each report and must
	// be fast.
	Gauge func(name string, value func() float64)
	// Wait reports that the step is waiting for something outside the flow, such as
	// "broker1:9092, which does not answer", until done is called. The console,
	// the command why and /readyz show it. [Site.WaitFor] adds a remedy.
	Wait func(what string) (done func())
	// Idle is like Wait for a normal situation, such as an open transaction of
	// another program. /readyz does not show it.
	Idle func(what string) (done func())
	// Report takes the reports of [Site.Trouble], [Site.WaitFor] and [Site.LeaveOut], which connectors call instead.
	// It is nil without an engine. A test may set it.
	Report func(Trouble) (end func())
	// Refuse reports a record that the service does not accept to the flow's
	// policy. If Refuse returns nil, the writer must continue without the record.
	// Otherwise the writer must return the error.
	Refuse func(record any, err error) error
	// Fail ends the attempt with an error that the connector has found outside any call of the engine. A call before
	// the tasks run has no effect. Fail is nil without an engine.
	Fail func(err error)
	// AtEnd has f called when the attempt ends. Unlike a function that waits for the context, f returns before the
	// process ends, so it must be fast. AtEnd is nil without an engine.
	AtEnd func(f func())
}

// A Tracer starts a span. It returns a context with the span, and a function that
// ends the span with its error, which may be nil. If setHeader is not nil, the span is
// that of a request, and setHeader gets the headers of W3C Trace Context.
type Tracer func(
	ctx context.Context, name string, setHeader func(key, value string),
) (_ context.Context, end func(error))

// A Starter is a source or sink whose readers or writers share a resource, such as
// the client of a service.
type Starter interface {
	// Start is called once for each attempt and host, before any other call that
	// may do I/O. The context ends with the attempt. The connector must then
	// release everything that Start has opened.
	Start(ctx context.Context, s Site) error
}

// A Buffered is a source or sink that holds data outside the engine's batches, such
// as fetched messages or the parts of an upload. The memory bound of a flow includes
// these buffers, and [Site.Buffers] tells the connector its share.
type Buffered interface {
	// Buffers returns the least and the most bytes that the connector can use on a
	// host with the given number of its subtasks. Without a memory goal it gets the
	// most. It must not do I/O.
	Buffers(subtasks int) (least, most int64)
}

// An Expirer is a [Transactional] sink whose service aborts transactions after a
// timeout.
type Expirer interface {
	// Expires returns the time after which the service may abort a transaction,
	// counted from its first record. A flow is refused if it does not take at least
	// two checkpoints in that time.
	Expires() time.Duration
}

// A Forgetter is a source or sink whose service keeps a resource for a state
// directory, such as a replication slot.
type Forgetter interface {
	// Forget releases the resource. It is called on one host, possibly more than
	// once, when no run will resume from the state: the flow has ended and all output
	// has been committed, its state was temporary, or a user has the state forgotten.
	// No attempt runs then, and Start may not have been called. A [Restorer] first gets
	// the splits of the latest checkpoint, if the host has it. An error is logged, or
	// shown to the user.
	Forget(ctx context.Context, r Recovery) error
}

// IsLocated reports whether a source or sink is [Located] and its data is bound to
// this machine.
func IsLocated(connector any) bool {
	l, ok := As[Located](connector)
	return ok && l.Located()
}

// A Keeper is a source or sink that relies on files which no checkpoint contains,
// such as those in [Site.Dir]. A flow that resumes from a bucket may have lost them
// with its disk. The command plan lists them.
//
// The connector must still notice the loss itself, and then refuse to go on, or
// repeat work and say so.
type Keeper interface {
	// Keeps describes the files. It must not do I/O.
	Keeps() []Kept
}

// Kept describes files that a [Keeper] has outside the checkpoints.
type Kept struct {
	// What names the files and their location, such as "a list of sent files, in the
	// state directory".
	What string
	// IfLost says what happens without them, such as "all files are sent again".
	IfLost string
	// Path names a file that is lost with the others, if the connector cannot notice
	// the loss. A flow that downloads its checkpoint warns if the file is missing.
	Path string
}
