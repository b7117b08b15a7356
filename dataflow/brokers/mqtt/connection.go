package mqtt

import (
	"bufio"
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/eclipse/paho.golang/packets"

	"github.com/flyball-stream/flyball/dataflow/brokers/internal/link"
)

// keepAlive is the most seconds between two packets of the client, unless the broker sets another time.
const keepAlive = 30

// A connection exchanges packets with the broker.
//
// It uses only Paho's encoding. Paho's client sends acknowledgements from a timer without telling when, searches a list
// for each, and can either keep the order of unconfirmed messages or report their fate.
type connection struct {
	socket  *link.Conn
	in      *bufio.Reader
	granted *packets.Connack

	finalExpiry *uint32 // replaces the session's expiry at Close, unless it is nil

	mu    sync.Mutex
	out   *bufio.Writer
	pings uint64

	pongs   atomic.Uint64
	ponged  chan struct{}       // wakes roundTrip
	arrived chan packets.Packet // all but answers to pings
	isFull  chan struct{}       // can be received from while read waits for room in arrived
	leaving chan struct{}       // closed by Close
	ended   chan struct{}       // closed when read has set err
	err     error
}

func newConnection(socket *link.Conn) *connection {
	return &connection{
		socket: socket, in: bufio.NewReaderSize(socket, 64<<10), out: bufio.NewWriterSize(socket, 64<<10),
		ponged: make(chan struct{}, 1), arrived: make(chan packets.Packet, 128), isFull: make(chan struct{}),
		leaving: make(chan struct{}), ended: make(chan struct{}),
	}
}

func (c *connection) read() {
	defer close(c.arrived)
	defer close(c.ended)
	for c.err == nil {
		p, err := packets.ReadPacket(c.in)
		if err != nil {
			c.err = err
			return
		}
		switch p := p.Content.(type) {
		case *packets.Disconnect:
			c.err = fmt.Errorf("the broker has disconnected: %s", reason(p.Reason()))
			if p.ReasonCode == packets.DisconnectSessionTakenOver {
				c.err = fmt.Errorf("%w; unless another replica has taken over, give each source its own client ID, "+
					"and its own user if the broker takes that for the ID", c.err)
			}
		case *packets.Pingresp:
			c.pongs.Add(1)
			select {
			case c.ponged <- struct{}{}:
			default:
			}
		default:
			c.pass(p)
		}
	}
}

// pass waits for room, because no window limits messages with QoS 0.
func (c *connection) pass(p packets.Packet) {
	select {
	case c.arrived <- p:
		return
	default:
	}
	for {
		select {
		case c.arrived <- p:
			return
		case <-c.leaving:
			return
		case c.isFull <- struct{}{}:
		}
	}
}

// next waits for a packet.
func (c *connection) next(ctx context.Context) (packets.Packet, error) {
	select {
	case p, ok := <-c.arrived:
		if !ok {
			return nil, c.err
		}
		return p, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// send writes packets in order. It returns the number of pings so far.
func (c *connection) send(ctx context.Context, all ...packets.Packet) (pings uint64, err error) {
	err = c.socket.Do(ctx, func() error {
		c.mu.Lock()
		defer c.mu.Unlock()
		for _, p := range all {
			if _, ok := p.(*packets.Pingreq); ok {
				c.pings++
			}
			if _, err := p.WriteTo(c.out); err != nil {
				return err
			}
		}
		pings = c.pings
		return c.out.Flush()
	})
	return pings, err
}

// roundTrip returns when the broker has handled all that was sent. It returns earlier if the answer is stuck behind
// messages for which the flow has no room yet. The broker is alive then, and Close waits for it.
func (c *connection) roundTrip(ctx context.Context) error {
	pings, err := c.send(ctx, &packets.Pingreq{})
	for err == nil && c.pongs.Load() < pings {
		select {
		case <-c.ponged:
		case <-c.isFull:
			return nil
		case <-c.ended:
			return c.err
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return err
}

func (c *connection) keepAlive() {
	seconds := uint16(keepAlive)
	if own := c.granted.Properties.ServerKeepAlive; own != nil && *own > 0 {
		seconds = *own
	}
	for {
		select {
		case <-time.After(time.Duration(seconds) * time.Second / 2):
			_, _ = c.send(context.Background(), &packets.Pingreq{}) // read fails, too
		case <-c.ended:
			return
		}
	}
}

// Close reads until the broker hangs up. Closing a socket with unread data resets it, and the broker could then miss
// the last acknowledgements.
func (c *connection) Close() error {
	close(c.leaving)
	return c.socket.Leave(func() error {
		goodbye := &packets.Disconnect{Properties: &packets.Properties{SessionExpiryInterval: c.finalExpiry}}
		_, err := c.send(context.Background(), goodbye)
		<-c.ended
		return err
	})
}

// reason shortens Paho's description of a reason code.
func reason(description string) string {
	name, _, _ := strings.Cut(description, " - ")
	return strings.ToLower(strings.TrimSuffix(name, "."))
}
