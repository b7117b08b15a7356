package tune

import (
	"fmt"
	"math"
	"slices"
)

// A comparison decides whether a candidate replaces the accepted settings.
//
// The invariant: no gain is believed after one measurement, or if the noise of measurements explains it.
// That noise is not independent from window to window. Other programs slow a machine down for seconds or minutes, so
// a longer window does not average it out, and a candidate that happens to follow a slow spell looks good for as long
// as it is measured. Therefore accepted settings (A) and candidate (B) take turns, A B A B ..., and each B is compared
// with the As beside it. A spell then hits both, and what is left of it shows in the differences between the windows
// of the same settings. These give the [spread] against which the gain is judged.
//
// Most candidates are worse, and take only A B. A job that is behind loses time with each return to A, so A B B is
// enough for a scale-up that makes it much faster. It never returns to fewer tasks; see backlog.go.
type comparison struct {
	candidate Settings
	why       Reason
	done      func(verdict)
	results   []result // in order; the first or second is of the accepted settings
}

// A verdict is the result of a comparison.
type verdict struct {
	accepted bool
	gain     float64 // of the score; -Inf if a guard has ended the trial
}

const (
	minGain = 0.02 // of the score, for a step
	// certainty is the number of standard errors by which a gain must exceed 0, if the spread is well known.
	certainty = 2.75
	// decisiveGain is the least gain of a scale-up that is accepted without a return to the accepted settings.
	decisiveGain = 0.3
	// maxTailLoss is the logarithm of the factor by which a step may raise the cost of the slowest records.
	maxTailLoss = 0.2
)

// turnLimits returns the least and the most turns of the accepted settings. Turns without a move cost little, so there
// may be enough of them to prove a small gain. A job that is behind needs even a gain that one pair of windows hides.
func (c *comparison) turnLimits() (least, most float64) {
	switch before := c.baseline(); {
	case c.candidate[Parallelism] != before.settings[Parallelism]:
		return 1, 5
	case before.Behind:
		return 3, 20
	}
	return 1, 20
}

// try compares a candidate with the baseline, accepts it if it is better, and decides again. It reports false if the
// candidate is no change, would lead in a circle, or lacks tasks that the job needs. Done gets the verdict.
func (t *Tuner) try(candidate Settings, why Reason, done func(verdict)) bool {
	candidate = t.possible(candidate)
	if candidate == t.memory.Accepted || why != ByBacklog && t.trail.bars(candidate, t.memory.Accepted, t.now.At) {
		return false
	}
	if t.removesTasks(candidate) && (!t.mayShrink() || t.wasTooSlow(candidate[Parallelism])) {
		return false
	}
	t.takeTurn(&comparison{candidate, why, done, []result{t.baseline}}, candidate)
	return true
}

// takeTurn measures one side of a comparison.
func (t *Tuner) takeTurn(c *comparison, next Settings) {
	purpose, last := "trying: ", c.last()
	if len(c.results) > 1 {
		purpose = "measuring again: "
	}
	t.start(purpose+string(c.why), func(r []result) {
		c.add(r[1], t.cfg.Goals)
		t.judge(c)
	}, last.settings, next)
	t.experiment.results = []result{last}
}

func (c *comparison) last() result { return c.results[len(c.results)-1] }

func (c *comparison) isTrial(r result) bool { return r.settings == c.candidate }

// add adds a result. Speeds and costs do not compare, so the first result decides which of them counts. If the job
// catches up with the accepted settings, the comparison begins again by cost. If it falls behind with them, it goes on:
// their cost is then at least the measured one.
func (c *comparison) add(r result, g Goals) {
	switch wasBehind := c.baseline().Behind; {
	case c.isTrial(r):
	case wasBehind && !r.Behind:
		c.results = c.results[len(c.results)-1:]
	case !wasBehind && r.Behind:
		r.Behind, r.Rate = false, c.baseline().Rate
		r.score = math.Log(r.committed().Cost(g))
	}
	c.results = append(c.results, r)
}

// baseline returns the latest result of the accepted settings.
func (c *comparison) baseline() (latest result) {
	for _, r := range c.results {
		if !c.isTrial(r) {
			latest = r
		}
	}
	return latest
}

