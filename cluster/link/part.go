package link

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"

	"github.com/flyball-stream/flyball/actors/wire"
	"github.com/flyball-stream/flyball/dataflow/failpoint"
)

// kind is the kind of an item. Its values are sent.
type kind uint8

const (
	pingKind kind = iota + 1 // has a time stamp, which the answering pong repeats
	pongKind
	creditsKind
	messageKind
	frameKind
	ackKind // has the number of parts that have arrived in the session; earlier releases do not know it
)

// isSignal reports whether items of the kind concern only their connection. They are neither counted nor sent again.
func (k kind) isSignal() bool { return k == pingKind || k == pongKind || k == ackKind }

// An item is a frame, a message, credits or a signal. All but frames use only the body of the frame.
type item struct {
	kind  kind
	frame wire.Frame
	sent  int // bytes of the body that have been sent
}

// Items are sent in parts of up to maxPart bytes, so that a long item does not block the connection. Most batches fit
// into one part. A part consists of
//
//	the kind, 1 byte; 1 in the last part of an item, 1; zero, 2; number of the stream, 4; length, 4
//	the head of the frame, in the first part of a frame
//	length bytes of the body
const (
	partHead = 12
	maxPart  = 128 << 10
)

// partBytes is the size of the parts that this side sends. It is at most maxPart.
var partBytes = failpoint.NewThreshold("link.part-bytes", maxPart)

var severalPartsPoint = failpoint.New("link.several-parts")

// ErrPart reports that a peer has sent bytes that violate the protocol.
var ErrPart = errors.New("invalid data")

// A packet has the parts that one write sends. It refers to the bodies and does not copy them.
type packet struct {
	heads  []byte      // all heads, one after the other
	parts  net.Buffers // heads and bodies in turn
	unsent net.Buffers // the part of parts that a write has not sent yet
	size   int         // length of all parts
	added  []part      // what add has appended
}

// A part is the piece of an item that begins at item.sent.
type part struct {
	stream uint32
	item   item
}

// isLast reports whether the item ends with this part.
func (p *part) isLast() bool { return len(p.item.frame.Body)-p.item.sent <= partBytes.Get() }

// length returns the number of bytes of the body in this part.
func (p *part) length() int { return min(len(p.item.frame.Body)-p.item.sent, partBytes.Get()) }

// add appends the next part of an item, and reports whether it is the last.
func (p *packet) add(stream uint32, i *item) (last bool) {
	p.added = append(p.added, part{stream, *i})
	return p.encode(stream, i)
}

// addSignal appends a signal with its number. Streams begin at 1, so it cannot interrupt an item.
func (p *packet) addSignal(k kind, n uint64) {
	p.encode(0, &item{kind: k, frame: wire.Frame{Body: binary.LittleEndian.AppendUint64(nil, n)}})
}

// encode is add for a part that need not be remembered.
func (p *packet) encode(stream uint32, i *item) (last bool) {
	rest, from := i.frame.Body[i.sent:], len(p.heads)
	body := rest[:min(len(rest), partBytes.Get())]
	last = len(body) == len(rest)

	p.heads = append(p.heads, byte(i.kind), 0, 0, 0)
	if last {
		p.heads[from+1] = 1
	}
	p.heads = binary.LittleEndian.AppendUint32(p.heads, stream)
	p.heads = binary.LittleEndian.AppendUint32(p.heads, uint32(len(body)))
	if i.kind == frameKind && i.sent == 0 {
		p.heads = i.frame.AppendHead(p.heads)
	}

	p.parts = append(p.parts, p.heads[from:], body)
	p.size += len(p.heads) - from + len(body)
	i.sent += len(body)
	return last
}

// reset empties the packet after it has been sent.
func (p *packet) reset() {
	clear(p.parts)
	clear(p.added)
	*p = packet{heads: p.heads[:0], parts: p.parts[:0], added: p.added[:0]}
}

// An assembly has the items of which parts are still missing, by stream. Its memory grows only with the bytes that have
// arrived, whatever length a part claims.
type assembly map[uint32]*item

// next reads a part. If it is the last one of an item, next returns the item and true. The body of an item with a
// single part is not copied. A part that breaks off leaves the assembly as it was.
func (a assembly) next(r *bufio.Reader) (i item, last bool, err error) {
	head, err := r.Peek(partHead)
	if err != nil {
		return i, false, err
	}
	i.kind, last = kind(head[0]), head[1] == 1
	stream, length := binary.LittleEndian.Uint32(head[4:]), int(binary.LittleEndian.Uint32(head[8:]))
	if i.kind < pingKind || i.kind > ackKind || head[1] > 1 || head[2] != 0 || head[3] != 0 ||
		length > maxPart || length == 0 && !last {
		return i, false, fmt.Errorf("%w: a part begins with % x", ErrPart, head)
	}
	_, _ = r.Discard(partHead)

	partial := a[stream]
	if partial == nil && i.kind == frameKind {
		if i.frame, err = readFrameHead(r); err != nil {
			return i, false, err
		}
	}
	body := wire.Body(length)[:length]
	if _, err := io.ReadFull(r, body); err != nil {
		return i, false, err
	}
	if partial == nil && last {
		i.frame.Body = body
		return i, true, nil
	}

	if partial == nil {
		severalPartsPoint.Hit()
		partial = &item{kind: i.kind, frame: i.frame}
		a[stream] = partial
	}
	partial.frame.Body = append(partial.frame.Body, body...)
	wire.Release(body)
	if n := len(partial.frame.Body); n > max(wire.MaxMessage, wire.MaxBody) {
		return i, false, fmt.Errorf("%w: a message or frame has %d bytes and no end", ErrPart, n)
	}
	if last {
		delete(a, stream)
	}
	return *partial, last, nil
}

func readFrameHead(r *bufio.Reader) (f wire.Frame, err error) {
	b, err := r.Peek(wire.HeadBytes)
	if err != nil {
		return f, err
	}
	if f, err = wire.Parse(b); err != nil {
		return f, fmt.Errorf("%w: %w", ErrPart, err)
	}
	f.Body = nil // it points into the buffer of r, where an append would overwrite later parts
	_, err = r.Discard(wire.HeadBytes)
	return f, err
}
