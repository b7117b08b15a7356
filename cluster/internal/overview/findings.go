package overview

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/cluster/internal/report"
	"github.com/flyball-stream/flyball/cluster/internal/status"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// Short names of severities.
const (
	note    = nodev1.Finding_SEVERITY_NOTE
	warning = nodev1.Finding_SEVERITY_WARNING
	grave   = nodev1.Finding_SEVERITY_ERROR
)

// noVerdict is the verdict of a finding that does not change how the job is doing.
const noVerdict = nodev1.Verdict_VERDICT_UNSPECIFIED

// A jury collects the findings of a status, the most important first.
type jury struct {
	status   *nodev1.Status
	verdict  nodev1.Verdict
	findings []*nodev1.Finding
}

// maxEvidence is the length in bytes at which evidence is cut. The log has all of an error.
const maxEvidence = 600

// add adds a finding, unless its step has one with the same cause. The first finding with a verdict decides. Notes stay
// behind all others.
func (j *jury) add(v nodev1.Verdict, f *nodev1.Finding) {
	isKnown := func(k *nodev1.Finding) bool { return k.Cause == f.Cause && k.Step == f.Step && k.Title == f.Title }
	if slices.ContainsFunc(j.findings, isKnown) {
		return
	}
	j.verdict = cmp.Or(j.verdict, v)
	f.Evidence = clip(f.Evidence, maxEvidence)
	at := slices.IndexFunc(j.findings, func(k *nodev1.Finding) bool { return k.Severity == note })
	if at < 0 || f.Severity == note {
		at = len(j.findings)
	}
	j.findings = slices.Insert(j.findings, at, f)
}

// clip cuts a text that has more than some bytes.
func clip(text string, bytes int) string {
	if len(text) <= bytes {
		return text
	}
	return strings.ToValidUTF8(text[:bytes], "") + "…"
}

// failedTitle adds nothing to the verdict of a job that has failed.
const failedTitle = "an error has ended it"

// judgeRecord judges a job that is over, or that has no stats.
func (j *jury) judgeRecord() {
	switch r := j.status.Job; r.GetState() {
	case nodev1.Job_STATE_ENDED:
		j.verdict = nodev1.Verdict_VERDICT_ENDED
	case nodev1.Job_STATE_STOPPED, nodev1.Job_STATE_CANCELED:
		j.verdict = nodev1.Verdict_VERDICT_STOPPED
	case nodev1.Job_STATE_FAILED:
		f := j.failure(r.Failure, r.Reason, failedTitle)
		f.Remedy = "remove the cause of the error, then start the job again; it resumes from its latest checkpoint"
		j.add(nodev1.Verdict_VERDICT_FAILED, f)
	case nodev1.Job_STATE_WAITING:
		j.addNodeWait(r.Reason)
	default:
		j.add(nodev1.Verdict_VERDICT_UNKNOWN, &nodev1.Finding{
			Severity: grave, Cause: "leader", Title: "its leader does not answer", Evidence: j.status.Unavailable,
			Remedy: "nothing if the job is just changing its leader; otherwise a look at the nodes (the command nodes)",
		})
	}
}

func (j *jury) addNodeWait(reason string) {
	j.add(nodev1.Verdict_VERDICT_WAITING, &nodev1.Finding{
		Severity: grave, Cause: string(stats.CauseOutside), Title: "its nodes or their state are not ready",
		Evidence: reason, Remedy: stats.WaitRemedy,
	})
}

// addStartWait explains a job whose next attempt cannot begin.
func (j *jury) addStartWait() {
	s := j.status.Stats
	if b := s.Checkpoints.GetBucket(); b.GetWaitingNanos() > 0 || b.GetFailure() != "" {
		j.add(nodev1.Verdict_VERDICT_WAITING, &nodev1.Finding{
			Severity: grave, Cause: string(stats.CauseOutside), Title: "its start needs the bucket",
			Evidence: cmp.Or(b.Failure, s.Failure), Remedy: stats.WaitRemedy,
		})
		return
	}
	j.addNodeWait(s.Failure)
}

// failure returns the finding for an error. It has the given title if the error names no step.
func (j *jury) failure(cause *nodev1.Failure, text, title string) *nodev1.Finding {
	f := &nodev1.Finding{Severity: grave, Cause: "failure", Title: title, Evidence: text, Step: cause.GetStep()}
	if f.Step != "" {
		f.Title, f.Vertex = fmt.Sprintf("the step %q had an error", f.Step), FindVertex(j.status.Plan, f.Step).GetName()
	}
	if f.Vertex != "" {
		f.Path = []string{f.Vertex}
	}
	return f
}