// latestTrials returns the results of the candidate that follow the last one of the accepted settings.
func (c *comparison) latestTrials() []result {
	i := len(c.results)
	for i > 0 && c.isTrial(c.results[i-1]) {
		i--
	}
	return c.results[i:]
}

// turns returns the numbers of results of the accepted settings and of the candidate.
func (c *comparison) turns() (accepted, trials float64) {
	for _, r := range c.results {
		if c.isTrial(r) {
			trials++
		}
	}
	return float64(len(c.results)) - trials, trials
}

// pairs applies a function to each result of the candidate, with each nearest result of the accepted settings.
func (c *comparison) pairs(f func(before, after result) float64) (values []float64) {
	isAccepted := func(r result) bool { return !c.isTrial(r) }
	var before *result
	for i, r := range c.results {
		if !c.isTrial(r) {
			before = &c.results[i]
			continue
		}
		if before != nil {
			values = append(values, f(*before, r))
		}
		if next := slices.IndexFunc(c.results[i:], isAccepted); next >= 0 {
			values = append(values, f(c.results[i+next], r))
		}
	}
	return values
}

// gains returns the gain of each pair. A candidate that was faster while the job was behind, and has then caught up,
// has not become slower: its later gains are at least the earlier one.
func (c *comparison) gains() []float64 {
	shown := math.Inf(-1)
	return c.pairs(func(before, after result) float64 {
		gain := gainOf(before, after)
		if before.Behind && !after.Behind {
			return max(gain, shown)
		}
		shown = gain
		return gain
	})
}

// gainOf returns by how much a trial has lowered the score. A job that has caught up shows only the rate of its input,
// but the load of its tasks tells how much faster they could be.
func gainOf(before, after result) float64 {
	if !before.Behind || after.Behind {
		return excess(before, after)
	}
	speed := after.Rate
	if before.Load >= targetLoad {
		speed *= max(1, before.Load/max(after.Load, 0.5))
	}
	return math.Log(speed / before.Rate)
}

// alwaysCatchesUp reports whether the job was behind with the accepted settings each time, and never with the
// candidate.
func (c *comparison) alwaysCatchesUp() bool {
	return !slices.ContainsFunc(c.results, func(r result) bool { return r.Behind == c.isTrial(r) })
}

// isSeparated reports whether each of four or more results of the candidate is better than each of as many of the
// accepted settings. Independent noise of any distribution does that at most once in 70 times.
func (c *comparison) isSeparated() bool {
	worst, best := math.Inf(-1), math.Inf(1)
	for _, r := range c.results {
		switch {
		case r.Behind != c.baseline().Behind:
			return false
		case c.isTrial(r):
			worst = max(worst, r.score)
		default:
			best = min(best, r.score)
		}
	}
	accepted, trials := c.turns()
	return min(accepted, trials) >= 4 && best-worst > minGain
}

// judge ends a comparison, or starts its next turn.
func (t *Tuner) judge(c *comparison) {
	switch last := c.last(); {
	case last.isAborted():
		t.conclude(c, verdict{gain: math.Inf(-1)})
	case t.addsTasks(last.settings) && (last.Behind || !t.mayShrink()):
		t.judgeAddedTasks(c)
	case t.removesTasks(c.candidate) && !c.isTrial(last) && !t.mayShrink():
		t.reject(c.candidate, Discarded, fallenBehind)
		t.observe()
	default:
		t.judgeTurns(c)
	}
}

