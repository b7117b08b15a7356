package stats

import (
	"fmt"
	"slices"
	"time"
)

// LagSeconds is the gauge with the age of a source's oldest unread input.
const LagSeconds = "lag_seconds"

// ResultAge returns how far the committed results are behind the input. It is about 0 for a job that is well and idle.
// It grows while a commit is stuck, a source is cut off, results are held back or the job restarts. It is unknown for
// a standby, and until the job has first run with complete results in this process.
//
// Records that wait for a watermark, as in an open window, do not count.
func (s *Job) ResultAge() (age time.Duration, known bool) {
	switch {
	case s.Phase == StandingBy:
		return 0, false
	case s.IsPublishing():
		return s.presentAge(), true
	case s.Past.AsOf.IsZero():
		return 0, false
	}
	return s.Past.Time.Sub(s.Past.AsOf), true
}

// IsPublishing reports whether the measurements of the attempt tell the age of the results.
func (s *Job) IsPublishing() bool {
	return s.Phase == Running && !s.Recovering && !s.Filling && len(s.Holds) == 0 && len(s.Tasks) > 0 &&
		!slices.ContainsFunc(s.Tasks, func(t Task) bool { return !t.Opened || t.AwaitsPreload })
}

// presentAge returns the longest delay between input and commit. It is no sum, because a stuck commit also stops the
// sources.
func (s *Job) presentAge() time.Duration {
	_, lag := s.SourceLag()
	age := max(lag, s.UncommittedAge())
	sources, sinks := s.connectors()
	for _, step := range sources {
		if records, rate := s.unread(step); records > minLag && rate > 0 {
			age = max(age, durationOf(records/rate))
		}
	}
	for _, w := range s.Waits {
		if !w.Normal && !slices.Contains(sinks, w.Step) { // a sink may wait with output that is committed
			age = max(age, w.Lasted)
		}
	}
	for i := range s.Tasks {
		if h := s.Tasks[i].Hang; h != nil {
			age = max(age, h.Lasted)
		}
	}
	return age
}

// UncommittedAge returns the age of the oldest output that waits for its commit, or 0.
func (s *Job) UncommittedAge() (age time.Duration) {
	if oldest := s.Commits.Oldest; !oldest.IsZero() {
		age = max(0, s.Past.Time.Sub(oldest))
	}
	for i := range s.Tasks {
		age = max(age, s.Tasks[i].Uncommitted)
	}
	return age
}

// SourceLag returns the source with the highest gauge [LagSeconds], or "" if none has that gauge.
func (s *Job) SourceLag() (source string, lag time.Duration) {
	sources, _ := s.connectors()
	for _, step := range sources {
		if value, ok := s.Gauges[CounterKey{step, LagSeconds}]; ok && (source == "" || durationOf(value) > lag) {
			source, lag = step, durationOf(value)
		}
	}
	return source, lag
}

// unread returns the records that a source has yet to read, and how many it reads in a second.
func (s *Job) unread(source string) (records, rate float64) {
	for i := range s.Tasks {
		if t := &s.Tasks[i]; s.Measured > 0 && slices.Contains(t.Steps, source) {
			rate += float64(t.Lately.Records) / s.Measured.Seconds()
		}
	}
	return s.Gauges[CounterKey{source, "lag"}], rate
}

// durationOf converts the seconds of a gauge. It returns 0 for values that are no age, such as NaN.
func durationOf(seconds float64) time.Duration {
	if seconds > 0 && seconds < 1e9 {
		return time.Duration(seconds * float64(time.Second))
	}
	return 0
}

// A climb tells for how long an age has kept growing. It counts only time in which it was looked at, so a pause of the
// process is no climb.
type climb struct {
	at         time.Time
	from, peak time.Duration // the age at the beginning, and the highest since
	lasted     time.Duration
	flat       time.Duration // time since the peak
}

