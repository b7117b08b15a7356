package simulate

import (
	"time"

	"github.com/flyball-stream/flyball/governor/credit"
)

// channel carries items from one task to another and counts credit.
type channel struct {
	from, to *task
	index    int // index among the receiver's channels
	sent     credit.Count
	account  credit.Account
	waiting  bool // whether the sender waits for credit

	weight    float64 // share of the output's records that go to this channel
	remainder float64 // fraction of a record that has not been sent yet
	buffer    item    // the batch being filled
	rate      float64 // rate granted by the receiver
	batch     int64   // limit of records in a batch
	starved   bool    // whether the sender ran out of credit in the period

	sentRecords            int64 // in the period
	gotRecords, gotBatches int64 // in the period
}

// item is a batch, or a barrier if it has a checkpoint.
type item struct {
	channel    *channel
	checkpoint uint64
	records    int64
	born       time.Duration // arrival time of the oldest record
	admitted   time.Duration // time at which the oldest record was read
}

func (c *channel) useCredit(bytes int64) bool {
	if !c.sent.Below(c.account.Limit()) {
		return false
	}
	c.sent = c.sent.Plus(1, bytes)
	return true
}

// wakeSender schedules the sender of a channel if it waits and has enough credit to resume.
func (s *simulation) wakeSender(c *channel) {
	if c.waiting && credit.Wakes(c.sent, c.account.Processed(), c.account.Limit()) {
		c.waiting = false
		s.schedule(s.now+s.spec.Wake, taskReady, c.from)
	}
}

// add adds records to the buffer.
func (c *channel) add(n int64, born, admitted time.Duration) {
	if c.buffer.records == 0 {
		c.buffer = item{channel: c, born: born, admitted: admitted}
	}
	c.buffer.records += n
	c.buffer.born = min(c.buffer.born, born)
	c.buffer.admitted = min(c.buffer.admitted, admitted)
}

// queue is a FIFO queue.
type queue[T any] struct {
	items []T
	head  int
}

func (q *queue[T]) all() []T { return q.items[q.head:] }

func (q *queue[T]) len() int { return len(q.all()) }

func (q *queue[T]) push(i T) { q.items = append(q.items, i) }

func (q *queue[T]) pop() T {
	i := q.items[q.head]
	q.head++
	if q.head > 64 && 2*q.head > len(q.items) {
		q.items = q.items[:copy(q.items, q.items[q.head:])]
		q.head = 0
	}
	return i
}
