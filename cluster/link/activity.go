package link

import "time"

// beat is the time after which each lane is pinged and checked.
const beat = 500 * time.Millisecond

// An observation is the state of a lane at a beat.
type observation struct {
	heard           bool // bytes have arrived since the last beat
	acked, received uint64
	waits           bool // some parts are not acknowledged
	interrupted     bool // the lane has got a new connection since the last beat
}

// activity finds out whether a lane is alive. It counts beats instead of measuring time. So a process that was stopped
// for a while does not take all its peers for lost when it continues.
type activity struct {
	last        observation
	silent      time.Duration // for which no bytes have arrived
	stuck       time.Duration // for which parts have waited, and none has been acknowledged
	interrupted bool          // the lane has got a new connection in that time
}

// observe is called in each beat.
//
// On a slow network an acknowledgment waits behind the peer's own parts, so their arrival is progress, too. That no
// longer holds after an interruption: a path that drops long packets would otherwise be resumed for ever.
func (a *activity) observe(o observation) {
	a.silent += beat
	if o.heard {
		a.silent = 0
	}
	a.stuck += beat
	a.interrupted = a.interrupted || o.interrupted
	if !o.waits || o.acked != a.last.acked || o.received != a.last.received && !a.interrupted {
		a.stuck, a.interrupted = 0, false
	}
	a.last = o
}
