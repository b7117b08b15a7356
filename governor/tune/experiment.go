package tune

import (
	"fmt"
	"math"
	"time"
)

// An experiment measures some settings back to back.
type experiment struct {
	purpose  string
	planned  []Settings
	results  []result
	window   window
	read     count // records and seconds of the present setting, including its move
	recovery recovery
	then     func([]result) // decides when all are measured, and starts the next experiment
}

// A recovery is the wait for the queues of a trial that a guard has ended. It has one or more rounds of a window each.
type recovery struct {
	rounds int           // that are left, with the present one; 0 if the experiment is no recovery
	age    time.Duration // of the present round
	peak   time.Duration // highest latency in it
}

const recoveryRounds = 5 // the most

// A result is the outcome of one setting.
type result struct {
	Measurement
	settings   Settings
	peak       peak
	lag        float64 // share of the time in which input has waited
	commitWait float64 // mean seconds from the last result of a record to its commit
	score      float64 // +Inf if a guard has ended the trial, NaN if it has ended one before
	isUrgent   bool    // see windowConfig
}

// committed returns the measurement with latencies that end at the commit. All costs come from it.
func (r *result) committed() Measurement { return r.delayed(r.commitWait) }

func (r *result) isAborted() bool { return math.IsInf(r.score, 1) }

func (e *experiment) settings() Settings { return e.planned[len(e.results)] }

// start starts an experiment.
func (t *Tuner) start(purpose string, then func([]result), planned ...Settings) {
	t.experiment = experiment{purpose: purpose, planned: planned, then: then}
	t.openWindow()
}

// isTrial reports whether the settings in force are not the accepted ones.
func (t *Tuner) isTrial() bool { return t.experiment.settings() != t.memory.Accepted }

// trial returns the settings that the experiment tries, and false if it measures only the accepted ones.
func (t *Tuner) trial() (Settings, bool) {
	e := &t.experiment
	if t.isTrial() {
		return e.settings(), true
	}
	return e.planned[0], e.planned[0] != t.memory.Accepted
}

// openWindow starts to measure the present setting.
func (t *Tuner) openWindow() {
	c := windowConfig{length: t.cfg.Window, patience: 8 * t.cfg.Window, isUrgent: t.agenda.isUrgent}
	switch interval := t.now.Interval; {
	case c.isUrgent:
		c.length /= 4
	case t.cfg.Ranges[Interval].IsOpen() && t.memory.Mode == On:
		c.byCheckpoints = true
	default:
		c.byCheckpoints = interval > 0 && interval <= t.cfg.Window
	}
	if t.isTrial() && !t.baseline.Behind {
		c.inputRate = t.baseline.Rate
	}
	t.experiment.window = window{windowConfig: c, hasBegun: t.now.Checkpointed}
}

// measure adds a sample to the experiment.
func (t *Tuner) measure(s *Sample) {
	e := &t.experiment
	switch {
	case e.recovery.rounds > 0:
		t.recover(s)
	case t.isTrial() && t.brokenGuard(s) != "":
		t.abort(t.brokenGuard(s))
	case t.isOverrun():
		t.keepTasks()
	case !t.isTrial() && (t.fallsBehind() || t.isCongested()) && !t.agenda.isUrgent:
		t.agenda.isUrgent = true
		t.discard(fallenBehind)
	case e.window.add(s):
		t.complete(t.measurement())
	}
}

const fallenBehind = "the job has fallen behind its input with the accepted settings"

// fallsBehind reports whether the job has kept up with its input, and no longer does.
func (t *Tuner) fallsBehind() bool { return !t.baseline.Behind && t.behindFor >= t.cfg.Window/8 }

// abort ends a trial, and with it the experiment. The accepted settings are in force until the job has recovered.
func (t *Tuner) abort(why string) {
	e := t.experiment
	t.counts.Trials++
	t.reject(e.settings(), Aborted, why)
	e.results = append(e.results, result{settings: e.settings(), score: math.Inf(1)})
	for _, s := range e.planned[len(e.results):] {
		e.results = append(e.results, result{settings: s, score: math.NaN()})
	}

	t.behindFor = 0
	t.start("recovering from a trial", func([]result) { e.then(e.results) }, t.memory.Accepted)
	t.experiment.recovery.rounds = recoveryRounds
}

// recover waits until the queues of a trial have drained, and then lets its experiment decide. If they do not drain,
// the input may have changed, so the accepted settings are measured next.
func (t *Tuner) recover(s *Sample) {
	e, r := &t.experiment, &t.experiment.recovery
	r.age, r.peak = r.age+s.Period, max(r.peak, s.Latency)
	switch {
	case s.Behind == t.baseline.Behind && s.Latency <= t.baseline.peak.latency*3/2:
		e.then(nil)
	case r.age < t.cfg.Window:
	case r.rounds > 1 && !s.Behind && s.Latency < r.peak*9/10: // a baseline with these queues would flatter any trial
		*r = recovery{rounds: r.rounds - 1}
	default:
		e.then(nil)
		t.observe()
	}
}

// discard ends the experiment without a decision.
func (t *Tuner) discard(why string) {
	if trial, ok := t.trial(); ok {
		t.reject(trial, Discarded, why)
	}
	t.observe()
}

