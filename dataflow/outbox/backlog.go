package outbox

import (
	"bytes"
	"time"
)

// A message is a [Message] in a backlog.
type message struct {
	seq     uint64
	lane    uint32
	isSent  bool
	data    []byte
	size    int // counts towards the limit
	origin  *origin
	segment *segment // nil while tokens have the data
}

// The memory of a message besides its data, and of an origin, which its first message pays for.
const messageBytes, originBytes = 96, 200

// An origin describes the piece of some messages. It is stored as JSON.
type origin struct {
	ID      string
	Header  []byte
	Queued  time.Time
	Spilled int `json:",omitempty"` // the size of the piece, if it was spilled
}

// A position says which messages are sent: those below Frontier, except in a lane of Heads from its head on. So its
// size does not depend on their number. It is stored as JSON.
type position struct {
	// Tip is the first piece of the latest commit. It identifies the history in which the messages are numbered.
	Tip      string
	Frontier uint64
	Heads    map[uint32]uint64 `json:",omitempty"`
	Sent     uint64            // orders the positions of a history
}

func (p *position) isSent(m *message) bool {
	head, isOpen := p.Heads[m.lane]
	return m.seq < p.Frontier && (!isOpen || m.seq < head)
}

// A backlog has the unsent messages, and decides which one is next. It is pure.
//
// The frontier passes over the messages in order, and moves each into its lane. A lane is open for as long as it has
// messages, and sends them one after the other. A message that fails therefore holds back only its own lane.
type backlog struct {
	restored position // at which the backlog began
	tip      string
	next     uint64 // number of the next message
	frontier uint64
	sent     uint64

	waiting   []*message // from the frontier on
	lanes     map[uint32][]*message
	unclaimed []uint32 // lanes that were open at the restored position
	header    []byte   // of all messages in lanes

	count, size int
}

func newBacklog(p position) backlog {
	return backlog{restored: p, tip: p.Tip, frontier: p.Frontier, sent: p.Sent, lanes: map[uint32][]*message{}}
}

// isRestoring reports whether messages below the frontier have yet to be added.
func (b *backlog) isRestoring() bool { return b.next < b.frontier }

// add appends a message, and reports whether it is unsent. The numbers of messages must ascend.
func (b *backlog) add(m *message) bool {
	b.next = m.seq + 1
	switch {
	case b.restored.isSent(m):
		return false
	case m.seq >= b.frontier:
		b.waiting = append(b.waiting, m)
	default:
		if b.lanes[m.lane] == nil {
			b.unclaimed = append(b.unclaimed, m.lane)
		}
		b.lanes[m.lane], b.header = append(b.lanes[m.lane], m), m.origin.Header
	}
	b.count, b.size = b.count+1, b.size+m.size
	return true
}

// claim returns the head of a lane that has no sender yet, or nil. It opens no more than maxLanes.
func (b *backlog) claim(maxLanes int) *message {
	if b.isRestoring() {
		return nil
	}
	if len(b.unclaimed) > 0 {
		lane := b.unclaimed[0]
		b.unclaimed = b.unclaimed[1:]
		return b.lanes[lane][0]
	}
	for len(b.waiting) > 0 {
		m := b.waiting[0]
		isOpen := b.lanes[m.lane] != nil
		// Under another header, a key may have another lane.
		if !isOpen && len(b.lanes) >= maxLanes || len(b.lanes) > 0 && !bytes.Equal(b.header, m.origin.Header) {
			return nil
		}
		b.waiting[0], b.waiting, b.frontier = nil, b.waiting[1:], m.seq+1
		b.lanes[m.lane], b.header = append(b.lanes[m.lane], m), m.origin.Header
		if !isOpen {
			return m
		}
	}
	return nil
}

// markSent removes the head of a lane. It returns the next one, or nil if that closes the lane.
func (b *backlog) markSent(m *message) *message {
	m.isSent, m.data = true, nil
	b.sent, b.count, b.size = b.sent+1, b.count-1, b.size-m.size
	lane := b.lanes[m.lane]
	if len(lane) == 1 {
		delete(b.lanes, m.lane)
		return nil
	}
	lane[0], b.lanes[m.lane] = nil, lane[1:]
	return lane[1]
}

func (b *backlog) position() position {
	if b.isRestoring() {
		return b.restored
	}
	p := position{Tip: b.tip, Frontier: b.frontier, Heads: map[uint32]uint64{}, Sent: b.sent}
	for lane, messages := range b.lanes {
		p.Heads[lane] = messages[0].seq
	}
	return p
}

// oldest returns the first unsent message, or nil.
func (b *backlog) oldest() (m *message) {
	if len(b.waiting) > 0 {
		m = b.waiting[0]
	}
	for _, lane := range b.lanes {
		if m == nil || lane[0].seq < m.seq {
			m = lane[0]
		}
	}
	return m
}

// all returns the unsent messages, in any order.
func (b *backlog) all() []*message {
	all := append(make([]*message, 0, b.count), b.waiting...)
	for _, lane := range b.lanes {
		all = append(all, lane...)
	}
	return all
}
