package link

import (
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/test/kit/port"
)

func init() { HostPatience = 200 * time.Millisecond }

// A host greets its clients with a byte, unless that is 0.
type host struct {
	address string
	visits  atomic.Int32
}

func startHost(t *testing.T, greeting byte, delay time.Duration) *host {
	l, err := net.Listen("tcp", port.Reserve(t))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	h := &host{address: l.Addr().String()}
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			h.visits.Add(1)
			go func() {
				defer c.Close()
				time.Sleep(delay)
				if greeting != 0 {
					c.Write([]byte{greeting})
				}
				io.Copy(c, c)
			}()
		}
	}()
	return h
}

func serverOf(addresses ...string) Server {
	return Server{Scheme: scheme, URL: "amqp://" + strings.Join(addresses, ",")}
}

func login(c *Conn) error {
	var b [1]byte
	switch _, err := c.Read(b[:]); {
	case err != nil:
		return err
	case b[0] == 'n':
		return errors.New("not ready")
	case b[0] == 'd':
		return operator.Denied(errors.New("wrong password"))
	}
	return nil
}

func TestConnectPassesBadHosts(t *testing.T) {
	t.Parallel()
	silent, booting, good := startHost(t, 0, 0), startHost(t, 'n', 0), startHost(t, 'y', 0)
	s := serverOf(port.Reserve(t), silent.address, booting.address, startHost(t, 'd', 0).address, good.address)
	var visits int32
	for i := range 3 {
		c, err := s.Connect(t.Context(), login)
		if err != nil {
			t.Fatal(err)
		}
		c.Close()
		if i == 0 {
			visits = silent.visits.Load()
		}
	}
	if got := silent.visits.Load(); got != visits {
		t.Errorf("the silent host has had %d visits, want %d", got, visits)
	}
}

func TestConnectWaitsForSlowHosts(t *testing.T) {
	t.Parallel()
	c, err := serverOf(port.Reserve(t), startHost(t, 'y', 2*HostPatience).address).Connect(t.Context(), login)
	if err != nil {
		t.Fatal(err)
	}
	c.Close()
}

func TestConnectReturnsTheWorstError(t *testing.T) {
	t.Parallel()
	dead, booting, denying := port.Reserve(t), startHost(t, 'n', 0).address, startHost(t, 'd', 0).address
	_, err := serverOf(dead, booting).Connect(t.Context(), login)
	if err == nil || err.Error() != booting+": not ready" {
		t.Errorf("got the error %v, want that of %s", err, booting)
	}
	_, err = serverOf(startHost(t, 0, 0).address, denying, booting).Connect(t.Context(), login)
	if !operator.IsDenied(err) {
		t.Errorf("got the error %v, want a denial", err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 2*HostPatience)
	defer cancel()
	_, err = serverOf(startHost(t, 0, 0).address, dead).Connect(ctx, login)
	if !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("got the error %v, want a timeout", err)
	}
}

func TestConnectBeginsWithAnotherHostAfterAFailure(t *testing.T) {
	t.Parallel()
	first, second := startHost(t, 'y', 0), startHost(t, 'y', 0)
	s := serverOf(first.address, second.address)
	for _, h := range []*host{first, second, first} {
		c, err := s.Connect(t.Context(), login)
		if err != nil {
			t.Fatal(err)
		}
		if c.RemoteAddr().String() != h.address {
			t.Fatalf("the connection has gone to %v, want %s", c.RemoteAddr(), h.address)
		}
		_ = c.Do(t.Context(), func() error { return errors.New("lost") })
		c.Close()
	}
}
