package link

import (
	"slices"

	"github.com/flyball-stream/flyball/actors/wire"
	"github.com/flyball-stream/flyball/dataflow/failpoint"
)

const (
	// maxBacklog is the size of a backlog at which no new parts are sent. It is several times what the kernel holds,
	// so it does not limit the speed.
	maxBacklog = 4 << 20
	// partOverhead is added to the length of a part for its size, so that small parts count, too.
	partOverhead = 128
)

// ackBytes is the size of the parts after which a receiver acknowledges them. It also does so with each ping.
var ackBytes = failpoint.NewThreshold("link.ack-bytes", 256<<10)

// A backlog has the parts that a lane has sent and the peer has not acknowledged, in order. It owns their bodies.
type backlog struct {
	parts   []part
	dropped uint64 // number of parts before parts[0]
	written int    // number of parts that the current connection has got
	size    int
}

// total returns the number of parts that have been sent in the session.
func (b *backlog) total() uint64 { return b.dropped + uint64(len(b.parts)) }

// isBehind reports whether there are parts to send again.
func (b *backlog) isBehind() bool { return b.written < len(b.parts) }

// hasRoom reports whether new parts may be sent.
func (b *backlog) hasRoom() bool { return !b.isBehind() && b.size < maxBacklog }

// keep appends the new parts of a packet.
func (b *backlog) keep(p *packet) {
	for i := range p.added {
		b.size += partOverhead + p.added[i].length()
	}
	b.parts = append(b.parts, p.added...)
	b.written = len(b.parts)
}

// rewind makes all parts due again, for a new connection.
func (b *backlog) rewind() { b.written = 0 }

// repeat fills a packet with the next parts that are due again.
func (b *backlog) repeat(p *packet) {
	for ; b.isBehind() && p.size < quantum; b.written++ {
		next := b.parts[b.written] // a copy, which encode may change
		p.encode(next.stream, &next.item)
	}
}

// drop removes the first parts of the session, up to a count, and releases the bodies of the frames that they complete.
// No write may be using them.
func (b *backlog) drop(count uint64) {
	n := int(count - b.dropped)
	for i := range n {
		p := &b.parts[i]
		b.size -= partOverhead + p.length()
		if p.item.kind == frameKind && p.isLast() {
			wire.Release(p.item.frame.Body)
		}
	}
	b.parts, b.dropped, b.written = slices.Delete(b.parts, 0, n), count, max(0, b.written-n)
}