// addRestart adds the failure of the latest attempt.
func (j *jury) addRestart(v nodev1.Verdict) {
	f := j.failure(j.status.Stats.LastFailure, j.status.Stats.Failure, "its latest attempt has failed")
	f.Remedy = "if the error comes again, remove its cause; the job resumes from its latest checkpoint by itself"
	if v == noVerdict {
		f.Severity, f.Title = warning, "it has no checkpoint since its restart"
	}
	j.add(v, f)
}

// judgeWork judges a job whose attempt is under way. The order of the calls is the ranking: what stops the job, what
// slows it down, and what is wrong although it keeps up.
func (j *jury) judgeWork(t *nodev1.Tiles) {
	s := j.status.Stats
	phase := stats.Phase(s.Phase)
	if phase == stats.Stopping || phase == stats.Ended {
		j.verdict = nodev1.Verdict_VERDICT_STOPPED
	}
	isRecovering := status.Stats(j.status).IsRecovering()
	if isRecovering && s.MeasuredNanos == 0 {
		j.addRestart(nodev1.Verdict_VERDICT_RESTARTING)
	}

	j.addPaths(nodev1.Verdict_VERDICT_WAITING, stats.CauseOutside)
	j.addWaits()
	if h := j.status.Findings.GetCheckpoint(); h.GetCause() == string(stats.CauseOutside) {
		j.addCheckpoint(h)
	}
	j.addPaths(nodev1.Verdict_VERDICT_WAITING, stats.CausePreload)
	j.addPaths(nodev1.Verdict_VERDICT_BEHIND, "")
	j.addLag(t)
	j.addCheckpoint(j.status.Findings.GetCheckpoint())
	j.addCheckpointFailure()
	if isRecovering && s.MeasuredNanos > 0 {
		j.addRestart(noVerdict)
	}
	if s.Trouble != "" && !slices.ContainsFunc(j.findings, func(f *nodev1.Finding) bool { return f.Severity > note }) {
		j.add(noVerdict, &nodev1.Finding{
			Severity: warning, Cause: "replicas", Title: "its state is not safe yet", Evidence: s.Trouble,
		})
	}
	j.addPaths(noVerdict, stats.CauseDrift)

	if s.MeasuredNanos == 0 {
		j.verdict = cmp.Or(j.verdict, nodev1.Verdict_VERDICT_STARTING)
	}
	j.verdict = cmp.Or(j.verdict, nodev1.Verdict_VERDICT_KEEPS_UP)
}

// severities has the causes of paths that are no bottlenecks.
var severities = map[stats.Cause]nodev1.Finding_Severity{
	stats.CauseOutside: grave, stats.CausePreload: warning, stats.CauseDrift: note,
}

// addPaths adds the paths that end at a cause or, if that is "", at a bottleneck.
func (j *jury) addPaths(v nodev1.Verdict, cause stats.Cause) {
	for _, p := range j.status.Findings.GetPaths() {
		h := p.Hops[len(p.Hops)-1]
		severity, isSpecial := severities[stats.Cause(h.Cause)]
		if h.KeepsUp || h.Cause == string(stats.CauseInput) || h.Cause != string(cause) && (isSpecial || cause != "") {
			continue
		}
		f := findingOf(h, cmp.Or(severity, warning), j.titleOf(h))
		for _, hop := range p.Hops {
			f.Path = append(f.Path, hop.Vertex)
		}
		f.Evidence = taskName(h) + " " + h.Why
		j.add(v, f)
	}
}

func findingOf(h *nodev1.Findings_Hop, severity nodev1.Finding_Severity, title string) *nodev1.Finding {
	return &nodev1.Finding{
		Severity: severity, Cause: h.Cause, Step: h.Step, Vertex: h.Vertex, Subtask: h.Subtask, Host: h.Host,
		Title: title, Evidence: h.Why, Remedy: h.Help,
	}
}

// taskName returns the name of the task of a hop, such as "count[1] on b".
func taskName(h *nodev1.Findings_Hop) string {
	name := fmt.Sprintf("%s[%d]", h.Vertex, h.Subtask)
	if h.Host != "" {
		name += " on " + h.Host
	}
	return name
}

// addWaits adds the waits of sources and sinks, also of those that hold up no other task yet.
func (j *jury) addWaits() {
	for _, m := range j.status.Stats.Waits {
		w := stats.Wait{Step: m.Step, For: m.For, Normal: m.Normal, Lasted: time.Duration(m.LastedNanos)}
		f := &nodev1.Finding{
			Severity: grave, Cause: string(stats.CauseOutside), Step: w.Step, Title: j.waitTitle(w.Step),
			Vertex: FindVertex(j.status.Plan, w.Step).GetName(), Host: m.Host,
			Evidence: fmt.Sprintf("%q %v", w.Step, w), Remedy: stats.WaitRemedy,
		}
		switch {
		case w.IsProblem():
			j.add(nodev1.Verdict_VERDICT_WAITING, f)
		case w.Normal && w.Lasted >= stats.MinReportedWait:
			f.Severity, f.Title, f.Remedy = note, fmt.Sprintf("%q waits for more input", w.Step), ""
			j.add(noVerdict, f)
		}
	}
}

