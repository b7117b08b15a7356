package member

import (
	"bufio"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/cluster/link"
	"github.com/flyball-stream/flyball/cluster/timeouts"
)

// The first byte of a connection says what the connection carries.
const (
	streamConn   = 's' // an exchange of memberlist
	datagramConn = 'd' // datagrams, each after its length in two bytes
)

const (
	// routeLifetime is how long a route is used. After that, the next datagram opens a new one. This limits the harm of
	// a broken route, and resolves the host name again.
	routeLifetime = 30 * time.Second
	// routeQueue is the number of datagrams that can wait for a route. Others are dropped.
	routeQueue = 64
)

// A transport sends and receives the messages of memberlist.
//
// Memberlist identifies nodes by IP addresses and would resolve a host name only once. Therefore each node has a
// synthetic IP address, which is a hash of its real address. The transport translates it back.
type transport struct {
	config  *Config
	isAlone func() bool             // the list has never had another node
	packets chan *memberlist.Packet // received datagrams
	streams chan net.Conn           // accepted connections
	ctx     context.Context         // ends at the shutdown
	end     context.CancelFunc
	running sync.WaitGroup

	mu             sync.Mutex
	addresses      map[string]string      // real addresses by synthetic ones
	used           map[string]time.Time   // when each real address was last registered or retained
	refusals       map[string]error       // of the latest exchange, by address; memberlist keeps only their texts
	takesDatagrams map[string]bool        // addresses of nodes that receive datagrams without a connection
	routes         map[string]chan []byte // datagrams to be sent, by address
}

func newTransport(c *Config, isAlone func() bool) *transport {
	t := &transport{config: c, isAlone: isAlone, packets: make(chan *memberlist.Packet), streams: make(chan net.Conn),
		addresses: map[string]string{}, takesDatagrams: map[string]bool{}, routes: map[string]chan []byte{},
		refusals: map[string]error{}, used: map[string]time.Time{}}
	t.ctx, t.end = context.WithCancel(context.Background())
	t.running.Go(t.acceptConns)
	if c.Packets != nil {
		t.running.Go(t.receiveDatagrams)
	}
	return t
}

// syntheticPort is the port of all synthetic addresses.
const syntheticPort = 1

// syntheticIP returns the synthetic IP address of a node, which is the same on all nodes. It is in the private range
// fd00::/8.
func syntheticIP(address string) net.IP {
	sum := sha256.Sum256([]byte(address))
	return append(net.IP{0xfd}, sum[:15]...)
}

// register returns the synthetic address for a real one, and remembers how to translate it back.
func (t *transport) register(address string) string {
	synthetic := net.JoinHostPort(syntheticIP(address).String(), strconv.Itoa(syntheticPort))
	t.mu.Lock()
	defer t.mu.Unlock()
	t.addresses[synthetic], t.used[address] = address, time.Now()
	return synthetic
}

// retain forgets the addresses that have not been among the known ones for an hour. Memberlist uses an address shortly
// before the list has its node, and for a while afterwards.
func (t *transport) retain(known map[string]bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for synthetic, address := range t.addresses {
		if known[address] {
			t.used[address] = time.Now()
		} else if time.Since(t.used[address]) > time.Hour {
			delete(t.addresses, synthetic)
			delete(t.used, address)
			delete(t.refusals, address)
			delete(t.takesDatagrams, address)
		}
	}
}

// NotifyAlive implements [memberlist.AliveDelegate]. Memberlist calls it before it accepts a message about a node. An
// error rejects the message.
func (t *transport) NotifyAlive(n *memberlist.Node) error {
	node, err := decode(n.Meta)
	if err != nil {
		return err
	}
	if node.Name != n.Name || !n.Addr.Equal(syntheticIP(node.Address)) {
		return fmt.Errorf("node %s says that it is %s at %s", n.Name, node.Name, node.Address)
	}
	// Memberlist accepts messages before it has registered this node. It would keep the address of an earlier process
	// for good, and take this one for a conflict.
	if self := t.config.Self; node.Name == self.Name && node.Address != self.Address {
		return fmt.Errorf("node %s is at %s, not at %s", self.Name, self.Address, node.Address)
	}
	if t.config.isForeign(node) {
		return fmt.Errorf("%s: %w", node.Name, ErrForeign)
	}
	t.register(node.Address)
	t.mu.Lock()
	defer t.mu.Unlock()
	t.takesDatagrams[node.Address] = node.Datagrams
	return nil
}

