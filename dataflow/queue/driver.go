package queue

import (
	"context"
	"time"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A Queue is a place from which a broker delivers each message until it is acknowledged. A driver implements it.
//
// An error of a driver means an outage: the source closes the consumer, shows the error as the cause of a wait, and
// subscribes again. So its text should end with a remedy, unless the broker is simply away. A driver marks a refused
// login with [operator.Denied], and an error that should end the flow with [operator.Permanent]. It does not reconnect.
//
// A queue may also be a [Releaser] and an [operator.ResourceReader].
type Queue interface {
	// String names the queue and its broker without secrets, such as "the queue orders at localhost:5672".
	String() string
	// Probe connects, checks that the queue can be read, and disconnects. It must change nothing and disturb no
	// consumer, because another process may be running the flow. It reports settings of the broker that lose messages
	// with [operator.Site.Trouble].
	Probe(ctx context.Context, site operator.Site) error
	// Subscribe connects a consumer. The context limits only the call.
	//
	// An earlier consumer of the flow may still be connected. If the broker can, let the new one wait for it or replace
	// it, so that messages keep their order.
	Subscribe(ctx context.Context, s Subscription) (Consumer, error)
}

// A Subscription is the request for a [Consumer].
type Subscription struct {
	// Name identifies the source to the broker. It is the same in all runs from one state, and has at most 64 letters,
	// digits and hyphens.
	Name string
	// IsResumed says that the source has subscribed under this name before, so the broker should know it.
	IsResumed bool
	// Window is the most messages that the broker may deliver ahead of their acknowledgement, at most 65,535.
	Window int
	// Fields has the members of a JSON object that the source's format reads. It is nil if they are not known.
	Fields []string
	// Site takes the counters and troubles of the driver.
	Site operator.Site
}

// A Consumer receives the messages of a [Queue] on one connection.
//
// Receive runs at the same time as the other methods, which do not overlap each other. Each must return when its
// context ends. Close is called last. The broker must then deliver the unacknowledged messages again.
//
// A consumer may also be a [Widener].
type Consumer interface {
	// Terms returns the limits that the broker has set.
	Terms() Terms
	// Receive waits for a message, and returns up to limit messages without waiting for more. It may return none.
	Receive(ctx context.Context, limit int) ([]Delivery, error)
	// Acknowledge tells the broker to forget messages. It gets the oldest receipts that have not been acknowledged, in
	// the order of Receive. It should return only when the broker has them, because Close may follow.
	Acknowledge(ctx context.Context, receipts []any) error
	// Extend renews the leases of all messages that have not been acknowledged. It is called three times in each
	// [Terms.Lease], also while the flow is slow.
	Extend(ctx context.Context, receipts []any) error
	// Backlog asks the broker how many messages wait for their delivery. If the broker cannot tell, it makes another
	// round trip and returns [UnknownBacklog]. It is called every few seconds, so it also finds a dead connection.
	Backlog(ctx context.Context) (int64, error)
	// Close disconnects. It must not wait long for a broker that does not answer.
	Close() error
}

// A Widener is a [Consumer] with [Terms.MaxDeliveries] whose broker pushes messages. It begins with a window of one
// message, because each message in the window loses a delivery if the flow ends.
type Widener interface {
	// Widen raises the window, at most to [Subscription.Window]. It is called only while the window is full, so no
	// message is on its way. Receipts stay valid.
	Widen(ctx context.Context, window int) error
}

// UnknownBacklog is the result of [Consumer.Backlog] for a broker that does not count waiting messages.
const UnknownBacklog = -1

// Terms describe a [Consumer]. The zero value suits a broker that delivers in order, and again only after a disconnect.
type Terms struct {
	// Window is the broker's own limit of unacknowledged messages, if it is known.
	Window int
	// WindowSetting names the setting with that limit, even if its value is not known.
	WindowSetting string
	// MaxDeliveries is the number of deliveries after which the broker gives a message up, or 0 if it never does. The
	// source then fetches fewer messages ahead as their [Delivery.Returns] near it. So the consumer must be a
	// [Widener], or ask the broker for no more than the limit of Receive.
	MaxDeliveries int
	// CanPause says that the consumer holds few messages beyond those that Receive has returned. A source whose buffer
	// is full then stops calling Receive. Otherwise it discards messages, and subscribes again with a smaller window.
	CanPause bool
	// Lease is the time after which the broker takes back a message that was neither acknowledged nor extended.
	Lease time.Duration
	// Disorder is the time for which messages of earlier consumers may still arrive behind newer ones, because their
	// leases have yet to expire. The source holds its watermark back meanwhile, so that they are not late.
	Disorder time.Duration
}

// A Delivery is a message as a [Consumer] has received it. [Message] explains the fields. The source owns Header and
// Body.
type Delivery struct {
	ID          string
	Topic       string
	Time        time.Time
	Header      map[string]string
	Redelivered bool
	Body        []byte
	// Returns is the number of earlier deliveries that count towards [Terms.MaxDeliveries].
	Returns int
	// IsUnrepeatable says that the broker will not deliver the message again. The source keeps it even if the connection
	// is lost. The consumer must have [Terms.CanPause].
	IsUnrepeatable bool
	// IsRemoval marks a notice that something is gone from the broker. The source counts it as "removals", and
	// acknowledges it without decoding it.
	IsRemoval bool
	// MayBeRemoval marks a message that is such a notice if the source's format cannot decode it.
	MayBeRemoval bool
	// Receipt identifies the delivery to its consumer. It is kept until the acknowledgement, so it must not refer to
	// the body.
	Receipt any
}

// A Releaser is a [Queue] whose broker keeps a session or a group for each [Subscription.Name], in which messages pile
// up.
type Releaser interface {
	// Release deletes the session or group, if it exists. It is called when no run will resume from the state.
	Release(ctx context.Context, name string) error
	// Reserved names the session or group, and says how to delete it by hand. It must not do I/O.
	Reserved(name string) string
}

// A Target is a place to which a sink publishes. A driver implements it, and marks its errors as for a [Queue].
//
// A target may also be a [Deduplicator].
type Target interface {
	// String names the target and its broker without secrets.
	String() string
	// Probe is as in [Queue].
	Probe(ctx context.Context, site operator.Site) error
	// Connect connects a publisher. The context limits only the call.
	Connect(ctx context.Context, site operator.Site) (Publisher, error)
}

// A Publisher publishes messages on one connection. Its calls do not overlap.
type Publisher interface {
	// Publish sends messages in order, and returns when the broker has confirmed them all. It sets the Refusal of each
	// message that the broker will never take, and sends the others. After an error the sink closes the publisher, and
	// passes the messages to a new one, from the first that is neither confirmed nor refused.
	Publish(ctx context.Context, messages []Outgoing) error
	// Close disconnects. It must not wait long for a broker that does not answer.
	Close() error
}

// An Outgoing is a message for a [Publisher], which may change only the last two fields.
type Outgoing struct {
	// ID is the same whenever the message is sent, and no other message has it.
	ID string
	// Topic is the result of the option [Route]. If it is empty, the target's own applies.
	Topic string
	// Time is when the flow wrote the record.
	Time   time.Time
	Header map[string]string
	Body   []byte
	// Refusal says why the broker does not take the message, such as its size. The record then goes to the policy of
	// dataflow.OnRefused.
	Refusal error
	// IsConfirmed says that the broker has the message. Set it before returning an error, so that a broker which stays
	// full does not get the first messages again at each try.
	IsConfirmed bool
}

// A Deduplicator is a [Target] whose broker drops a message with an ID that it has seen lately. An exactly-once flow
// may write to it.
type Deduplicator interface {
	// DuplicateWindow asks the broker for how long it remembers an ID.
	DuplicateWindow(ctx context.Context) (time.Duration, error)
}
