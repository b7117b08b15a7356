package queue

import (
	"slices"
	"time"
	"unsafe"
)

// An inbox has the deliveries of one consumer from their arrival to their acknowledgement, and decides the next step.
// It has no clock, lock or I/O.
//
// Deliveries are numbered on from the reader's position:
//
//	acked ≤ taken ≤ received
//	  └─ receipts ───┘
//	          └ queued ┘
//
// Invariant: a receipt goes only to the consumer that has issued it, and only when a commit covers its delivery. A
// receipt of an earlier connection could name another message, so a new consumer gets a new inbox.
//
// Brokers limit a window by messages, and push it whether or not the flow is ready. To bound the bytes, an inbox that
// is full retires: it discards further deliveries, and when the others are acknowledged, the source subscribes again
// with the window that fits. The broker then repeats the discarded ones, in order. If the consumer has
// [Terms.CanPause], the inbox never retires, and only asks for no more.
type inbox struct {
	window, maxWindow int // of this consumer, and of the source
	maxBytes          int
	terms             Terms
	openedAt          time.Time

	queued      []Delivery
	queuedBytes int
	receipts    []any
	acked       uint64
	inherited   uint64 // the deliveries up to this one are an earlier consumer's, and get no acknowledgement
	peak        int    // most receipts so far
	meanBytes   int    // of the latest deliveries
	lastLimit   int    // of the latest call of Receive

	nextWindow int // 0 unless the inbox retires
	discarded  int

	// isBlocked says that the first queued delivery will end the flow, once those before it are settled.
	isBlocked bool
	blockedAt time.Time

	ramp    ramp
	vitals  vitals
	pace    pace
	hold    hold
	backlog int64 // at the latest poll
	polled  poll  // the latest one
	end     mark  // the zero value unless the broker was found empty
}

// A poll is a question for the backlog.
type poll struct {
	at       time.Time
	received uint64
	isEmpty  bool // the backlog was 0
	isOpen   bool // the broker could have delivered more
}

// A mark says that all messages up to a time are among some number of deliveries.
type mark struct {
	at       time.Time
	received uint64
}

// A hold keeps the watermark back while messages of earlier consumers return; see [Terms.Disorder] and [ramp].
type hold struct {
	until      time.Time // zero when all those messages have arrived
	releasedAt uint64    // the deliveries that include them
}

const (
	// maxReceive limits one call of Receive in messages, and receiveBytes in the bytes that these are expected to have.
	maxReceive, receiveBytes = 1024, 512 << 10
	// growAfter is the least age of a consumer that retires for a larger window.
	growAfter = time.Minute
	// settleTime is how long a bad message waits for the commit of those before it, which a flow may never make.
	settleTime = 2 * time.Minute
)

func newInbox(
	taken uint64, window, maxWindow, maxBytes int, terms Terms, r ramp, patience time.Duration, now time.Time,
) *inbox {
	b := &inbox{
		window: window, maxWindow: maxWindow, maxBytes: maxBytes, terms: terms, openedAt: now, acked: taken,
		backlog: UnknownBacklog, ramp: r, pace: pace{patience: patience, urged: taken},
	}
	if terms.Window > 0 {
		b.window, b.maxWindow = min(window, terms.Window), min(maxWindow, terms.Window)
	}
	if terms.Disorder > 0 || r.isPushed { // an earlier run may have changed the order of returned messages
		b.hold.until = now.Add(terms.Disorder)
	}
	return b
}

// inherit begins a new inbox with the queued deliveries of its predecessor that the broker will not repeat.
func (b *inbox) inherit(earlier *inbox) {
	for _, d := range earlier.queued {
		if d.IsUnrepeatable {
			b.queued, b.queuedBytes, b.receipts = append(b.queued, d), b.queuedBytes+sizeOf(&d), append(b.receipts, nil)
		}
	}
	b.inherited = b.received()
}

func (b *inbox) received() uint64 { return b.acked + uint64(len(b.receipts)) }
func (b *inbox) taken() uint64    { return b.received() - uint64(len(b.queued)) }
func (b *inbox) room() int        { return max(0, min(b.window, b.ramp.window)-len(b.receipts)-b.discarded) }

// block notes whether the first queued delivery waits to end the flow.
func (b *inbox) block(isBlocked bool, now time.Time) {
	if isBlocked && !b.isBlocked {
		b.blockedAt = now
	}
	b.isBlocked = isBlocked
}