// A source is behind if it has more unread records than minLag, and than it reads in lagTime.
const (
	minLag  = 1000
	lagTime = 10 * time.Second
)

// addLag adds the sources that know of much unread input, although nothing in the flow holds them up.
func (j *jury) addLag(t *nodev1.Tiles) {
	s := j.status.Stats
	if j.verdict != noVerdict || s.MeasuredNanos == 0 || t.LagRecords == nil {
		return
	}
	for _, g := range s.Gauges {
		if !isLag(j.status.Plan, g) {
			continue
		}
		v := vertexFigures(j.status, FindVertex(j.status.Plan, g.Step))
		if g.Value <= max(minLag, v.InPerSecond*lagTime.Seconds()) || j.isDrifting(v.Name) {
			continue
		}
		j.add(nodev1.Verdict_VERDICT_BEHIND, &nodev1.Finding{
			Severity: warning, Cause: string(stats.CauseInput), Step: g.Step, Vertex: v.Name, Path: []string{v.Name},
			Title: fmt.Sprintf("the source %q gets its input slowly", g.Step),
			Evidence: fmt.Sprintf("%q has %s records to read, and reads %.0f a second; the flow could take more",
				g.Step, humanize.Comma(int64(g.Value)), v.InPerSecond),
			Remedy: "a faster or nearer service, or more splits at a time (-parallelism)",
		})
	}
}

// isDrifting reports whether a source waits for others that are behind it in event time.
func (j *jury) isDrifting(vertex string) bool {
	return slices.ContainsFunc(j.status.Findings.GetPaths(), func(p *nodev1.Findings_Path) bool {
		return p.Hops[0].Vertex == vertex && p.Hops[0].Cause == string(stats.CauseDrift)
	})
}

// addCheckpoint adds the reason why checkpoints are slow. The hop may be nil.
func (j *jury) addCheckpoint(h *nodev1.Findings_Hop) {
	if h == nil {
		return
	}
	c := j.status.Stats.Checkpoints
	f, v := findingOf(h, warning, ""), noVerdict
	// No output is committed while a checkpoint or its upload does not end.
	usual := max(c.GetIntervalNanos(), c.GetLast().GetDurationNanos()+c.GetCommit().GetTookNanos())
	isStuck := c.GetInProgress() != 0 && c.PendingNanos > max(2*usual, int64(stats.MinReportedWait))
	if h.Cause == string(stats.CauseOutside) {
		isStuck = c.GetBucket().GetWaitingNanos() >= int64(time.Second)
	}
	if isStuck && j.verdict != nodev1.Verdict_VERDICT_BEHIND {
		f.Severity, v = grave, nodev1.Verdict_VERDICT_WAITING
	}
	f.Title = checkpointTitle(h, c)
	j.add(v, f)
}

func (j *jury) addCheckpointFailure() {
	c := j.status.Stats.Checkpoints
	if c.GetFailure() == "" {
		return
	}
	j.add(noVerdict, &nodev1.Finding{
		Severity: grave, Cause: "checkpoint failure", Title: "its latest checkpoint has failed", Evidence: c.Failure,
		Remedy: "remove the cause of the error; output is committed with the next complete checkpoint",
	})
}

// addDrops adds the largest count of records that were left out.
func (j *jury) addDrops(t *nodev1.Tiles) {
	if len(t.Drops) == 0 {
		return
	}
	c := t.Drops[0]
	f := &nodev1.Finding{
		Severity: warning, Cause: "dropped", Step: c.Step, Vertex: FindVertex(j.status.Plan, c.Step).GetName(),
		Title:    fmt.Sprintf("%q has left records out", c.Step),
		Evidence: fmt.Sprintf("%q counts %s as %q", c.Step, humanize.Comma(c.Value), c.Name),
		Remedy:   "a look at these records and at the log, which have the reasons",
	}
	if c.Name == "late" {
		f.Title = fmt.Sprintf("records have come too late for %q", c.Step)
		f.Remedy = "a larger disorder in dataflow.EventTime, or a use for the late records (dataflow.Late)"
	}
	if others := t.Dropped - c.Value; others > 0 {
		f.Evidence += fmt.Sprintf("; other counts add up to %s", report.Number(others))
	}
	j.add(noVerdict, f)
}
