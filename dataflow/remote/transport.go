// Package remote has the parts that every client of a service needs. It is for authors of connectors.
//
//   - [TLS] reads certificates.
//   - [Backoff] paces the repetitions of a request.
//   - [Outage] shows at a step that it waits for the service.
//   - [Transport] is an HTTP transport whose requests cannot stall.
package remote

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"net/url"
	"time"

	"github.com/flyball-stream/flyball/dataflow/internal/memnet"
)

// connectTimeout limits a TCP handshake, and a TLS handshake.
const connectTimeout = 10 * time.Second

// Transport returns an HTTP transport whose requests fail with a timeout when no byte has moved in either direction
// for stall. That covers a server that stops reading a request, never answers, or stops in the middle of a body, and
// it lets a slow transfer take as long as it needs. The transport uses the proxy that the environment names.
//
// Callers must read a response without pausing for stall, and call CloseIdleConnections when the attempt ends.
func Transport(config *tls.Config, stall time.Duration) *http.Transport {
	return &http.Transport{
		Proxy: proxy,
		DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			c, err := dial(ctx, network, address)
			if err != nil {
				return nil, err
			}
			return &watchedConn{Conn: c, stall: stall}, nil
		},
		TLSClientConfig:     config,
		TLSHandshakeTimeout: connectTimeout,
		IdleConnTimeout:     stall / 2, // so that the deadline of an idle connection never meets a new request
	}
}

func proxy(r *http.Request) (*url.URL, error) {
	if memnet.Has(r.URL.Hostname()) {
		return nil, nil
	}
	return http.ProxyFromEnvironment(r)
}

func dial(ctx context.Context, network, address string) (net.Conn, error) {
	if host, _, _ := net.SplitHostPort(address); memnet.Has(host) {
		return memnet.Dial(ctx, host)
	}
	return (&net.Dialer{Timeout: connectTimeout}).DialContext(ctx, network, address)
}

// A watchedConn fails when it has neither read nor written for stall. Both directions share the deadline, because the
// transport waits for the response while it still writes the request.
type watchedConn struct {
	net.Conn
	stall time.Duration
}

// writeSize is the most that one write must get through within the deadline.
const writeSize = 64 << 10

func (c *watchedConn) Read(p []byte) (int, error) {
	c.extend()
	return c.Conn.Read(p)
}

func (c *watchedConn) Write(p []byte) (written int, err error) {
	for written < len(p) && err == nil {
		c.extend()
		var n int
		n, err = c.Conn.Write(p[written:min(len(p), written+writeSize)])
		written += n
	}
	return written, err
}

// extend moves the deadline. It can only fail on a closed connection, which the next read or write reports.
func (c *watchedConn) extend() { _ = c.SetDeadline(time.Now().Add(c.stall)) }
