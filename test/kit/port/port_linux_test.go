package port

import (
	"net"
	"testing"
)

// Without reservations, about 30 of the listeners would get one of the ports.
func TestReserve(t *testing.T) {
	listen := func(address string) string {
		l, err := net.Listen("tcp", address)
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		return l.Addr().String()
	}
	reserved := map[string]bool{}
	for range 100 {
		reserved[listen(listen(Reserve(t)))] = true
	}
	for range 2000 {
		if address := listen("127.0.0.1:0"); reserved[address] {
			t.Fatalf("another listener got %s", address)
		}
	}
}