// FinalAdvertiseAddr implements [memberlist.Transport].
func (t *transport) FinalAdvertiseAddr(string, int) (net.IP, int, error) {
	return syntheticIP(t.config.Self.Address), syntheticPort, nil
}

// PacketCh implements [memberlist.Transport].
func (t *transport) PacketCh() <-chan *memberlist.Packet { return t.packets }

// StreamCh implements [memberlist.Transport].
func (t *transport) StreamCh() <-chan net.Conn { return t.streams }

// Shutdown implements [memberlist.Transport].
func (t *transport) Shutdown() error {
	t.mu.Lock() // WriteTo must not start a goroutine after this
	t.end()
	t.mu.Unlock()
	err := t.config.Listener.Close()
	if t.config.Packets != nil {
		err = errors.Join(err, t.config.Packets.Close())
	}
	t.running.Wait()
	return err
}

// DialTimeout implements [memberlist.Transport].
func (t *transport) DialTimeout(synthetic string, timeout time.Duration) (net.Conn, error) {
	t.mu.Lock()
	address := t.addresses[synthetic]
	t.mu.Unlock()
	ctx, cancel := context.WithTimeout(t.ctx, timeout)
	defer cancel()
	c, err := t.open(ctx, address, streamConn)
	if err != nil {
		t.swapRefusal(address, err)
		return nil, err
	}
	return lingeringConn{c}, c.SetDeadline(time.Now().Add(timeout))
}

// swapRefusal sets why an exchange with the node at an address has failed, and returns the reason before.
func (t *transport) swapRefusal(address string, why error) (before error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	before, t.refusals[address] = t.refusals[address], why
	return before
}

// A lingeringConn waits in Close until the other side has read everything and closed the connection, or until the
// deadline. Otherwise the last message could be lost.
type lingeringConn struct{ net.Conn }

func (c lingeringConn) Close() error {
	_, _ = io.Copy(io.Discard, c.Conn)
	return c.Conn.Close()
}

// open opens a connection to a real address and writes its first byte.
func (t *transport) open(ctx context.Context, address string, first byte) (net.Conn, error) {
	c, err := t.config.Open(ctx, address)
	if err != nil {
		return nil, err
	}
	c = link.Bind(t.ctx, c)
	if _, err := c.Write([]byte{first}); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return c, nil
}

// acceptConns accepts connections until the transport shuts down.
func (t *transport) acceptConns() {
	for t.ctx.Err() == nil {
		c, err := t.config.Listener.Accept()
		if err != nil {
			env.Wait(t.ctx, time.Second) // the error may pass, such as too many open files
			continue
		}
		t.running.Go(func() { t.handleConn(link.Bind(t.ctx, c)) })
	}
}

// handleConn passes a connection to memberlist, or reads datagrams from it until it ends.
func (t *transport) handleConn(c net.Conn) {
	var first [1]byte
	_ = c.SetReadDeadline(time.Now().Add(timeouts.Abandoned))
	_, err := io.ReadFull(c, first[:])
	if err == nil && first[0] == streamConn {
		select {
		case t.streams <- c: // memberlist sets a deadline and closes it
			return
		case <-t.ctx.Done():
		}
	}
	if err == nil && first[0] == datagramConn {
		t.readDatagrams(c)
	}
	_ = c.Close()
}

// readDatagrams reads datagrams from a connection until it ends or is unused for longer than a route lives.
func (t *transport) readDatagrams(c net.Conn) {
	in := bufio.NewReader(c)
	for {
		_ = c.SetReadDeadline(time.Now().Add(2 * routeLifetime))
		b, err := readDatagram(in)
		if err != nil {
			return
		}
		t.deliver(b, c.RemoteAddr())
	}
}

func readDatagram(in io.Reader) ([]byte, error) {
	var size [2]byte
	if _, err := io.ReadFull(in, size[:]); err != nil {
		return nil, err
	}
	b := make([]byte, binary.BigEndian.Uint16(size[:]))
	_, err := io.ReadFull(in, b)
	return b, err
}

// receiveDatagrams receives datagrams that come without a connection, until the transport shuts down.
func (t *transport) receiveDatagrams() {
	b := make([]byte, math.MaxUint16)
	for t.ctx.Err() == nil {
		n, from, err := t.config.Packets.ReadFrom(b)
		if err != nil {
			env.Wait(t.ctx, time.Second)
			continue
		}
		if !t.isAlone() { // otherwise it is for the node that had the address before, which may be of another cluster
			t.deliver(slices.Clone(b[:n]), from)
		}
	}
}

