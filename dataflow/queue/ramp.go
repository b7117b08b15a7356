package queue

import "math"

// A ramp limits the messages that a source fetches ahead from a broker with [Terms.MaxDeliveries]. It has no clock.
//
// If a flow ends, each message in its window loses a delivery, although at most one of them is to blame. So a consumer
// begins with one message, and its window depends on the returns of the latest ones: it is whole for none, small for
// one, and a single message for more.
//
// Invariant: a message loses at most two deliveries beside others, and never its last one. A broker repeats messages in
// order, so those behind the latest one have no more returns than it has.
type ramp struct {
	maxDeliveries int  // 0 if the broker has no limit
	isPushed      bool // the consumer is a [Widener], whose window cannot shrink

	window      int
	wanted      int  // the window that suits the latest messages
	needsCommit bool // they have been returned, so one of them may end the flow again
}

const (
	// smallWindow is the window for messages that have been returned once, as after any crash.
	smallWindow = 256
	wholeWindow = math.MaxInt
)

func newRamp(maxDeliveries int, isPushed bool) ramp {
	if maxDeliveries == 0 && !isPushed {
		return ramp{window: wholeWindow, wanted: wholeWindow}
	}
	return ramp{maxDeliveries: maxDeliveries, isPushed: isPushed, window: 1, wanted: 1}
}

// received takes the most returns among some deliveries. IsHeld says that older messages may still come.
func (r *ramp) received(returns int, isHeld bool) {
	switch {
	case r.maxDeliveries == 0:
		r.wanted = wholeWindow
	case returns > 1, returns+1 >= r.maxDeliveries, isHeld && !r.isPushed:
		r.wanted = 1
	case returns == 1:
		r.wanted = smallWindow
	default:
		r.wanted = wholeWindow
	}
	r.needsCommit = r.wanted != wholeWindow
	if !r.isPushed {
		r.window = min(r.window, r.wanted)
	}
}

// next returns the window that the consumer may have now.
func (r *ramp) next(hasCommitted bool) int {
	if r.needsCommit && !hasCommitted {
		return r.window
	}
	return max(r.window, r.wanted)
}
