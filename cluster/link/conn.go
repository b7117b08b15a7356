package link

import (
	"bufio"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/flyball-stream/flyball/actors/wire"
	linkv1 "github.com/flyball-stream/flyball/proto/link/v1"
)

// sendBuffer is how many bytes of a connection the kernel may hold. A barrier must wait until they are sent.
const sendBuffer = 512 << 10

// bufferSize is the size of the buffers for reading and, with TLS, for writing. A TLS record has up to as many bytes.
const bufferSize = 16 << 10

// A conn is one connection with another node. One goroutine reads it and another one writes it. Any goroutine may queue
// items.
type conn struct {
	raw   net.Conn
	text  net.Conn      // raw, or the TLS connection over it
	hello *linkv1.Hello // of the other side
	in    *bufio.Reader
	out   *bufio.Writer // only with TLS, which makes a record of each write
	below *recordConn   // only with TLS
	start time.Time

	// reads and writes are incremented at the beginning and at the end of each call, so they are odd during a call.
	reads, writes atomic.Uint64
	roundTrip     atomic.Int64 // nanoseconds; 0 if unknown
	silentBeats   atomic.Int64 // number of beats in which no bytes have arrived

	mu         sync.Mutex
	ready      sync.Cond // signaled after a change of the fields below
	queue      sendQueue
	creditsDue bool // the receiver has credits for the other node
	closed     bool
}

func newConn(raw, text net.Conn) *conn {
	if b, ok := raw.(interface{ SetWriteBuffer(int) error }); ok {
		_ = b.SetWriteBuffer(sendBuffer) // without a limit, barriers take longer under load
	}
	c := &conn{raw: raw, text: text, start: time.Now()}
	c.ready.L = &c.mu
	c.in = bufio.NewReaderSize(c, bufferSize)
	if secure, ok := text.(*tls.Conn); ok {
		c.out, c.below = bufio.NewWriterSize(text, bufferSize), secure.NetConn().(*recordConn)
	}
	return c
}

// Read implements [io.Reader] for c.in.
func (c *conn) Read(b []byte) (int, error) {
	c.reads.Add(1)
	defer c.reads.Add(1)
	return c.text.Read(b)
}

// close closes the connection, which ends the goroutines that read and write it. It skips the closing message of TLS,
// whose write could wait for a peer that reads nothing.
func (c *conn) close() {
	_ = c.raw.Close()
	c.update(func() { c.closed = true })
}

// unwrap returns the connection for use without a conn. Bytes that have been read together with the hello come first.
func (c *conn) unwrap() net.Conn {
	return &prefixedConn{c.text, io.MultiReader(io.LimitReader(c.in, int64(c.in.Buffered())), c.text)}
}

// update calls f with mu held, and wakes the goroutine that writes.
func (c *conn) update(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
	c.ready.Signal()
}

// send queues an item.
func (c *conn) send(to channel, k kind, f wire.Frame) {
	c.update(func() { c.queue.push(to, item{kind: k, frame: f}) })
}

// readItems reads items until the connection ends. It answers pings and passes everything else to deliver.
func (c *conn) readItems(deliver func(item) error) error {
	parts := assembly{}
	for {
		i, last, err := parts.next(c.in)
		if errors.Is(err, ErrPart) {
			return err
		}
		if err != nil {
			return fmt.Errorf("%w: %w", ErrGone, err)
		}
		if !last {
			continue
		}

		body := i.frame.Body
		switch {
		case i.kind == pingKind && len(body) == 8:
			c.send(pings, pongKind, i.frame)
		case i.kind == pongKind && len(body) == 8:
			c.updateRoundTrip(int64(binary.LittleEndian.Uint64(body)))
		default:
			if err := deliver(i); err != nil {
				return err
			}
		}
	}
}

// ping sends the time since the start of the connection. The pong repeats it.
func (c *conn) ping() {
	stamp := binary.LittleEndian.AppendUint64(nil, uint64(time.Since(c.start)))
	c.send(pings, pingKind, wire.Frame{Body: stamp})
}

// updateRoundTrip updates the average round-trip time with the stamp of a pong. A new value has a weight of one eighth.
func (c *conn) updateRoundTrip(stamp int64) {
	took := max(int64(time.Since(c.start))-stamp, 1)
	if known := c.roundTrip.Load(); known > 0 {
		took = max(known+(took-known)/8, 1)
	}
	c.roundTrip.Store(took)
}

// writeItems sends queued items until the connection ends. The function appendCredits returns the credits that are due.
//
// Credits are collected just before a write instead of by a timer: while the connection is busy, more of them gather,
// and when it is free, they leave at once.
func (c *conn) writeItems(appendCredits func([]byte) []byte) error {
	for p := (packet{}); ; p.reset() {
		creditsDue, open := c.wait()
		if !open {
			return net.ErrClosed
		}
		if creditsDue {
			runtime.Gosched() // tasks that are ready to run may free more credits
			if b := appendCredits(nil); len(b) > 0 {
				c.send(credits, creditsKind, wire.Frame{Body: b})
			}
		}

		c.update(func() { c.queue.fill(&p) })
		c.writes.Add(1)
		err := c.write(&p)
		c.writes.Add(1)
		if err != nil {
			return fmt.Errorf("%w: %w", ErrGone, err)
		}
	}
}

// wait waits until there are items or credits to send, or the connection is closed.
func (c *conn) wait() (creditsDue, open bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for !c.closed && !c.creditsDue && len(c.queue.order) == 0 {
		c.ready.Wait()
	}
	creditsDue = c.creditsDue
	c.creditsDue = false
	return creditsDue, !c.closed
}

// write writes a packet. One system call sends all parts.
func (c *conn) write(p *packet) error {
	if c.out == nil {
		p.unsent = p.parts
		_, err := p.unsent.WriteTo(c.raw)
		return err
	}
	c.below.hold()
	for _, b := range p.parts {
		if _, err := c.out.Write(b); err != nil {
			return err
		}
	}
	if err := c.out.Flush(); err != nil {
		return err
	}
	return c.below.release()
}

// A recordConn is the connection below TLS, which writes each record alone. It sends the records between hold and
// release in one write, and all others at once. Records keep their order.
type recordConn struct {
	net.Conn

	mu      sync.Mutex // TLS also writes while it reads: alerts and updates of keys
	holding bool
	held    []byte // the records of one packet
}

// Write implements [net.Conn].
func (c *recordConn) Write(b []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.holding {
		return c.Conn.Write(b)
	}
	c.held = append(c.held, b...)
	return len(b), nil
}

func (c *recordConn) hold() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.holding = true
}

// release sends the records since hold. TLS does not learn of an error, so the caller must then close the connection.
func (c *recordConn) release() (err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.held) > 0 {
		_, err = c.Conn.Write(c.held)
	}
	c.holding, c.held = false, c.held[:0]
	return err
}
