package wal

import "github.com/flyball-stream/flyball/dataflow/postgres/internal/position"

// QueueBytes is the size from which a transaction is handed on in parts.
const QueueBytes = 1 << 20

// A Queue has the messages of one transaction, or of a part of a large one. So a reader knows whether a transaction
// fits into its batch, and a connection that breaks leaves no small one half read.
type Queue struct {
	data    []byte
	ends    []int // of each message
	next    int
	isBegun bool // the server is within a transaction
}

// Len returns the number of messages.
func (q *Queue) Len() int { return len(q.ends) - q.next }

// First returns the first message.
func (q *Queue) First() []byte {
	if q.next == 0 {
		return q.data[:q.ends[0]]
	}
	return q.data[q.ends[q.next-1]:q.ends[q.next]]
}

// Drop removes the first message.
func (q *Queue) Drop() { q.next++ }

// Fill waits for the next messages of an empty queue. If a keepalive comes between two transactions, the queue stays
// empty, and Fill returns its place.
func (q *Queue) Fill(c *Conn) (sent position.LSN, err error) {
	if q.data, q.ends, q.next = q.data[:0], q.ends[:0], 0; cap(q.data) > 2*QueueBytes {
		q.data = nil
	}
	for len(q.data) < QueueBytes {
		m, sent, err := c.Receive()
		if err != nil || m == nil && !q.isBegun {
			return sent, err
		}
		if m == nil {
			continue
		}
		q.data = append(q.data, m...)
		q.ends = append(q.ends, len(q.data))
		if q.isBegun = m[0] == 'B' || q.isBegun && m[0] != 'C'; !q.isBegun {
			break
		}
	}
	return 0, nil
}
