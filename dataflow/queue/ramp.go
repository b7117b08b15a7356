package queue

import "math"

// A ramp limits the messages that a source fetches ahead from a broker with [Terms.MaxDeliveries]. It has no clock.
//
// If a flow ends, each message in its window loses a delivery, although at most one of them is to blame. So a consumer
// begins with one message, and its window depends on the deliveries that the latest ones have left after this one: it
// is small for two, and a single message for fewer.
//
// Invariant: a returned message is alone in the window during its last delivery. A broker requeues a returned message
// behind the earlier returns, so the next messages have at most one more return than the latest one. The window allows
// for that one. The requeueing also changes the order if the flow ends while the window is small.
type ramp struct {
	maxDeliveries int  // 0 if the broker has no limit
	isPushed      bool // the consumer is a [Widener], whose window cannot shrink

	window     int
	wanted     int  // the window that suits the latest messages
	isReturned bool // they have been returned, so one of them may end the flow again
}

const (
	// smallWindow is the window for messages that have two more deliveries left.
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
	switch left := r.maxDeliveries - returns - 1; {
	case r.maxDeliveries == 0:
		r.wanted = wholeWindow
	case left <= 0, left == 1 && returns > 0, isHeld && !r.isPushed:
		r.wanted = 1
	case left == 2 && returns > 0:
		r.wanted = smallWindow
	default:
		r.wanted = wholeWindow
	}
	r.isReturned = returns > 0
	if !r.isPushed {
		r.window = min(r.window, r.wanted)
	}
}

// next returns the window that the consumer may have now. Returned messages must have been decoded for that, and for a
// small window also committed.
func (r *ramp) next(isDecoded, isCommitted bool) int {
	if !isCommitted && r.isReturned && (!isDecoded || r.wanted != wholeWindow) {
		return r.window
	}
	return max(r.window, r.wanted)
}
