package stats

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"time"
)

// Verdict says in a word how a job is doing.
type Verdict int

// The verdicts.
const (
	noVerdict         Verdict = iota
	VerdictKeepsUp            // it processes all input that arrives
	VerdictBehind             // something in the flow limits its rate
	VerdictWaiting            // it waits for something outside the flow
	VerdictRestarting         // an attempt has failed, and the next one has not begun to work
	VerdictFailed             // it has failed and does not start again
	VerdictStopped            // it was stopped or canceled
	VerdictEnded              // it has read all its input, or was drained
	VerdictStarting           // nothing has been measured yet
	VerdictUnknown            // its leader does not answer
	VerdictStopping           // it takes its final checkpoint
	VerdictStandingBy         // the process is ready to take the job over
)

// A Record is what is known of a job besides its stats.
type Record struct {
	// State is the verdict on a job that is over or has no stats, and 0 for other jobs.
	State          Verdict
	Reason         string   // for State
	FailedStep     string   // the step that Reason is about, or ""
	FailedAt       string   // see [Failure.At]
	Sources, Sinks []string // if nil, they are taken from the job's tasks
	LostVoters     []string // servers that do not answer, if the cluster has no quorum without them
	StalledNodes   []string // nodes that the job needs, and whose disks do not answer
	SilentNodes    []string // nodes of the job that do not answer, and are not lost yet
}

// A Judgment says whether a job is well, and why not.
type Judgment struct {
	Verdict Verdict
	// Findings has the most important first, and notes last. Unless the job keeps up, the first one is the cause of the
	// verdict.
	Findings []Finding
}

// Judge judges the job. The command why, the console, the history and the metrics all show its result.
func (s Job) Judge(r Record) Judgment {
	j := &judge{Job: s, record: r}
	if r.Sources == nil {
		j.record.Sources, j.record.Sinks = s.connectors()
	}
	j.findNodes(NoQuorum, r.LostVoters)
	j.findNodes(StalledDisk, r.StalledNodes)
	j.findNodes(SilentNode, r.SilentNodes)
	switch {
	case r.State != noVerdict:
		j.findInRecord()
	case s.Phase == StandingBy:
		j.findStandby()
	case s.Phase == Waiting:
		j.findStartWait()
		j.findTroubles()
	case s.Phase == Restarting:
		j.add(VerdictRestarting, Grave, j.failure(AttemptFailed))
	default:
		j.paths, j.checkpoint = s.findLimits()
		for _, rule := range rules {
			rule(j)
		}
	}
	if r.State == noVerdict {
		j.findRestarts()
	}
	j.findDrops()
	return j.Judgment
}

// connectors returns the names of the sources and sinks.
func (s *Job) connectors() (sources, sinks []string) {
	for i := range s.Tasks {
		t := &s.Tasks[i]
		for k, step := range t.Steps {
			if k == 0 && t.Source && !slices.Contains(sources, step) {
				sources = append(sources, step)
			} else if k < len(t.Sinks) && t.Sinks[k] && !slices.Contains(sinks, step) {
				sinks = append(sinks, step)
			}
		}
	}
	return sources, sinks
}

// rules judge a job whose attempt is under way. Their order is the ranking: what stops the job, what slows it down, and
// what is wrong although it keeps up. The first one that has a verdict decides.
var rules = []func(*judge){
	(*judge).findStop,
	(*judge).findRestart,
	(*judge).findHangs,
	(*judge).findOutages,
	(*judge).findBadRows,
	(*judge).findFill,
	(*judge).findPreloads,
	(*judge).findLoads,
	(*judge).findLeaps,
	(*judge).findLosses,
	(*judge).findBottlenecks,
	(*judge).findStands,
	(*judge).findHolders,
	(*judge).findLag,
	(*judge).findTroubles,
	(*judge).findAmplification,
	(*judge).findCheckpointTrouble,
	(*judge).findRooms,
	(*judge).findRisk,
	(*judge).findAging,
	(*judge).findMissedGoals,
	(*judge).findLimitedIntake,
	(*judge).findYields,
	(*judge).findDrift,
	(*judge).findNothing,
}

// A judge collects the findings about a job.
type judge struct {
	Job
	Judgment
	record     Record
	paths      []Finding // the limit of each source
	checkpoint *Finding  // why checkpoints are slow, or nil
	leapt      []string  // steps before which event time is ahead of the clock
}

// about returns a finding about a step of a task.
func (j *judge) about(kind Kind, task int, step string) Finding {
	t := &j.Tasks[task]
	return Finding{Kind: kind, Step: step, Task: task, Vertex: t.Vertex, Subtask: t.Subtask, Host: t.Host}
}

