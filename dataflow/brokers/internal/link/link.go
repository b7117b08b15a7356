// Package link opens the connections of the drivers, and lets a context interrupt their clients.
package link

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remote"
	"github.com/flyball-stream/flyball/dataflow/secret"
)

// A Scheme describes the URLs of a protocol. Its name followed by an s demands TLS.
type Scheme struct {
	Name          string
	Port, TLSPort string
}

// A Server has the fields that the drivers share.
type Server struct {
	Scheme        Scheme
	URL, User     string
	Password      secret.Ref
	CA, Cert, Key string
}

// A place is a URL that has been checked.
type place struct {
	host, port, path string
	user, password   string
	isTLS            bool
}

// isSecret reports whether the URL is the place of one, which may then have a password.
func (s Server) isSecret() bool {
	return strings.HasPrefix(s.URL, "env:") || strings.HasPrefix(s.URL, "@")
}

// resolve reads the URL if it is a secret, and parses it.
func (s Server) resolve() (place, error) {
	if !s.isSecret() {
		p, err := s.parse(s.URL)
		return p, operator.Permanent(err)
	}
	text, err := secret.Ref(s.URL).Value()
	if err != nil {
		return place{}, operator.Denied(err)
	}
	p, err := s.parse(text)
	return p, operator.Denied(err) // the file may be in the middle of its rotation
}

// parse never quotes the URL, which may have a password.
func (s Server) parse(text string) (place, error) {
	name := s.Scheme.Name
	u, err := url.Parse(text)
	if err != nil || u.Scheme != name && u.Scheme != name+"s" || u.Hostname() == "" ||
		strings.ContainsAny(u.Host, ",") || strings.ContainsAny(text, "?#") || strings.Contains(u.EscapedPath(), "@") {
		return place{}, fmt.Errorf("want a URL such as %s://HOST:%s or %[1]ss://HOST:%[3]s, with one host and no query",
			name, s.Scheme.Port, s.Scheme.TLSPort)
	}
	password, hasPassword := u.User.Password()
	if hasPassword && !s.isSecret() {
		return place{}, errors.New("the URL has a password, which logs and plans would show; " +
			"give it as the parameter password, or the whole URL, in the form env:NAME or @FILE")
	}
	p := place{
		host: u.Hostname(), port: cmp.Or(u.Port(), s.Scheme.Port), user: cmp.Or(s.User, u.User.Username()),
		password: password, path: strings.TrimPrefix(u.Path, "/"),
		isTLS: u.Scheme != name || s.CA != "" || s.Cert != "" || s.Key != "",
	}
	if p.isTLS {
		p.port = cmp.Or(u.Port(), s.Scheme.TLSPort)
	}
	return p, nil
}

// String returns the address and the path, without secrets.
func (s Server) String() string {
	if s.isSecret() {
		return s.URL
	}
	p, err := s.parse(s.URL)
	if err != nil {
		return "an invalid URL"
	}
	return strings.TrimSuffix(net.JoinHostPort(p.host, p.port)+"/"+p.path, "/")
}

// A Conn is a connection on which a client has yet to log in.
type Conn struct {
	net.Conn
	User, Password string
	Path           string // of the URL, without its first slash

	socket  net.Conn
	hasRead atomic.Bool
	readErr atomic.Pointer[error] // the first
}

// Dial connects. It reads the secrets and the files of TLS each time, because they are rotated.
func (s Server) Dial(ctx context.Context) (*Conn, error) {
	p, err := s.resolve()
	if err != nil {
		return nil, err
	}
	password, err := s.Password.Value()
	if err != nil {
		return nil, operator.Denied(fmt.Errorf("read the password: %w", err))
	}
	config, err := remote.TLS{CA: s.CA, Cert: s.Cert, Key: s.Key}.Config()
	if err != nil {
		return nil, operator.Denied(err)
	}
	socket, err := new(net.Dialer).DialContext(ctx, "tcp", net.JoinHostPort(p.host, p.port))
	if err != nil {
		return nil, err
	}
	c := &Conn{Conn: socket, User: p.user, Password: cmp.Or(password, p.password), Path: p.path, socket: socket}
	if p.isTLS {
		config.ServerName = p.host
		secure := tls.Client(socket, config)
		if err := secure.HandshakeContext(ctx); err != nil {
			socket.Close()
			return nil, cmp.Or(explainTLS(err), fmt.Errorf("begin TLS, which the port may not have: %w", err))
		}
		c.Conn = secure
	}
	return c, nil
}

// explainTLS returns nil unless one side has refused the other's certificate.
func explainTLS(err error) error {
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return operator.Denied(fmt.Errorf("%w; use a host that the certificate names, and give its authority as the "+
			"parameter ca", err))
	}
	if e, ok := errors.AsType[*net.OpError](err); ok && e.Op == "remote error" {
		return operator.Denied(fmt.Errorf("%w; give a certificate that the server trusts as the parameters cert "+
			"and key", err))
	}
	return nil
}

// Read keeps the first error for [Conn.Failure].
func (c *Conn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if err != nil {
		first := err
		c.readErr.CompareAndSwap(nil, &first)
	} else {
		c.hasRead.Store(true)
	}
	return n, err
}

// Write looks for the alert with which a server may have hung up before its first answer.
func (c *Conn) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	if err != nil && !c.hasRead.Load() {
		_, _ = c.Read(make([]byte, 1))
	}
	return n, err
}

// Failure returns why reading has failed, or nil. Some clients keep only the text of that error.
func (c *Conn) Failure() error {
	if err := c.readErr.Load(); err != nil {
		return *err
	}
	return nil
}

// Close closes the socket at once. TLS would wait to say goodbye.
func (c *Conn) Close() error { return c.socket.Close() }

// Do calls f, and closes the connection if ctx ends meanwhile.
func (c *Conn) Do(ctx context.Context, f func() error) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	stop := context.AfterFunc(ctx, func() { c.Close() })
	err := f()
	if !stop() {
		return ctx.Err()
	}
	if err != nil {
		// In TLS 1.3 the server refuses a certificate after the client's handshake has ended.
		return cmp.Or(explainTLS(c.Failure()), err)
	}
	return nil
}

// Patience is how long [Conn.Leave] waits for a server. Tests may change it.
var Patience = 2 * time.Second

// Leave calls goodbye, and closes the connection.
func (c *Conn) Leave(goodbye func() error) error {
	defer c.Close()
	ctx, cancel := context.WithTimeout(context.Background(), Patience)
	defer cancel()
	return c.Do(ctx, goodbye)
}
