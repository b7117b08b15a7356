package client

import (
	"net"
	"sync/atomic"
	"time"
)

// A socket is a connection below TLS. It notes when it waits for the server.
type socket struct {
	net.Conn
	locator *locator
	dialer  *Dialer
	server  sighting // set before the socket is watched

	process atomic.Int32 // of its session, or 0 if that is not known
	heard   atomic.Int64 // the uptime at which its host has last answered, or 0
	asked   atomic.Int64 // the uptime of the latest write, or 0 if the server has sent something since then
	cause   atomic.Pointer[error]
}

var began = time.Now()

// uptime returns a monotonic time in nanoseconds, which is positive.
func uptime() int64 { return int64(time.Since(began)) + 1 }

// NetConn returns the underlying connection.
func (s *socket) NetConn() net.Conn { return s.Conn }

func (s *socket) Read(b []byte) (int, error) {
	n, err := s.Conn.Read(b)
	if n > 0 {
		s.heard.Store(uptime())
		s.asked.Store(0)
	}
	return n, s.explain("read", err)
}

func (s *socket) Write(b []byte) (int, error) {
	s.asked.Store(uptime())
	n, err := s.Conn.Write(b)
	return n, s.explain("write", err)
}

// explain replaces the error of a socket that its locator has closed.
func (s *socket) explain(op string, err error) error {
	if cause := s.cause.Load(); err != nil && cause != nil {
		return &net.OpError{Op: op, Net: s.RemoteAddr().Network(), Addr: s.RemoteAddr(), Err: *cause}
	}
	return err
}

func (s *socket) Close() error {
	s.locator.mu.Lock()
	s.locator.leave(s)
	s.locator.mu.Unlock()
	return s.Conn.Close()
}