// add adds a finding, and gives the verdict unless there is one.
func (j *judge) add(v Verdict, severity Severity, f Finding) {
	f.Severity = severity
	f.IsSource, f.IsSink = slices.Contains(j.record.Sources, f.Step), slices.Contains(j.record.Sinks, f.Step)
	at := slices.IndexFunc(j.Findings, func(k Finding) bool { return k.Severity == Note })
	if j.Verdict == noVerdict && v != noVerdict {
		j.Verdict, at = v, 0
	} else if at < 0 || severity == Note {
		at = len(j.Findings)
	}
	j.Findings = slices.Insert(j.Findings, at, f)
}

// addOnce is add, unless the step has such a finding: several paths and hosts may lead to it.
func (j *judge) addOnce(v Verdict, severity Severity, f Finding) {
	if !slices.ContainsFunc(j.Findings, func(k Finding) bool {
		return k.Kind.Cause() == f.Kind.Cause() && k.Step == f.Step && k.Severity == severity
	}) {
		j.add(v, severity, f)
	}
}

// addPaths adds the paths that do not keep up, and end at a cause that is wanted.
func (j *judge) addPaths(v Verdict, severity Severity, isWanted func(Cause) bool) {
	for _, f := range j.paths {
		if !f.KeepsUp && isWanted(f.Kind.Cause()) {
			j.addOnce(v, severity, f)
		}
	}
}

func (c Cause) is(other Cause) bool { return c == other }

func (j *judge) findInRecord() {
	r := &j.record
	j.Verdict = cmp.Or(j.Verdict, r.State)
	kind := map[Verdict]Kind{VerdictFailed: JobFailed, VerdictWaiting: AwaitsNodes, VerdictUnknown: NoLeader}[r.State]
	if kind != 0 {
		j.add(r.State, Grave, Finding{Kind: kind, Task: -1, Step: r.FailedStep, Private: r.Reason, At: r.FailedAt})
	}
}

// findNodes adds a finding about some nodes for which a job that is not over waits.
func (j *judge) findNodes(kind Kind, names []string) {
	if names != nil && slices.Contains([]Verdict{noVerdict, VerdictWaiting, VerdictUnknown}, j.record.State) {
		j.add(VerdictWaiting, Grave, Finding{Kind: kind, Task: -1, Name: strings.Join(names, ", ")})
	}
}

func (j *judge) findStandby() {
	j.add(VerdictStandingBy, Note, Finding{Kind: StandsBy, Task: -1, Private: j.Failure})
	if j.Trouble != "" {
		j.add(noVerdict, Warning, Finding{Kind: CannotTakeOver, Task: -1, Private: j.Trouble})
	}
}

func (j *judge) findStartWait() {
	f := Finding{Kind: AwaitsNodes, Task: -1, Private: j.Failure}
	switch b := &j.Checkpoints.Bucket; {
	case b.Waiting > 0 || b.Failure != "":
		f.Kind, f.Private = AwaitsBucket, cmp.Or(b.Failure, j.Failure)
	case len(j.Waits) > 0:
		w := j.Waits[0]
		f = Finding{Kind: StepWaits, Task: -1, Step: w.Step, Host: w.Host, Wait: w}
	case j.IsAlone:
		f.Kind = AwaitsStart
	}
	j.add(VerdictWaiting, Grave, f)
}

// failure returns a finding for the failure of the latest attempt.
func (j *judge) failure(kind Kind) Finding {
	f := Finding{Kind: kind, Task: -1, Private: j.Failure}
	if last := j.LastFailure; last != nil { // its cause has no values of records
		f.Step, f.At, f.Private = last.Step, last.At, cmp.Or(last.Cause, j.Failure)
	}
	return f
}

func (j *judge) findStop() {
	if j.Phase == Stopping || j.Phase == Ended {
		j.Verdict = VerdictStopping
	}
}

func (j *judge) findRestart() {
	if j.IsRecovering() && j.Measured == 0 {
		j.add(VerdictRestarting, Grave, j.failure(AttemptFailed))
	}
}

// findOutages finds all that waits for something outside the flow.
func (j *judge) findOutages() {
	j.addPaths(VerdictWaiting, Grave, CauseOutside.is)
	for _, w := range j.Waits {
		f := Finding{Kind: StepWaits, Task: -1, Step: w.Step, Host: w.Host, Wait: w}
		if w.IsProblem() {
			j.addOnce(VerdictWaiting, Grave, f)
		} else if w.Normal && w.Lasted >= MinReportedWait && !j.Filling && j.sinkWait(w.Step) == nil {
			f.Kind = SourceWaits
			j.addOnce(noVerdict, Note, f)
		}
	}
	if f := j.checkpoint; f != nil && f.Kind.Cause() == CauseOutside {
		j.addCheckpoint(j.Checkpoints.Bucket.Waiting >= minExplainedWait)
	}
}

