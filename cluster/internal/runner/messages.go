package runner

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/cluster/internal/report"
	"github.com/flyball-stream/flyball/governor/tune"
)

// A Message tells the user about a run.
type Message struct {
	Level slog.Level
	Text  string
	Attrs []any // the facts of Text for programs, as for [slog.Logger.Log]
	Err   error // that has ended the run; [Runner.Wait] returns it, too
	// IsResult says that the message is about the result of the run, and is not left out on request.
	IsResult bool
}

func (r *Runner) tell(m Message) {
	m.Attrs = append([]any{"flow", r.Plan.Graph.Flow}, m.Attrs...)
	r.Print(m)
}

func (r *Runner) say(text string, attrs ...any) {
	r.tell(Message{Level: slog.LevelInfo, Text: text, Attrs: attrs})
}

func (r *Runner) advise(text string) { r.tell(Message{Level: slog.LevelWarn, Text: text}) }

// Describe describes the run before it starts.
func (r *Runner) Describe(verbose bool) {
	g, cfg := r.Plan.Graph, &r.Engine
	r.say(fmt.Sprintf("flow %s, %s%s", g.Flow, g.Guarantee, describeSinks(g)), "event", "start",
		"guarantee", g.Guarantee, "parallelism", cfg.Parallelism, "state", cfg.Dir, "fingerprint", r.Plan.Fingerprint)
	if verbose {
		r.say(fmt.Sprintf("fingerprint %s, plan %s", r.Plan.Fingerprint, r.Plan.Summary()))
	}
	for _, w := range r.Plan.Warnings {
		r.advise(w.String())
	}

	r.say(r.describeState())
	r.DescribeCommits()
	if cfg.SpillDir != "" && cfg.Goals.Disk == 0 {
		r.advise("-spill-dir has no effect without -disk")
	}
	if cfg.Tune.Mode == tune.On {
		r.say("the tuner tries other settings while the flow runs; the console or a log at level info shows them")
	}

	bound := r.job.Bound()
	text := bound.Brief()
	if verbose {
		text = bound.String()
	}
	r.say(text, "memory_bound_bytes", bound.Total)
	if bound.Goal == 0 && r.Available > 0 && bound.Total > r.Available {
		r.advise(fmt.Sprintf("the memory bound exceeds the available %s; -memory narrows the windows, "+
			"-parallelism and -credit-bytes make it smaller", report.Bytes(r.Available)))
	}
}

// DescribeCommits says so if a setting turns off the commits between checkpoints. It is a part of [Runner.Describe].
func (r *Runner) DescribeCommits() {
	if text := actors.CommitNotice(r.Plan.Graph, r.Engine); text != "" {
		r.say(text, "event", "commits")
	}
}

func (r *Runner) describeState() string {
	switch dir := r.Engine.Dir; {
	case r.Engine.Bucket != nil:
		return fmt.Sprintf("state in %s; %s", cmp.Or(dir, "a temporary directory"), describeBucket(r.Engine.Bucket))
	case dir == "":
		return "state is not kept; pass -state DIR to resume where a run stopped"
	case r.isNew:
		return fmt.Sprintf("state in %s, which is new: the flow starts from the beginning", dir)
	default:
		return "state in " + dir
	}
}

// describeBucket says how a run uses its bucket.
func describeBucket(b *actors.Bucket) string {
	if b.Lag > 0 {
		return fmt.Sprintf("checkpoints are copied to %s, which may be %v behind the output", b.URL, b.Lag)
	}
	return fmt.Sprintf("checkpoints are copied to %s before output is committed", b.URL)
}

func (r *Runner) sayDownloading(checkpoint uint64, bytes int64) {
	r.say(fmt.Sprintf("downloading checkpoint %d, %s", checkpoint, report.Bytes(bytes)),
		"event", "download", "checkpoint", checkpoint, "bytes", bytes)
}

func (r *Runner) noteRestored(checkpoint uint64, taken time.Time) {
	r.restoredAt.Store(&taken)
	r.restored.Store(checkpoint)
	r.say(fmt.Sprintf("restoring checkpoint %d, taken %s ago", checkpoint, report.Duration(r.Now().Sub(taken))),
		"event", "restore", "checkpoint", checkpoint, "taken", taken)
}

// outcome returns one word for the end of the run.
func (r *Runner) outcome(err error) string {
	switch {
	case errors.Is(err, actors.ErrUnfinished):
		return "aborted"
	case err != nil:
		return "failed"
	case r.stopped:
		return "stopped"
	}
	return "ended"
}

// summarize prints the summary of the run, and the warnings about an early end.
func (r *Runner) summarize(took time.Duration, err error) {
	s, outcome := r.job.Stats(), r.outcome(err)
	total := s.Total()
	r.summary = report.Summary(s, outcome, took)
	m := Message{Level: slog.LevelInfo, Text: r.summary, IsResult: true, Attrs: []any{
		"event", "end", "outcome", outcome, "seconds", took.Seconds(), "records_read", total.Read,
		"records_written", total.Written, "checkpoints", s.Checkpoints.Completed, "restarts", s.Restarts(),
		"state_bytes", total.StateBytes,
	}}
	if err != nil {
		m.Level, m.Err = slog.LevelError, err
	}
	r.tell(m)
	if outcome != "ended" {
		return
	}

	if r.unreadInput = r.findUnreadInput(); r.unreadInput != "" {
		r.tell(Message{Level: slog.LevelWarn, Text: r.unreadInput, IsResult: true})
	}
	if id := r.restored.Load(); id != 0 && len(s.Tasks) == 0 {
		r.say(report.Finished(id, s))
		if r.Engine.Bucket != nil {
			r.say("to start over, also " + r.Engine.Bucket.Words().Elsewhere)
		}
	}
}

// findUnreadInput returns a warning about the input that a drain left unread, judged by the job's last checkpoint. It
// returns "" if everything was read, or if the job was not drained.
func (r *Runner) findUnreadInput() string {
	j, ok := jobAs[interface{ Store() *snapshot.Store }](r)
	if !ok || !r.drained.Load() {
		return ""
	}
	checkpoints := j.Store().List()
	if len(checkpoints) == 0 {
		return ""
	}
	m, err := j.Store().Load(checkpoints[len(checkpoints)-1].ID)
	if err != nil {
		return fmt.Sprintf("the drain may have left input unread: %v", err)
	}
	return report.UnreadInput(m)
}

// StaleTables returns a warning for each served table that shows nothing before the end of the run.
func (r *Runner) StaleTables() (warnings []string) {
	for _, name := range r.Plan.Graph.ServedTables() {
		if r.Engine.CheckpointInterval < 0 && r.Engine.MicroBatch == nil {
			warnings = append(warnings, fmt.Sprintf("table %q shows only what a checkpoint has committed, and the run "+
				"takes none before its end; remove -interval", name))
		}
	}
	return warnings
}

// NextStart describes where the next run starts if this one could not save its work.
func NextStart(keepsState bool) string {
	if !keepsState {
		return "the next run starts from the beginning, as without -state no checkpoint is kept"
	}
	return "the next run resumes from the last commit"
}
