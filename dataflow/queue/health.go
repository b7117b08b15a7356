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
	// A limit is reported when it has capped the rate for cappedAfter, and until it has not for cappedLinger.
	cappedAfter, cappedLinger = 3 * time.Second, 15 * time.Second
)

// Vitals are the signs by which one consumer shows that it makes progress. They have no clock.
type vitals struct {
	hasAnswered     bool // a message or a quiet round trip has come
	hasAcknowledged bool
	starvedSince    time.Time // zero unless messages wait, and none comes

	cappedSince, cappedAt time.Time // the first and the latest time at which the broker's limit has held messages up
}

// capped notes whether the broker's limit has held messages up until the latest acknowledgement.
func (v *vitals) capped(isCapped bool, now time.Time) {
	if isCapped && now.Sub(v.cappedAt) >= cappedLinger {
		v.cappedSince = now
	}
	if isCapped {
		v.cappedAt = now
	} else if v.cappedAt.Sub(v.cappedSince) < cappedAfter {
		v.cappedSince, v.cappedAt = time.Time{}, time.Time{}
	}
}

// A verdict is what the vitals say at a time.
type verdict struct {
	hasAnswered bool
	isSteady    bool
	isStarved   bool
	cappedAt    int // the limit that caps the rate, or 0
}

func (b *inbox) verdict(now time.Time) verdict {
	v := &b.vitals
	result := verdict{
		hasAnswered: v.hasAnswered,
		isSteady:    v.hasAcknowledged || v.hasAnswered && now.Sub(b.openedAt) >= steadyAfter,
		isStarved:   !v.starvedSince.IsZero() && now.Sub(v.starvedSince) >= starvedAfter,
	}
	if v.cappedAt.Sub(v.cappedSince) >= cappedAfter && now.Sub(v.cappedAt) < cappedLinger {
		result.cappedAt = b.brokerLimit()
	}
	return result
}

// A monitor shows what a source waits for, through all its consumers. A subscription alone ends no wait, because a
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
