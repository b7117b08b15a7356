package governor

import (
	"cmp"
	"math"
)

// firstBatches is the largest window of a channel, in batches, while the speed of the
// task is unknown.
const firstBatches = 4

// remoteBatches is the least window of full batches between hosts. Half of it is on its way
// to the receiver while the credit for the other half is on its way back.
const remoteBatches = 4

// linkedShare is the least share of its part of the goal that a task with a channel between
// hosts has in flight. A round trip takes milliseconds if the CPUs are busy, because Go
// polls sockets only when it has nothing else to run. Such waits leave no CPU idle, so
// [queue] does not learn from them.
const linkedShare = 0.8

// catchUpQueue is the work, in seconds, that may wait for a task that keeps up, besides that
// of a firing. It outlasts the pauses of other tasks.
const catchUpQueue = 0.1

// grantWindows divides the data that may be in flight among the channels. The task takes
// in records at the given rate, in records per second; it is infinite if it is unknown.
func (g *Governor) grantWindows(obs *Observation, rate float64, d *Decision) {
	g.windows = resized(g.windows, len(obs.Channels))
	ceiling := g.widestWindow(obs, d)
	goal := g.cfg.Goals.Latency > 0
	if goal && !g.service.Known() {
		// It is unknown how long these records will wait.
		ceiling.Batches = min(ceiling.Batches, firstBatches)
		d.Reason.WindowBound = BoundLearning
	}

	g.rates = g.rates[:0]
	if !math.IsInf(rate, 1) {
		g.rates = fair(rate, g.flow.channels, g.rates)
	}

	if !goal || len(g.rates) == 0 {
		g.grantEqually(ceiling, d)
		return
	}

	seconds := g.windowSeconds(obs, rate, d)
	d.Batch = g.batchLimit(rate*g.maxStay()/float64(len(obs.Channels)), obs.MinBatch)
	if (obs.IsLinked || g.backlog.keepsUp) && rate*g.maxStay() > 2*float64(g.cfg.Batch) {
		d.Batch = 0 // a full batch takes less than half of the goal, and small ones cost capacity
	}
	limited := ceiling != g.cfg.Window
	for i, r := range g.rates {
		w := g.window(i, r*seconds, ceiling)
		if obs.Channels[i].IsRemote && d.Batch == 0 && w.Batches < remoteBatches {
			w = Window{Batches: min(remoteBatches, ceiling.Batches), Bytes: ceiling.Bytes}
		}
		limited = limited || w != ceiling
		g.windows[i] = windowWithHysteresis(g.windows[i], w)
		d.Grants = append(d.Grants, Grant{Window: g.windows[i], Rate: r})
	}
	if !limited {
		d.Reason.WindowBound = BoundNone
	}
}

// grantEqually grants every channel the same window.
func (g *Governor) grantEqually(w Window, d *Decision) {
	for i := range g.windows {
		g.windows[i] = w
		grant := Grant{Window: w}
		if len(g.rates) > 0 {
			grant.Rate = g.rates[i]
		}
		d.Grants = append(d.Grants, grant)
	}
}

// windowSeconds returns the amount of work, in seconds, that may be in flight to the
// task, and sets the reason.
func (g *Governor) windowSeconds(obs *Observation, rate float64, d *Decision) (seconds float64) {
	why, stay, goal := &d.Reason, g.maxStay(), g.cfg.Goals.Latency
	why.Firing = g.firings.usual()
	switch firing := why.Firing.Seconds(); {
	case g.backlog.keepsUp:
		seconds = max(stay, catchUpQueue+firing)
	case firing >= stay:
		// The firing alone uses up the time. A short queue would not save the goal, and
		// would let this task run dry whenever another one fires.
		seconds = min(firing, goal.Seconds()/float64(g.cfg.Hops))
	default:
		return g.shortQueue(obs, rate, d)
	}
	why.WindowBound = cmp.Or(why.WindowBound, BoundQueue) // the memory goal may limit the widest window
	if why.Firing > goal {
		why.Conflict = LatencyBelowFiring
	}
	return seconds
}

