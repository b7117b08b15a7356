package overview

import (
	"cmp"
	"strings"

	"github.com/flyball-stream/flyball/actors/stats"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

const note = nodev1.Finding_SEVERITY_NOTE

var verdicts = map[stats.Verdict]nodev1.Verdict{
	stats.VerdictKeepsUp:    nodev1.Verdict_VERDICT_KEEPS_UP,
	stats.VerdictBehind:     nodev1.Verdict_VERDICT_BEHIND,
	stats.VerdictWaiting:    nodev1.Verdict_VERDICT_WAITING,
	stats.VerdictRestarting: nodev1.Verdict_VERDICT_RESTARTING,
	stats.VerdictFailed:     nodev1.Verdict_VERDICT_FAILED,
	stats.VerdictStopping:   nodev1.Verdict_VERDICT_STOPPED,
	stats.VerdictStopped:    nodev1.Verdict_VERDICT_STOPPED,
	stats.VerdictEnded:      nodev1.Verdict_VERDICT_ENDED,
	stats.VerdictStarting:   nodev1.Verdict_VERDICT_STARTING,
	stats.VerdictUnknown:    nodev1.Verdict_VERDICT_UNKNOWN,
	stats.VerdictStandingBy: nodev1.Verdict_VERDICT_STANDING_BY,
}

// addJudgment adds the verdict, the sentence and the findings of [stats.Job.Judge].
func addJudgment(o *nodev1.Overview, m *nodev1.Status, s *stats.Job) {
	j := s.Judge(RecordOf(m))
	o.Verdict, o.Sentence = verdicts[j.Verdict], s.Sentence(m.Job.GetName(), j)
	for _, f := range j.Findings[:min(len(j.Findings), maxFindings)] {
		o.Findings = append(o.Findings, encodeFinding(s, m.Plan, f))
	}
}

// RecordOf returns the parts of a status that the judge needs besides the stats.
func RecordOf(m *nodev1.Status) stats.Record {
	r := stats.Record{
		Reason: m.Job.GetReason(), LostVoters: m.LostVoters, StalledNodes: m.StalledNodes, SilentNodes: m.SilentNodes,
	}
	switch state := m.Job.GetState(); {
	case isRunning(m):
	case state == nodev1.Job_STATE_ENDED:
		r.State = stats.VerdictEnded
	case state == nodev1.Job_STATE_STOPPED || state == nodev1.Job_STATE_CANCELED:
		r.State = stats.VerdictStopped
	case state == nodev1.Job_STATE_FAILED:
		f := m.Job.Failure
		r.State, r.FailedStep, r.FailedAt = stats.VerdictFailed, f.GetStep(), f.GetAt()
		r.Reason = cmp.Or(f.GetCause(), r.Reason) // without the values of records
	case state == nodev1.Job_STATE_WAITING:
		r.State = stats.VerdictWaiting
	default:
		r.State, r.Reason = stats.VerdictUnknown, m.Unavailable
	}
	for _, step := range m.Plan.GetSteps() {
		if step.Source {
			r.Sources = append(r.Sources, step.Name)
		}
		if step.Sink {
			r.Sinks = append(r.Sinks, step.Name)
		}
	}
	return r
}

// maxEvidence is the length in bytes at which evidence is cut. The log has all of an error.
const maxEvidence = 600

func encodeFinding(s *stats.Job, p *nodev1.Plan, f stats.Finding) *nodev1.Finding {
	w, cause := s.Words(f), f.Kind.Cause()
	m := &nodev1.Finding{
		Severity: nodev1.Finding_Severity(f.Severity), Cause: string(cause),
		Step: f.Step, Vertex: cmp.Or(f.Vertex, FindVertex(p, f.Step).GetName()), Subtask: int64(f.Subtask),
		Host: f.Host, Title: w.Title, Evidence: clip(w.Evidence, maxEvidence), Remedy: w.Remedy,
	}
	for _, task := range f.Path {
		m.Path = append(m.Path, s.Tasks[task].Vertex)
	}
	isMarked := cause == stats.CauseFailure || f.Kind == stats.Lag || f.Kind == stats.StepTrouble ||
		f.Severity == stats.Grave && !f.IsLimit()
	if m.Vertex != "" && isMarked { // the console marks the end of a path
		m.Path = []string{m.Vertex}
	}
	return m
}

// clip cuts a text that has more than some bytes.
func clip(text string, bytes int) string {
	if len(text) <= bytes {
		return text
	}
	return strings.ToValidUTF8(text[:bytes], "") + "…"
}
