package stats

import (
	"fmt"
	"time"

	"github.com/flyball-stream/flyball/governor"
)

// Commits describes when a job commits its output.
type Commits struct {
	// Least is the least time between two commits. It is 0 if the job commits only at checkpoints.
	Least time.Duration
	// Obstacle says why the job commits only at checkpoints, for good or for now. It is "" if it commits in between,
	// or if no output waits for commits.
	Obstacle string
	// Remedy is the change of flags that removes the obstacle, or "" if none is advised.
	Remedy string
	// Urger names a source that starts commits at its own pace, and its option for that; "" if there is none.
	Urger string
	// KeptOpen names the sinks that publish only at checkpoints, although the job commits in between.
	KeptOpen []string
	// Gap is the time between commits that the governor has last decided on, and Limit the reason.
	Gap   time.Duration
	Limit governor.CommitLimit
	// Amplification is the reason for longer pauses.
	Amplification Amplification

	Completed int64         // commits in the log
	Last      uint64        // number of the latest one
	Duration  time.Duration // of that one, from its start until all sinks had committed
	LogBytes  int64         // of the longest log of a host
	// Latency counts the times from the arrival of input until its results were committed, also at checkpoints. If
	// Least is set, it leaves out the sinks that keep their output open until a checkpoint.
	Latency Latencies
	// Recent is the part of Latency from about the last ten seconds; see [Tracker].
	Recent Latencies
	// Oldest is the time of the oldest output that tasks have prepared and sinks have not committed, or zero.
	Oldest time.Time
	// Durable is the number of the latest durable commit or checkpoint. Sinks may still be committing it.
	Durable uint64
	// Records counts the committed records of all sinks, and Rate is their recent number in a second.
	Records int64
	Rate    float64
}

// AreBetweenCheckpoints reports whether the job commits between checkpoints at present.
func (c Commits) AreBetweenCheckpoints() bool { return c.Least > 0 && c.Obstacle == "" }

// CurrentGap returns the time between commits that is in force, or 0 if only checkpoints commit.
func (c Commits) CurrentGap() time.Duration {
	switch {
	case !c.AreBetweenCheckpoints():
		return 0
	case c.Amplification.Pause > 0:
		return c.Amplification.Pause
	case c.Limit == "" || c.Limit == governor.LimitedByGap: // Gap may still be the wait for the first commit
		return c.Least
	}
	return c.Gap
}

// Pace says when output is committed and why, such as "at most every 50ms, the default without -latency". It returns ""
// if no output waits for commits. Goal is the latency goal, and interval the time between checkpoints; each may be 0.
func (c Commits) Pace(goal, interval time.Duration) string {
	text := c.describeUsualPace(goal, interval)
	for _, sink := range c.KeptOpen {
		text += fmt.Sprintf("; sink %q publishes only at checkpoints", sink)
	}
	if text != "" && c.Urger != "" {
		text += "; " + c.Urger + " starts commits at its own pace"
	}
	return text
}

func (c Commits) describeUsualPace(goal, interval time.Duration) string {
	switch a := c.Amplification; {
	case a.Pause > 0:
		return fmt.Sprintf("every %v, or when a client waits, to limit the writes of %q", roughly(a.Pause), a.Step)
	case c.AreBetweenCheckpoints():
		return c.describeGap(goal, interval)
	case c.Obstacle == "":
		return ""
	case c.Least > 0:
		return "only at checkpoints for now, because " + c.Obstacle
	}
	every, remedy := "", c.Remedy
	if interval > 0 {
		every = fmt.Sprintf(", every %v", interval.Round(time.Millisecond))
	}
	if remedy == "" {
		remedy = "take checkpoints more often (-interval)"
	}
	return fmt.Sprintf("only at checkpoints%s, because %s; for fresher output, %s", every, c.Obstacle, remedy)
}

// describeGap puts the governor's latest decision into words.
func (c Commits) describeGap(goal, interval time.Duration) string {
	gap := roughly(c.Gap)
	if interval > 0 { // each checkpoint commits, too
		gap = min(gap, interval.Round(time.Millisecond))
	}
	switch {
	case c.Limit == governor.LimitedByCost:
		return fmt.Sprintf("every %v, to limit the time that tasks spend on them", gap)
	case c.Limit == governor.LimitedByLag:
		return fmt.Sprintf("every %v, while the sources are behind", gap)
	case c.Limit == governor.LimitedByCheckpoints:
		return fmt.Sprintf("every %v, while checkpoints take their place", gap)
	case c.Limit == governor.LimitedByFailure && gap == 0:
		return "only at checkpoints for now, because several have failed"
	case c.Limit == governor.LimitedByFailure:
		return fmt.Sprintf("after %v, because a checkpoint has failed", gap)
	case interval > 0 && interval <= c.Least:
		return fmt.Sprintf("at each checkpoint, every %v", interval.Round(time.Millisecond))
	case goal > 0:
		return fmt.Sprintf("at most every %v, for -latency %v", c.Least, goal)
	}
	return fmt.Sprintf("at most every %v, the default without -latency", c.Least)
}

// isCommitting reports whether the commit or checkpoint under way is durable, and waits only for sinks.
func (s *Job) isCommitting() bool {
	c := &s.Checkpoints
	return c.InProgress == c.Last.ID || c.InProgress == s.Commits.Durable
}

// CommitPace returns the [Commits.Pace] of the job.
func (s Job) CommitPace() string { return s.Commits.Pace(s.LatencyGoal, s.Checkpoints.Interval) }

// fewerCheckpoints returns the advice to take checkpoints less often. The flag -interval alone would end the commits
// between them.
func (v view) fewerCheckpoints() string {
	if v.Commits.Least > 0 && v.LatencyGoal <= 0 {
		return "checkpoints less often (-interval, with -latency to keep the commits in between)"
	}
	return "checkpoints less often (-interval)"
}

// recentTime is the time that [Commits.Recent] covers.
const recentTime = 10 * time.Second

// A latencyWindow has the values of a histogram over the last recentTime, at least a second apart.
type latencyWindow struct{ points []latencyPoint } // oldest first

type latencyPoint struct {
	at    time.Time
	total Latencies
}

// add takes the histogram at a time, and returns its recent part.
func (w *latencyWindow) add(now time.Time, total Latencies) Latencies {
	if w.points == nil || now.Sub(w.points[len(w.points)-1].at) >= time.Second {
		w.points = append(w.points, latencyPoint{now, Latencies{}.Plus(total)})
	}
	for len(w.points) > 1 && now.Sub(w.points[1].at) >= recentTime {
		w.points = w.points[1:]
	}
	return total.Since(w.points[0].total)
}
