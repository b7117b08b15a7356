//go:build system

package e2e

import (
	"testing"

	"github.com/flyball-stream/flyball/test/kit/proxy"
)

// A network connects the nodes of a cluster, which are numbered, and can fail.
type network interface {
	// listenOn returns the value of a node's flag -listen, and the command that starts the node, if it needs one.
	listenOn(i int) (address string, command []string)
	// setListening tells the network on which address a node listens.
	setListening(i int, address string)
	// peerAddress returns the address at which other nodes reach a node. It is known before the node listens.
	peerAddress(i int) string
	// testAddress returns the address at which the test reaches a node, even during a fault.
	testAddress(i int) string
	// faults returns the possible faults by name. A fault affects a node until the returned function ends it.
	faults() map[string]func(i int) (end func())
}

// proxies is a network in which all connections to a node go through a proxy in the test.
type proxies []*proxy.Proxy

func newProxies(t *testing.T, n int) (all proxies) {
	for range n {
		all = append(all, proxy.New(t, ""))
	}
	return all
}

func (p proxies) listenOn(int) (string, []string)    { return "127.0.0.1:0", nil }
func (p proxies) setListening(i int, address string) { p[i].SetServer(address) }
func (p proxies) peerAddress(i int) string           { return p[i].Address }
func (p proxies) testAddress(i int) string           { return p[i].Server() }

// faults has one fault, which separates all nodes from each other.
func (p proxies) faults() map[string]func(int) func() {
	block := func(blocked bool) {
		for _, one := range p {
			one.Block(blocked)
		}
	}
	return map[string]func(int) func(){"cut off": func(int) func() {
		block(true)
		return func() { block(false) }
	}}
}
