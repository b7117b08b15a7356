//go:build linux

package pgtest

import (
	"encoding/binary"
	"io"
	"maps"
	"net"
	"net/url"
	"slices"
	"sync/atomic"

	"github.com/jackc/pgx/v5/pgproto3"
)

// A Proxy imitates a managed service's proxy. It drops the settings of the startup message, and hides the ID of the
// backend process. Each client has a session of its own.
type Proxy struct {
	Address string

	server  string
	refusal atomic.Pointer[pgproto3.ErrorResponse]
}

// NewProxy starts a proxy for the server of a database. It stops listening at the end of the test.
func (db DB) NewProxy() *Proxy {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		db.t.Fatal(err)
	}
	db.t.Cleanup(func() { listener.Close() })
	u, _ := url.Parse(db.URL)
	p := &Proxy{Address: listener.Addr().String(), server: u.Host}
	go func() {
		for {
			front, err := listener.Accept()
			if err != nil {
				return
			}
			go p.serve(front)
		}
	}()
	return p
}

// Refuse answers new connections with an error, until the returned function is called.
func (p *Proxy) Refuse(code, message string) (end func()) {
	p.refusal.Store(&pgproto3.ErrorResponse{Severity: "ERROR", Code: code, Message: message})
	return func() { p.refusal.Store(nil) }
}

func (p *Proxy) serve(front net.Conn) {
	defer front.Close()
	in := pgproto3.NewBackend(front, front)
	m, _ := in.ReceiveStartupMessage()
	if _, wantsTLS := m.(*pgproto3.SSLRequest); wantsTLS {
		front.Write([]byte("N"))
		m, _ = in.ReceiveStartupMessage()
	}
	startup, ok := m.(*pgproto3.StartupMessage)
	if !ok {
		return
	}
	if refusal := p.refusal.Load(); refusal != nil {
		in.Send(refusal)
		in.Flush()
		return
	}

	back, err := net.Dial("tcp", p.server)
	if err != nil {
		return
	}
	maps.DeleteFunc(startup.Parameters, func(name, _ string) bool {
		return !slices.Contains([]string{"user", "database", "application_name", "replication"}, name)
	})
	encoded, _ := startup.Encode(nil)
	back.Write(encoded)
	go func() {
		defer back.Close()
		io.Copy(back, front)
	}()
	hideProcess(front, back)
	io.Copy(front, back)
}

// hideProcess copies messages up to BackendKeyData, whose process it changes.
func hideProcess(to io.Writer, from io.Reader) {
	for head := make([]byte, 5); head[0] != 'K'; {
		if _, err := io.ReadFull(from, head); err != nil {
			return
		}
		body := make([]byte, binary.BigEndian.Uint32(head[1:])-4)
		io.ReadFull(from, body)
		if head[0] == 'K' {
			body[0] ^= 0x40
		}
		to.Write(slices.Concat(head, body))
	}
}
