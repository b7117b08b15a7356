package redis

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	goredis "github.com/redis/go-redis/v9"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/queue"
)

// A Stream is the stream at a key. It implements [queue.Queue], [queue.Releaser] and [queue.Target].
type Stream struct {
	server            Server
	key, group, field string
	maxLen            int64
}

var _ interface {
	queue.Queue
	queue.Releaser
	queue.Target
} = Stream{}

// idField has the ID that a sink has given to a message.
const idField = "message-id"

// Stream returns the stream at a key, which is created if it is missing. [queue.Route] replaces the key.
//
// The body of a message is the field data of its entry, and the other fields are its Header. An entry without that
// field has a JSON object of its fields as its body, with strings as values. The ID is the field message-id, which a
// sink sets, or else the ID of the entry. The Time is that in the ID of the entry.
//
// A source counts lost entries as trimmed. After XDEL the count may be too low. On Redis 7 it may be wrong after a
// restart of both the flow and the server, unless the user may call EVAL.
func (s Server) Stream(key string) Stream { return Stream{server: s, key: key, field: "data"} }

// Group returns s with the name of a consumer group, whose consumers share the entries. It is created at the start of
// the stream if it is missing, and never deleted. By default a source has a group that belongs to the flow's state.
func (s Stream) Group(name string) Stream {
	s.group = name
	return s
}

// Field returns s with another field for the body than data.
func (s Stream) Field(name string) Stream {
	s.field = name
	return s
}

// MaxLen returns s with a sink that trims the stream to about n entries, whether or not they have been read.
func (s Stream) MaxLen(n int64) Stream {
	s.maxLen = n
	return s
}

// String names the stream and its server.
func (s Stream) String() string { return fmt.Sprintf("the stream %q at %v", s.key, s.server.link()) }

// Probe checks that the key has a stream or nothing, and warns of settings that lose entries.
func (s Stream) Probe(ctx context.Context, site operator.Site) error {
	switch {
	case s.field == "" || s.field == idField:
		return operator.Permanent(fmt.Errorf("the field %q cannot have the body; choose another", s.field))
	case s.maxLen < 0:
		return operator.Permanent(fmt.Errorf("the most entries are %d; want 0 for no limit, or more", s.maxLen))
	}
	return s.server.visit(ctx, func(c *connection) error {
		if err := s.server.checkServer(ctx, c, site); err != nil || s.key == "" {
			return err
		}
		err := c.XLen(ctx, s.key).Err()
		if hasCode(err, "WRONGTYPE") {
			return operator.Permanent(errNoStream(s.key))
		}
		return err
	})
}

func errNoStream(key string) error {
	return fmt.Errorf("the key %q has a value that is no stream; choose another key", key)
}

// Release destroys the source's own group. It leaves one that [Stream.Group] has named.
func (s Stream) Release(ctx context.Context, name string) error {
	if s.group != "" {
		return nil
	}
	return s.server.visit(ctx, func(c *connection) error {
		if kind, err := c.Type(ctx, s.key).Result(); kind != "stream" {
			return err
		}
		return c.XGroupDestroy(ctx, s.key, name).Err()
	})
}

// Reserved names the source's own group, or nothing if it has none.
func (s Stream) Reserved(name string) string {
	if s.group != "" {
		return ""
	}
	return fmt.Sprintf("the consumer group of %v, which XGROUP DESTROY %q %q deletes", s, s.key, name)
}

// Connect connects a publisher.
func (s Stream) Connect(ctx context.Context, _ operator.Site) (queue.Publisher, error) {
	p, err := s.server.findPrimary(ctx)
	if err != nil {
		return nil, err
	}
	c, err := p.connect(ctx)
	if err != nil {
		return nil, err
	}
	p.watch(c)
	if err := c.do(ctx, func() error { return c.Ping(ctx).Err() }); err != nil {
		c.Close()
		return nil, err
	}
	return publisher{c, s}, nil
}

type publisher struct {
	*connection
	stream Stream
}

// Publish adds the messages in one transaction. So a server that is full takes none, and not the first at each try.
func (p publisher) Publish(ctx context.Context, messages []queue.Outgoing) error {
	added := make([]*goredis.StringCmd, len(messages))
	return p.do(ctx, func() error {
		err := p.transact(ctx, func(pipe goredis.Pipeliner) {
			for i := range messages {
				var entry *goredis.XAddArgs
				if entry, messages[i].Refusal = p.stream.entryOf(&messages[i]); entry != nil {
					added[i] = pipe.XAdd(ctx, entry)
				}
			}
		})
		for i, command := range added {
			switch {
			case command == nil:
			case command.Val() != "":
				messages[i].IsConfirmed = true
			case hasCode(command.Err(), "WRONGTYPE"):
				messages[i].Refusal = errNoStream(cmp.Or(messages[i].Topic, p.stream.key))
			default:
				return cmp.Or(err, errors.New("the server has given no ID to an entry"))
			}
		}
		return nil
	})
}

// maxBody is the default of the server's proto-max-bulk-len.
const maxBody = 512 << 20

func (s Stream) entryOf(m *queue.Outgoing) (*goredis.XAddArgs, error) {
	key := cmp.Or(m.Topic, s.key)
	if key == "" {
		return nil, errors.New("it has no key; name a stream")
	}
	if len(m.Body) > maxBody {
		return nil, fmt.Errorf("its body has %d bytes; want at most %d", len(m.Body), maxBody)
	}
	values := append(make([]any, 0, 4+2*len(m.Header)), s.field, m.Body, idField, m.ID)
	for name, value := range m.Header {
		if name == s.field || name == idField {
			return nil, fmt.Errorf("the header %q has the name of the field for the body or the ID; rename it", name)
		}
		values = append(values, name, value)
	}
	return &goredis.XAddArgs{Stream: key, MaxLen: s.maxLen, Approx: true, Values: values}, nil
}