// addCheckpoint adds the reason why checkpoints are slow. No output is committed while one is stuck.
func (j *judge) addCheckpoint(isStuck bool) {
	if isStuck && j.Verdict != VerdictBehind {
		j.add(VerdictWaiting, Grave, *j.checkpoint)
	} else {
		j.add(noVerdict, Warning, *j.checkpoint)
	}
}

func (j *judge) findFill() {
	if j.Filling {
		f := Finding{Kind: Fill, Task: -1}
		for k, n := range j.Counters {
			if k.Name == RowsSent {
				f.Count += n
			}
		}
		j.add(VerdictWaiting, Warning, f)
	}
}

func (j *judge) findPreloads() { j.addPaths(VerdictWaiting, Warning, CausePreload.is) }

func (j *judge) findBottlenecks() {
	for _, f := range j.paths {
		isFound := f.Kind == HungCall ||
			slices.Contains([]Cause{CauseOutside, CausePreload, CauseDrift, CauseStuck}, f.Kind.Cause())
		if !f.KeepsUp && !isFound {
			j.addOnce(VerdictBehind, Warning, f)
		}
	}
}

// A source is behind if it has more unread records than minLag, and than it reads in lagTime.
const (
	minLag  = 1000
	lagTime = 10 * time.Second
)

// findLag finds the sources that know of much unread input, although nothing in the flow holds them up.
func (j *judge) findLag() {
	if j.Verdict != noVerdict || j.Measured == 0 {
		return
	}
	for _, step := range slices.Sorted(slices.Values(j.record.Sources)) {
		lag, rate := j.unread(step)
		isAhead := slices.ContainsFunc(j.paths, func(f Finding) bool { return f.Kind == AheadInTime && f.Step == step })
		if lag > max(minLag, rate*lagTime.Seconds()) && !math.IsInf(lag, 0) && !isAhead {
			j.add(VerdictBehind, Warning, Finding{Kind: Lag, Task: -1, Step: step, Count: int64(lag), Rate: rate})
		}
	}
}

func (j *judge) findCheckpointTrouble() {
	c := &j.Checkpoints
	if f := j.checkpoint; f != nil && f.Kind.Cause() != CauseOutside {
		usual := max(c.Interval, c.Last.Duration+c.Commit.Took)
		isStuck := c.InProgress != 0 && c.Pending > max(2*usual, MinReportedWait)
		if j.commitsTooSlowly(f, isStuck) {
			j.add(VerdictBehind, Warning, *f)
		} else {
			j.addCheckpoint(isStuck)
		}
	}
	if c.Failure != "" {
		j.add(noVerdict, Grave, Finding{Kind: CheckpointFailed, Task: -1, Private: c.Failure})
	}
}

// commitsTooSlowly reports whether a sink works, but takes much longer to commit its output than the flow to make it.
// Its outbox hides that from the sources for a long time.
func (j *judge) commitsTooSlowly(f *Finding, isStuck bool) bool {
	if f.Kind.Cause() != CauseSink {
		return false
	}
	if isStuck {
		return j.sinkWait(f.Step) != nil
	}
	return j.Checkpoints.Commit.Took >= max(2*j.Checkpoints.Interval, MinStand)
}

// sinkWait returns a normal wait of a sink, such as for its rate limit, or nil. An empty name stands for any sink.
func (s *Job) sinkWait(step string) *Wait {
	_, sinks := s.connectors()
	for i, w := range s.Waits {
		if w.Normal && cmp.Or(step, w.Step) == w.Step && slices.Contains(sinks, w.Step) {
			return &s.Waits[i]
		}
	}
	return nil
}

// findRisk finds why the state of a job is not safe.
func (j *judge) findRisk() {
	if j.IsRecovering() && j.Measured > 0 {
		j.add(noVerdict, Warning, j.failure(NotRecovered))
	}
	explains := func(f Finding) bool { return f.Severity > Note && f.Kind != StepTrouble }
	if j.Trouble != "" && !slices.ContainsFunc(j.Findings, explains) {
		j.add(noVerdict, Warning, Finding{Kind: StateAtRisk, Task: -1, Private: j.Trouble})
	}
}

func (j *judge) findDrift() { j.addPaths(noVerdict, Note, CauseDrift.is) }

// findNothing gives the verdict if no finding has.
func (j *judge) findNothing() {
	if j.Measured == 0 {
		j.Verdict = cmp.Or(j.Verdict, VerdictStarting)
	}
	j.Verdict = cmp.Or(j.Verdict, VerdictKeepsUp)
}
