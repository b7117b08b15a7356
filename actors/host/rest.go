package host

import (
	"time"

	"github.com/flyball-stream/flyball/actors/internal/task"
)

// An attempt that has had nothing to do for some control periods rests: its control periods last as long as a sample,
// a second by default. They end at multiples of that on the wall clock, so a process wakes once for all its jobs.
//
// Invariant: a rest delays only stats. It ends like any doze, and none begins while a task waits for the time.

// restAfter is the number of control periods without work after which an attempt rests.
const restAfter = 5

// controlTimes decides when control periods end.
type controlTimes struct {
	period    time.Duration
	stretch   int       // further periods for which one lasts; see [deployment.stretch]
	ended     time.Time // the latest period
	worked    time.Time // when the attempt last had something to do
	isResting bool
	hasRested bool // in the current period
}

// observe records at each beat whether the attempt has had nothing to do since the one before.
func (c *controlTimes) observe(now time.Time, isIdle bool) {
	if !isIdle {
		c.worked = now
	}
	c.isResting = now.Sub(c.worked) >= restAfter*c.period && c.period < task.MaxRest
	c.hasRested = c.hasRested || c.isResting
}

// next returns the end of the current period.
func (c *controlTimes) next() time.Time {
	if !c.isResting {
		return c.ended.Add(time.Duration(1+c.stretch) * c.period)
	}
	length := min(samplePeriods*c.period, task.MaxRest)
	return c.ended.Add(length - c.ended.Sub(c.ended.Truncate(length))) // keeps the monotonic reading
}

// end ends the current period. It returns its length, and for how many ordinary periods it stands.
func (c *controlTimes) end(now time.Time) (length time.Duration, periods int) {
	length, periods = now.Sub(c.ended), 1
	if c.hasRested || c.stretch > 0 {
		periods = int(length.Round(c.period) / c.period)
	}
	c.ended, c.hasRested = now, c.isResting
	return length, periods
}

// stretch returns by how many periods a control period is longer at a high parallelism, or with many tasks. Decisions
// and reports cover each channel, and the leader gets the reports of all hosts. A latency goal and the tuner need each
// period.
func (d *deployment) stretch() int {
	const widthPerPeriod, tasksPerPeriod = 16, 64
	e, widest := d.env, 1
	if e.Goals.Latency > 0 || e.MicroBatches || e.Conditions.Knobs.AreSet() {
		return 0
	}
	for _, m := range d.topology.Load().assignment.Vertices {
		widest = max(widest, len(m.Tasks))
	}
	periods := max(widest/widthPerPeriod, len(d.topology.Load().tasks)/tasksPerPeriod)
	return max(0, min(periods, samplePeriods, int(task.MaxRest/e.ControlPeriod))-1)
}

// needsTicks reports whether a task waits for something that only the ticks of control periods bring.
func (d *deployment) needsTicks() bool {
	for _, t := range d.topology.Load().tasks {
		if t.Meter.NeedsTicks.Load() {
			return true
		}
	}
	return false
}

// IsResting reports whether the tasks of the host have had nothing to do for a while.
func (h *Host) IsResting() bool {
	d := h.deployment()
	return d != nil && d.isResting.Load()
}
