package wire

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math/bits"
	"sync"
)

// A Network connects a host with the other hosts of a job.
type Network interface {
	// Name returns the name of this host.
	Name() string
	// Peer returns another host, or nil if the network has no host with that name.
	Peer(name string) Peer
	// Serve passes everything that arrives to a receiver. It is called once, and nothing arrives before.
	Serve(r Receiver)
}

// A Peer sends to another host. Any goroutine may call its methods. They do not block. If the peer is lost, they drop
// their argument.
type Peer interface {
	// SendMessage sends a message of up to [MaxMessage] bytes. The peer owns the bytes from then on. Messages arrive in
	// order.
	SendMessage(m []byte)
	// SendFrame sends a frame. The peer owns the body from then on and releases it after sending, so two frames cannot
	// share a body. The frames of a channel arrive in order. Channels take turns, so a short queue does not wait for
	// a long one.
	SendFrame(f Frame)
	// AnnounceCredits announces new credits for the peer. As soon as the connection can be written, the network gets
	// them from [Receiver.AppendCredits].
	AnnounceCredits()
}

// A Fabric connects hosts within one process.
type Fabric interface {
	// Node returns the network of the host with the given name.
	Node(name string) Network
	// Close stops all deliveries.
	Close()
}

// A Watcher is notified when peers become reachable or unreachable.
type Watcher interface {
	// Joined is called when a peer becomes reachable, for the first time or again.
	Joined(peer string)
	// Lost is called with the reason when a peer becomes unreachable. Frames and messages that were on their way are
	// lost.
	Lost(peer string, why error)
}

// A Receiver handles everything that peers send. Its methods must not block. The network does not make two calls for
// the same peer at the same time, except calls of AppendCredits. The receiver owns the arguments. When it has decoded
// a frame, it may [Release] the body.
type Receiver interface {
	Watcher
	// ReceiveMessage is called with each message of a peer.
	ReceiveMessage(peer string, m []byte)
	// ReceiveFrame is called with each frame of a peer.
	ReceiveFrame(peer string, f Frame)
	// AppendCredits appends the current credits for a peer to dst.
	AppendCredits(peer string, dst []byte) []byte
	// ReceiveCredits is called with the credits from a peer. They are absolute values: later ones replace earlier ones.
	ReceiveCredits(peer string, b []byte)
}

// MaxMessage is the greatest length of a message, and MaxBody that of a frame's body, in bytes.
const (
	MaxMessage = 512 << 20
	MaxBody    = 512 << 20
)

// Kind is the kind of a frame.
type Kind uint8

// The kinds of frames.
const (
	Batch Kind = iota + 1 // records; takes credit
	Mark                  // a watermark, a barrier or the end of input; takes no credit
)

// Frame is one item of a channel.
type Frame struct {
	Kind Kind
	// Starved reports that the sender has been without credit since the previous frame.
	Starved bool
	// Job and Generation identify the attempt. The receiver drops frames of attempts that have ended.
	Job        uint64
	Generation uint64
	// Channel is the number of the channel within the attempt.
	Channel uint32
	// Sequence is the number of the item within the channel, from 1.
	Sequence uint64
	// Charge is the credit that a batch has taken, in bytes. The receiver returns the same amount, even if the decoded
	// batch has another size.
	Charge uint32
	Body   []byte
}

// HeadBytes is the length of an encoded frame without its body.
const HeadBytes = 36

// ErrFrame reports bytes that are not a valid frame.
var ErrFrame = errors.New("no valid frame")

// AppendHead appends the encoded frame without its body.
func (f *Frame) AppendHead(dst []byte) []byte {
	starved := byte(0)
	if f.Starved {
		starved = 1
	}
	dst = append(dst, byte(f.Kind), starved, 0, 0)
	dst = binary.LittleEndian.AppendUint64(dst, f.Job)
	dst = binary.LittleEndian.AppendUint64(dst, f.Generation)
	dst = binary.LittleEndian.AppendUint64(dst, f.Sequence)
	dst = binary.LittleEndian.AppendUint32(dst, f.Channel)
	return binary.LittleEndian.AppendUint32(dst, f.Charge)
}

// Parse decodes a frame that takes all of b. The body of the frame is a part of b. The error wraps [ErrFrame].
func Parse(b []byte) (f Frame, err error) {
	if len(b) < HeadBytes {
		return f, fmt.Errorf("%w: it has %d bytes and needs %d", ErrFrame, len(b), HeadBytes)
	}
	f = Frame{
		Kind: Kind(b[0]), Starved: b[1] == 1, Job: binary.LittleEndian.Uint64(b[4:]),
		Generation: binary.LittleEndian.Uint64(b[12:]), Sequence: binary.LittleEndian.Uint64(b[20:]),
		Channel: binary.LittleEndian.Uint32(b[28:]), Charge: binary.LittleEndian.Uint32(b[32:]),
		Body: b[HeadBytes:],
	}
	if f.Kind != Batch && f.Kind != Mark || b[1] > 1 || b[2] != 0 || b[3] != 0 {
		return Frame{}, fmt.Errorf("%w: it begins with % x", ErrFrame, b[:4])
	}
	return f, nil
}

// Bodies of batches are pooled by size. The sizes are 9<<k bytes, from minPooled on: an encoded batch is usually a
// little longer than 64 KiB, so powers of two would waste almost half of the memory.
const (
	minPooled = 9 << 8 // smallest size of a pooled body, in bytes
	sizes     = 7      // number of sizes
)

var bodies [sizes]sync.Pool

// sizeFor returns the index of the smallest size that has space for n bytes.
func sizeFor(n int) int { return bits.Len(uint((max(n, 1) - 1) / minPooled)) }

// Body returns an empty slice with space for n bytes. It may return memory that was released.
func Body(n int) []byte {
	k := sizeFor(n)
	if n <= minPooled/2 || k >= sizes {
		return make([]byte, 0, n) // too small to be worth pooling, or rare
	}
	if b, ok := bodies[k].Get().(*[]byte); ok {
		return (*b)[:0]
	}
	return make([]byte, 0, minPooled<<k)
}

// Release makes the memory of a slice available to [Body]. The caller must hold the last reference to it. Release
// ignores slices that do not come from Body.
func Release(b []byte) {
	if k := sizeFor(cap(b)); k < sizes && cap(b) == minPooled<<k {
		bodies[k].Put(&b)
	}
}
