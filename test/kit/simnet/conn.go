package simnet

import (
	"bytes"
	"cmp"
	"context"
	"io"
	"net"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// A stream is one direction of a connection.
type stream struct {
	from, to *Host
	back     *stream         // the other direction
	tap      func([]byte)    // may be nil
	heard    context.Context // ends when the reader has closed
	deafen   context.CancelFunc
	ended    atomic.Bool // the end has arrived

	mu             sync.Mutex
	changed        sync.Cond
	travelling     []piece // a goroutine carries them while there are some
	arrived        bytes.Buffer
	unread         int // bytes in both
	reader, writer streamEnd
}

// A piece is one write, or the end of the stream if it has no bytes.
type piece struct {
	bytes []byte
	due   time.Time
}

// streamEnd is the state of the reader or the writer of a stream.
type streamEnd struct {
	err      error // why it is closed
	deadline time.Time
}

// streamBytes is the number of unread bytes at which writes wait.
const streamBytes = 256 << 10

func newStream(from, to *Host) *stream {
	s := &stream{from: from, to: to}
	s.changed.L = &s.mu
	s.heard, s.deafen = context.WithCancel(context.Background())
	if tap := from.n.Tap; tap != nil {
		s.tap = tap(from, to)
	}
	return s
}

// change calls f with the stream locked, and wakes the goroutines that wait for it.
func (s *stream) change(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
	s.changed.Broadcast()
}

// await waits until ready returns true, the end is closed or its deadline passes. The stream is locked.
func (s *stream) await(e *streamEnd, ready func() bool) error {
	for {
		switch {
		case e.err != nil:
			return e.err
		case !e.deadline.IsZero() && time.Until(e.deadline) <= 0:
			return os.ErrDeadlineExceeded
		case ready():
			return nil
		case e.deadline.IsZero():
			s.changed.Wait()
		default:
			timer := time.AfterFunc(time.Until(e.deadline), func() { s.change(func() {}) })
			s.changed.Wait()
			timer.Stop()
		}
	}
}

// send puts a piece on its way. The stream is locked.
func (s *stream) send(b []byte) {
	s.unread += len(b)
	due, atOnce := s.from.n.send(s.from, s.to)
	if atOnce && s.tap == nil && len(s.travelling) == 0 {
		s.arrive(b)
		return
	}
	s.travelling = append(s.travelling, piece{slices.Clone(b), due})
	if len(s.travelling) == 1 {
		go s.carry(s.travelling[0])
	}
}

func (s *stream) arrive(b []byte) {
	s.arrived.Write(b)
	if len(b) == 0 {
		s.ended.Store(true)
	}
}

// carry takes the first piece to the reader, and then all that follow.
func (s *stream) carry(p piece) {
	for more := true; more; {
		if s.tap != nil && len(p.bytes) > 0 && s.heard.Err() == nil {
			s.tap(p.bytes)
		}
		if !s.from.n.travel(s.heard, s.from, s.to, p.due) {
			p.bytes = nil // nothing may follow a loss
		}
		s.change(func() {
			s.arrive(p.bytes)
			s.travelling = s.travelling[1:]
			if more = len(s.travelling) > 0; more {
				p = s.travelling[0]
			}
		})
		if s.ended.Load() {
			s.back.change(func() {}) // its writer may wait
		}
	}
}

// A conn is one end of a connection.
type conn struct {
	in, out       *stream
	local, remote net.Addr
}

func (c *conn) Read(b []byte) (n int, err error) {
	s := c.in
	s.change(func() {
		if err = s.await(&s.reader, func() bool { return s.arrived.Len() > 0 || s.ended.Load() }); err == nil {
			n, err = s.arrived.Read(b)
			s.unread -= n
		}
	})
	if err != nil && err != io.EOF {
		err = &net.OpError{Op: "read", Net: "tcp", Err: err}
	}
	return n, err
}

// Write fails once the end of the other direction has arrived.
func (c *conn) Write(b []byte) (n int, err error) {
	s := c.out
	s.change(func() {
		err = s.await(&s.writer, func() bool { return s.unread < streamBytes || c.in.ended.Load() })
		if err == nil && c.in.ended.Load() {
			err = syscall.EPIPE
		}
		if err == nil && len(b) > 0 {
			countMessage(s.from, s.to, b)
			s.send(b)
		}
	})
	if err != nil {
		return 0, &net.OpError{Op: "write", Net: "tcp", Err: err}
	}
	return len(b), nil
}

func (c *conn) Close() error {
	if c.abort(net.ErrClosed) {
		c.out.change(func() { c.out.send(nil) })
		c.in.change(func() {}) // the other end may wait to write
	}
	return nil
}

// abort makes all calls of this end fail, and tells the other end nothing. It reports whether the end was open.
func (c *conn) abort(err error) (wasOpen bool) {
	c.in.deafen()
	c.in.change(func() { c.in.reader.err = cmp.Or(c.in.reader.err, err) })
	c.out.change(func() { c.out.writer.err = cmp.Or(c.out.writer.err, err) })
	n := c.out.from.n
	n.mu.Lock()
	defer n.mu.Unlock()
	wasOpen = n.conns[c]
	delete(n.conns, c)
	return wasOpen
}

func (c *conn) SetReadDeadline(t time.Time) error {
	c.in.change(func() { c.in.reader.deadline = t })
	return nil
}

func (c *conn) SetWriteDeadline(t time.Time) error {
	c.out.change(func() { c.out.writer.deadline = t })
	return nil
}

func (c *conn) SetDeadline(t time.Time) error {
	_ = c.SetReadDeadline(t)
	return c.SetWriteDeadline(t)
}

func (c *conn) LocalAddr() net.Addr  { return c.local }
func (c *conn) RemoteAddr() net.Addr { return c.remote }
