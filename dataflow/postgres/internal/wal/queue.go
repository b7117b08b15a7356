package wal

import "github.com/flyball-stream/flyball/dataflow/postgres/internal/position"

// QueueBytes is the size from which a transaction is handed on in parts.
const QueueBytes = 1 << 20

// A Queue has the messages of whole transactions, or of a part of a large one. So a reader knows whether a transaction
// fits into its batch, and a connection that breaks leaves no small one half read.
type Queue struct {
	data    []byte
	ends    []int // of each message
	next    int
	isBegun bool         // the server is within a transaction
	sent    position.LSN // of a keepalive behind the messages, or 0
}

// Len returns the number of messages.
func (q *Queue) Len() int { return len(q.ends) - q.next }

// At returns a message. The first one has the number 0.
func (q *Queue) At(i int) []byte {
	if i += q.next; i > 0 {
		return q.data[q.ends[i-1]:q.ends[i]]
	}
	return q.data[:q.ends[0]]
}

// BeforeCommit returns the number of messages before the first commit.
func (q *Queue) BeforeCommit() (n int) {
	for n < q.Len() && q.At(n)[0] != 'C' {
		n++
	}
	return n
}

// Drop removes the first message.
func (q *Queue) Drop() { q.next++ }

// Fill waits for the next transaction of an empty queue. If it gathers, it adds further ones that have arrived. If a
// keepalive comes first, the queue stays empty, and Fill returns its place.
func (q *Queue) Fill(c *Conn, gathers bool) (sent position.LSN, err error) {
	if q.data, q.ends, q.next = q.data[:0], q.ends[:0], 0; cap(q.data) > 2*QueueBytes {
		q.data = nil
	}
	for q.sent == 0 && len(q.data) < QueueBytes {
		m, sent, err := c.Receive()
		switch {
		case err != nil:
			return 0, err
		case m == nil && q.isBegun:
			continue
		case m == nil:
			q.sent = max(sent, 1)
			continue
		}
		q.data = append(q.data, m...)
		q.ends = append(q.ends, len(q.data))
		q.isBegun = m[0] == 'B' || q.isBegun && m[0] != 'C'
		if !q.isBegun && !(gathers && len(q.data) < QueueBytes/4 && c.HasInput()) {
			break
		}
	}
	if q.Len() == 0 {
		sent, q.sent = q.sent, 0
	}
	return sent, nil
}
