package link

import (
	"slices"

	"github.com/flyball-stream/flyball/actors/wire"
)

// All channels between two nodes share one connection for frames. A single queue in the order of arrival would be
// unfair: a channel that queues 10 MiB would delay the barriers of all others behind it. So each channel has its own
// stream, and a sendQueue serves the streams by deficit round robin (Shreedhar and Varghese, SIGCOMM 1995).
//
// Each time that a stream's turn comes, it may send quantum bytes more than before. It sends parts as long as they fit,
// and keeps the rest for its next turn. So all streams get the same number of bytes, whatever the size of their items,
// and choosing the next stream takes constant time.

// quantum is how many bytes a stream may send in each turn, in addition to the rest of its last one.
const quantum = 64 << 10

// A channel identifies a stream.
type channel struct {
	job, generation uint64
	number          uint32
}

// These streams have everything that is neither a frame nor a signal.
var (
	messages = channel{}
	credits  = channel{number: 1}
)

// A stream has the queued items of one channel, in order.
type stream struct {
	channel channel
	number  uint32 // identifies the stream in parts
	items   []item
	sent    int // number of items that have been sent completely
	deficit int // bytes that it may still send in this turn
}

// A sendQueue has the queued items of all streams of a connection.
type sendQueue struct {
	streams map[channel]*stream // streams with items
	order   []*stream           // the same streams; the first one is next
	unused  []*stream           // streams without items, for reuse
	numbers uint32              // highest number of a stream
}

// push appends an item to the stream of its channel.
func (q *sendQueue) push(c channel, i item) {
	s := q.streams[c]
	if s == nil {
		s = q.open(c)
	}
	if s.sent > len(s.items)/2 {
		s.items = slices.Delete(s.items, 0, s.sent)
		s.sent = 0
	}
	s.items = append(s.items, i)
}

// open adds a stream for a channel.
func (q *sendQueue) open(c channel) *stream {
	if q.streams == nil {
		q.streams = map[channel]*stream{}
	}
	if len(q.unused) == 0 {
		q.numbers++
		q.unused = append(q.unused, &stream{number: q.numbers})
	}
	last := len(q.unused) - 1
	s := q.unused[last]
	q.unused = q.unused[:last]

	s.channel = c
	q.streams[c] = s
	q.order = append(q.order, s)
	return s
}

// fill moves parts into a packet until it has quantum bytes, or until the queue is empty.
func (q *sendQueue) fill(p *packet) {
	turns := 0
	for ; turns < len(q.order) && p.size < quantum; turns++ {
		s := q.order[turns]
		s.fill(p)
		if s.sent < len(s.items) {
			q.order = append(q.order, s)
			continue
		}

		delete(q.streams, s.channel)
		s.items, s.sent, s.deficit = s.items[:0], 0, 0
		q.unused = append(q.unused, s)
	}
	q.order = slices.Delete(q.order, 0, turns) // keeps the array
}

// fill takes the stream's turn: it moves as many parts into a packet as the deficit allows.
func (s *stream) fill(p *packet) {
	s.deficit += quantum
	for s.sent < len(s.items) {
		i := &s.items[s.sent]
		size := partHead + wire.HeadBytes + min(len(i.frame.Body)-i.sent, partBytes.Get())
		if size > s.deficit {
			return
		}
		s.deficit -= size
		if p.add(s.number, i) {
			*i = item{} // releases the body for garbage collection
			s.sent++
		}
	}
}
