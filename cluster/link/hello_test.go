package link

import (
	"bufio"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/wire"
	"github.com/flyball-stream/flyball/actors/wire/wiretest"
	linkv1 "github.com/flyball-stream/flyball/proto/link/v1"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// dialB connects to node b from the address of node a.
func (w *world) dialB() net.Conn {
	conn, err := w.dial(w.t.Context(), "a", "host-b")
	if err != nil {
		w.t.Fatal(err)
	}
	w.t.Cleanup(func() { conn.Close() })
	return conn
}

// exchangeHello sends a's hello for b, after change has changed it, and returns the answer.
func (w *world) exchangeHello(conn net.Conn, change func(*linkv1.Hello)) *linkv1.Hello {
	h := w.networks["a"].hello("b", 1, false)
	change(h)
	if _, err := conn.Write([]byte{magic}); err != nil {
		w.t.Fatal(err)
	}
	if err := writeHello(conn, h); err != nil {
		w.t.Fatal(err)
	}
	answer, err := readHello(bufio.NewReader(conn))
	if err != nil {
		w.t.Fatal(err)
	}
	return answer
}

// TestRefusals sends unsuitable hellos to a node. Both sides must get the reason, and the current link must stay.
func TestRefusals(t *testing.T) {
	for _, c := range []struct {
		name   string
		change func(*linkv1.Hello)
		want   error
	}{
		{"only newer versions", func(h *linkv1.Hello) { h.LowestVersion, h.HighestVersion = 2, 3 }, ErrVersion},
		{"an older version", func(h *linkv1.Hello) { h.LowestVersion, h.HighestVersion = 0, 0 }, ErrVersion},
		{"another cluster", func(h *linkv1.Hello) { h.Cluster = "test" }, ErrCluster},
		{"for another host", func(h *linkv1.Hello) { h.To = "c" }, ErrName},
		{"of an earlier process", func(h *linkv1.Hello) { h.StartedUnixNanos-- }, ErrTaken},
		{"of a later process", func(h *linkv1.Hello) { h.StartedUnixNanos++ }, ErrTaken},
		{"of a later process that asks for the name", func(h *linkv1.Hello) {
			h.To, h.StartedUnixNanos = "", h.StartedUnixNanos+1
		}, ErrTaken},
		{"of another process called as this host", func(h *linkv1.Hello) {
			h.From, h.To, h.StartedUnixNanos = "b", "", h.StartedUnixNanos+1
		}, ErrTaken},
		{"the second connection first", func(h *linkv1.Hello) { h.Pair, h.Data = 9, true }, ErrHello},
	} {
		t.Run(c.name, func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) {
				w := newWorld(t, "a", "b")
				answer := w.exchangeHello(w.dialB(), c.change)
				if err := <-w.refused; !errors.Is(err, c.want) {
					t.Errorf("the node has the reason %v, want %v", err, c.want)
				}
				err := w.networks["a"].check(&conn{hello: answer}, nil)
				if !errors.Is(err, c.want) || !strings.HasPrefix(err.Error(), "refused: ") {
					t.Errorf("the caller has the reason %v, want %v", err, c.want)
				}
				w.hosts["b"].Await("a", func(p wiretest.Peer) bool {
					if p.Lost > 0 {
						t.Errorf("a was lost: %v", p.Why)
					}
					return true
				})
			})
		})
	}
}

// TestUnmet connects to a node from another one that it does not know. The node must report that only after a while,
// because both may just have started. It must not report connections that end without a hello.
func TestUnmet(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		w := newWorld(t, "a", "b")
		began := time.Now()
		for range 14 {
			answer := w.exchangeHello(w.dialB(), func(h *linkv1.Hello) { h.From = "x" })
			if err := w.networks["a"].check(&conn{hello: answer}, nil); !errors.Is(err, ErrName) {
				t.Errorf("the caller has the reason %v, want ErrName", err)
			}
			_ = w.dialB().Close()
			time.Sleep(time.Second)
			if took := time.Since(began); (len(w.refused) > 0) != (took > times.Loss+time.Second/2) {
				t.Errorf("after %v b has refused %d connections", took, len(w.refused))
			}
		}
		for range len(w.refused) {
			if err := <-w.refused; !strings.Contains(err.Error(), "give it the address of x") {
				t.Errorf("b has the reason %v, want a remedy", err)
			}
		}
	})
}

