package wal

import (
	"bufio"
	"context"
	"crypto/tls"
	"net"
	"os"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
)

const (
	// SocketBuffer is the memory of a connection.
	SocketBuffer = 256 << 10
	// gatherTime is the least time between two reads of a stream that has little input. The server sends each change by
	// itself, and a read for each would cost more than all other work.
	gatherTime = time.Millisecond
	// minReadTimeout is the least time after which a connection ends on which no report is answered.
	minReadTimeout = 2 * time.Minute
)

// A socket is the connection below TLS.
type socket struct {
	net.Conn
	in            *bufio.Reader
	isStreaming   atomic.Bool
	isInterrupted atomic.Bool
	readTimeout   time.Duration // set before isStreaming
	nextRead      time.Time
}

func dialSockets(dial pgconn.DialFunc) pgconn.DialFunc {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		s := &socket{Conn: conn}
		s.in = bufio.NewReaderSize(readerFunc(s.fill), SocketBuffer)
		return s, nil
	}
}

func socketOf(conn net.Conn) *socket {
	if t, ok := conn.(*tls.Conn); ok {
		conn = t.NetConn()
	}
	return conn.(*socket)
}

type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(b []byte) (int, error) { return f(b) }

func (s *socket) Read(b []byte) (int, error) { return s.in.Read(b) }

func (s *socket) fill(b []byte) (int, error) {
	if !s.isStreaming.Load() {
		return s.Conn.Read(b)
	}
	if pause := time.Until(s.nextRead); pause > 0 {
		setLowWater(s.Conn, SocketBuffer/4) // or each change would wake Go's poller meanwhile
		time.Sleep(pause)
		setLowWater(s.Conn, 1)
	}
	_ = s.SetReadDeadline(time.Now().Add(s.readTimeout)) // if the connection is closed, Read says so
	if s.isInterrupted.Load() {
		return 0, os.ErrDeadlineExceeded
	}
	n, err := s.Conn.Read(b)
	if n < min(len(b), SocketBuffer/8) {
		s.nextRead = time.Now().Add(gatherTime)
	}
	return n, err
}

func (s *socket) interrupt() {
	s.isInterrupted.Store(true)
	_ = s.SetReadDeadline(time.Now())
}
