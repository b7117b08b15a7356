package queue

import (
	"cmp"
	"fmt"
	"sync"
	"time"

	"github.com/flyball-stream/flyball/dataflow/internal/trouble"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remote"
)

const (
	// steadyAfter is the age from which a consumer counts as stable.
	steadyAfter = 15 * time.Second
	// starvedAfter is how long a source may get nothing while the broker has messages for it.
	starvedAfter = 10 * time.Second
	// roundTime and roundSamples are the least that shows a limit to cap the rate. It is reported for cappedLinger.
	roundTime, roundSamples, cappedLinger = 3 * time.Second, 8, 15 * time.Second
)

// Vitals are the signs by which one consumer shows that it makes progress. They have no clock.
type vitals struct {
	hasAnswered     bool // a message or a quiet round trip has come
	hasAcknowledged bool
	starvedSince    time.Time // zero unless messages wait, and none comes

	// Each acknowledgement that messages follow is a sample. A round judges several of them.
	roundBegan      time.Time
	samples, heldUp int
	cappedAt        time.Time // the end of the latest round in which the broker's limit has held up most of them
}

// sample notes whether the broker's limit has held messages up until the latest acknowledgement.
func (v *vitals) sample(isHeldUp bool, now time.Time) {
	if v.samples == 0 {
		v.roundBegan = now
	}
	v.samples++
	if isHeldUp {
		v.heldUp++
	}
	if v.samples < roundSamples || now.Sub(v.roundBegan) < roundTime {
		return
	}
	if 3*v.heldUp >= 2*v.samples {
		v.cappedAt = now
	}
	v.samples, v.heldUp = 0, 0
}

// A verdict is the state of a consumer at one time.
type verdict struct {
	hasAnswered bool
	isSteady    bool
	isStarved   bool
	isCareful   bool // the ramp allows one message at a time
	cappedAt    int  // the limit that caps the rate, or 0
}

func (b *inbox) verdict(now time.Time) verdict {
	v := &b.vitals
	result := verdict{
		hasAnswered: v.hasAnswered,
		isSteady:    v.hasAcknowledged || v.hasAnswered && now.Sub(b.openedAt) >= steadyAfter,
		isStarved:   !v.starvedSince.IsZero() && now.Sub(v.starvedSince) >= starvedAfter,
		isCareful:   b.peak > 0 && b.ramp.wanted == 1 && (len(b.receipts) > 0 || b.backlog > 0),
	}
	if now.Sub(v.cappedAt) < cappedLinger {
		result.cappedAt = b.brokerLimit()
	}
	return result
}

// A monitor shows the waits of a source through all its consumers. A subscription alone ends no wait, because a
// broker may accept each one and then drop it.
type monitor struct {
	queue    Queue
	site     operator.Site
	troubles trouble.Set

	mu       sync.Mutex
	shown    remote.Cause
	endWait  func() // nil while none is shown
	failure  remote.Cause
	unsteady int // consumers in a row that have ended before they were steady
}

// fail shows the cause of a failed subscription or consumer, until a later one makes progress.
func (m *monitor) fail(cause remote.Cause) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.failure = cause
	m.show(cause)
}

// lose counts a consumer that has failed.
func (m *monitor) lose() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.unsteady++
}

// review shows the verdict on the present consumer. It calls judge with its lock, so an older verdict cannot win.
func (m *monitor) review(terms Terms, judge func() verdict) {
	m.mu.Lock()
	defer m.mu.Unlock()
	v := judge()
	if v.isSteady {
		m.unsteady = 0
	}
	if v.hasAnswered && m.unsteady < 2 {
		m.failure = remote.Cause{}
	}
	if v.isStarved {
		m.show(remote.Cause{
			What: fmt.Sprintf("%v, which has messages but delivers none", m.queue),
			Remedy: "stop any other consumer that is active or holds unacknowledged messages, and end a pause of " +
				"the queue at the broker",
		})
	} else {
		m.show(m.failure)
	}

	if v.isCareful {
		m.troubles.Begin(m.site, "careful",
			fmt.Sprintf("%v may give messages up after another failure, so the source reads one for each commit, and "+
				"those of earlier runs may be out of order", m.queue),
			"fix what makes the flow fail, and wait until it has passed them; if the broker has a low limit of "+
				"deliveries, raise that")
	} else {
		m.troubles.End("careful")
	}

	if v.cappedAt == 0 {
		m.troubles.End("capped")
		return
	}
	m.troubles.Begin(m.site, "capped",
		fmt.Sprintf("%v allows only %d unacknowledged messages, so the source reads no more for each commit",
			m.queue, v.cappedAt),
		"at the broker, raise "+cmp.Or(terms.WindowSetting, "that limit"))
}

// show replaces the wait. The zero cause is none.
func (m *monitor) show(cause remote.Cause) {
	if cause == m.shown {
		return
	}
	earlier := m.endWait
	m.shown, m.endWait = cause, nil
	if cause.What != "" {
		m.endWait = m.site.WaitFor(cause.What, cause.Remedy)
	}
	if earlier != nil { // afterwards, so that the flow is not ready in between
		earlier()
	}
}

func (m *monitor) close() {
	m.fail(remote.Cause{})
	m.troubles.EndAll()
}