const (
	// maxLook is the longest time that counts between two looks.
	maxLook = 2 * time.Second
	// minClimb is by how much an age must have grown.
	minClimb = 10 * time.Second
	// jitter is by how much an age may rise and fall without a meaning.
	jitter = 3 * time.Second
)

// add takes the next age. A climb ends when the age has lost half of its growth, or has had no peak for [MinStand].
func (c *climb) add(now time.Time, age time.Duration) (lasted time.Duration) {
	step := min(now.Sub(c.at), maxLook)
	switch {
	case c.at.IsZero() || age <= c.from || c.peak-age > max(jitter, (c.peak-c.from)/2) || c.flat >= MinStand:
		*c = climb{from: age, peak: age}
	case age < c.from+jitter:
	case age > c.peak:
		c.peak, c.flat, c.lasted = age, 0, c.lasted+step
	default:
		c.flat, c.lasted = c.flat+step, c.lasted+step
	}
	c.at = now
	if c.peak-c.from < minClimb {
		return 0
	}
	return c.lasted - c.flat
}

// ages is the part of a [Tracker] for the age of results.
type ages struct {
	asOf        time.Time
	output, lag climb
	committed   series
}

func (a *ages) observe(now time.Time, s *Job) {
	// A job learns of a load only at its first barrier.
	if s.IsPublishing() && s.Checkpoints.Completed+s.Commits.Completed > 0 {
		a.asOf = now.Add(-s.presentAge())
	}
	_, lag := s.SourceLag()
	s.Past.AsOf, s.Past.OutputAged, s.Past.LagGrew = a.asOf, a.output.add(now, s.UncommittedAge()), a.lag.add(now, lag)

	a.committed.add(now, s.Commits.Records)
	window := recentTime
	if !s.Commits.AreBetweenCheckpoints() || s.Commits.KeptOpen != nil {
		window = max(window, 2*s.Checkpoints.Interval)
	}
	s.Commits.Rate = a.committed.rateOver(window)
}

// findAging finds output and input that keep growing older. It needs no cause, and gives the verdict if none has.
func (j *judge) findAging() {
	if j.Verdict != noVerdict {
		return
	}
	due := max(j.Checkpoints.Interval, j.Schedule.Interval) // 0 if the job commits only at its end
	if gap := j.Commits.CurrentGap(); gap > 0 && j.Commits.KeptOpen == nil {
		due = min(due, gap)
	}
	due = max(due, j.Commits.Amplification.Pause)
	endsLoad := len(j.Holds) > 0 && j.Checkpoints.InProgress != 0 && j.Checkpoints.Pending < MinStand
	isDue := due > 0 && j.Past.OutputAged >= 2*due+MinStand && !endsLoad
	isStuck := j.Checkpoints.Pending >= MinStand && j.Past.OutputAged >= MinStand && !j.Commits.Oldest.IsZero() &&
		j.isCommitting()
	if isDue || isStuck {
		j.addAging(Finding{Kind: AgingOutput, Task: -1, Lasted: j.UncommittedAge()})
	}
	isAhead := slices.ContainsFunc(j.paths, func(f Finding) bool { return f.Kind == AheadInTime })
	if source, lag := j.SourceLag(); j.Past.LagGrew >= MinStand && !isAhead {
		j.addAging(Finding{Kind: GrowingLag, Task: -1, Step: source, Lasted: lag})
	}
}

// addAging adds a finding behind the warnings so far, which may have its cause.
func (j *judge) addAging(f Finding) {
	j.Verdict = VerdictBehind
	j.add(noVerdict, Warning, f)
}

func agingOutputText(v view) (evidence, remedy string) {
	return fmt.Sprintf("The oldest output has waited %s for its commit.", lasting(v.Lasted)),
		"a look at the destinations of the sinks and at the store of checkpoints, for locks and slow writes"
}

func growingLagText(v view) (evidence, remedy string) {
	return fmt.Sprintf("%q is %s behind its input, and that has grown for %s.", v.Step, lasting(v.Lasted),
		lasting(v.Past.LagGrew)), "a look at the load of its service, at large transactions there, and at the network"
}
