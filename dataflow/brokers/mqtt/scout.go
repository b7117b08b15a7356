package mqtt

import (
	"context"
	"fmt"
	"strconv"

	"github.com/eclipse/paho.golang/packets"
)

// A scout is a visit that precedes the connection of a source. If it outlives that, the login has room for several
// sessions, and the scout goes on to watch for dropped messages. The source does without it otherwise.
type scout struct {
	conn *connection // nil if it has left
}

// sendScout returns a scout, and whether that has found a session, which must be the only one of its login.
func (s Server) sendScout(ctx context.Context) (_ *scout, hasFound bool, err error) {
	conn, err := s.visit(ctx)
	if err != nil {
		return nil, false, err
	}
	sc := &scout{conn}
	if conn.granted.SessionPresent {
		sc.leave()
	}
	return sc, conn.granted.SessionPresent, nil
}

// isDisplaced reports whether the source's connection has ended the scout's.
func (s *scout) isDisplaced(ctx context.Context, source *connection) bool {
	if s.conn == nil || !source.granted.SessionPresent || s.conn.roundTrip(ctx) == nil {
		return false
	}
	s.leave()
	return true
}

func (s *scout) leave() {
	if s.conn != nil {
		_ = s.conn.Close() // its session expires
		s.conn = nil
	}
}

// watchDrops warns when Mosquitto's count of dropped messages is not 0, until ctx ends. The source's own session would
// drop the count too when it is full, and other brokers may disconnect a client that asks for it.
func (s *scout) watchDrops(ctx context.Context, c *consumer) {
	defer s.leave()
	if s.conn == nil {
		return
	}
	request := subscription(0, "$SYS/broker/publish/messages/dropped", retainedIfNew)
	request.Subscriptions[0].QoS = 0
	for _, err := s.conn.send(ctx, request); err == nil; {
		var p packets.Packet
		p, err = s.conn.next(ctx)
		if m, ok := p.(*packets.Publish); ok {
			if n, _ := strconv.ParseUint(string(m.Payload), 10, 64); n > 0 {
				c.troubles.Renew(c.site, "drops",
					fmt.Sprintf("the broker at %v has dropped messages for this or another client",
						c.topics.server.link()),
					"raise its max_queued_messages above any backlog, and restart it to reset its count")
			}
		}
	}
}
