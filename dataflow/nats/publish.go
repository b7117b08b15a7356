package nats

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/queue"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// A Subject is a subject that a stream stores, as the target of [queue.Write]. Each message has an ID in its header
// Nats-Msg-Id, by which the stream drops a repeat within its duplicate window.
type Subject struct {
	server  Server
	subject string
}

var _ interface {
	queue.Target
	queue.Deduplicator
} = Subject{}

// Subject returns a target for [queue.Write]. With [queue.Route] the subject may have wildcards. A record whose route
// is invalid, or is stored by no stream, goes to the policy of dataflow.OnRefused.
func (s Server) Subject(subject string) Subject { return Subject{s, subject} }

// String names the subject and its server.
func (s Subject) String() string { return "the subject " + s.subject + " at " + s.server.address() }

// Probe implements [queue.Target].
func (s Subject) Probe(ctx context.Context, site operator.Site) error {
	config, err := s.describe(ctx, site)
	if err != nil {
		return err
	}
	for _, warning := range storageWarnings(config) {
		site.Trouble(warning.What, warning.Remedy)
	}
	return nil
}

// DuplicateWindow implements [queue.Deduplicator]. It is the window of the stream that stores the subject.
func (s Subject) DuplicateWindow(ctx context.Context) (time.Duration, error) {
	config, err := s.describe(ctx, operator.Site{})
	if err != nil {
		return 0, err
	}
	return config.Duplicates, nil
}

func (s Subject) describe(ctx context.Context, site operator.Site) (config *jetstream.StreamConfig, err error) {
	if err := checkFilter(s.subject); err != nil {
		return nil, operator.Permanent(err)
	}
	err = s.server.with(ctx, site, func(c *conn) (err error) {
		config, err = findStream(ctx, c, s.subject)
		return err
	})
	if errors.Is(err, errNotStored) {
		err = operator.Permanent(err)
	}
	return config, err
}

var errNotStored = errors.New("no stream stores and confirms the subject")

// findStream returns the configuration of the stream that stores a subject.
func findStream(ctx context.Context, c *conn, subject string) (*jetstream.StreamConfig, error) {
	handle, err := ask(ctx, c, func(ctx context.Context) (jetstream.Stream, error) {
		name, err := c.js.StreamNameBySubject(ctx, subject)
		if err != nil {
			return nil, err
		}
		return c.js.Stream(ctx, name)
	})
	if errors.Is(err, jetstream.ErrStreamNotFound) {
		return nil, fmt.Errorf("%w %q; create one, or add the subject to one", errNotStored, subject)
	}
	if err != nil {
		return nil, err
	}
	config := &handle.CachedInfo().Config
	if config.NoAck {
		return nil, fmt.Errorf("%w %q; remove no_ack from the stream %s", errNotStored, subject, config.Name)
	}
	return config, nil
}

// Connect implements [queue.Target].
func (s Subject) Connect(ctx context.Context, site operator.Site) (queue.Publisher, error) {
	c, err := s.server.connect(ctx, site)
	if err != nil {
		return nil, err
	}
	own, err := findStream(ctx, c, s.subject)
	if err != nil {
		c.close()
		return nil, err
	}
	return &publisher{target: s, conn: c, site: site, streams: []*jetstream.StreamConfig{own}}, nil
}

// A publisher sends messages ahead of their confirmations.
type publisher struct {
	target   Subject
	conn     *conn
	site     operator.Site
	streams  []*jetstream.StreamConfig // that it has met; the first is the target's
	warnings []func()                  // end the troubles about the others
}

// maxUnconfirmed bounds the bytes that a server has yet to store. It drops messages if too many wait.
const maxUnconfirmed = 8 << 20

func (p *publisher) Publish(ctx context.Context, messages []queue.Outgoing) error {
	defer context.AfterFunc(ctx, p.conn.abort)()
	for len(messages) > 0 {
		n, err := p.publishSome(ctx, messages)
		if err != nil {
			return err
		}
		messages = messages[n:]
	}
	return nil
}

// publishSome sends the first messages, and returns their number when they have been confirmed or refused.
func (p *publisher) publishSome(ctx context.Context, messages []queue.Outgoing) (int, error) {
	var futures []jetstream.PubAckFuture // nil for a refused message
	for bytes := 0; len(futures) < len(messages) && bytes < maxUnconfirmed; {
		m := &messages[len(futures)]
		future, stream, err := p.send(ctx, m)
		if err != nil {
			return 0, err
		}
		futures, bytes = append(futures, future), bytes+len(m.Body)
		if stream != nil && mayBeFull(stream) {
			break // it could reject this message and take the next, which would change their order
		}
	}
	for i, future := range futures {
		if future != nil {
			if err := p.confirm(ctx, future, &messages[i]); err != nil {
				return 0, err
			}
		}
	}
	return len(futures), nil
}

func mayBeFull(c *jetstream.StreamConfig) bool {
	return c.Discard == jetstream.DiscardNew && (c.MaxMsgs > 0 || c.MaxBytes > 0 || c.DiscardNewPerSubject)
}

