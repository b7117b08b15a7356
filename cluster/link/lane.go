package link

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/flyball-stream/flyball/actors/wire"
)

// A lane is one of the two ways of a session. It has all state that outlasts a connection. Any goroutine may queue
// items.
//
// Invariant: the parts that a lane has read are a prefix of those that the peer's lane has sent, and the peer's backlog
// has all that follow. Both sides count whole parts from the beginning of the session. A part that breaks off is not
// counted, and leaves no trace. A lane gets a new connection only when nothing reads the old one any more, so its count
// is final then. It sends that count first, and sends no part until it has the peer's. From there it repeats its
// backlog. Parts keep their order and their streams, so an item may begin on one connection and end on another.
//
// Signals are outside that sequence and need no room in the backlog. So two full backlogs do not wait for each other.
type lane struct {
	resumable bool          // the peer acknowledges parts
	maxTrip   time.Duration // a longer round trip is a pause
	start     time.Time

	parts      assembly      // only the goroutine that reads uses it
	received   atomic.Uint64 // number of parts that have been read and delivered
	heard      atomic.Bool   // bytes have arrived since the last beat
	delivering atomic.Bool   // nothing is read because the receiver is busy
	roundTrip  atomic.Int64  // nanoseconds; 0 if unknown

	mu         sync.Mutex
	ready      sync.Cond // signaled after a change of the fields below
	queue      sendQueue
	backlog    backlog
	acked      uint64 // number of parts that the peer has acknowledged
	creditsDue bool   // the receiver has credits for the other node
	signals    signals
	attached   bool // the lane has a connection
	isNew      bool // it has replaced another one since the last beat
	awaitsAck  bool // the peer has not said yet where the connection continues
}

// signals says which signals are due.
type signals struct {
	ping, pong, ack bool
	stamp           uint64 // for the pong
}

func newLane(resumable bool, maxTrip time.Duration) *lane {
	l := &lane{resumable: resumable, maxTrip: maxTrip, start: time.Now(), parts: assembly{}}
	l.ready.L = &l.mu
	return l
}

// update calls f with mu held, and wakes the goroutine that writes.
func (l *lane) update(f func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f()
	l.ready.Signal()
}

// send queues an item.
func (l *lane) send(to channel, k kind, f wire.Frame) {
	l.update(func() { l.queue.push(to, item{kind: k, frame: f}) })
}

// attach prepares the lane for a connection. Nothing may read or write an earlier one.
func (l *lane) attach(c *conn) {
	c.heard = &l.heard
	l.heard.Store(true) // its hello
	l.update(func() {
		l.backlog.rewind()
		l.awaitsAck = l.backlog.total() > 0
		l.attached, l.isNew = true, l.awaitsAck
		l.signals = signals{ping: true, ack: l.resumable}
	})
}

// detach makes writeItems return when it has nothing to write.
func (l *lane) detach() { l.update(func() { l.attached = false }) }

// beat pings the peer, and returns what has happened since the last call.
func (l *lane) beat() (o observation) {
	l.update(func() {
		l.signals.ping, l.signals.ack = true, l.resumable
		o = observation{acked: l.acked, waits: l.acked < l.backlog.total(), interrupted: l.isNew}
		l.isNew = false
	})
	o.heard, o.received = l.heard.Swap(false) || l.delivering.Load(), l.received.Load()
	return o
}

// readItems reads items until the connection ends. It handles signals and passes everything else to deliver.
func (l *lane) readItems(c *conn, deliver func(item)) error {
	for unacked := 0; ; {
		i, last, err := l.parts.next(c.in)
		if errors.Is(err, ErrPart) {
			return err
		}
		if err != nil {
			return fmt.Errorf("%w: %w", ErrGone, err)
		}
		if i.kind.isSignal() {
			if err := l.handleSignal(i, last); err != nil {
				return err
			}
			continue
		}

		unacked += partOverhead + min(len(i.frame.Body), partBytes.Get())
		if last {
			l.delivering.Store(true)
			deliver(i)
			l.delivering.Store(false)
		}
		l.received.Add(1)
		if unacked >= ackBytes.Get() && l.resumable {
			unacked = 0
			l.update(func() { l.signals.ack = true })
		}
	}
}

