package proxy

import (
	"bytes"
	"encoding/binary"
	"io"
	"net"
	"net/netip"
	"testing"
)

// echo starts a server that returns what it gets.
func echo(t *testing.T) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			go func() {
				defer c.Close()
				pass(c, c)
			}()
		}
	}()
	return l.Addr().String()
}

// ask sends a request, and returns an answer of its length or nil.
func ask(p *Proxy, request []byte) []byte {
	c, err := net.Dial("tcp", p.Address)
	if err != nil {
		return nil
	}
	defer c.Close()
	_, _ = c.Write(request)
	answer := make([]byte, len(request))
	if _, err := io.ReadFull(c, answer); err != nil {
		return nil
	}
	return answer
}

func TestBlock(t *testing.T) {
	p := New(t, "")
	p.SetServer(echo(t))
	for _, blocked := range []bool{false, true, false} {
		p.Block(blocked)
		if got := ask(p, []byte("hello")); (string(got) == "hello") == blocked {
			t.Errorf("blocked %v: got %q", blocked, got)
		}
	}
}

func TestGatedKafka(t *testing.T) {
	message := func(address string) []byte {
		body := advertised(netip.MustParseAddrPort(address))
		return append(binary.BigEndian.AppendUint32(nil, uint32(len(body))), body...)
	}
	broker := echo(t)
	p := GatedKafka(t, broker, func(request []byte) bool { return bytes.Equal(request, message(broker)) })
	if got, want := ask(p, message(broker)), message(p.Address); !bytes.Equal(got, want) {
		t.Errorf("got the response %q, want %q", got, want)
	}
	if got := ask(p, message(p.Address)); got != nil {
		t.Errorf("a dropped request got the response %q", got)
	}
}
