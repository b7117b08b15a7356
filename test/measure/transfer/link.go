package main

import (
	"net"
	"time"
)

// linkRate is the bytes a second that a connection carries to the broker.
const linkRate = 8_000_000

// listenSlowly returns a listener whose connections read at the rate of the link.
func listenSlowly(network, address string) (net.Listener, error) {
	l, err := net.Listen(network, address)
	if err != nil {
		return nil, err
	}
	return slowListener{l}, nil
}

type slowListener struct{ net.Listener }

func (l slowListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return slowConn{c}, nil
}

type slowConn struct{ net.Conn }

func (c slowConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	time.Sleep(time.Duration(n) * time.Second / linkRate)
	return n, err
}
