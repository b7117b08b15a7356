package outbox

import (
	"context"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
)

// A Queued is a [Destination] that takes its records as messages, one by one. See [QueuedSink].
type Queued interface {
	// Destination gets the checkpoints of a flow on a cluster, which has no backlog.
	Destination
	// QueueOptions is called once for each attempt, after Start.
	QueueOptions() QueueOptions
	// Split divides the records of a piece into messages, and sets their Lane and Data. The result must depend on
	// nothing but the arguments, also in later versions of the flow. Data must not share memory with the records.
	Split(header []byte, records Records) ([]Message, error)
	// Deliver sends a message, again and again, until the service has accepted it or [operator.Site.Refuse] has. Any
	// error ends the attempt, and the message stays in the backlog.
	Deliver(ctx context.Context, m Message, turn Turn) error
}

// QueueOptions configure the backlog of a [Queued].
type QueueOptions struct {
	// Concurrency is the most messages that are under way at a time. The default is 1.
	Concurrency int
	// FailureRemedy and DelayRemedy say what to do if a message keeps failing, and if messages are sent too slowly; see
	// [operator.Site.Trouble]. They have defaults.
	FailureRemedy, DelayRemedy string
}

// A Message has records that are delivered together.
type Message struct {
	// Lane orders the message: it is delivered after the earlier ones of its lane, and after all earlier ones with
	// another Header. Use the hash of the records' key.
	Lane uint32
	// Data is in an encoding of the destination's choice.
	Data []byte
	// Piece and Header are the ID and the Header of the records' [Piece].
	Piece  string
	Header []byte
}

// A Turn paces one call of [Queued.Deliver], which must return the errors of its methods.
type Turn interface {
	// Context returns the context for waits before a request. At a stop it ends before the request's context does.
	Context() context.Context
	// Begin is called right before each request. It fails if the flow stops, or another process has taken it over.
	Begin() error
	// Pause waits after a request has failed, and lets other lanes go ahead. Cause says what the message waits for,
	// such as "broker1:9092, which does not answer".
	Pause(cause string, d time.Duration) error
}

// QueuedSink is like [Sink], but commits do not wait for the service. Their records join a backlog, which is sent in
// the background; see the package comment. The destination cannot be a [Store] or a member of a group, and is not told
// of fills.
func QueuedSink[T any](to Queued, encode func(dst []byte, record *T) ([]byte, error)) dataflow.Sink[T] {
	s := newSink(to, encode)
	s.queued = to
	return typedSink[T]{s}
}