// TestLongName writes a hello that other nodes would refuse because of its length. That must fail.
func TestLongName(t *testing.T) {
	h := &linkv1.Hello{From: strings.Repeat("x", maxHello)}
	if err := writeHello(io.Discard, h); err == nil || !strings.Contains(err.Error(), "use shorter names") {
		t.Errorf("got %v", err)
	}
}

// TestStrangers sends bytes that are not a hello, at once or slowly. The node must refuse the connection in the time in
// which it loses a node.
func TestStrangers(t *testing.T) {
	for _, c := range []struct {
		name, send string
		pause      time.Duration // after each byte
		want       error
	}{
		{"nothing", "", 0, ErrHello},
		{"a long hello", "\xf1\xff\xffabc", 0, ErrHello},
		{"an invalid hello", "\xf1\x03\x00\xff\xff\xff", 0, ErrHello},
		{"a slow hello", "\xf1\x10\x00" + strings.Repeat("\x08", 20), time.Second, ErrHello},
		{"HTTP without a server", "GET / HTTP/1.1\r\n\r\n", 0, ErrHello},
		{"TLS", "\x16\x03\x01", 0, ErrTLS},
	} {
		t.Run(c.name, func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) {
				w := newWorld(t, "a", "b")
				conn, began := w.dialB(), time.Now()
				go func() {
					for i := range len(c.send) {
						if _, err := conn.Write([]byte{c.send[i]}); err != nil {
							return
						}
						time.Sleep(c.pause)
					}
				}()
				if err := <-w.refused; !errors.Is(err, c.want) {
					t.Errorf("got %v, want %v", err, c.want)
				}
				if took := time.Since(began); took > times.Loss {
					t.Errorf("refused after %v", took)
				}
			})
		})
	}
}

// TestInvalidParts sends bytes that violate the protocol after valid hellos. The node must end the link with ErrPart.
func TestInvalidParts(t *testing.T) {
	part := func(kind, last byte, length uint32) string {
		return string(binary.LittleEndian.AppendUint32([]byte{kind, last, 0, 0, 1, 0, 0, 0}, length))
	}
	for name, send := range map[string]string{
		"4 GiB":                              part(byte(messageKind), 1, 1<<32-1),
		"an unknown kind":                    part(99, 1, 0),
		"an acknowledgment of too much":      part(byte(ackKind), 1, 8) + "12345678",
		"a long ping":                        part(byte(pingKind), 1, 9) + "123456789",
		"an empty part that is not the last": part(byte(messageKind), 0, 0),
		"an invalid frame":                   part(byte(frameKind), 1, 0) + strings.Repeat("\xff", wire.HeadBytes),
	} {
		t.Run(name, func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) {
				w := newWorld(t, "a", "b")
				w.networks["a"].Close()
				control, data := w.dialB(), w.dialB()
				w.exchangeHello(control, func(h *linkv1.Hello) { h.Pair, h.Session = 9, 9 })
				w.exchangeHello(data, func(h *linkv1.Hello) { h.Pair, h.Session, h.Data = 9, 9, true })
				w.hosts["b"].Await("a", func(p wiretest.Peer) bool { return p.Joined == 2 })
				if _, err := control.Write([]byte(send)); err != nil {
					t.Fatal(err)
				}
				w.hosts["b"].Await("a", func(p wiretest.Peer) bool {
					if p.Lost == 2 && !errors.Is(p.Why, ErrPart) {
						t.Errorf("lost for %v, want ErrPart", p.Why)
					}
					return p.Lost == 2
				})
			})
		})
	}
}

// TestCrowd opens a thousand connections and sends nothing. The node must keep only a few of them, and another node
// must be able to join at once.
func TestCrowd(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		w := emptyWorld(t, "a", "b")
		w.start("b", nil)
		for range 1000 {
			w.dialB()
		}
		for range 1000 - maxPending {
			if err := <-w.refused; !errors.Is(err, ErrBusy) {
				t.Fatalf("got %v, want ErrBusy", err)
			}
		}

		began := time.Now()
		w.start("a", nil)
		w.hosts["b"].Await("a", func(p wiretest.Peer) bool { return p.Joined == 1 })
		if took := time.Since(began); took > 0 {
			t.Errorf("the other node has joined after %v", took)
		}

		for range maxPending {
			<-w.refused
		}
		if took := time.Since(began); took > times.Loss {
			t.Errorf("the last connection was closed after %v", took)
		}
	})
}
