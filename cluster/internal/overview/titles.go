package overview

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/flyball-stream/flyball/actors/stats"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// titles has the title for each cause at the end of a path, with the step as its argument.
var titles = map[stats.Cause]string{
	stats.CauseReader:     "the readers of %q are slow",
	stats.CauseService:    "the step %q is slow",
	stats.CauseSink:       "the sink %q is slow",
	stats.CauseCall:       "the service that %q calls is slow",
	stats.CauseHotKey:     "a hot key keeps one subtask of %q busy",
	stats.CauseUneven:     "the subtasks of %q have uneven work",
	stats.CauseCPU:        "%q lacks CPUs",
	stats.CauseCollector:  "garbage collection slows %q down",
	stats.CauseCheckpoint: "checkpoints hold %q up",
	stats.CauseSpill:      "%q waits for state on the disk",
	stats.CauseGoal:       "a goal limits %q",
	stats.CauseWindow:     "%q gets too few records at a time",
	stats.CauseDrift:      "%q is ahead of other sources in event time",
	stats.CauseRate:       "a rate limit holds %q back",
}

// titleOf returns the title for the last hop of a path.
func (j *jury) titleOf(h *nodev1.Findings_Hop) string {
	switch cause := stats.Cause(h.Cause); {
	case cause == stats.CauseOutside:
		return j.waitTitle(h.Step)
	case cause == stats.CausePreload:
		return j.preloadTitle()
	case titles[cause] != "":
		return fmt.Sprintf(titles[cause], h.Step)
	}
	return fmt.Sprintf("%q limits it", h.Step) // a cause of a later release
}

// waitTitle returns the title for a step that waits for something outside the flow.
func (j *jury) waitTitle(step string) string {
	if findStep(j.status.Plan, step).GetSink() {
		return fmt.Sprintf("the destination of %q is unavailable", step)
	}
	return fmt.Sprintf("the input of %q is unavailable", step)
}

func (j *jury) preloadTitle() string {
	var names []string
	for _, t := range j.status.Stats.Tasks {
		if t.Preloading && !slices.Contains(names, strconv.Quote(t.Steps[0])) {
			names = append(names, strconv.Quote(t.Steps[0]))
		}
	}
	if len(names) == 1 {
		return "the source " + names[0] + " is being preloaded"
	}
	return strings.TrimSpace("the sources "+strings.Join(names, ", ")) + " are being preloaded"
}

// checkpointTitle returns the title for the reason why checkpoints are slow.
func checkpointTitle(h *nodev1.Findings_Hop, c *nodev1.CheckpointStats) string {
	switch cause := stats.Cause(h.Cause); {
	case cause == stats.CauseOutside && h.Step != "":
		return fmt.Sprintf("the service of %q holds checkpoints up", h.Step)
	case cause == stats.CauseOutside:
		return "the bucket is unavailable"
	case cause == stats.CauseSink && h.Step == "": // the leader commits for several
		return "a sink holds checkpoints up"
	case cause == stats.CauseSink:
		return fmt.Sprintf("the sink %q holds checkpoints up", h.Step)
	case cause == stats.CauseDisk && h.Step != "":
		return fmt.Sprintf("the disk of %q holds checkpoints up", h.Step)
	case cause == stats.CauseDisk && h.Vertex == "" && c.GetBucket().GetAddress() != "":
		return "the bucket or the disk holds checkpoints up"
	case cause == stats.CauseDisk:
		return "the disk holds checkpoints up"
	case h.Step != "":
		return fmt.Sprintf("the step %q holds checkpoints up", h.Step)
	}
	return "a checkpoint does not end"
}