// isPaused reports whether the inbox wants no deliveries although its window may have room.
func (b *inbox) isPaused() bool {
	return b.terms.CanPause && (b.queuedBytes >= b.maxBytes || b.isBlocked)
}

// brokerLimit returns the most messages that a commit has found unacknowledged, unless that limit is the source's own.
func (b *inbox) brokerLimit() int {
	if most := b.pace.most; most < min(b.window, b.ramp.window) || most == b.terms.Window {
		return most
	}
	return 0
}

// wider returns the window that the consumer should get now, or 0. The window must be full; see [Widener].
func (b *inbox) wider(hasCommitted bool) int {
	next := min(b.window, b.ramp.next(len(b.queued) == 0, hasCommitted))
	if next <= b.ramp.window || b.room() > 0 || b.nextWindow > 0 || b.isBlocked {
		return 0
	}
	return next
}

// widen takes the result of wider, once the consumer has it. The stalls so far were not the broker's.
func (b *inbox) widen(window int) {
	b.ramp.window, b.pace.limit, b.pace.suspected, b.pace.stalled, b.pace.waiting = window, 0, 0, 0, 0
}

// isFull reports whether no delivery can come before the next commit.
func (b *inbox) isFull() bool {
	return b.room() == 0 || b.nextWindow > 0 || b.pace.limit > 0 && len(b.receipts) == b.pace.limit
}

// nextLimit returns the limit for the next call of Receive, or 0 if there is no room. It starts low, because the size
// of messages is not known yet.
func (b *inbox) nextLimit() int {
	if b.isPaused() {
		return 0
	}
	limit := min(b.room(), maxReceive, max(1, 4*b.lastLimit), max(1, receiveBytes/max(1, b.meanBytes)))
	if limit > 0 {
		b.lastLimit = limit
	}
	return limit
}

func sizeOf(d *Delivery) int {
	n := int(unsafe.Sizeof(*d)) + len(d.ID) + len(d.Topic) + len(d.Body)
	if len(d.Header) > 0 {
		n += 320 // the smallest map
	}
	for name, value := range d.Header {
		n += 32 + len(name) + len(value)
	}
	return n
}

// add takes the result of a call of Receive that began at a time.
func (b *inbox) add(deliveries []Delivery, began, now time.Time) {
	if len(deliveries) == 0 {
		return
	}
	bytes, returns := 0, 0
	for i := range deliveries {
		if deliveries[i].Time.IsZero() {
			deliveries[i].Time = now.Round(0).UTC()
		}
		size := sizeOf(&deliveries[i])
		bytes, returns = bytes+size, max(returns, deliveries[i].Returns)
		if !b.terms.CanPause && b.nextWindow == 0 && len(b.queued) > 0 && b.queuedBytes+size > b.maxBytes {
			b.nextWindow = len(b.queued) - len(b.queued)/8
		}
		if b.nextWindow > 0 {
			b.discarded++
			continue
		}
		b.queued, b.queuedBytes = append(b.queued, deliveries[i]), b.queuedBytes+size
		b.receipts = append(b.receipts, deliveries[i].Receipt)
	}
	mean := bytes / len(deliveries)
	b.meanBytes, b.peak = max(mean, (15*b.meanBytes+mean)/16), max(b.peak, len(b.receipts))
	if b.pace.isFirstSinceAck() {
		b.vitals.sample(b.pace.wasHeldUp(b.brokerLimit(), now), now)
	}
	b.vitals.hasAnswered, b.vitals.starvedSince = true, time.Time{}
	b.pace.received(len(b.receipts), now)

	if returns > 0 && b.ramp.isPushed && b.hold.until.IsZero() { // returned messages may have changed their order
		b.hold.until = b.openedAt
	}
	if !began.Before(b.hold.until) && !deliveries[len(deliveries)-1].Redelivered {
		b.release()
	}
	b.ramp.received(returns, !b.hold.until.IsZero())
	fits := min(b.maxWindow, b.maxBytes/b.meanBytes/2)
	if b.nextWindow == 0 && len(b.receipts) >= b.window && fits >= min(2*b.window, b.maxWindow) && fits > b.window &&
		now.Sub(b.openedAt) >= growAfter {
		b.nextWindow = fits
	}
}

func (b *inbox) release() {
	if !b.hold.until.IsZero() && b.nextWindow == 0 {
		b.hold = hold{releasedAt: b.received()}
	}
}

