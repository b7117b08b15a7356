package link

import (
	"net"
	"testing"

	"github.com/flyball-stream/flyball/actors/wire"
	"github.com/flyball-stream/flyball/actors/wire/wiretest"
)

// TestContract runs the conformance tests of package wire with links over TCP.
func TestContract(t *testing.T) {
	wiretest.Run(t, func(t *testing.T, names ...string) ([]wire.Network, wiretest.Cut) {
		all := connect(t, nil, names...)
		return all, func(_, b string) { all[0].(*Network).Lose(b, ErrGone) } // the end of a connection loses nothing
	})
}

// connect makes networks on the loopback interface, with configurations that change has changed.
func connect(t *testing.T, change func(*Config), names ...string) (all []wire.Network) {
	listeners, addresses := map[string]net.Listener{}, map[string]string{}
	for _, name := range names {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		listeners[name], addresses[name] = l, l.Addr().String()
	}

	for _, name := range names {
		cfg := Config{Name: name, Peers: map[string]string{}, Cluster: "test", Build: "build of " + name}
		for other, address := range addresses {
			if other != name {
				cfg.Peers[other] = address
			}
		}
		cfg.Listen = func(string, string) (net.Listener, error) { return listeners[name], nil }
		if change != nil {
			change(&cfg)
		}

		n, err := New(cfg)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { n.Close() })
		all = append(all, n)
	}
	return all
}