// send sends a message, or sets its refusal.
func (p *publisher) send(
	ctx context.Context, m *queue.Outgoing,
) (jetstream.PubAckFuture, *jetstream.StreamConfig, error) {
	msg, err := messageOf(m, cmp.Or(m.Topic, p.target.subject))
	if err != nil {
		m.Refusal = err
		return nil, nil, nil
	}
	stream, err := p.streamOf(ctx, msg.Subject)
	if errors.Is(err, errNotStored) {
		m.Refusal = err
		return nil, nil, nil
	} else if err != nil {
		return nil, nil, err
	}
	future, err := p.conn.js.PublishMsgAsync(msg, jetstream.WithRetryAttempts(0)) // a retry would change the order
	switch {
	case errors.Is(err, nats.ErrMaxPayload):
		m.Refusal = fmt.Errorf("the message has %d bytes and its headers; raise the server's max_payload of %d",
			len(m.Body), p.conn.nc.MaxPayload())
	case errors.Is(err, nats.ErrBadHeaderMsg):
		m.Refusal = errors.New("the name of a header is invalid; want printable ASCII without spaces and separators")
	case err != nil:
		return nil, nil, cmp.Or(context.Cause(p.conn.alive), explain(err))
	}
	return future, stream, nil
}

func messageOf(m *queue.Outgoing, subject string) (*nats.Msg, error) {
	if err := checkSubject(subject); err != nil {
		if m.Topic == "" {
			err = fmt.Errorf("%w, or %s", err, remedy.Say("give each record a subject with queue.Route"))
		}
		return nil, err
	}
	header := make(nats.Header, len(m.Header)+1)
	for name, value := range m.Header {
		if strings.ContainsAny(value, "\r\n") {
			return nil, fmt.Errorf("the header %q has a line break; want one line", name)
		}
		header.Set(name, value)
	}
	header.Set(jetstream.MsgIDHeader, m.ID)
	return &nats.Msg{Subject: subject, Header: header, Data: m.Body}, nil
}

// streamOf returns the stream that stores a subject. So nothing goes to other subjects, such as those of the API.
func (p *publisher) streamOf(ctx context.Context, subject string) (*jetstream.StreamConfig, error) {
	for _, stream := range p.streams {
		if len(stream.Subjects) > 0 && anyCovers(stream.Subjects, subject) {
			return stream, nil
		}
	}
	stream, err := findStream(ctx, p.conn, subject)
	if err != nil {
		return nil, err
	}
	for i, known := range p.streams {
		if known.Name == stream.Name { // it has got more subjects
			p.streams[i] = stream
			return stream, nil
		}
	}
	p.streams = append(p.streams, stream)
	warnings := storageWarnings(stream)
	if own := p.streams[0]; stream.Duplicates < own.Duplicates {
		warnings = append(warnings, operator.Trouble{
			What: fmt.Sprintf("records are routed to the stream %s, which drops repeats only within %v",
				stream.Name, stream.Duplicates),
			Remedy: fmt.Sprintf("give it the duplicate window of the stream %s, %v", own.Name, own.Duplicates),
		})
	}
	for _, warning := range warnings {
		p.warnings = append(p.warnings, p.site.Trouble(warning.What, warning.Remedy))
	}
	return stream, nil
}

// The codes of the server for a message that it has not stored.
const (
	codeStoreFailed jetstream.ErrorCode = 10077
	codeSealed      jetstream.ErrorCode = 10109
)

// refusalCodes say that the message itself is at fault: its size or that of its headers, an expectation in a header, a
// rollup, or a time to live. All other errors are waited for.
var refusalCodes = []jetstream.ErrorCode{10054, 10097, 10060, 10070, 10071, 10111, 10165, 10166}

// confirm waits for the answer to a message. It sets the refusal if the message itself is at fault.
func (p *publisher) confirm(ctx context.Context, future jetstream.PubAckFuture, m *queue.Outgoing) error {
	var err error
	select {
	case ack := <-future.Ok():
		if ack.Duplicate && ack.Sequence == 0 { // a cluster has only proposed the first, and may yet drop it
			return errors.New("the stream is still storing an earlier try")
		}
		m.IsConfirmed = true
		return nil
	case err = <-future.Err():
	case <-p.conn.alive.Done():
		return context.Cause(p.conn.alive)
	case <-ctx.Done():
		return errSilent
	}
	answer, _ := errors.AsType[*jetstream.APIError](err)
	switch {
	case errors.Is(err, jetstream.ErrNoStreamResponse):
		return fmt.Errorf("no stream answers for the subject %q; check that it exists and has a leader",
			future.Msg().Subject)
	case hasCode(err, codeStoreFailed):
		return fmt.Errorf("the stream takes no more messages: %s; consume them, or raise its limits", answer.Description)
	case hasCode(err, codeSealed):
		return operator.Permanent(errors.New("the stream is sealed; write to another"))
	case hasCode(err, refusalCodes...):
		m.Refusal = fmt.Errorf("the stream refuses the message: %s", answer.Description)
		return nil
	}
	return cmp.Or(context.Cause(p.conn.alive), explain(err))
}

func (p *publisher) Close() error {
	for _, end := range p.warnings {
		end()
	}
	p.conn.close()
	return nil
}
