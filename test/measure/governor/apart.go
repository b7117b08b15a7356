package main

import (
	"maps"
	"net"

	"github.com/flyball-stream/flyball/actors/wire"
	"github.com/flyball-stream/flyball/cluster/link"
)

// links connects hosts over TCP, as the nodes of a cluster are connected. The hosts share the process, so that one
// clock and one probe measure them all.
type links map[string]*link.Network

// connect opens a link for each host. Listeners stay open, or a connection could take a port before its link does.
func (l links) connect(hosts []string) error {
	listeners, addresses := map[string]net.Listener{}, map[string]string{}
	for _, name := range hosts {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return err
		}
		listeners[name], addresses[name] = listener, listener.Addr().String()
	}
	for _, name := range hosts {
		peers := maps.Clone(addresses)
		delete(peers, name)
		listen := func(string, string) (net.Listener, error) { return listeners[name], nil }
		n, err := link.New(link.Config{Name: name, Address: addresses[name], Peers: peers, Listen: listen})
		if err != nil {
			return err
		}
		l[name] = n
	}
	return nil
}

// overTCP is for [actors.Config.Fabric]. A panic ends the process of the trial, and the survey shows its message.
func overTCP(hosts ...string) wire.Fabric {
	l := links{}
	if err := l.connect(hosts); err != nil {
		panic(err)
	}
	return l
}

// Node returns the link of a host.
func (l links) Node(name string) wire.Network { return l[name] }

// Close closes all links.
func (l links) Close() {
	for _, n := range l {
		_ = n.Close() // the trial is over
	}
}
