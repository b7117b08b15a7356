//go:build linux

package truth

import (
	"bytes"
	"io"
	"net"
	"sync"
	"testing"
)

// A valve is a proxy that stalls each connection on which the server sends a chosen text.
type valve struct {
	address string

	mu      sync.Mutex
	text    []byte        // empty while the valve is open
	opened  chan struct{} // closed when the text changes
	stalled int           // connections that have met the text
}

func newValve(t *testing.T, server string) *valve {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	v := &valve{address: listener.Addr().String(), opened: make(chan struct{})}
	t.Cleanup(func() {
		listener.Close()
		v.open()
	})
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go v.serve(client, server)
		}
	}()
	return v
}

// stallAt releases the stalled connections, and chooses another text.
func (v *valve) stallAt(text string) {
	v.mu.Lock()
	defer v.mu.Unlock()
	close(v.opened)
	v.text, v.opened, v.stalled = []byte(text), make(chan struct{}), 0
}

func (v *valve) open() { v.stallAt("") }

// stalls returns the number of connections that have met the present text.
func (v *valve) stalls() int {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.stalled
}

func (v *valve) serve(client net.Conn, address string) {
	defer client.Close()
	server, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	go func() {
		defer server.Close()
		_, _ = io.Copy(server, client)
	}()

	const overlap = 16 // bytes of earlier reads, in which the text may begin
	buffer := make([]byte, 8<<10)
	for {
		n, err := server.Read(buffer[overlap:])
		if err != nil {
			return
		}
		v.admit(buffer[:overlap+n])
		if _, err := client.Write(buffer[overlap : overlap+n]); err != nil {
			return
		}
		copy(buffer, buffer[n:overlap+n])
	}
}

// admit waits until data may pass.
func (v *valve) admit(data []byte) {
	v.mu.Lock()
	if len(v.text) == 0 || !bytes.Contains(data, v.text) {
		v.mu.Unlock()
		return
	}
	v.stalled++
	opened := v.opened
	v.mu.Unlock()
	<-opened
}
