package nats

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
)

const (
	// maxPull is the most messages of one request.
	maxPull = 4096
	// pullTime is how long a request stays open. The server sends heartbeats meanwhile.
	pullTime, heartbeats = time.Second, 5
)

// errLostConsumer says that messages of a consumer are missing, or that the server no longer has it.
var errLostConsumer = errors.New("the consumer does not answer, or has lost its place")

// A puller asks the consumer of a [feed] for messages, one request at a time.
//
// The client's own iterators do not serve: they hide the heartbeats, which tell how far a consumer has passed other
// subjects, and they replace a lost consumer without a look at the stream.
type puller struct {
	conn     *conn
	subject  string // of requests
	inbox    string
	sub      *nats.Subscription
	arrivals chan *nats.Msg
	silence  *time.Timer
	maxBytes int

	requests        int
	reply           string // of the open request, or empty
	messages, bytes int    // that the open request may still bring
	isEmpty         bool   // the request has brought nothing yet
	isStuck         bool   // the next message is larger than maxBytes
}

// A delivery is a message of a consumer, or a heartbeat if Msg is nil.
type delivery struct {
	*nats.Msg
	sequence uint64 // in the stream; of a heartbeat, the last that the consumer has passed
	number   uint64 // among the consumer's deliveries; of a heartbeat, that of the last
	time     int64  // when the stream stored it, in Unix nanoseconds
	returns  int    // earlier deliveries
	isOld    bool   // a table has had it before; see [tableReader]
}

func newPuller(c *conn, stream, consumer string, maxBytes int) (p *puller, err error) {
	p = &puller{
		conn: c, subject: c.pullSubject(stream, consumer), inbox: c.nc.NewInbox(),
		arrivals: make(chan *nats.Msg, maxPull+64), silence: time.NewTimer(answerTime),
		maxBytes: maxBytes,
	}
	p.sub, err = c.nc.ChanSubscribe(p.inbox+".*", p.arrivals)
	return p, explain(err)
}

func (c *conn) pullSubject(stream, consumer string) string {
	return c.api + ".CONSUMER.MSG.NEXT." + stream + "." + consumer
}

func (p *puller) isOpen() bool { return p.reply != "" }

// request asks for messages, unless a request is open.
func (p *puller) request(messages int) error {
	if p.isOpen() {
		return nil
	}
	p.requests++
	p.reply, p.messages, p.bytes = p.inbox+"."+strconv.Itoa(p.requests), messages, p.maxBytes
	if p.isStuck {
		p.messages, p.bytes = 1, 0 // no limit
	}
	p.isEmpty, p.isStuck = true, false
	body := fmt.Appendf(nil, `{"batch":%d,"max_bytes":%d,"expires":%d,"idle_heartbeat":%d}`,
		p.messages, p.bytes, pullTime, pullTime/heartbeats)
	return explain(p.conn.nc.PublishRequest(p.subject, p.reply, body))
}

// receive appends the deliveries that are at hand, up to limit in all, or until the request ends. If it has got
// nothing, it waits.
func (p *puller) receive(ctx context.Context, to []delivery, limit int) ([]delivery, error) {
	for isFirst := true; p.isOpen() && len(to) < limit && (isFirst || len(p.arrivals) > 0); isFirst = false {
		m, err := p.next(ctx)
		if err != nil {
			return to, err
		}
		if m.Reply == "" {
			if to, err = p.handleStatus(m, to); err != nil {
				return to, err
			}
			continue
		}
		d, err := parseReply(m.Reply)
		if err != nil {
			return to, err
		}
		d.Msg = m
		to = append(to, d)
		p.messages, p.bytes, p.isEmpty = p.messages-1, p.bytes-m.Size(), false
		if p.messages == 0 || p.bytes == 0 {
			p.reply = ""
		}
	}
	return to, nil
}

func (p *puller) next(ctx context.Context) (*nats.Msg, error) {
	select {
	case m := <-p.arrivals:
		return m, nil
	default:
	}
	p.silence.Reset(answerTime)
	select {
	case m := <-p.arrivals:
		return m, nil
	case <-p.silence.C:
		return nil, errSilent
	case <-p.conn.alive.Done():
		return nil, context.Cause(p.conn.alive)
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// handleStatus appends a heartbeat, or ends the request.
func (p *puller) handleStatus(m *nats.Msg, to []delivery) ([]delivery, error) {
	if m.Subject != p.reply { // it is about an earlier request
		return to, nil
	}
	status, description := m.Header.Get("Status"), m.Header.Get("Description")
	switch {
	case status == "100":
		sequence, sequenceErr := strconv.ParseUint(m.Header.Get("Nats-Last-Stream"), 10, 64)
		number, numberErr := strconv.ParseUint(m.Header.Get("Nats-Last-Consumer"), 10, 64)
		if err := cmp.Or(sequenceErr, numberErr); err != nil {
			return to, fmt.Errorf("read a heartbeat: %w", err)
		}
		return append(to, delivery{sequence: sequence, number: number}), nil
	case status == "404", status == "408":
	case status == "409" && strings.EqualFold(description, "Message Size Exceeds MaxBytes"): // it has no other code
		p.isStuck = p.isEmpty
	case status == "409" && strings.EqualFold(description, "Batch Completed"):
		return to, nil // it may overtake the last messages, whose number ends the request
	case status == "409", status == "503": // the consumer is deleted, or its server has stopped or no longer leads
		return to, fmt.Errorf("%w: %s", errLostConsumer, cmp.Or(description, "no responders"))
	default:
		return to, fmt.Errorf("the server ends a request for messages with %s %s", status, description)
	}
	p.reply = ""
	return to, nil
}

// parseReply reads the reply subject of a message, without the allocations of the client's parser:
//
//	$JS.ACK.[domain.account.]stream.consumer.deliveries.sequence.number.time.pending[.more]
func parseReply(reply string) (delivery, error) {
	skip := 4
	if strings.Count(reply, ".") > 8 {
		skip = 6
	}
	rest := reply
	for range skip {
		_, rest, _ = strings.Cut(rest, ".")
	}
	var fields [4]uint64
	for i := range fields {
		var token string
		var err error
		token, rest, _ = strings.Cut(rest, ".")
		if fields[i], err = strconv.ParseUint(token, 10, 64); err != nil {
			return delivery{}, fmt.Errorf("a message has the reply subject %q, which is not one of JetStream", reply)
		}
	}
	return delivery{returns: int(fields[0]) - 1, sequence: fields[1], number: fields[2], time: int64(fields[3])}, nil
}
