package link

import (
	"errors"
	"io"
	"testing"

	"github.com/flyball-stream/flyball/actors/wire"
)

// A silentReceiver ignores the peers that join and are lost. It cannot receive items.
type silentReceiver struct{ wire.Receiver }

func (silentReceiver) Joined(string) {}

func (silentReceiver) Lost(string, error) {}

func (silentReceiver) AppendCredits(_ string, dst []byte) []byte { return dst }

// TestMeet makes two nodes peers by their addresses. A node must refuse to meet itself.
func TestMeet(t *testing.T) {
	alone := func(c *Config) { c.Peers = nil }
	all := connect(t, alone, "a", "b")
	a, b := all[0].(*Network), all[1].(*Network)
	joined := make(chan string, 1)
	a.Serve(joinRecorder{joined: joined})
	b.Serve(silentReceiver{})
	if name, err := a.Meet(t.Context(), b.Addr().String()); name != "b" || err != nil {
		t.Fatalf("got %q, %v", name, err)
	}
	if _, err := b.Meet(t.Context(), a.Addr().String()); err != nil {
		t.Fatal(err)
	}
	if name := <-joined; name != "b" {
		t.Errorf("%q has joined", name)
	}
	if _, err := a.Meet(t.Context(), a.Addr().String()); !errors.Is(err, ErrName) || !errors.Is(err, ErrSelf) {
		t.Errorf("Meet of the node itself: got %v, want %v", err, ErrSelf)
	}
}

// TestMoved starts a node again at another address. After Meet, the other node must reach it there.
func TestMoved(t *testing.T) {
	alone := func(c *Config) { c.Peers = nil }
	a, joined := connect(t, alone, "a")[0].(*Network), make(chan string, 1)
	a.Serve(joinRecorder{joined: joined})
	for range 2 {
		b := connect(t, alone, "b")[0].(*Network)
		b.Serve(silentReceiver{})
		err := ErrTaken
		for errors.Is(err, ErrTaken) { // until a has noticed that the first one is gone
			_, err = b.Meet(t.Context(), a.Addr().String())
		}
		if err != nil {
			t.Fatal(err)
		}
		if _, err := a.Meet(t.Context(), b.Addr().String()); err != nil {
			t.Fatal(err)
		}
		<-joined
		b.Close()
	}
}

// A joinRecorder sends the names of joined peers to a channel.
type joinRecorder struct {
	silentReceiver
	joined chan string
}

func (h joinRecorder) Joined(peer string) { h.joined <- peer }

// TestService opens a connection for a service of another node and reads back the bytes that it has written. Opening
// an unknown service must fail.
func TestService(t *testing.T) {
	all := connect(t, nil, "a", "b")
	a, b := all[0].(*Network), all[1].(*Network)
	l := b.Listen("echo")
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				_, _ = io.Copy(c, c)
				_ = c.Close()
			}()
		}
	}()

	a.Serve(silentReceiver{})
	b.Serve(silentReceiver{})
	c, err := a.Open(t.Context(), "echo", b.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()

	if _, err := io.WriteString(c, "hello"); err != nil {
		t.Fatal(err)
	}
	got := make([]byte, 5)
	if _, err := io.ReadFull(c, got); err != nil || string(got) != "hello" {
		t.Errorf("got %q, %v", got, err)
	}

	if _, err := a.Open(t.Context(), "nothing", b.Addr().String()); !errors.Is(err, ErrName) {
		t.Errorf("Open for an unknown service: got %v, want %v", err, ErrName)
	}
}
