// Package overview shows a job by its status: whether it is well, why not, and its figures.
//
// [Of] returns the verdict and the findings of [stats.Job.Judge] in words, and the main figures. The commands why
// and top, the console and the history all show its result, so they never disagree. [Vertex], [Subtasks] and [Splits]
// have the details of one step, [Cluster] sums up all jobs, and [Text] is for terminals.
//
//	o := overview.Of(status)
//	fmt.Println(o.Sentence) // Job shop is behind: the sink "orders" is slow.
//
// The sentence and the titles of findings have no keys and no texts of errors. Other texts have none if the status
// comes from [Public].
//
// The package is pure. It belongs to the engine: programs do not import it.
package overview

import (
	"fmt"
	"hash/fnv"
	"strconv"
	"strings"

	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/cluster/internal/redact"
	"github.com/flyball-stream/flyball/cluster/internal/report"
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

	s := status.Stats(m)
	if isRunning(m) {
		addCommits(o, &s)
		if source, lag := s.SourceLag(); source != "" {
			o.Tiles.SourceLagSeconds = new(round(lag.Seconds()))
		}
	}
	addJudgment(o, m, &s)
	return o
}

// addCommits adds the pace and the output of commits, and the latency until the commit where a goal would count that.
func addCommits(o *nodev1.Overview, s *stats.Job) {
	o.Commits = report.DescribeCommits(*s)
	if o.Commits != "" && (s.Commits.Records > 0 || s.UncommittedAge() > 0) { // an earlier release has neither
		o.Tiles.CommittedPerSecond = new(round(s.Commits.Rate))
		o.Tiles.UncommittedSeconds = new(round(s.UncommittedAge().Seconds()))
	}
	if h := s.Commits.Recent; s.Commits.AreBetweenCheckpoints() && h.Records() > 0 {
		o.Tiles.CommitLatency = &nodev1.Tiles_Latency{P50Seconds: h.Quantile(0.5), P99Seconds: h.Quantile(0.99)}
	}
}

func isOver(j *nodev1.Job) bool { return j.GetState() > nodev1.Job_STATE_WAITING }

// isRunning reports whether a status has the stats of a job that is not over.
func isRunning(m *nodev1.Status) bool { return m.Stats != nil && !isOver(m.Job) }

// Public returns a copy of a status without keys, flags and the texts of errors. It has the same verdict and figures.
func Public(m *nodev1.Status) *nodev1.Status { return Mark(m, stats.Hidden) }

// Mark is [Public] with another mark in place of the texts.
func Mark(m *nodev1.Status, mark string) *nodev1.Status {
	isRecovering := status.IsRecovering(m.Stats)
	m = redact.Mark(m, mark)
	if m.Stats != nil {
		m.Stats.Recovering = isRecovering
		s := status.Stats(m)
		status.SetFindings(m, &s)
	}
	return m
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
