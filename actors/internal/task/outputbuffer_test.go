package task

import (
	"testing"

	"github.com/flyball-stream/flyball/actors/internal/channel"
	"github.com/flyball-stream/flyball/actors/meter"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/governor"
)

// marks is the mailbox of a task that does not process its messages.
type marks []channel.Mark

func (m *marks) Send(msg any) { *m = append(*m, msg.(*channel.Delivery).Mark) }

// TestWatermarksInFlightAreLimited announces more watermarks than the receiver processes. Few are sent, but
// the latest one always follows, at the latest with the next mark.
func TestWatermarksInFlightAreLimited(t *testing.T) {
	var sent marks
	out, in := channel.New(0, governor.DefaultWindow)
	in.Mailbox = &sent
	o := newTestOutputBuffer(out)
	expect := func(n int, last operator.Timestamp) {
		t.Helper()
		if len(sent) != n || sent[n-1].At != last {
			t.Errorf("sent %v, want %d marks, the last one at %d", sent, n, last)
		}
		sent = nil
	}

	for at := range operator.Timestamp(500) {
		if err := o.advance(at); err != nil {
			t.Fatal(err)
		}
	}
	expect(channel.MaxWatermarks, channel.MaxWatermarks-1)
	if !o.hasUnsent {
		t.Error("a watermark waits, and no flush is requested")
	}

	in.CountWatermark()
	if err := o.flushWithCredit(); err != nil {
		t.Fatal(err)
	}
	expect(1, 499)
	if o.hasUnsent {
		t.Error("no watermark waits, and a flush is requested")
	}

	if err := o.advance(600); err != nil {
		t.Fatal(err)
	}
	if err := o.sendMark(channel.Mark{Kind: channel.EndMark, At: 1}); err != nil {
		t.Fatal(err)
	}
	expect(2, 1)
}

func newTestOutputBuffer(out *channel.Out) *outputBuffer {
	return &outputBuffer{
		task:     &Task{env: &Environment{}, Meter: meter.New()},
		channels: []*channel.Out{out}, buffers: make([]operator.Batch, 1), pending: make([]channel.Mark, 1),
		merged:  make([]arrivalSample, 1),
		earlier: make([]earlierMark, 1), watermark: operator.MinTimestamp,
	}
}
