package link

import (
	"bufio"
	"crypto/tls"
	"io"
	"net"
	"sync"
	"sync/atomic"

	linkv1 "github.com/flyball-stream/flyball/proto/link/v1"
)

// sendBuffer is how many bytes of a connection the kernel may hold. A barrier must wait until they are sent.
const sendBuffer = 512 << 10

// bufferSize is the size of the buffers for reading and, with TLS, for writing. A TLS record has up to as many bytes.
const bufferSize = 16 << 10

// A conn is one connection with another node. One goroutine reads it and another one writes it.
type conn struct {
	raw   net.Conn
	text  net.Conn      // raw, or the TLS connection over it
	hello *linkv1.Hello // of the other side
	in    *bufio.Reader
	out   *bufio.Writer // only with TLS, which makes a record of each write
	below *recordConn   // only with TLS
	heard *atomic.Bool  // is set whenever bytes arrive
}

func newConn(raw, text net.Conn) *conn {
	if b, ok := raw.(interface{ SetWriteBuffer(int) error }); ok {
		_ = b.SetWriteBuffer(sendBuffer) // without a limit, barriers take longer under load
	}
	c := &conn{raw: raw, text: text, heard: new(atomic.Bool)}
	c.in = bufio.NewReaderSize(c, bufferSize)
	if secure, ok := text.(*tls.Conn); ok {
		c.out, c.below = bufio.NewWriterSize(text, bufferSize), secure.NetConn().(*recordConn)
	}
	return c
}

// Read implements [io.Reader] for c.in.
func (c *conn) Read(b []byte) (int, error) {
	n, err := c.text.Read(b)
	if n > 0 {
		c.heard.Store(true)
	}
	return n, err
}

// close closes the connection, which ends the calls that read and write it. It skips the closing message of TLS,
// whose write could wait for a peer that reads nothing.
func (c *conn) close() { _ = c.raw.Close() }

// unwrap returns the connection for use without a conn. Bytes that have been read together with the hello come first.
func (c *conn) unwrap() net.Conn {
	return &prefixedConn{c.text, io.MultiReader(io.LimitReader(c.in, int64(c.in.Buffered())), c.text)}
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
