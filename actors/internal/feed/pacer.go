package feed

import (
	"context"
	"runtime"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
)

// A pacer lets watchers take turns at reading their topics. A commit would otherwise wake all of them at once, and the
// tasks of the job would wait for a CPU behind thousands of writes. A few watchers get each change at once. Many get
// several commits in one write. The lock of the hub guards the pacer.
type pacer struct {
	hub       *Hub
	due       []*Watcher // in the order of their turns
	isRunning bool
	busyUntil int64 // monotonic time at which the turns so far are paid for
}

const (
	// A turn takes about this much CPU time, and this much more for each byte. With gRPC it takes nearly twice as much.
	turnCost, byteCost = 24 * time.Microsecond, time.Nanosecond
	// Turns may use one in cpuShare of the CPUs.
	cpuShare = 8
	// burst is the time by which turns may be ahead of their pace.
	burst = 2 * time.Millisecond
)

// request gives a watcher a turn soon, unless it has one coming.
func (p *pacer) request(w *Watcher) {
	if w.isDue {
		return
	}
	w.isDue, p.due = true, append(p.due, w)
	if !p.isRunning && p.grantDue() > 0 {
		p.isRunning = true
		go p.run()
	}
}

// run gives the delayed turns.
func (p *pacer) run() {
	for isRunning := true; isRunning; {
		p.hub.mu.Lock()
		pause := p.grantDue()
		isRunning = pause > 0
		p.isRunning = isRunning
		p.hub.mu.Unlock()
		env.Wait(context.Background(), min(pause, burst))
	}
}

// grantDue gives as many turns as the pace allows. It returns the time until the next one, or 0 if none is due.
func (p *pacer) grantDue() (pause time.Duration) {
	now := p.hub.clock.Mono()
	p.busyUntil = max(p.busyUntil, now)
	for ; len(p.due) > 0; p.due = p.due[1:] {
		if ahead := time.Duration(p.busyUntil - now); ahead > burst {
			return ahead - burst/2
		}
		w := p.due[0]
		p.due[0], w.isDue = nil, false
		if w.topic == nil {
			continue
		}
		cost := turnCost + time.Duration(w.topic.bytesFrom(w.granted))*byteCost
		p.busyUntil += int64(cost) * cpuShare / int64(runtime.GOMAXPROCS(0))
		w.granted = w.topic.next()
		env.Notify(w.wake)
	}
	return 0
}
