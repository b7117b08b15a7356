package host

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/internal/task"
	"github.com/flyball-stream/flyball/actors/meter"
)

// The clock of an idle attempt dozes: it leaves out the beats at which nothing would be due.
//
// Invariant: a task that has work sees the time and the beats that it would see without that. So a task stirs the
// pulse before it handles a message, which updates the time, and again if it leaves a batch or another alarm behind.
// The clock clears the mark of a stir before it looks at the tasks. It therefore either sees what a task has left, or
// the task finds the mark clear and wakes it.

// A pulse keeps the time for the tasks of an attempt, and ends the dozes of its clock.
type pulse struct {
	clock      env.Clock
	conditions *meter.Conditions
	isStirred  atomic.Bool // since the latest beat
	wake       chan struct{}

	mu     sync.Mutex
	uptime *task.Uptime
}

func newPulse(clock env.Clock, c *meter.Conditions) *pulse {
	p := &pulse{clock: clock, conditions: c, wake: make(chan struct{}, 1), uptime: task.NewUptime(maxBeat)}
	p.isStirred.Store(true) // the time begins with the first beat
	return p
}

// updateTime stores the time for tasks that need it often, and returns it.
func (p *pulse) updateTime() time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	mono := p.clock.MonoAt(now)
	up, resumed := p.uptime.Beat(time.Duration(mono), time.Duration(now.UnixNano()))
	p.conditions.Now.Store(mono)
	p.conditions.Up.Store(int64(up))
	p.conditions.Resumed.Store(int64(resumed))
	return now
}

// plan says that the clock dozes for up to d, which is no pause of the process.
func (p *pulse) plan(d time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.uptime.Plan(d)
}

// stir says that something may be due sooner than the clock knows. Any goroutine may call it.
func (p *pulse) stir() {
	if !p.isStirred.Load() {
		p.updateTime()
		p.isStirred.Store(true)
		env.Notify(p.wake)
	}
}

// settle clears the mark of a stir, and reports whether it was clear already.
func (p *pulse) settle() bool {
	select {
	case <-p.wake:
	default:
	}
	return !p.isStirred.Swap(false)
}

// A metronome makes beats at multiples of a period, also after a doze.
type metronome struct {
	origin time.Time
	period time.Duration
	timer  *time.Timer
}

func newMetronome(period time.Duration) *metronome {
	return &metronome{time.Now(), period, time.NewTimer(period)}
}

// await waits for the first beat that is not before a time, or for the next one after a signal on wake, which may be
// nil. It reports false if ctx has ended.
func (m *metronome) await(ctx context.Context, until time.Time, wake <-chan struct{}) bool {
	for {
		passed := time.Since(m.origin)
		beats := max(passed, until.Sub(m.origin)-1)/m.period + 1
		m.timer.Reset(beats*m.period - passed)
		select {
		case <-ctx.Done():
			return false
		case <-m.timer.C:
			return true
		case <-wake:
			until, wake = m.origin, nil
		}
	}
}

// idleFor returns for how long after a beat nothing is due but the end of the control period, unless the pulse is
// stirred.
func (d *deployment) idleFor(now time.Time) time.Duration {
	c := d.env.Conditions
	if !d.pulse.settle() || d.env.MicroBatches || c.Knobs.AreSet() || d.env.Linger > maxBeat {
		return 0
	}
	until := now.Add(task.MaxRest).UnixNano()
	for _, t := range d.topology.Load().tasks {
		m := t.Meter
		if _, isBusy := m.Busy.Began.Since(); isBusy || m.Partial.Load() {
			return 0
		}
		until = min(until, max(now.UnixNano(), m.Alarm.Load()))
	}
	idle := time.Duration(until - now.UnixNano())
	if next := c.Next.Load(); next >= 0 && d.hasLeader() {
		idle = min(idle, time.Duration(next-d.env.Clock.MonoAt(now)))
	}
	return idle
}
