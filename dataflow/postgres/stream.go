package postgres

import (
	"time"

	"github.com/jackc/pglogrepl"

	"github.com/flyball-stream/flyball/dataflow/postgres/internal/position"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/wal"
)

// A stream is the state of the replication connection.
type stream struct {
	queue      wal.Queue
	relations  map[uint32]*relation
	change     wal.Change
	described  uint32 // the relation that was described just before the current change, or 0
	partitions partitionWatch
	marks      markWatch

	// The current transaction.
	isOpen    bool
	isVisible bool // queries are known to see it
	commit    position.LSN
	xid       uint32
	time      time.Time
	steps     int64 // of the messages that have left the queue; see [position.Head]
}

func (r *reader) startStream() error {
	r.stream, r.reviewDue = &stream{relations: map[uint32]*relation{}}, time.Now().Add(r.reviewPeriod)
	r.stream.partitions = watchPartitions(r.bindings)
	err := r.resume(&r.stream.queue, r.describe)
	if err == nil {
		r.monitor.setStream(r.session.stream, r.at.Timeline, r.firstSerial,
			r.session.server.AwaitsStandby && r.hasStoreInDatabase())
	}
	return err
}

// readStream fills the batch with changes. It ends the batch between two transactions unless one is too large for it.
// It returns without records after a keepalive, and when a snapshot or a sweep has its turn.
func (r *reader) readStream() error {
	s, conn := r.stream, r.session.stream
	isContinued := r.at.Open != 0
	for hasRead := false; !r.isFull(); hasRead = true {
		if s.queue.Len() == 0 {
			if (r.in.Len() > 0 || hasRead && !s.isOpen) && !conn.HasInput() {
				return nil
			}
			if err := r.fill(); err != nil {
				return err
			}
		}
		if !s.isOpen && (r.approach() || r.in.Len() > 0 && !r.fits(&s.queue)) {
			return nil
		}
		err := r.applyQueue()
		r.in.Arrived(s.time)
		if err != nil {
			return err
		}
		if !s.isOpen && r.at.Open == 0 && (isContinued || r.nextJob() != nil) {
			return nil
		}
	}
	return nil
}

// approach moves the position up to the commit of the next transaction while tables are loaded, so that all that is due
// at an earlier place comes first. It reports whether anything is.
func (r *reader) approach() bool {
	var m pglogrepl.BeginMessage
	q := &r.stream.queue
	if !r.at.Loading || r.at.Open != 0 || q.Len() == 0 || q.At(0)[0] != 'B' || m.Decode(q.At(0)[1:]) != nil {
		return false
	}
	r.at.Advance(position.LSN(m.FinalLSN))
	return r.nextJob() != nil
}

// fits estimates whether the batch has room for a transaction.
func (r *reader) fits(q *wal.Queue) bool { return q.BeforeCommit()-1 <= r.in.Room() }

// fill waits for the next transaction or keepalive.
func (r *reader) fill() error {
	s := r.stream
	if !s.isOpen {
		if err := r.reviewIfDue(); err != nil {
			return err
		}
		if err := r.checkPartitionsIfDue(); err != nil {
			return err
		}
	}
	sent, err := s.queue.Fill(r.session.stream, r.at.Loading)
	if err != nil || s.queue.Len() > 0 {
		return err
	}
	r.at.Advance(sent)
	if m := r.monitor.mark.Load(); m != nil && r.at.LSN >= m.end {
		r.monitor.reached.Store(m.time.UnixNano())
		if r.isTimed {
			r.at.Time = max(r.at.Time, m.time.UnixNano())
		}
	}
	return nil
}

// applyQueue applies messages until the queue is empty, a transaction ends, or the batch is full.
func (r *reader) applyQueue() (err error) {
	for s := r.stream; s.queue.Len() > 0; s.queue.Drop() {
		switch m := s.queue.At(0); m[0] {
		case 'B':
			err = r.begin(m[1:])
		case 'C':
			s.queue.Drop()
			return r.commit(m[1:])
		case 'R':
			err = r.describe(m[1:])
		case 'I', 'U', 'D', 'T':
			var isDone bool
			if isDone, err = r.applySteps(m); !isDone {
				return err
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (r *reader) begin(message []byte) error {
	var m pglogrepl.BeginMessage
	if err := m.Decode(message); err != nil {
		return err
	}
	s := r.stream
	s.isOpen, s.commit, s.xid, s.time, s.steps = true, position.LSN(m.FinalLSN), m.Xid, m.CommitTime.UTC(), 0
	s.described = 0 // resume skips changes
	s.isVisible = false
	if r.at.Open != 0 && r.at.Open != s.commit {
		return futuref("the flow has a part of the transaction at %v, and the next one is at %v", r.at.Open, s.commit)
	}
	r.monitor.reached.Store(s.time.UnixNano())
	r.at.Time = max(r.at.Time, s.time.UnixNano())
	return nil
}

func (r *reader) commit(message []byte) error {
	var m pglogrepl.CommitMessage
	if err := m.Decode(message); err != nil {
		return err
	}
	if s := r.stream; s.steps > 0 {
		r.at.Last = position.Commit{At: s.commit, XID: s.xid, Time: s.time.UnixMicro()}
	}
	r.stream.isOpen, r.at.Open, r.at.Steps = false, 0, 0
	r.at.Advance(position.LSN(m.TransactionEndLSN))
	return nil
}

// applySteps takes those steps of a message that the position lacks, as far as the batch has room. A step makes a
// record for each reader of the table at most: the first removes the old key, and the second sets the new one.
func (r *reader) applySteps(message []byte) (isDone bool, err error) {
	s := r.stream
	if message[0] != 'T' {
		if err := s.change.Parse(message); err != nil {
			return false, err
		}
	}
	for step := max(s.steps, r.at.Steps); step < s.steps+2; step++ {
		if r.isFull() {
			return false, nil
		}
		if message[0] == 'T' {
			err = r.truncate(message[1:], step == s.steps)
		} else {
			err = r.applyChange(message[0], step == s.steps)
		}
		if err != nil {
			return false, err
		}
		r.at.Open, r.at.Steps, r.at.Seen = s.commit, step+1, max(r.at.Seen, s.commit+1)
	}
	s.steps += 2
	s.described = 0
	return true, nil
}