// maxRateShift is the logarithm of the factor by which the rates in an experiment may differ.
const maxRateShift = 0.14

// complete takes the measurement of a setting, and goes on to the next setting or to the decision.
func (t *Tuner) complete(m Measurement) {
	e := &t.experiment
	if m.Rate == 0 && t.addsTasks(e.settings()) && t.hasBacklog() {
		t.openWindow()
		return
	}
	if m.Rate == 0 {
		t.baseline, t.agenda.isUrgent = result{}, false
		t.discard("no records have arrived")
		return
	}

	m.Interval = e.settings()[Interval] // the job's own may be longer, or not the tuner's business
	w := &e.window
	r := result{
		Measurement: m, settings: e.settings(), peak: w.peak, lag: w.lag(), commitWait: w.commitWait / w.settledTime,
		isUrgent: w.isUrgent,
	}
	r.score = r.committed().score(t.cfg.Goals)
	t.note(r)
	if t.hasInputMoved(r) && !t.needsTrialTasks() {
		t.discard("the rate of the input has changed")
		return
	}

	e.results, e.read = append(e.results, r), count{}
	if len(e.results) < len(e.planned) {
		t.openWindow()
		return
	}
	e.then(e.results)
}

// note keeps what a result tells, whatever becomes of its experiment.
func (t *Tuner) note(r result) {
	cost := r.committed().Cost(t.cfg.Goals)
	t.trace.add(Point{At: t.now.At, Rate: r.Rate, Latency: r.Latency, Cost: cost, Trial: t.isTrial()})
	t.spread.add(r)
	if r.showsInput() {
		t.trail.follow(r.Rate)
	}
	if r.settings[Parallelism] != t.memory.Accepted[Parallelism] { // the job moves again
		t.refusals.deferred = backoff{}
	}

	if t.isTrial() {
		t.counts.Trials++
		return
	}
	if r.Behind && !t.baseline.Behind { // scale-ups that have not helped against full queues may help now
		t.agenda.scaleUps = scaleUps
	}
	t.baseline = r
}

// showsInput reports whether the rate is that of the input. The rate of a job that is behind, or catches up, depends
// on the settings instead.
func (r *result) showsInput() bool { return r.lag <= calmShare && !r.Behind }

// hasInputMoved follows the rate of the input, and reports whether a change of it spoils the experiment.
func (t *Tuner) hasInputMoved(r result) bool {
	if r.showsInput() && t.input.add(math.Log(r.Rate)) {
		t.counts.Changes++
		t.reconsider()
		// A trial of the parallelism has cost a move, so only the comparison of its rate below may discard it.
		if trial, ok := t.trial(); ok && !t.agenda.isUrgent && trial[Parallelism] == t.memory.Accepted[Parallelism] {
			return true
		}
	}
	if len(t.experiment.results) == 0 {
		return false
	}
	first := t.experiment.results[0] // a rate is the less certain the longer input has waited
	return !r.Behind && !first.Behind && math.Abs(math.Log(r.Rate/first.Rate)) > maxRateShift+first.lag+r.lag
}

// excess returns by how much the score of a exceeds that of b. It is NaN if that is unknown. To keep up with the input
// is better than anything else.
func excess(a, b result) float64 {
	switch {
	case a.isAborted():
		return math.Inf(1)
	case b.isAborted():
		return math.Inf(-1)
	case a.Behind == b.Behind:
		return a.score - b.score
	case a.Behind:
		return 1
	}
	return -1
}

// goalMargin is the share of the latency goal at which a trial ends, before it breaks the goal.
const goalMargin = 0.7

// brokenGuard returns why a trial must end at once, or "": it breaks a goal, or the job becomes unstable. Where the
// accepted settings miss a goal themselves, a trial must not be much worse.
func (t *Tuner) brokenGuard(s *Sample) string {
	goals, normal := t.cfg.Goals, t.baseline.peak
	tasks, accepted := t.Settings()[Parallelism], t.memory.Accepted[Parallelism]
	switch {
	case s.Conflict && !normal.conflict:
		return "the job misses its goal for recovery or memory"
	case goals.Processors > 0 && s.Processors > max(goals.Processors, normal.processors*1.1):
		return fmt.Sprintf("the job uses %.1f CPUs, and its goal is %v", s.Processors, goals.Processors)
	case tasks > accepted || tasks < accepted && goals.Latency == 0 && t.experiment.window.age < t.cfg.Window/4:
		return "" // a move leaves queues behind, which more tasks drain sooner than another move would
	case s.P99 > t.maxP99():
		return fmt.Sprintf("the p99 latency has reached %s, and the limit is %s", latencyText(s.P99.Seconds()),
			latencyText(t.maxP99().Seconds()))
	case t.fallsBehind():
		return "the job falls behind its input"
	}
	return ""
}

// maxP99 returns the p99 latency above which a trial ends.
func (t *Tuner) maxP99() time.Duration {
	goal, normal := t.cfg.Goals.Latency, t.baseline.peak.p99
	switch {
	case goal > 0 && normal <= goal:
		return min(goal, max(time.Duration(goalMargin*float64(goal)), normal*5/4))
	case goal > 0:
		return normal * 5 / 4
	case t.baseline.Behind:
		return math.MaxInt64
	}
	return farAbove(normal)
}
