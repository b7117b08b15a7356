package nats

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

const (
	// answerTime is how long a server may take for a login or a request.
	answerTime = 10 * time.Second
	// hastyTime is how long a server may take while another could be asked instead.
	hastyTime = 3 * time.Second
	// closeTime is how long a connection that is closed may take to send its last bytes.
	closeTime = time.Second
)

// errSilent is the error for a server that is away. As a [net.Error] it is the same cause of a wait as a failed dial.
var errSilent error = &net.OpError{Op: "reach", Net: "NATS", Err: errors.New("the server does not answer")}

// A conn is one connection. It never reconnects, because the client would then drop or repeat messages unseen.
//
// The server reports a missing permission apart from the request, which gets no answer. So any such report breaks the
// connection, and becomes the error of all calls.
type conn struct {
	nc     *nats.Conn
	js     jetstream.JetStream
	api    string
	socket net.Conn
	alive  context.Context // its cause is what has broken the connection
}

// connect logs in. The context limits only the call.
func (s Server) connect(ctx context.Context, site operator.Site) (*conn, error) {
	options, err := s.options()
	if err != nil {
		return nil, err
	}
	urls, err := s.urls()
	if err != nil {
		return nil, err
	}
	loginTime := answerTime
	if strings.Contains(urls, ",") {
		loginTime = hastyTime
	}
	alive, fail := context.WithCancelCause(context.Background())
	d := &dialer{ctx: ctx, timeout: min(loginTime, answerTime/2), keep: func() bool { return true }}
	options = append(options,
		nats.Name(strings.TrimSpace("flyball "+site.Flow+" "+site.Step)),
		nats.NoReconnect(), nats.Timeout(loginTime), nats.SkipHostLookup(), nats.SetCustomDialer(d),
		nats.ClosedHandler(func(nc *nats.Conn) { fail(explain(cmp.Or(nc.LastError(), errSilent))) }),
		nats.ErrorHandler(func(_ *nats.Conn, _ *nats.Subscription, err error) {
			if errors.Is(err, nats.ErrBadHeaderMsg) {
				site.LeaveOut("bad_headers", 1, "messages were read without their malformed headers; fix the sender")
				return
			}
			fail(explain(err))
		}),
	)
	nc, err := nats.Connect(urls, options...)
	d.keep()
	if err != nil {
		if d.socket == nil && d.err == nil && ctx.Err() == nil { // an option has failed to read its file
			return nil, operator.Denied(err)
		}
		return nil, cmp.Or(ctx.Err(), explain(err))
	}
	c := &conn{nc: nc, api: s.api(), socket: d.socket, alive: alive}
	if c.js, err = jetstream.NewWithAPIPrefix(nc, c.api); err != nil {
		c.close()
		return nil, err
	}
	return c, nil
}

// A dialer ends a login when its context does, which the client cannot.
type dialer struct {
	ctx     context.Context
	timeout time.Duration
	socket  net.Conn    // the latest
	err     error       // of the latest call
	keep    func() bool // detaches the socket from the context
}

func (d *dialer) Dial(network, address string) (net.Conn, error) {
	d.keep()
	socket, err := (&net.Dialer{Timeout: d.timeout}).DialContext(d.ctx, network, address)
	d.socket, d.err = socket, err
	if err == nil {
		d.keep = context.AfterFunc(d.ctx, func() { _ = socket.Close() })
	}
	return socket, err
}

// with calls f with a connection of its own.
func (s Server) with(ctx context.Context, site operator.Site, f func(*conn) error) error {
	c, err := s.connect(ctx, site)
	if err != nil {
		return err
	}
	defer c.close()
	return f(c)
}

// abort breaks the connection, also for a call that is blocked in a write.
func (c *conn) abort() { _ = c.socket.Close() }

func (c *conn) close() {
	defer time.AfterFunc(closeTime, c.abort).Stop()
	c.nc.Close()
}

// ask makes a request, which ends early if the connection breaks.
func ask[T any](ctx context.Context, c *conn, request func(context.Context) (T, error)) (T, error) {
	limited, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()
	defer context.AfterFunc(c.alive, cancel)()
	answer, err := request(limited)
	if err != nil {
		err = cmp.Or(ctx.Err(), context.Cause(c.alive), explain(err))
	}
	return answer, err
}

// explain marks an error of the client, and adds its remedy.
func explain(err error) error {
	isAny := func(targets ...error) bool {
		return slices.ContainsFunc(targets, func(target error) bool { return errors.Is(err, target) })
	}
	_, isUntrusted := errors.AsType[*tls.CertificateVerificationError](err)
	network, isNetwork := errors.AsType[*net.OpError](err)
	switch {
	case err == nil:
		return nil
	case isAny(nats.ErrPermissionViolation):
		return operator.Denied(fmt.Errorf("%w; allow the user this subject, or for a subscription set the inbox prefix",
			err))
	case isAny(nats.ErrAuthorization, nats.ErrAuthExpired, nats.ErrAuthRevoked, nats.ErrAccountAuthExpired,
		nats.ErrNkeysNotSupported):
		return operator.Denied(fmt.Errorf("%w; check the user and password, token, credentials or NKey", err))
	case isUntrusted:
		return operator.Denied(fmt.Errorf("%w; give the server's authority as CA, and a host that its certificate "+
			"names", err))
	case isNetwork && network.Op == "remote error":
		return operator.Denied(fmt.Errorf("%w; give a certificate and key that the server trusts", err))
	case isAny(nats.ErrTLS):
		return fmt.Errorf("%v; check whether the server wants a certificate and key", err)
	case isAny(nats.ErrSecureConnWanted):
		return operator.Denied(fmt.Errorf("%w; enable TLS in the server, or connect without it", err))
	case isAny(nats.ErrNoResponders, jetstream.ErrJetStreamNotEnabled, jetstream.ErrJetStreamNotEnabledForAccount):
		return errors.New("JetStream does not answer; enable it for the server and the account, and check the domain")
	case isAny(nats.ErrNoServers, nats.ErrConnectionClosed, nats.ErrStaleConnection, nats.ErrTimeout, io.EOF,
		context.DeadlineExceeded):
		return errSilent
	}
	return err
}

// hasCode reports whether err is an error of the JetStream API with one of the codes.
func hasCode(err error, codes ...jetstream.ErrorCode) bool {
	e, ok := errors.AsType[*jetstream.APIError](err)
	return ok && slices.Contains(codes, e.ErrorCode)
}
