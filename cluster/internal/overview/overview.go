package overview

import (
	"fmt"
	"hash/fnv"
	"strconv"
	"strings"

	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/cluster/internal/redact"
	"github.com/flyball-stream/flyball/cluster/internal/status"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// Limits of the lists in an overview, which a flow could make as long as it likes.
const (
	maxFindings = 8
	maxDrops    = 10
	maxGauges   = 100
)

// Of returns the overview of a job. The status need not have stats.
func Of(m *nodev1.Status) *nodev1.Overview {
	o := &nodev1.Overview{Time: m.Time, Tiles: tilesOf(m), Restarts: int64(m.Job.GetFigures().GetRestarts())}
	if isRunning(m) {
		s := m.Stats
		o.MeasuredSeconds, o.PlanVersion, o.Moving = seconds(s.MeasuredNanos), PlanVersion(m.Plan), s.Moving
		o.Gauges = s.Gauges[:min(len(s.Gauges), maxGauges)]
		if mode := s.Tuning.GetMode(); mode != "off" {
			o.Tuner = mode
		}
		for _, v := range m.Plan.GetVertices() {
			o.Vertices = append(o.Vertices, vertexFigures(m, v))
		}
		o.Edges = edgeFigures(m, o.Vertices)
	}

	o.Verdict, o.Findings = judge(m, o.Tiles)
	o.Findings = o.Findings[:min(len(o.Findings), maxFindings)]
	title := ""
	if len(o.Findings) > 0 && o.Findings[0].Severity > nodev1.Finding_SEVERITY_NOTE {
		title = o.Findings[0].Title
	}
	o.Sentence = Sentence(m.Job.GetName(), o.Verdict, title)
	if o.Verdict == nodev1.Verdict_VERDICT_STOPPED && !isOver(m.Job) {
		o.Sentence = fmt.Sprintf("Job %s is stopping.", m.Job.GetName())
	}
	return o
}

func isOver(j *nodev1.Job) bool { return j.GetState() > nodev1.Job_STATE_WAITING }

// isRunning reports whether a status has the stats of a job that is not over.
func isRunning(m *nodev1.Status) bool { return m.Stats != nil && !isOver(m.Job) }

// Public returns a copy of a status without keys, flags and the texts of errors. It has the same verdict and figures.
func Public(m *nodev1.Status) *nodev1.Status {
	isRecovering := status.IsRecovering(m.Stats)
	m = redact.Private(m)
	if m.Stats != nil {
		m.Stats.Recovering = isRecovering
		s := status.Stats(m)
		status.SetFindings(m, &s)
	}
	return m
}

var predicates = map[nodev1.Verdict]string{
	nodev1.Verdict_VERDICT_KEEPS_UP:   "keeps up",
	nodev1.Verdict_VERDICT_BEHIND:     "is behind",
	nodev1.Verdict_VERDICT_WAITING:    "is waiting",
	nodev1.Verdict_VERDICT_RESTARTING: "is restarting",
	nodev1.Verdict_VERDICT_FAILED:     "has failed",
	nodev1.Verdict_VERDICT_STOPPED:    "is stopped",
	nodev1.Verdict_VERDICT_ENDED:      "has ended",
	nodev1.Verdict_VERDICT_STARTING:   "is starting",
	nodev1.Verdict_VERDICT_UNKNOWN:    "cannot be reached",
}

// Sentence returns a verdict as a sentence. Title is that of the first finding, or "".
func Sentence(job string, v nodev1.Verdict, title string) string {
	text := "Job " + job + " " + predicates[v]
	switch {
	case title == "" || title == failedTitle:
	case v == nodev1.Verdict_VERDICT_KEEPS_UP || v == nodev1.Verdict_VERDICT_STARTING ||
		v == nodev1.Verdict_VERDICT_STOPPED || v == nodev1.Verdict_VERDICT_ENDED:
		text += ", but " + title
	default:
		text += ": " + title
	}
	return text + "."
}

// Word returns a verdict in lower case, such as "keeps up".
func Word(v nodev1.Verdict) string {
	return strings.ToLower(strings.ReplaceAll(strings.TrimPrefix(v.String(), "VERDICT_"), "_", " "))
}

// PlanVersion returns a text that changes with the vertices of a plan and their parallelism.
func PlanVersion(p *nodev1.Plan) string {
	h := fnv.New64a()
	fmt.Fprint(h, p.GetFingerprint())
	for _, v := range p.GetVertices() {
		fmt.Fprintf(h, " %q %d", v.Name, v.Parallelism)
	}
	return strconv.FormatUint(h.Sum64(), 36)
}

// judge returns the verdict and all findings. The first of these is the cause, unless the job is well.
func judge(m *nodev1.Status, t *nodev1.Tiles) (nodev1.Verdict, []*nodev1.Finding) {
	j := jury{status: m}
	switch phase := stats.Phase(m.Stats.GetPhase()); {
	case !isRunning(m):
		j.judgeRecord()
	case phase == stats.Waiting:
		j.addStartWait()
	case phase == stats.Restarting:
		j.addRestart(nodev1.Verdict_VERDICT_RESTARTING)
	default:
		j.judgeWork(t)
	}
	j.addDrops(t)
	return j.verdict, j.findings
}
