package mqtt

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/eclipse/paho.golang/packets"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// Logins with one session
//
// A broker may ignore the client ID, and name the session after the user or the certificate, as Mosquitto does with
// use_username_as_clientid. Each connection of that login then takes over the session of a source, and MQTT does not
// announce it. So no connection asks for a clean start or ends a session that it has found, and a process opens no
// further connection once it knows that a source's login has only one session.

// visitExpiry is the time in seconds for which a broker keeps the empty session of a visit that has been cut off.
const visitExpiry = 300

// visit connects under an ID that no other client has. The session ends with the connection, unless it is another's.
func (s Server) visit(ctx context.Context) (*connection, error) {
	c, err := s.connect(ctx, &packets.Connect{
		ClientID:   cmp.Or(s.ClientID, "flyball") + "-" + rand.Text()[:15],
		Properties: &packets.Properties{SessionExpiryInterval: new(uint32(visitExpiry)), ReceiveMaximum: new(uint16(1))},
	})
	if err != nil {
		return nil, err
	}
	c.finalExpiry = new(uint32(0))
	if c.granted.SessionPresent {
		c.finalExpiry = new(s.expiry())
	}
	return c, nil
}

// A login has the sources of this process that are connected to a broker as one user.
type login struct {
	turn chan struct{} // has an element while a source connects, or another connection is considered

	mu      sync.Mutex
	sources []*tenant
}

// A tenant is a source with a connection.
type tenant struct {
	state, step, clientID string
	isAlone               bool // the login has no other session
}

// logins has a *login for each broker and user.
var logins sync.Map

// enter returns the login of s when it is the caller's turn. The caller must call leave.
func (s Server) enter(ctx context.Context) (*login, error) {
	entry, _ := logins.LoadOrStore([3]string{s.URL, s.User, s.Cert}, &login{turn: make(chan struct{}, 1)})
	l := entry.(*login)
	select {
	case l.turn <- struct{}{}:
		return l, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (l *login) leave() { <-l.turn }

// displaced returns the source whose session a connection with a client ID would take over, or nil.
func (l *login) displaced(clientID string) *tenant {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, t := range l.sources {
		if t.isAlone || t.clientID == clientID {
			return t
		}
	}
	return nil
}

// add notes a source until remove is called.
func (l *login) add(t *tenant) (remove func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.sources = append(l.sources, t)
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.sources = slices.DeleteFunc(l.sources, func(other *tenant) bool { return other == t })
	}
}

// errDisplaced is the result of [Server.visitBeside] if it would displace a source.
var errDisplaced = errors.New("the broker takes the user or the certificate for the client ID")

// visitBeside is visit, unless that would displace a source of this process.
func (s Server) visitBeside(ctx context.Context) (*connection, error) {
	l, err := s.enter(ctx)
	if err != nil {
		return nil, err
	}
	defer l.leave()
	if t := l.displaced(""); t != nil {
		return nil, t.refusal()
	}
	return s.visit(ctx)
}

// refusal returns the error for a connection that would take over the session of t.
func (t *tenant) refusal() error {
	if !t.isAlone {
		return operator.Permanent(fmt.Errorf("the source %q has the client ID %q, too, so each would take the other's "+
			"messages; give each source its own client ID", t.step, t.clientID))
	}
	return operator.Permanent(fmt.Errorf("%w, so this connection would displace the source %q; give each source and "+
		"each sink a user of its own", errDisplaced, t.step))
}
