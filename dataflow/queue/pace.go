package queue

import "time"

// A pace decides when a source asks for a commit, because the broker waits for acknowledgements. It has no clock.
//
// Some brokers have a lower limit than the window, and do not tell. A source would then read that many messages for
// each checkpoint. So the pace looks for a count at which deliveries stop, and go on right after the acknowledgement.
type pace struct {
	patience time.Duration // for which a message may wait for a commit; 0 means until the next checkpoint
	urged    uint64        // deliveries up to the latest request
	since    time.Time     // when the first one after that was taken

	receivedAt time.Time
	ackedAt    time.Time
	waiting    int // unacknowledged messages at ackedAt, if the flow had taken them all
	most       int // unacknowledged messages at any acknowledgement
	stalled    int // unacknowledged messages at ackedAt, if none had come for a while
	suspected  int // the value of stalled when deliveries last went on at once
	limit      int // of the broker, or 0
}

// stallTime is both the silence before an acknowledgement and the delay after it by which a limit shows.
const stallTime = 250 * time.Millisecond

func (p *pace) acknowledged(outstanding int, isDrained bool, now time.Time) {
	p.ackedAt, p.stalled, p.waiting, p.most = now, 0, 0, max(p.most, outstanding)
	if p.limit > 0 { // a steady publisher may have feigned a lower one
		p.limit = max(p.limit, outstanding)
	}
	if isDrained {
		p.waiting = outstanding
	}
	if now.Sub(p.receivedAt) >= stallTime {
		p.stalled = outstanding
	}
}

// isFirstSinceAck reports whether no delivery has come since the latest acknowledgement.
func (p *pace) isFirstSinceAck() bool { return p.ackedAt.After(p.receivedAt) }

// wasHeldUp reports whether the first delivery after an acknowledgement had waited for it, because of a limit: the flow
// had nothing to do, and the delivery has come sooner after the acknowledgement than the last one before it.
func (p *pace) wasHeldUp(limit int, now time.Time) bool {
	return limit > 1 && p.waiting >= limit && now.Sub(p.ackedAt) < p.ackedAt.Sub(p.receivedAt)
}

func (p *pace) received(outstanding int, now time.Time) {
	if p.stalled > 0 && now.Sub(p.ackedAt) < stallTime {
		if p.stalled == p.suspected {
			p.limit = p.stalled
		}
		p.suspected = p.stalled
	}
	// While an acknowledgement is under way, its messages still count.
	if outstanding > 2*p.limit {
		p.limit = 0
	}
	p.receivedAt, p.stalled = now, 0
}

// isDue reports whether some pending messages need a commit now. If not, it returns when they will, or the zero time.
func (p *pace) isDue(pending, window int, now time.Time) (bool, time.Time) {
	if 2*pending >= window || p.limit > 0 && pending >= p.limit {
		return true, time.Time{}
	}
	if p.patience == 0 {
		return false, time.Time{}
	}
	due := p.since.Add(p.patience)
	return !now.Before(due), due
}
