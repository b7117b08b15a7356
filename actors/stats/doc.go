// Package stats (engine only; do not import) describes the status of a job, and judges it.
//
//   - A [Job] is a snapshot of a job: its phase, its checkpoints, and a [Task] with counters for each subtask.
//   - [Lately] tells how a task spent the last seconds, and [Process] how much of the machine the process used.
//   - A [Tracker] adds the [Past]: for how long watermarks have stood, recent drops and restarts, and growth.
//   - [Job.Judge] returns a [Verdict] and ranked findings. A [Finding] has a [Kind], a step and numbers.
//   - [Job.Words] and [Job.Sentence] put these into words. [Job.Why] does that for each source: its [WaitPath] has the
//     source, the task for which it waits, and so on to the bottleneck.
//   - [News] picks the findings that have come and gone, for the log.
//
// To print the judgment:
//
//	s := job.Stats()
//	j := s.Judge(stats.Record{})
//	fmt.Println(s.Sentence("shop", j))
//	for _, f := range j.Findings {
//		fmt.Println(s.Words(f).Evidence)
//	}
//
// A new finding needs a kind in finding.go, a rule that judge.go lists or a case in bottleneck.go, and a row in
// wording.go. Rules and their words are in files by subject, such as watermark.go.
//
// The package is pure: it neither measures nor changes anything. Equal jobs get equal answers, and among tasks that are
// similarly busy it always names the same one.
//
// A watermark that withholds nothing is only a note. A reader counts as stuck only if it waits for a lock, decodes a
// line or computes an event time, and the process has at most 1,000 goroutines. The past of findings begins anew with
// each leader. A finding is logged after 3 s, with title, cause, step, evidence and remedy, and as gone after 15 s
// without it. Bottlenecks and fills have the level info.
package stats