func (l *lane) handleSignal(i item, isWhole bool) (err error) {
	if !isWhole || len(i.frame.Body) != 8 {
		return fmt.Errorf("%w: a part of kind %d has %d bytes", ErrPart, i.kind, len(i.frame.Body))
	}
	switch n := binary.LittleEndian.Uint64(i.frame.Body); i.kind {
	case pingKind:
		l.update(func() { l.signals.pong, l.signals.stamp = true, n })
	case pongKind:
		l.updateRoundTrip(int64(n))
	case ackKind:
		l.update(func() {
			if !l.resumable || n < l.acked || n > l.backlog.total() {
				err = fmt.Errorf("%w: it acknowledges %d parts after %d, of %d", ErrPart, n, l.acked, l.backlog.total())
				return
			}
			l.acked, l.awaitsAck = n, false
		})
	}
	return err
}

// updateRoundTrip updates the average round-trip time with the stamp of a pong, which repeats that of a ping: the time
// since the start of the lane. A new value has a weight of one eighth.
func (l *lane) updateRoundTrip(stamp int64) {
	took := max(int64(time.Since(l.start))-stamp, 1)
	if took > int64(l.maxTrip) {
		return
	}
	if known := l.roundTrip.Load(); known > 0 {
		took = max(known+(took-known)/8, 1)
	}
	l.roundTrip.Store(took)
}

// writeItems sends queued items until the connection ends. The function appendCredits returns the credits that are due.
//
// Credits are collected just before a write instead of by a timer: while the connection is busy, more of them gather,
// and when it is free, they leave at once.
func (l *lane) writeItems(c *conn, appendCredits func([]byte) []byte) error {
	for p := (packet{}); ; p.reset() {
		creditsDue, attached := l.wait()
		if !attached {
			return net.ErrClosed
		}
		if creditsDue {
			runtime.Gosched() // tasks that are ready to run may free more credits
			if b := appendCredits(nil); len(b) > 0 {
				l.send(credits, creditsKind, wire.Frame{Body: b})
			}
		}

		l.fill(&p)
		if err := c.write(&p); err != nil {
			return fmt.Errorf("%w: %w", ErrGone, err)
		}
	}
}

// wait waits until there is something to send, or the lane is detached. It drops the parts that have arrived, which
// only the goroutine that writes may do.
func (l *lane) wait() (creditsDue, attached bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.resumable { // nothing will be sent again
		l.acked = l.backlog.total()
	}
	for ; l.attached; l.ready.Wait() {
		l.backlog.drop(l.acked)
		if !l.awaitsAck && l.backlog.hasRoom() && (l.creditsDue || len(l.queue.order) > 0) {
			creditsDue, l.creditsDue = l.creditsDue, false
			break
		}
		if l.signals != (signals{}) || !l.awaitsAck && l.backlog.isBehind() {
			break
		}
	}
	return creditsDue, l.attached
}

// fill moves everything into a packet that is to be sent next.
func (l *lane) fill(p *packet) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.signals.ack {
		p.addSignal(ackKind, l.received.Load())
	}
	if l.signals.pong {
		p.addSignal(pongKind, l.signals.stamp)
	}
	if l.signals.ping {
		p.addSignal(pingKind, uint64(time.Since(l.start)))
	}
	l.signals = signals{}

	l.backlog.drop(l.acked) // the first acknowledgment of a connection may just have come
	switch {
	case l.awaitsAck:
	case l.backlog.isBehind():
		repeated.Hit()
		l.backlog.repeat(p)
	case l.backlog.hasRoom():
		l.queue.fill(p)
		l.backlog.keep(p)
	}
}