// judgeTurns is like judge for a comparison in which either side may have the next turn.
func (t *Tuner) judgeTurns(c *comparison) {
	last, before := c.last(), c.baseline()
	gains := c.gains()
	gain, catchesUp := mean(gains), c.alwaysCatchesUp()
	accepted, trials := c.turns()
	noise := t.spread.of(before.Behind)
	alike := slices.DeleteFunc(slices.Clone(c.results), func(r result) bool { return r.Behind != before.Behind })
	margin := noise.margin(alike, accepted, trials)
	if !before.Behind { // each further turn is another chance for noise; a job that is behind takes that risk
		margin *= 1 + math.Log(max(1, accepted/2))/8
	}
	isDecisive := before.Behind && c.why == ByBacklog && accepted == 1 && slices.Min(gains) > decisiveGain
	isConfirmed := c.isTrial(last) && trials > 1 && (accepted > 1 || isDecisive)
	least, most := c.turnLimits()

	switch {
	case isConfirmed && (gain > max(minGain, margin) || catchesUp && accepted > 1 || c.isSeparated()):
		t.acceptUnlessTailSuffers(c, gain)
	case !catchesUp && !(gain > minGain) && (accepted >= least || !(gain > -margin/4)):
		t.takeBack(c, gain, describeLoss(gain, before.Behind))
	case !catchesUp && !before.Behind && gain < noise.leastProvable(most), c.isTrial(last) && accepted >= most:
		t.takeBack(c, gain, fmt.Sprintf("a gain of %s may be noise: measurements of the same settings differ by %s",
			percent(gain), percent(math.Sqrt2*noise.deviation(alike))))
	case !c.isTrial(last) || isDecisive && trials == 1:
		t.takeTurn(c, c.candidate)
	default:
		t.agenda.isUrgent = false // short windows would miss the queues that the accepted settings fill
		t.takeTurn(c, t.memory.Accepted)
	}
}

func describeLoss(gain float64, isBehind bool) string {
	switch {
	case gain > -minGain:
		return "it makes no difference"
	case isBehind:
		return "the job is " + percent(gain) + " slower"
	case gain == -1:
		return "the job falls behind its input"
	}
	return "the cost is " + percent(-gain) + " higher"
}

// percent formats the change by a factor, given its logarithm.
func percent(log float64) string { return fmt.Sprintf("%.0f%%", 100*math.Abs(math.Expm1(log))) }

func mean(values []float64) (sum float64) {
	for _, v := range values {
		sum += v
	}
	return sum / float64(len(values))
}

// acceptUnlessTailSuffers accepts a candidate, unless most records gain at the expense of the slowest in each turn.
func (t *Tuner) acceptUnlessTailSuffers(c *comparison, gain float64) {
	before, after := c.baseline(), c.last()
	losses := c.pairs(func(a, b result) float64 {
		return math.Log(b.committed().tailCost(t.cfg.Goals) / a.committed().tailCost(t.cfg.Goals))
	})
	if !before.Behind && slices.Min(losses) > maxTailLoss && after.P99 > t.cfg.Goals.Latency.Seconds() {
		t.takeBack(c, gain, fmt.Sprintf("the p99 latency rises from %s to %s", latencyText(before.P99),
			latencyText(after.P99)))
		return
	}
	t.accept(c, before, gain)
}

// accept accepts a candidate for its gain over a result of the accepted settings.
func (t *Tuner) accept(c *comparison, before result, gain float64) {
	after := c.last()
	step := Step{
		At: t.now.At, Reason: c.why, From: before.settings, To: after.settings,
		Before: before.Measurement, After: after.Measurement, Gain: max(0, 1-math.Exp(-gain)),
	}
	if before.Behind {
		step.Gain = max(0, 1-before.Rate/after.Rate)
	}
	t.takeStep(step)
	t.baseline = after
	if !after.Behind && !before.Behind {
		t.memory.Learnt[bandOf(after.Rate)] = after.settings
	}
	if gain > bigGain && (c.why == BySearch || c.why == ByProbe) {
		t.agenda.reprobe(before.settings, after.settings)
	}
	t.conclude(c, verdict{true, gain})
}

// takeStep accepts the settings of a trial.
func (t *Tuner) takeStep(s Step) {
	t.memory.record(s)
	t.trail.add(s, t.cfg.Window)
	t.counts.Accepted++
	t.agenda.pause = backoff{}
}

func (t *Tuner) takeBack(c *comparison, gain float64, why string) {
	t.reject(c.candidate, Rejected, why)
	t.conclude(c, verdict{gain: gain})
}

// conclude hands the verdict on, and decides again.
func (t *Tuner) conclude(c *comparison, v verdict) {
	c.done(v)
	t.resume(c.last().settings == t.memory.Accepted)
}
