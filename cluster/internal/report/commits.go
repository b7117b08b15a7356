package report

import (
	"fmt"
	"time"

	"github.com/flyball-stream/flyball/actors/stats"
)

// DescribeCommits says when a job commits its output and why, with the recent latency until the commit. It returns ""
// if no output waits for commits.
func DescribeCommits(s stats.Job) string {
	text := s.CommitPace()
	if h := s.Commits.Recent; text != "" && h.Records() > 0 {
		text += fmt.Sprintf("; p50 %s, p99 %s from arrival to commit", formatLatency(h.Quantile(0.5)),
			formatLatency(h.Quantile(0.99)))
	}
	return text
}

// Commits is the member "commits" in the JSON of the commands plan and why. Times are in seconds.
type Commits struct {
	Text     string  `json:"text"`
	Gap      float64 `json:"gap"` // 0 if only checkpoints commit
	Limit    string  `json:"limit,omitempty"`
	Obstacle string  `json:"obstacle,omitempty"`
	P50      float64 `json:"p50,omitempty"`
	P99      float64 `json:"p99,omitempty"`
}

// CommitsJSON is [DescribeCommits] for programs. It returns nil if no output waits for commits.
func CommitsJSON(s stats.Job) *Commits {
	c, text := &s.Commits, s.CommitPace()
	if text == "" {
		return nil
	}
	j := &Commits{
		Text: text, Gap: c.CurrentGap().Seconds(), Obstacle: c.Obstacle,
		P50: c.Recent.Quantile(0.5), P99: c.Recent.Quantile(0.99),
	}
	if c.AreBetweenCheckpoints() {
		j.Limit = string(c.Limit)
	}
	return j
}

func formatLatency(s float64) string { return Duration(time.Duration(s * float64(time.Second))) }
