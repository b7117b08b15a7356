package tune

import (
	"fmt"
	"math"
)

const (
	targetLoad = 0.7 // for which the parallelism is chosen at first
	// maxLoad is the load up to which fewer tasks are tried. They get larger batches, so their load rises by less than
	// their share of the records.
	maxLoad = 1.4
)

// mayGrow reports whether the goals allow a trial with more tasks. New tasks start slowly, which may break a latency
// goal, so the job must be about to miss that anyway.
func (t *Tuner) mayGrow() bool {
	goals, b := t.cfg.Goals, &t.baseline
	return (goals.Processors == 0 || b.peak.processors < goals.Processors) &&
		(b.Behind || b.Latency >= goalMargin*goals.Latency.Seconds())
}

// size tries the parallelism that the true rates ask for.
func (t *Tuner) size() bool {
	if !t.agenda.size || t.baseline.Behind {
		return false
	}
	a, tasks, now := &t.agenda, t.sized(), t.memory.Accepted[Parallelism]
	if tasks > now && !t.mayGrow() { // a later measurement may come nearer to the latency goal
		return false
	}
	a.size = t.tryParallelism(tasks, ByRates, func(verdict) { a.size = false })
	return a.size
}

// sized returns the parallelism for the present rate, as DS2 computes it (Kalavri and others, OSDI 2018): the rate
// divided by the true rate of a task, which is its records in a second of work. Once trials have found the best
// parallelism for some rate, the share of a task at that time takes the place of the true rate.
func (t *Tuner) sized() float64 {
	a, m := &t.agenda, t.baseline
	if a.sizedRate > 0 {
		return max(1, math.Round(a.sizedTasks*m.Rate/a.sizedRate))
	}

	// Small batches make tasks look busier than they have to be. With full queues they had large batches.
	trueRate := max(a.fullRate, m.Rate/t.memory.Accepted[Parallelism]/m.Load)
	return max(1, math.Ceil(m.Rate/trueRate/targetLoad))
}

// tryNeighbor tries a little more or less parallelism, and goes on in a direction that gains.
func (t *Tuner) tryNeighbor() bool {
	a, now := &t.agenda, t.memory.Accepted[Parallelism]
	for ; len(a.neighbors) > 0; a.neighbors = a.neighbors[1:] {
		fifths := a.neighbors[0]
		direction := math.Copysign(1, fifths)
		done := func(v verdict) {
			a.neighbors = a.neighbors[1:]
			if v.accepted {
				a.neighbors, a.rounds = []float64{direction}, 1
			}
			if v.accepted && now > 5 {
				a.neighbors = []float64{2 * direction, direction}
			}
		}
		if t.tryParallelism(now+direction*math.Ceil(now*math.Abs(fifths)/5), ByProbe, done) {
			return true
		}
	}
	return false
}

// tryParallelism is like try for a parallelism, unless the job is likely to fall behind with it or to break a goal. A
// guard ends such a trial at once, but the move back takes time.
func (t *Tuner) tryParallelism(tasks float64, why Reason, done func(verdict)) bool {
	a, now, perTask := &t.agenda, t.memory.Accepted[Parallelism], t.baseline.Rate/tasks

	limit := maxLoad
	if t.cfg.Goals.Latency > 0 {
		limit = targetLoad
	}
	isRisky := t.baseline.Load*now/tasks > limit && !(perTask < targetLoad*a.fullRate) ||
		a.overload > 0 && perTask > 0.9*a.overload
	if tasks > now && !t.mayGrow() || tasks < now && isRisky {
		return false
	}

	return t.try(t.memory.Accepted.With(Parallelism, tasks), why, func(v verdict) {
		if tasks < now && math.IsInf(v.gain, -1) {
			a.overload = perTask
		}
		done(v)
	})
}

// advise returns the change that the tuner would try first, or "".
func (t *Tuner) advise() string {
	accepted := t.memory.Accepted
	candidate, why := t.allowed(accepted.With(Parallelism, t.sized())), ByRates
	if learnt, ok := t.memory.recall(t.baseline.Rate); ok {
		candidate, why = t.allowed(learnt), ByMemory
	}
	if t.baseline.needsScaleUp() {
		candidate, why = t.nextScaleUp(), ByBacklog
	}

	if candidate == accepted {
		return ""
	}
	return fmt.Sprintf("%s (%s; the busiest tasks work %.0f%% of their time)", accepted.Changes(candidate), why,
		100*min(1, t.baseline.Load))
}