// isHeld reports whether messages from before the latest taken one may still come.
func (b *inbox) isHeld() bool { return !b.hold.until.IsZero() || b.taken() < b.hold.releasedAt }

// take removes the first n queued deliveries, which the flow has got.
func (b *inbox) take(n int, now time.Time) {
	for i := range n {
		b.queuedBytes -= sizeOf(&b.queued[i])
	}
	if n > 0 && b.taken() <= max(b.pace.urged, b.acked) {
		b.pace.since = now
	}
	clear(b.queued[:n])
	b.queued = b.queued[n:]
}

// committed returns the number of deliveries that a commit at a position covers, and the receipts among them that the
// consumer has issued. The caller acknowledges these, and calls forget.
func (b *inbox) committed(taken uint64, now time.Time) (n int, receipts []any) {
	if taken <= b.acked {
		return 0, nil
	}
	b.pace.acknowledged(len(b.receipts), len(b.queued) == 0, now)
	return int(taken - b.acked), b.receiptsUpTo(taken)
}

// receiptsUpTo returns the consumer's receipts for the unacknowledged deliveries up to a position.
func (b *inbox) receiptsUpTo(end uint64) []any {
	first := min(end, max(b.acked, b.inherited))
	return slices.Clip(b.receipts[first-b.acked : end-b.acked])
}

// forget removes the first n receipts.
func (b *inbox) forget(n int) {
	clear(b.receipts[:n])
	b.receipts, b.acked = b.receipts[n:], b.acked+uint64(n)
	b.vitals.hasAcknowledged = b.vitals.hasAcknowledged || b.acked > b.inherited
}

// hasRetired reports whether the consumer should make way for one with another window.
func (b *inbox) hasRetired() bool { return b.nextWindow > 0 && len(b.receipts) == 0 }

// urge reports whether the flow should commit now. If not, it returns when to ask again, or the zero time.
func (b *inbox) urge(now time.Time) (isUrgent bool, due time.Time) {
	pending := int(b.taken() - max(b.pace.urged, b.acked))
	if pending == 0 {
		return false, time.Time{}
	}
	isUrgent, due = b.pace.isDue(pending, min(b.window, b.ramp.next(true, false)), now)
	if isUrgent || b.isBlocked || b.nextWindow > 0 && len(b.queued) == 0 {
		b.pace.urged = b.taken()
		return true, time.Time{}
	}
	return false, due
}

// beginPoll describes the inbox before a question for the backlog.
func (b *inbox) beginPoll(now time.Time) poll {
	// A broker may have a lower limit than the window, so only a count that it has exceeded before shows room.
	isOpen := len(b.receipts) == 0 || len(b.receipts) < b.peak
	return poll{at: now, received: b.received(), isOpen: isOpen && b.nextWindow == 0 && b.room() > 0 && !b.isPaused()}
}

// endPoll takes the answer.
//
// A backlog of 0 says nothing about messages that are on their way. But they have arrived by the next answer, so that
// confirms the poll before. Without a backlog, the broker was empty if it had room and sent nothing between two polls.
func (b *inbox) endPoll(p poll, backlog int64) {
	before, hadBacklog := b.polled, b.backlog > 0
	p.isEmpty = backlog == 0
	b.polled, b.backlog = p, backlog
	b.vitals.hasAnswered = b.vitals.hasAnswered || backlog <= 0
	if before.at.IsZero() || b.nextWindow > 0 {
		return
	}
	wasSilent := before.isOpen && before.received == b.received()
	if !wasSilent || !hadBacklog || backlog <= 0 {
		b.vitals.starvedSince = time.Time{}
	} else if b.vitals.starvedSince.IsZero() {
		b.vitals.starvedSince = before.at
	}
	if wasSilent && before.at.After(b.hold.until) {
		b.release()
	}
	wasEmpty := before.isEmpty || wasSilent && backlog == UnknownBacklog
	if wasEmpty && b.hold.until.IsZero() && b.end.at.IsZero() {
		b.end = mark{before.at, b.received()}
	}
}

// takeEnd returns a time at which the broker had no message that the flow lacks, each time once. It may be zero.
func (b *inbox) takeEnd() (at time.Time) {
	if b.taken() >= b.end.received {
		at, b.end = b.end.at, mark{}
	}
	return at
}