// deliver passes a received datagram to memberlist.
func (t *transport) deliver(b []byte, from net.Addr) {
	select {
	case t.packets <- &memberlist.Packet{Buf: b, From: from, Timestamp: time.Now()}:
	case <-t.ctx.Done():
	}
}

// WriteTo implements [memberlist.Transport]. It sends a datagram without waiting, so the datagram may get lost.
func (t *transport) WriteTo(b []byte, synthetic string) (time.Time, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	address := t.addresses[synthetic]
	switch {
	case t.ctx.Err() != nil:
		return time.Time{}, fmt.Errorf("send %d bytes to %s: the list of nodes is closed", len(b), synthetic)
	case address == "":
		return time.Time{}, fmt.Errorf("send %d bytes to %s: unknown address", len(b), synthetic)
	case len(b) > math.MaxUint16:
		return time.Time{}, fmt.Errorf("send %d bytes to %s: want at most %d", len(b), address, math.MaxUint16)
	}

	queue := t.routes[address]
	if queue == nil {
		queue = make(chan []byte, routeQueue)
		t.routes[address] = queue
		t.running.Go(func() { t.sendQueue(address, queue) })
	}
	select {
	case queue <- slices.Clone(b):
	default:
	}
	return time.Now(), nil
}

// sendQueue opens a route to an address and sends the datagrams in the queue during the lifetime of the route.
func (t *transport) sendQueue(address string, queue chan []byte) {
	ctx, cancel := context.WithTimeout(t.ctx, routeLifetime)
	defer cancel()
	c, send, err := t.openRoute(ctx, address)
	for err == nil && ctx.Err() == nil {
		select {
		case b := <-queue:
			err = send(b)
		case <-ctx.Done():
		}
	}

	// WriteTo opens a new route from here on. Send the datagrams that it has added to the queue before.
	t.mu.Lock()
	delete(t.routes, address)
	t.mu.Unlock()
	if c == nil {
		return
	}
	for err == nil && len(queue) > 0 {
		err = send(<-queue)
	}
	_ = c.Close()
}

// openRoute returns a function that sends a datagram to an address, and the connection that it uses, which the caller
// closes. If both nodes have a port for datagrams, the connection is closed already: it only served to find the IP
// address at which the node answers, as a host name may have several.
func (t *transport) openRoute(ctx context.Context, address string) (c net.Conn, send func([]byte) error, err error) {
	if c, err = t.open(ctx, address, datagramConn); err != nil {
		return nil, nil, err
	}
	t.mu.Lock()
	receivesDatagrams := t.takesDatagrams[address]
	t.mu.Unlock()

	remote, ok := c.RemoteAddr().(*net.TCPAddr)
	if ok && receivesDatagrams && t.config.Packets != nil {
		_ = c.Close()
		to := &net.UDPAddr{IP: remote.IP, Port: remote.Port, Zone: remote.Zone}
		return c, func(b []byte) error { _, err := t.config.Packets.WriteTo(b, to); return err }, nil
	}
	return c, func(b []byte) error {
		_ = c.SetWriteDeadline(time.Now().Add(routeLifetime))
		_, err := c.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(b))), b...))
		return err
	}, nil
}

// Connections between nodes of two clusters are refused before they reach this package. Datagrams and nodes of earlier
// releases do not name their cluster in that way, so the list also looks at the descriptions of nodes.

// ErrForeign reports that a node belongs to another cluster.
var ErrForeign = errors.New("the node belongs to another cluster")

// isForeign reports whether a node belongs to another cluster than this one.
func (c *Config) isForeign(n Node) bool {
	own := c.Cluster()
	return own != "" && n.Cluster != "" && n.Cluster != own
}

// NotifyMerge implements [memberlist.MergeDelegate]. Memberlist calls it with all nodes of a node that it joins. An
// error rejects them, also the new nodes of another cluster, which do not name it yet.
func (t *transport) NotifyMerge(all []*memberlist.Node) (err error) {
	for _, n := range all {
		switch node, _ := decode(n.Meta); { // NotifyAlive rejects a node without a description
		case t.config.isForeign(node):
			err = fmt.Errorf("%w, as %s does", ErrForeign, node.Name)
		case node.Cluster != "" && node.Name != t.config.Self.Name:
			return nil // nodes of earlier releases may have mixed with others
		}
	}
	for _, n := range all { // memberlist does not say which of them it has asked
		if node, _ := decode(n.Meta); err != nil {
			t.swapRefusal(node.Address, err)
		}
	}
	return err
}
