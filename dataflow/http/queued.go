package http

import (
	"bytes"
	"context"
	"encoding/binary"
	"time"

	"github.com/flyball-stream/flyball/dataflow/outbox"
	"github.com/flyball-stream/flyball/dataflow/remedy"
	"github.com/flyball-stream/flyball/dataflow/remote"
)

// This file makes the requests of a sink the messages of an [outbox.Queued]. A request has the same idempotency key as
// in a [delivery], so a cluster or an earlier release may repeat it.

func (p committed) QueueOptions() outbox.QueueOptions {
	o := outbox.QueueOptions{
		Concurrency: p.layout.Lanes,
		FailureRemedy: "repair the receiver or correct the URL, or if it will never take a record" +
			remedy.Say(", use the option http.RefuseOn"),
		DelayRemedy: "speed up the receiver, or send more records at a time",
	}
	if p.interval > 0 {
		o.DelayRemedy = remedy.Say("raise the option RateLimit, or use Batch")
	}
	return o
}

// Split makes a message for each request. If requests have one record, each key gets its own lane, so a record
// that fails holds back no other key. A layout with one lane keeps the order of all records.
func (p committed) Split(header []byte, records outbox.Records) (messages []outbox.Message, err error) {
	l, ok := parseLayout(header)
	if !ok {
		return nil, errOtherSink()
	}
	if l.Batch == 1 && l.Lanes > 1 {
		for i, record := range records.All() {
			key, r := l.parseRecord(i, record)
			messages = append(messages, outbox.Message{Lane: key, Data: encodeRequest([]numbered{r})})
		}
		return messages, nil
	}
	for lane, records := range l.byLane(records.All()) {
		for request := range l.requests(records) {
			messages = append(messages, outbox.Message{Lane: uint32(lane), Data: encodeRequest(request)})
		}
	}
	return messages, nil
}

func (p committed) Deliver(ctx context.Context, m outbox.Message, turn outbox.Turn) error {
	l, ok := p.layout, true
	if !bytes.Equal(m.Header, p.encodedLayout) {
		l, ok = parseLayout(m.Header)
	}
	if !ok {
		return errOtherSink()
	}
	records, ok := parseRequest(m.Data)
	if !ok {
		return errOtherSink()
	}
	return p.client.send(ctx, l, share{m.Piece, records}, turn)
}

// encodeRequest returns the data of a message: the target, and then the index and the body of each record. Numbers have
// four bytes, and strings follow their lengths.
func encodeRequest(records []numbered) []byte {
	target := records[0].target
	size := 4 + len(target)
	for _, r := range records {
		size += 8 + len(r.body)
	}
	data := append(binary.LittleEndian.AppendUint32(make([]byte, 0, size), uint32(len(target))), target...)
	for _, r := range records {
		data = binary.LittleEndian.AppendUint32(data, uint32(r.index))
		data = append(binary.LittleEndian.AppendUint32(data, uint32(len(r.body))), r.body...)
	}
	return data
}

func parseRequest(data []byte) (records []numbered, ok bool) {
	text, data, ok := cutString(data)
	for to := target(text); ok && len(data) >= 4; {
		r := numbered{index: int(binary.LittleEndian.Uint32(data)), target: to}
		r.body, data, ok = cutString(data[4:])
		records = append(records, r)
	}
	return records, ok && len(records) > 0 && len(data) == 0
}

func cutString(data []byte) (s, rest []byte, ok bool) {
	if len(data) < 4 || uint64(binary.LittleEndian.Uint32(data)) > uint64(len(data)-4) {
		return nil, nil, false
	}
	end := 4 + int(binary.LittleEndian.Uint32(data))
	return data[4:end], data[end:], true
}

// A blockingTurn is the [outbox.Turn] of a request for which the flow waits. It shows the cause as a wait of the step.
type blockingTurn struct {
	ctx    context.Context
	outage *remote.Outage
	shown  string
	end    func()
}

func (t *blockingTurn) Context() context.Context { return t.ctx }
func (t *blockingTurn) Begin() error             { return nil }

func (t *blockingTurn) Pause(cause string, d time.Duration) error {
	if cause != t.shown {
		t.end()
		t.shown, t.end = cause, t.outage.Begin(cause)
	}
	return (&remote.Backoff{First: d, Max: d}).Pause(t.ctx)
}
