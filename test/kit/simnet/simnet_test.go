package simnet

import (
	"errors"
	"io"
	"net"
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// A call is a connection from host a to host b.
type call struct {
	*testing.T
	*Network
	a, b        *Host
	here, there net.Conn
}

func onCall(t *testing.T, name string, f func(c call)) {
	t.Run(name, func(t *testing.T) {
		virtual.Test(t, func(t *testing.T) {
			c := call{T: t, Network: new(Network)}
			c.a, c.b = c.Host("a"), c.Host("b")
			l, _ := c.b.Listen("tcp", "b:1")
			accepted := make(chan net.Conn)
			go func() {
				there, _ := l.Accept()
				accepted <- there
			}()
			var err error
			if c.here, err = c.a.Dial(t.Context(), "tcp", "b:1"); err != nil {
				t.Fatal(err)
			}
			c.there = <-accepted
			f(c)
			c.a.Stop(false)
			c.b.Stop(false)
		})
	})
}

// want reads for up to a second.
func (c call) want(from net.Conn, text string, end error) {
	c.Helper()
	_ = from.SetReadDeadline(time.Now().Add(time.Second))
	if got, err := io.ReadAll(from); string(got) != text || !errors.Is(err, end) {
		c.Errorf("read %q and %v, want %q and %v", got, err, text, end)
	}
}

func TestFaults(t *testing.T) {
	waits := os.ErrDeadlineExceeded
	onCall(t, "cut", func(c call) {
		c.Cut("a", "b")
		_, _ = io.WriteString(c.here, "up")
		_, _ = io.WriteString(c.there, "down")
		c.want(c.here, "down", waits)
		c.a.Stop(false)
		c.want(c.there, "", waits)
		c.Heal()
		c.want(c.there, "up", nil)
	})
	onCall(t, "delay", func(c call) {
		c.Delay("a", "b", 1500*time.Millisecond)
		_, _ = io.WriteString(c.here, "1")
		c.Heal()
		_, _ = io.WriteString(c.here, "2")
		c.want(c.there, "", waits)
		c.want(c.there, "12", waits)
	})
	onCall(t, "reset", func(c call) {
		c.Cut("a", "b")
		c.Reset("b", "a")
		c.want(c.here, "", syscall.ECONNRESET)
		c.want(c.there, "", syscall.ECONNRESET)
	})
	onCall(t, "silent host", func(c call) {
		c.Delay("b", "a", time.Millisecond)
		_, _ = io.WriteString(c.there, "lost")
		c.b.Stop(true)
		c.want(c.here, "", waits)
		time.AfterFunc(time.Minute, func() { c.Host("b") })
		began := time.Now()
		_, _ = c.here.Write(make([]byte, streamBytes))
		if _, err := c.here.Write([]byte{0}); !errors.Is(err, syscall.EPIPE) || time.Since(began) != time.Minute {
			c.Errorf("a write ended with %v after %v, want EPIPE when the host is replaced", err, time.Since(began))
		}
		c.want(c.here, "", nil)
		if _, err := c.a.Dial(c.Context(), "tcp", "b:1"); !errors.Is(err, syscall.ECONNREFUSED) {
			c.Errorf("dial: got %v, want ECONNREFUSED", err)
		}
	})
}