// shortQueue is windowSeconds under overload. The queue is enough to keep the task busy,
// and at most the task's part of the latency goal minus the time for which a firing and a
// due checkpoint hold records up.
func (g *Governor) shortQueue(obs *Observation, rate float64, d *Decision) float64 {
	why := &d.Reason
	isOwnSpeed := why.RateBound == BoundService
	speed := g.checkpointSpeed(obs, d)
	need := max(minQueue/2, g.queue.minWork()*speed)
	if obs.IsLinked {
		need = max(need, linkedShare*g.maxStay()*speed)
	}
	available, hold := g.stayAfterCheckpoint(obs, d, speed)
	seconds := need
	switch stay := g.maxStay(); {
	case available >= need:
		if why.WindowBound != BoundMemory { // the memory goal limits the widest window already
			why.WindowBound = BoundQueue
		}
	case available <= 0:
		// The checkpoint alone exceeds the goal. Letting the task run out of input before
		// it would not help.
		seconds = min(need, stay/2)
		why.WindowBound, why.Conflict = BoundFloor, LatencyBelowStall
	default:
		seconds = max(available, min(minQueue, stay/2))
		why.WindowBound = BoundLatency
		if hold > 0 {
			why.WindowBound = BoundCheckpoint
		}
	}

	batches := rate / g.flow.batchRecords(g.cfg.Batch)
	if channels := float64(len(obs.Channels)); isOwnSpeed && batches*available < channels {
		why.WindowBound = BoundFloor
		if batches*g.maxStay() < channels {
			why.Conflict = LatencyBelowBatch
		}
	}
	return seconds
}

// stayAfterCheckpoint returns the part of the task's latency goal that remains after a
// firing and a due checkpoint, in seconds, and the time for which the checkpoint holds
// records up.
func (g *Governor) stayAfterCheckpoint(obs *Observation, d *Decision, speed float64) (remaining, hold float64) {
	stay := g.maxStay() - d.Reason.Firing.Seconds()
	if !g.checkpointDue(obs) {
		return stay, 0
	}
	d.Reason.Stall = d.Next.Align + d.Next.Capture + d.Next.HoldMargin
	hold = d.Reason.Stall.Seconds()
	return (stay - hold) * speed, hold
}

// checkpointSpeed returns the share of its current speed that the task will have while
// the due checkpoint is encoded and written. Records then wait longer, so fewer must be in
// flight before the barrier arrives.
func (g *Governor) checkpointSpeed(obs *Observation, d *Decision) float64 {
	c := &obs.Checkpoint
	due := g.checkpointDue(obs)
	if !due && !c.Writing {
		return 1
	}
	speed := 1 / g.service.Slowdown()
	if due || c.Encode > 0 {
		speed *= 1 - min(d.Pace.Share, d.Next.Encode.Seconds()/g.maxStay())
	}
	return min(1, speed/g.availableShare(obs))
}

// window returns the window for a number of records. It is at most the ceiling and at
// least one batch.
func (g *Governor) window(channel int, records float64, ceiling Window) Window {
	w := ceiling
	if n := records / g.flow.channelBatchRecords(channel, g.cfg.Batch); n < float64(w.Batches) {
		w.Batches = max(1, int(n))
	}
	// Batches have different sizes, so the limit in bytes has some headroom and the
	// limit in batches applies first.
	if b := headroom * records * g.flow.recordBytes(); b > 0 && b < float64(w.Bytes) {
		w.Bytes = max(1, int(b))
	}
	return w
}

// batchLimit returns the number of records that a sender should put into a batch, or 0
// for the normal size. Records is a channel's part of the latency goal, in records.
// Batches are smaller than normal only if this is just a few batches, and never so
// small that their fixed cost becomes noticeable. The model learns that cost only from
// batches of different sizes, so minBatch, from the model of the first step, also applies.
func (g *Governor) batchLimit(records float64, minBatch int) int {
	const few, least = 4, 16
	want := max(records/few, float64(minBatch))
	if own := g.service.Record(); own > 0 {
		want = max(want, min(records, g.service.Batch()/own/maxBatchCost))
	}
	if want >= float64(g.cfg.Batch) {
		return 0
	}
	return max(least, int(want))
}

// maxBatchCost is the share of a batch's time that its fixed cost may take.
const maxBatchCost = 0.02

// widestWindow returns the widest window that the memory goal allows. All windows
// together may use a quarter of the goal, because the garbage collector lets the heap
// grow to twice the size of live data, and state needs memory, too. When the process
// uses more than 90 % of the goal, the windows shrink, down to one batch at 100 %.
func (g *Governor) widestWindow(obs *Observation, d *Decision) Window {
	w := g.cfg.Window
	goal := float64(g.cfg.Goals.Memory)
	if goal <= 0 {
		return w
	}
	bytes := min(float64(w.Bytes), goal/4/float64(g.cfg.Channels))
	batches := float64(w.Batches)
	if used := float64(obs.Memory) / goal; used > 0.9 {
		remaining := max(0, (1-used)/0.1)
		bytes, batches = bytes*remaining, batches*remaining
		if used >= 1 {
			d.Reason.Conflict = MemoryBelowState
		}
	}

	w = Window{Batches: max(1, int(batches)), Bytes: max(1, int(bytes))}
	if w != g.cfg.Window {
		d.Reason.WindowBound = BoundMemory
	}
	return w
}

func windowWithHysteresis(old, new Window) Window {
	return Window{Batches: withHysteresis(old.Batches, new.Batches), Bytes: withHysteresis(old.Bytes, new.Bytes)}
}
