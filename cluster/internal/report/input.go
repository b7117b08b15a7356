package report

import (
	"fmt"
	"strings"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/stats"
)

// UnreadInput warns of input that a drained run left unread, judged by the run's final checkpoint m. It returns "" if
// all splits were read to their end. A split that grows, such as a followed file, has no end and is always in the
// warning.
func UnreadInput(m *snapshot.Manifest) string {
	total, unread := map[string]int{}, map[string]int{} // splits by step
	var steps []string
	for _, s := range m.Splits() {
		if total[s.Step] == 0 {
			steps = append(steps, s.Step)
		}
		total[s.Step]++
		if !s.Done {
			unread[s.Step]++
		}
	}

	var parts []string
	for _, step := range steps {
		if unread[step] > 0 {
			parts = append(parts, fmt.Sprintf("%d of %s of %q", unread[step], Count(total[step], "split"), step))
		}
	}
	if len(parts) == 0 {
		return ""
	}
	return fmt.Sprintf("the drain may have left input unread: %s had not ended; a later run does not read on "+
		"there, unless it begins from a checkpoint before %d (-from)", strings.Join(parts, ", "), m.ID)
}

// NothingLeft explains why a run ended at once: the checkpoint that it started from was the last one of a finished run.
func NothingLeft(checkpoint uint64) string {
	return fmt.Sprint("checkpoint ", checkpoint, wasLast, "nothing was left to do", startOver)
}

// Finished is [NothingLeft] for a run that has ended. Its sinks may have had output of the checkpoint left.
func Finished(checkpoint uint64, s stats.Job) string {
	if len(s.Counters) == 0 {
		return NothingLeft(checkpoint)
	}
	return fmt.Sprint("checkpoint ", checkpoint, wasLast, "this run has committed the rest of its output", startOver)
}

const (
	wasLast   = " is from a run that had read all its input or was drained; "
	startOver = ". A finished flow reads no new input: start over with another state directory, or let sources " +
		"follow their input"
)
