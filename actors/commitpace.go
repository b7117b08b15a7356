package actors

import (
	"fmt"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// CommitsOf says whether a run of the graph would commit between checkpoints. It sets no measured field.
func CommitsOf(g *plan.Graph, cfg Config) (c stats.Commits) {
	switch sink, obstacles := costlySink(g), cfg.commitObstacles(); {
	case !slices.ContainsFunc(g.Steps, (*plan.Step).AwaitsCommit):
	case sink != "":
		c.Obstacle = fmt.Sprintf("sink %q does not have cheap commits", sink)
	case len(obstacles) > 0:
		c.Obstacle, c.Remedy = cfg.describeObstacles(obstacles)
	default:
		c.Least = cfg.CommitGap
		for _, s := range g.Steps {
			if s.AwaitsCommit() && !s.StartsCommits() {
				c.KeptOpen = append(c.KeptOpen, s.Name)
			}
		}
	}
	if cfg.MicroBatch == nil {
		c.Urger = describeUrger(g)
	}
	return c
}

// CommitNotice returns the message for the start of a flow whose sinks could commit between checkpoints, but whose
// settings turn that off. Otherwise it returns "".
func CommitNotice(g *plan.Graph, cfg Config) string {
	if !slices.ContainsFunc(g.Steps, (*plan.Step).AwaitsCommit) || costlySink(g) != "" || cfg.commitObstacles() == nil {
		return ""
	}
	interval := cfg.CheckpointInterval
	if cfg.MicroBatch != nil || cfg.Adaptive {
		interval = 0
	}
	return "output is committed " + CommitsOf(g, cfg).Pace(cfg.Goals.Latency, interval)
}

// costlySink returns the name of a sink that rules out commits between checkpoints, or "".
func costlySink(g *plan.Graph) string {
	if costly := g.CostlySinks(); len(costly) > 0 {
		return costly[0]
	}
	i := slices.IndexFunc(g.Steps, (*plan.Step).AwaitsCommit)
	if i < 0 || slices.ContainsFunc(g.Steps, (*plan.Step).StartsCommits) {
		return ""
	}
	return g.Steps[i].Name
}

// A commitObstacle is a setting that turns off commits between checkpoints.
type commitObstacle int

const (
	microBatches commitObstacle = iota
	noCheckpoints
	costlyBucket
	laggingBucket
	fixedInterval
)

var obstacleTexts = [...]struct{ cause, remedy string }{
	microBatches:  {"it works in micro-batches (-batch)", "remove -batch"},
	noCheckpoints: {"-interval turns the periodic ones off", "remove -interval"},
	costlyBucket:  {remedy: "take checkpoints more often (-interval)"}, // the cause names the store
	laggingBucket: {"its checkpoints are uploaded in the background (-copies-lag)", "remove -copies-lag"},
	fixedInterval: {"-interval is set, and -latency is not", "remove -interval or add -latency"},
}

// takesNoCheckpoints reports whether periodic checkpoints are off. Micro-batches schedule theirs themselves.
func (c Config) takesNoCheckpoints() bool { return c.CheckpointInterval < 0 && c.MicroBatch == nil }

// commitObstacles returns all obstacles, so that one change of the flags removes them. If a bucket rules commits out
// anyway, it leaves out those whose removal would not help.
func (c Config) commitObstacles() (all []commitObstacle) {
	if c.MicroBatch != nil {
		all = append(all, microBatches)
	}
	isOff := c.takesNoCheckpoints()
	if isOff {
		all = append(all, noCheckpoints)
	}
	if c.Bucket != nil && (!c.Bucket.TakesCommits() || c.Exchange != nil || c.Epoch != nil) {
		return append(all, costlyBucket)
	}
	if c.Bucket != nil && c.Bucket.Lag > 0 {
		all = append(all, laggingBucket)
	}
	if c.CommitGap <= 0 && !isOff {
		all = append(all, fixedInterval)
	}
	return all
}

func (c Config) describeObstacles(all []commitObstacle) (cause, remedy string) {
	var causes, remedies []string
	for _, o := range all {
		text := obstacleTexts[o]
		switch {
		case o == fixedInterval && c.RefusesLatency:
			text.cause, text.remedy = "-interval is set", "remove -interval"
		case o == costlyBucket:
			text.cause = "its checkpoints go to " + c.Bucket.Words().Kind + " (-copies-url)"
			if c.Bucket.TakesCommits() {
				text.cause += " from a cluster"
			}
		}
		causes, remedies = append(causes, text.cause), append(remedies, text.remedy)
	}
	return strings.Join(causes, ", and because "), strings.Join(remedies, ", and ")
}

// describeUrger returns [stats.Commits.Urger].
func describeUrger(g *plan.Graph) string {
	for _, s := range g.Steps {
		if s.Source == nil {
			continue
		}
		if p, ok := operator.As[operator.Pacer](s.Source.Source); ok {
			_, option := p.Pace()
			return fmt.Sprintf("source %q (option %s)", s.Name, option)
		}
	}
	return ""
}
