package nats

import (
	"fmt"
	"time"
)

// A sieve decides what the deliveries of a feed's consumers and the gaps between them mean. It has no clock or I/O.
type sieve struct {
	stream       Stream
	origin       origin
	isBounded    bool // sequences beyond the origin's end do not matter
	skipsExpired bool
	// excused is the position of a return with consent, or 0. Messages that have expired right there are skipped.
	excused uint64
	// isBeginning is set during the first request of a start at the earliest message. A full stream drops its earliest
	// messages all the time, and nobody has asked for these. That excuses the gap before the first message, and with
	// filters those between the old messages that follow it.
	isBeginning bool

	at position
	// scanned is the next sequence to expect. It is below at.next only while a table is read again.
	scanned uint64
	// emptyAt is the server's latest time at which the stream had nothing from scanned on, or zero.
	emptyAt time.Time
}

// A batch is what a feed hands to its reader.
type batch struct {
	messages []delivery
	// at and scanned are those of the sieve behind the batch.
	at      position
	scanned uint64
	view    view
	hasGap  bool
	opening view // the feed's first, from before any of its messages
	// The numbers of unread sequences that were removed from the start of the stream, and from its middle.
	expired, removed uint64
	replaced         uint64 // unread sequences that a limit for each subject explains
}

// resumeAt returns the sequence at which a new consumer starts. That is the last message that was read, if any: a
// server that has lost the end of a stream gives its sequences to other messages, and only a second look can tell.
func (s *sieve) resumeAt() uint64 {
	if s.at.last > 0 {
		return min(s.scanned, s.at.last)
	}
	return s.scanned
}

// gapEnd returns the sequence before which the consumer has passed everything, apart from the delivery itself.
func (d *delivery) gapEnd() uint64 {
	if d.Msg == nil {
		return d.sequence + 1
	}
	return d.sequence
}

// hasGap reports whether deliveries leave out any sequence.
func (s *sieve) hasGap(deliveries []delivery) bool {
	next := s.scanned
	for i := range deliveries {
		if deliveries[i].gapEnd() > next {
			return true
		}
		next = max(next, deliveries[i].sequence+1)
	}
	return false
}

// sift returns the messages for the reader, in the memory of deliveries. If these have a gap, the view must be from
// after their arrival. With an error it returns what precedes the loss.
func (s *sieve) sift(deliveries []delivery, v view) (b batch, err error) {
	b = batch{messages: deliveries[:0], view: v}
	for _, d := range deliveries {
		if err = s.pass(d.gapEnd(), &b); err != nil {
			break
		}
		if d.Msg == nil || s.isBounded && d.sequence > s.origin.End {
			continue
		}
		isWanted := anyCovers(s.stream.filters, d.Subject)
		if d.isOld = d.sequence < s.at.next; d.isOld && isWanted && s.isReplaced(&d) {
			err = s.stream.errLostEnd(fmt.Sprintf("has another message at sequence %d than when the flow read it",
				d.sequence))
			break
		}
		if d.sequence < s.scanned {
			continue
		}
		s.scanned = d.sequence + 1
		if isWanted {
			b.messages = append(b.messages, d)
			s.at.take(&d)
		}
		s.at.next = max(s.at.next, s.scanned)
	}
	b.at, b.scanned = s.at, s.scanned
	return b, err
}

// take moves a position behind a message.
func (p *position) take(d *delivery) {
	if !d.isOld {
		p.next, p.last, p.lastTime = d.sequence+1, d.sequence, d.time
	}
}

// isReplaced reports whether a message before the position was not there when the flow came by.
func (s *sieve) isReplaced(d *delivery) bool {
	return s.at.last > 0 && (d.sequence > s.at.last || d.sequence == s.at.last && d.time != s.at.lastTime)
}

// pass moves over the sequences before end, for which the consumer has had no message.
func (s *sieve) pass(end uint64, b *batch) error {
	if s.isBounded {
		end = min(end, s.origin.End+1)
	}
	from := s.scanned
	if end <= from {
		return nil
	}
	b.hasGap = true
	if s.isBeginning && (s.at.last == 0 || len(s.stream.filters) > 0 && end <= s.origin.End) {
		from = max(from, s.origin.End+1)
	}
	if !s.stream.isBucket {
		if first := min(b.view.first, end); from < first && !b.view.retention.explains(from, s.unreadSince()) {
			if !s.skipsExpired && from != s.excused {
				return s.stream.errExpired(from, first-1)
			}
			b.expired, from = b.expired+first-from, first
		}
		from = max(from, s.origin.End+1)
		switch {
		case from >= end, len(s.stream.filters) > 0, b.view.retention.isFiltered:
		case b.view.retention.replaces:
			b.replaced += end - from
		default:
			b.removed += end - from
		}
	}
	s.scanned, s.at.next = end, max(s.at.next, end)
	return nil
}

// unreadSince returns a time before which no unread message was stored, or the zero time.
func (s *sieve) unreadSince() time.Time {
	if read := s.at.time(); read.After(s.emptyAt) {
		return read
	}
	return s.emptyAt
}

// isWaitedFor reports whether a view has messages that the sieve has yet to pass.
func (s *sieve) isWaitedFor(v view) bool {
	return max(s.scanned, v.first) <= v.last && !(s.isBounded && s.scanned > s.origin.End)
}
