package link

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"

	"google.golang.org/protobuf/encoding/protodelim"
	"google.golang.org/protobuf/proto"

	linkv1 "github.com/flyball-stream/flyball/proto/link/v1"
)

// version is the version of the protocol that follows the hellos.
const version = 1

// magic is the first byte of a plain-text connection between nodes. Neither HTTP nor TLS begins with it.
const magic = 0xF1

// maxHello is the longest allowed hello, in bytes.
const maxHello = 4 << 10

// The reasons for which a connection is refused. Both sides get them, except for ErrBusy: this node closes such a
// connection without an answer.
var (
	ErrHello   = errors.New("no valid hello")
	ErrVersion = errors.New("no version in common")
	ErrCluster = errors.New("another cluster")
	ErrName    = errors.New("unexpected node")
	ErrTLS     = errors.New("not accepted by TLS")
	ErrBusy    = errors.New("too many connections without a hello")
	ErrTaken   = errors.New("the name is taken")
	ErrForeign = errors.New("the node belongs to another cluster")
	ErrSession = errors.New("the session has ended")
	ErrClone   = errors.New("the identity is taken")
)

// reasons has the reasons by their number in a refusal. Append new ones at the end.
var reasons = []error{ErrHello, ErrVersion, ErrCluster, ErrName, ErrTLS, ErrTaken, ErrForeign, ErrSession, ErrClone}

// A reasonError is one of the reasons, with details. A refusal has the two in fields of their own.
type reasonError struct{ reason, details error }

func refuse(reason error, format string, args ...any) error {
	return &reasonError{reason, fmt.Errorf(format, args...)}
}

func (e *reasonError) Error() string   { return e.reason.Error() + ": " + e.details.Error() }
func (e *reasonError) Unwrap() []error { return []error{e.reason, e.details} }

// refusal returns the message for an error that wraps one of the reasons, and nil for any other.
func refusal(err error) *linkv1.Refusal {
	for i, r := range reasons {
		if errors.Is(err, r) {
			if e, ok := err.(*reasonError); ok {
				err = e.details
			}
			return &linkv1.Refusal{Reason: uint32(i), Text: err.Error()}
		}
	}
	return nil
}

func reasonOf(r *linkv1.Refusal) error {
	if r.Reason < uint32(len(reasons)) {
		return reasons[r.Reason]
	}
	return ErrHello // a newer version has more reasons
}

// hello returns the hello of this node for the node called to. If to is empty, the connection is for a service or only
// asks for the other node's name. Both connections of a link have the same number pair, and data is set on the second
// one, which is for frames.
func (n *Network) hello(to string, pair uint64, data bool) *linkv1.Hello {
	return &linkv1.Hello{
		LowestVersion: version, HighestVersion: version, Cluster: n.config.Cluster, Build: n.config.Build,
		From: n.config.Name, To: to, StartedUnixNanos: n.started, Pair: pair, Data: data, Identity: n.Identity(),
		NodeId: n.nodeID(),
	}
}

// check returns an error if the hello of a connection, or its encryption, does not fit this node.
//
// The peer p is the expected other side. For an accepted connection it is the peer that the hello names, or nil if this
// node does not know it. For a dialed connection it is the peer that was dialed; its name is "" if only its address was
// known.
func (n *Network) check(c *conn, p *peer) error {
	secure, _ := c.text.(*tls.Conn)
	n.reportForeign(c.hello, secure)
	switch h, self := c.hello, n.config; {
	case h.Refusal != nil:
		return fmt.Errorf("refused: %w: %s", reasonOf(h.Refusal), h.Refusal.Text)
	case self.TLS != nil && secure == nil:
		return refuse(ErrTLS, "%s has certificates, %s has not: configure all nodes alike", self.Name, h.From)
	case h.LowestVersion > version || h.HighestVersion < version:
		return refuse(ErrVersion, "%s speaks %d to %d, %s speaks %d", h.From, h.LowestVersion,
			h.HighestVersion, self.Name, version)
	case h.Cluster != self.Cluster:
		return refuse(ErrCluster, "%s is in %q, %s in %q", h.From, h.Cluster, self.Name, self.Cluster)
	}
	if err := checkCertificate(secure, c.hello.From); err != nil {
		return err
	}
	if err := n.checkIdentity(c.hello, p != nil); err != nil {
		return err
	}

	switch h, self := c.hello, n.config; {
	case h.Service != "" && n.services[h.Service] == nil:
		return refuse(ErrName, "%s has no service %s", self.Name, h.Service)
	case h.Service != "", h.To == "":
		// Any node of the cluster may use services and ask for the name.
	case h.To != self.Name:
		return refuse(ErrName, "this is %s, not %s: check the addresses of nodes", self.Name, h.To)
	case p == nil || p.name != h.From && p.name != "":
		return refuse(ErrName, "%w", &unknownNodeError{self.Name, h.From})
	}
	return nil
}

// unknownNodeError reports that this node does not know another one. Shortly after both have started that is normal.
type unknownNodeError struct{ self, from string }

func (e *unknownNodeError) Error() string {
	return fmt.Sprintf("%s does not know %s yet; if that stays so, give it the address of %s (-peers or -join)", e.self,
		e.from, e.from)
}

// checkName returns an error if another process with the same name is connected. The first process keeps the name for
// as long as it answers. So the clocks of the two need not agree, and a process that replaces a dead one can connect:
// checkName then ends the session of the dead one.
func (n *Network) checkName(h *linkv1.Hello) error {
	at := "" // address of the other process
	if h.From == n.config.Name && h.StartedUnixNanos != n.started {
		at = n.Addr().String()
	} else if p := n.peer(h.From); p != nil {
		switch s := p.session.Load(); {
		case s == nil || h.StartedUnixNanos == s.started:
		case !s.answers():
			succeeded.Hit()
			s.end(ErrRestarted)
		default:
			at = p.currentAddress()
		}
	}
	if at == "" {
		return nil
	}
	return refuse(ErrTaken, "a node called %s is there already, at %s: choose another name (-name)", h.From, at)
}

// checkCertificate returns an error if the certificate of a TLS connection is not valid for a node's name. It accepts
// plain text, for which c is nil.
func checkCertificate(c *tls.Conn, name string) error {
	if c == nil {
		return nil
	}
	if err := c.ConnectionState().PeerCertificates[0].VerifyHostname(name); err != nil {
		return refuse(ErrTLS, "the certificate of %s must have its name: %w", name, err)
	}
	return nil
}

func writeHello(w io.Writer, h *linkv1.Hello) error {
	if n := proto.Size(h); n > maxHello {
		return fmt.Errorf("write hello: it has %d bytes, and may have %d: use shorter names for nodes and cluster", n,
			maxHello)
	}
	if _, err := protodelim.MarshalTo(w, h); err != nil {
		return fmt.Errorf("write hello: %w", err)
	}
	return nil
}

func readHello(r protodelim.Reader) (*linkv1.Hello, error) {
	h := &linkv1.Hello{}
	if err := (protodelim.UnmarshalOptions{MaxSize: maxHello}).UnmarshalFrom(r, h); err != nil {
		return nil, refuse(ErrHello, "%w", err)
	}
	return h, nil
}
