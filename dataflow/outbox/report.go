package outbox

import (
	"cmp"
	"fmt"
	"time"
)

// lateTime is the age at which a backlog is a trouble although no request fails.
const lateTime = 15 * time.Second

// The reasons for which a commit waits.
const (
	holdsUpFull = "its outbox is full"
	holdsUpEnd  = "its outbox must be empty first"
)

// reports holds the state of a queue's reporting to its step.
type reports struct {
	holdsUp   string // why the commit under way waits, or ""
	shown     status
	endShown  func()
	hasWarned bool // of deleted objects
}

// A status has at most one of a wait, an idle wait and a trouble.
type status struct{ wait, idle, trouble, remedy string }

func (q *queue) defineGauges() {
	for name, value := range map[string]func() float64{
		"unsent_messages":    func() float64 { return float64(q.backlog.count) },
		"unsent_bytes":       func() float64 { return float64(q.backlog.size) },
		"unsent_limit_bytes": func() float64 { return float64(q.limit) },
		"unsent_seconds":     func() float64 { return q.age().Seconds() },
	} {
		q.site.Gauge(name, func() float64 {
			q.mu.Lock()
			defer q.mu.Unlock()
			return value()
		})
	}
}

// age returns how long the oldest message has waited.
func (q *queue) age() time.Duration {
	if m := q.backlog.oldest(); m != nil {
		return max(0, time.Since(m.origin.Queued))
	}
	return 0
}

// holdUp reports that the commit under way waits for the sender, and wakes that. The caller holds the lock.
func (q *queue) holdUp(reason string) {
	if q.holdsUp != reason {
		q.holdsUp = reason
		q.report()
	}
	q.changed.Broadcast()
}

func (q *queue) status() status {
	var first *message
	for m := range q.stalls {
		if first == nil || m.seq < first.seq {
			first = m
		}
	}
	stall, repair := q.stalls[first], cmp.Or(q.options.FailureRemedy, "repair the destination")
	switch {
	case q.sending.Err() != nil, q.backlog.count == 0:
	case q.holdsUp != "" && first != nil:
		return status{wait: fmt.Sprintf("%s (%s)", stall.cause, q.holdsUp), remedy: repair}
	case q.holdsUp != "":
		return status{idle: fmt.Sprintf("its destination to take more records (%s)", q.holdsUp)}
	case first != nil && time.Since(stall.since) >= stallTime:
		return status{
			trouble: "unsent records wait in its outbox for " + stall.cause,
			remedy:  repair + q.describeLimit(),
		}
	case q.age() >= lateTime:
		return status{
			trouble: fmt.Sprintf("unsent records have waited in its outbox for over %v", lateTime),
			remedy:  cmp.Or(q.options.DelayRemedy, "speed up the destination") + q.describeLimit(),
		}
	}
	return status{}
}

func (q *queue) describeLimit() string {
	return fmt.Sprintf("; the flow goes on until the outbox has %.3g MiB", float64(q.limit)/(1<<20))
}

// report shows the present status. The caller holds the lock.
func (q *queue) report() {
	s := q.status()
	if s == q.shown {
		return
	}
	if q.endShown != nil {
		q.endShown()
	}
	q.shown, q.endShown = s, nil
	switch {
	case s.wait != "":
		q.endShown = q.site.WaitFor(s.wait, s.remedy)
	case s.idle != "":
		q.endShown = q.site.Idle(s.idle)
	case s.trouble != "":
		q.endShown = q.site.Trouble(s.trouble, s.remedy)
	}
}

// warnOfDeleted says that a run which goes back does not find all objects of its checkpoint.
func (q *queue) warnOfDeleted() {
	if !q.hasWarned {
		q.hasWarned = true
		q.site.Log.Warn("some records that were unsent at the checkpoint are not sent now: a later run has sent them, "+
			"or has rolled back to before them", "checkpoint", q.site.Restored)
	}
}
