package lease

import "time"

// longestStep is the most time that counts between two reads. A longer gap means that the store or the machine has
// stalled, which has held up the holder, too.
const longestStep = 750 * time.Millisecond

// An expiry decides from the reads of a lease whether it is free. It is pure.
type expiry struct {
	value   string
	wasHeld bool          // the latest value that was not empty had a holder
	read    time.Time     // zero after a read has failed
	silence time.Duration // since the value has changed
}

// observe records a read, and reports whether the lease is free. A held lease that vanishes must expire first, because
// its holder writes it again when the store is back from a crash.
func (e *expiry) observe(now time.Time, value string, isHeld bool) (isFree bool) {
	if value == e.value && !e.read.IsZero() {
		e.silence += min(now.Sub(e.read), longestStep)
	} else {
		e.silence = 0
	}
	e.value, e.read = value, now
	if value != "" {
		e.wasHeld = isHeld
	}
	return !e.wasHeld || e.silence >= Duration
}

// interrupt records a failed read. The holder may have been unable to write, so it gets the whole time again.
func (e *expiry) interrupt() { e.read = time.Time{} }
