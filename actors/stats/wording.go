package stats

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
)

// Words is a [Finding] for people.
type Words struct {
	Title    string // a few words, without keys and texts of errors
	Evidence string // the measurement or error that shows it
	Remedy   string // "" if there is none
}

// Words puts a finding about the job into words.
func (s Job) Words(f Finding) Words {
	w, v := wordings[f.Kind], s.view(f)
	evidence, remedy := w.text(v)
	if f.Path != nil {
		evidence = v.task.name() + " " + evidence
	}
	return Words{w.title(v), evidence, remedy}
}

var predicates = map[Verdict]string{
	VerdictKeepsUp: "keeps up", VerdictBehind: "is behind", VerdictWaiting: "is waiting",
	VerdictRestarting: "is restarting", VerdictFailed: "has failed", VerdictStopped: "is stopped",
	VerdictEnded: "has ended", VerdictStarting: "is starting", VerdictUnknown: "cannot be reached",
	VerdictStopping: "is stopping",
}

// Sentence puts a judgment of the job into a sentence, such as: Job shop is behind: the sink "orders" is slow.
func (s Job) Sentence(name string, j Judgment) string {
	text := "Job " + name + " " + predicates[j.Verdict]
	if len(j.Findings) == 0 || j.Verdict == VerdictStopping {
		return text + "."
	}
	switch f := j.Findings[0]; {
	case f.Severity == Note || f.Kind == JobFailed && f.Step == "": // its title adds nothing
	case slices.Contains([]Verdict{VerdictKeepsUp, VerdictStarting, VerdictStopped, VerdictEnded}, j.Verdict):
		text += ", but " + s.Words(f).Title
	default:
		text += ": " + s.Words(f).Title
	}
	return text + "."
}

// A wording has all that people read of a [Kind].
type wording struct {
	cause Cause
	title func(v view) string
	// text returns the evidence and the remedy. The evidence of a path has its last task as the subject.
	text func(v view) (evidence, remedy string)
}

// A view is a finding with its job. Process is that of the finding's host.
type view struct {
	Job
	Finding
	task *Task // nil if the finding has none
}

func (s Job) view(f Finding) view {
	v := view{Job: s.on(f.Host), Finding: f}
	if f.Task >= 0 {
		v.task = &s.Tasks[f.Task]
	}
	return v
}

// titled returns a title that has the step as its argument.
func titled(format string) func(view) string {
	return func(v view) string { return fmt.Sprintf(format, v.Step) }
}

// plain returns a title that is always the same.
func plain(title string) func(view) string { return func(view) string { return title } }

// titledOr is titled, with another title for a finding without a step.
func titledOr(format, otherwise string) func(view) string {
	return func(v view) string {
		if v.Step == "" {
			return otherwise
		}
		return fmt.Sprintf(format, v.Step)
	}
}

// quoting returns the text of a finding whose evidence is an error.
func quoting(remedy string) func(view) (string, string) {
	return func(v view) (string, string) { return v.Private, remedy }
}

// Titles and remedies of several kinds.
var (
	noTitle       = plain("") // of a path that keeps up
	callTitle     = titled("the service that %q calls is slow")
	heldUpTitle   = titled("checkpoints hold %q up")
	hotKeyTitle   = titled("a hot key keeps one subtask of %q busy")
	slowSinkTitle = titled("the sink %q is slow")
	creditTitle   = titled("%q gets too few records at a time")
	bucketTitle   = plain("the bucket is unavailable")
	commitTitle   = titledOr("the sink %q holds checkpoints up", "a sink holds checkpoints up")
	pendingTitle  = titledOr("the step %q holds checkpoints up", "a checkpoint does not end")
)

const (
	waitRemedy    = "whatever ends this wait; the flow then goes on by itself"
	bucketRemedy  = "whatever lets the store answer; the flow then goes on by itself"
	diskRemedy    = "a disk that responds, or a faster one"
	sinkRemedy    = "a destination that responds, or a faster one"
	restartRemedy = "if the error comes again, remove its cause; the job resumes from its latest checkpoint by itself"
	uploadRemedy  = "a faster or nearer store, checkpoints less often (-interval), or uploads in the background " +
		"(-copies-lag)"
)

var wordings = [endOfKinds]wording{
	Outage:     {CauseOutside, waitTitle, func(v view) (string, string) { return v.Wait.String(), waitRemedy }},
	EndOfInput: {CauseInput, noTitle, func(view) (string, string) { return "has reached the end of its input", "" }},
	AwaitsPreload: {CausePreload, preloadTitle, func(v view) (string, string) {
		return fmt.Sprintf("waits until the present input of %s is read and in a checkpoint (dataflow.Preload)",
				cmp.Or(strings.Join(v.preloading(), ", "), "other sources")),
			"nothing if that input is large; otherwise whatever makes it faster, or lets checkpoints complete"
	}},
	SilentService: {CauseCall, callTitle, func(v view) (string, string) {
		return v.calling("no call has returned for %v", v.task.Lately.Calling.Silent.Round(time.Second)),
			"a service that answers, or a shorter dataflow.Timeout"
	}},
	SlowService: {CauseCall, callTitle, func(v view) (string, string) {
		c := &v.task.Lately.Calling
		text := v.calling("a call takes %v, and up to %d are open at a time", roughly(c.Latency), c.Concurrency)
		if v.Process.usesAllCPUs() {
			text += "; this process also uses all its CPUs, so calls may wait for them"
		}
		return text, "a faster service or, if it takes more load, a higher dataflow.Concurrency, " +
			"dataflow.CallBatch or more subtasks (-parallelism)"
	}},
	SlowSaving: {CauseCheckpoint, heldUpTitle, func(v view) (string, string) {
		g := &v.task.Governed
		return fmt.Sprintf("saves state %s of the time, %s changed of %s; %s", Percent(v.Share), Bytes(g.Dirty),
				Bytes(g.State), v.describeWork()),
			"checkpoints less often (-interval), less state, or more subtasks (-parallelism)"
	}},
	SlowSpill: {CauseSpill, titled("%q waits for state on the disk"), spillText},
	BusyCollector: {CauseCollector, titled("garbage collection slows %q down"), func(v view) (string, string) {
		return fmt.Sprintf("%s; garbage collection takes %s of the CPU time of the process", v.describeSteps(),
			Percent(v.Share)), "more memory (-memory, or GOGC), or fewer and smaller allocations in user code"
	}},
	BusyCPUs: {CauseCPU, titled("%q lacks CPUs"), cpuText},
	HotKey: {CauseHotKey, hotKeyTitle, func(v view) (string, string) {
		return v.describeSteps() + v.skewed(v.Private+" has", "records"), v.Balance.Steps[v.Vertex].hotKeyRemedy()
	}},
	UnevenGroups: {CauseUneven, titled("the subtasks of %q have uneven work"), func(v view) (string, string) {
		remedy := "moving key groups to the other subtasks: the command balance, or -balance on"
		if v.Balance.Continuous {
			remedy = "nothing if the load has just shifted, because the job balances itself; otherwise more key groups"
		}
		return v.describeSteps() + v.skewed("it has", "work"), remedy
	}},
	SkewedRecords: {CauseHotKey, hotKeyTitle, func(v view) (string, string) {
		return v.describeSteps() + v.skewed("it gets", "records"),
			"a finer key, or an aggregation before it; more subtasks would not"
	}},
	SlowStep: {CauseService, titled("the step %q is slow"), func(v view) (string, string) {
		return v.describeSteps(), "a cheaper step, or more subtasks (-parallelism)"
	}},
	SlowSink: {CauseSink, slowSinkTitle, func(v view) (string, string) {
		return v.describeSteps(), busySinkRemedy(&v.task.Lately) + ", or more subtasks (-parallelism)"
	}},
	Aligning: {CauseCheckpoint, heldUpTitle, func(v view) (string, string) {
		return v.waits("for the barriers of its other inputs, which are further behind"),
			"whatever makes its other inputs faster, or checkpoints less often (-interval)"
	}},
	LimitedByGoal: {CauseGoal, titled("a goal limits %q"), func(v view) (string, string) {
		return fmt.Sprintf("%s; %v", v.describeWork(), v.task.Governed.Reason), "a goal that leaves more in flight"
	}},
	AheadInTime: {CauseDrift, titled("%q is ahead of other sources in event time"), func(v view) (string, string) {
		return v.describeWork() + "; it " + v.waits("for %s, which is further behind in event time than its "+
				"dataflow.MaxDrift", v.Tasks[v.Other].name()),
			"a larger dataflow.MaxDrift, or whatever makes that one faster"
	}},
	FullSink: {CauseSink, slowSinkTitle, func(v view) (string, string) {
		return v.waits("because %s is full until the checkpoint before is committed", v.Step), "a faster destination"
	}},
	FullSinkOutage: {CauseOutside, waitTitle, func(v view) (string, string) {
		return v.waits("because %s is full, and %s waits for %s", v.Step, v.Wait.Step, v.Wait.For), waitRemedy
	}},
	LimitedRate: {CauseRate, titled("a rate limit holds %q back"), func(v view) (string, string) {
		return fmt.Sprintf("%s; its policy lets it read no more %s of the time", v.describeWork(), Percent(v.Share)),
			"another -governor, or larger micro-batches (-batch)"
	}},
	SlowReaders: {CauseReader, titled("the readers of %q are slow"), func(v view) (string, string) {
		return v.reading() + ": " + v.describeReaders(),
			"a cheaper parse, or more splits at a time: more files or file.Splits, and -parallelism"
	}},
	UnknownReaders: {CauseInput, noTitle, func(v view) (string, string) {
		return v.reading(), "nothing if its input brings no more; otherwise a cheaper parse, or more splits"
	}},
	NoInput: {CauseInput, noTitle, func(v view) (string, string) {
		return v.reading() + ": the source brings no more", ""
	}},
	AllWell: {CauseInput, noTitle, func(v view) (string, string) {
		return v.reading() + ": all is well, the source brings no more", ""
	}},
	BurstyInput: {CauseWindow, creditTitle, func(v view) (string, string) {
		return v.describeSteps() + ", although its senders wait for credit: its records come in bursts",
			"more distinct keys, in a more even order"
	}},
	LittleCredit: {CauseWindow, creditTitle, func(v view) (string, string) {
		return v.describeSteps() + ", although its senders wait for credit: it may have too little in flight",
			"more credit (-credits, -credit-bytes)"
	}},

	BucketAway: {CauseOutside, bucketTitle, func(v view) (string, string) {
		b := &v.Checkpoints.Bucket
		return fmt.Sprintf("output has waited for the bucket %s for %v: %s", b.Address, b.Waiting.Round(time.Second),
			b.Failure), bucketRemedy
	}},
	BucketBehind: {CauseOutside, bucketTitle, func(v view) (string, string) {
		b := &v.Checkpoints.Bucket
		return fmt.Sprintf("the bucket %s is %v behind, and output will wait at -copies-lag: %s", b.Address,
			b.Behind.Round(time.Second), b.Failure), bucketRemedy
	}},
	PendingUpload: {CauseDisk, diskTitle, func(v view) (string, string) {
		c := &v.Checkpoints
		return fmt.Sprintf("checkpoint %d has been uploading to the bucket %s for %v", c.InProgress, c.Bucket.Address,
			c.Bucket.Waiting.Round(time.Second)), uploadRemedy
	}},
	SlowUpload: {CauseDisk, diskTitle, func(v view) (string, string) {
		return v.took("for the bucket %s", v.Checkpoints.Bucket.Address), uploadRemedy
	}},
	SlowDisk: {CauseDisk, diskTitle, slowDiskText},
	SlowCommit: {CauseSink, commitTitle, func(v view) (string, string) {
		c := &v.Checkpoints
		return fmt.Sprintf("%s in %s[%d] takes %v of an interval of %v between checkpoints to commit its output",
				v.Step, v.Vertex, v.Subtask, c.Commit.Took.Round(time.Millisecond), c.Interval.Round(time.Millisecond)),
			"a faster destination, or checkpoints less often (-interval)"
	}},
	PendingManifest: {CauseDisk, diskTitle, func(v view) (string, string) {
		return v.pending("its list of parts to be written to disk"), diskRemedy
	}},
	PendingOutage: {CauseOutside, titled("the service of %q holds checkpoints up"), func(v view) (string, string) {
		return v.pending("%s, which waits for %s", v.Step, v.Wait.For), waitRemedy
	}},
	PendingSink: {CauseSink, commitTitle, func(v view) (string, string) {
		return v.pending("the %s of %s in %s", v.task.PendingCall.Call, v.Step, v.task.name()), sinkRemedy
	}},
	PendingDisk: {CauseDisk, diskTitle, func(v view) (string, string) {
		return v.pending("the state of %s to be written to disk", v.task.name()), diskRemedy
	}},
	PendingCommit: {CauseSink, commitTitle, func(v view) (string, string) {
		return v.pending("the commit of the output of %s", v.missingTasks()), sinkRemedy
	}},
	PendingBacklog: {CauseCheckpoint, pendingTitle, func(v view) (string, string) {
		return v.pending("%s: %s", v.task.name(), v.withUnsent(v.Task).describeBacklog()),
			fmt.Sprintf("whatever lets %q return sooner", v.Step)
	}},
	PendingStep: {CauseCheckpoint, pendingTitle, func(v view) (string, string) {
		return v.pending("%s, which %s", v.task.name(), v.describeSteps()),
			fmt.Sprintf("whatever lets %q return sooner", v.Step)
	}},
	PendingTasks: {CauseCheckpoint, pendingTitle, func(v view) (string, string) {
		return v.pending("%s", v.missingTasks()), "a look at the disk and at the steps of these tasks"
	}},

	JobFailed: {CauseFailure, titledOr("the step %q had an error", "an error has ended it"),
		quoting("remove the cause of the error, then start the job again; it resumes from its latest checkpoint")},
	AttemptFailed: {CauseFailure, titledOr("the step %q had an error", "its latest attempt has failed"),
		quoting(restartRemedy)},
	NotRecovered: {CauseFailure, plain("it has no checkpoint since its restart"), quoting(restartRemedy)},
	NoLeader: {CauseLeader, plain("its leader does not answer"),
		quoting("nothing if the job is just changing its leader; otherwise a look at the nodes (the command nodes)")},
	AwaitsNodes:  {CauseOutside, plain("its nodes or their state are not ready"), quoting(waitRemedy)},
	AwaitsBucket: {CauseOutside, plain("its start needs the bucket"), quoting(waitRemedy)},
	StepWaits: {CauseOutside, waitTitle, func(v view) (string, string) {
		return fmt.Sprintf("%q %v", v.Step, v.Wait), waitRemedy
	}},
	SourceWaits: {CauseOutside, titled("%q waits for more input"), func(v view) (string, string) {
		return fmt.Sprintf("%q %v", v.Step, v.Wait), ""
	}},
	LongFiring: {CauseGoal, titled("%q cannot meet the latency goal"), func(v view) (string, string) {
		return fmt.Sprintf("%s works for %v when its windows or timers fire, which is longer than the goal",
				v.task.name(), v.task.Governed.Reason.Firing.Round(time.Millisecond/10)),
			"more subtasks with a CPU each (-parallelism), fewer results at a time, or a higher goal (-latency)"
	}},
	Lag: {CauseInput, titled("the source %q gets its input slowly"), func(v view) (string, string) {
		return fmt.Sprintf("%q has %s records to read, and reads %.0f a second; the flow could take more", v.Step,
			humanize.Comma(v.Count), v.Rate), "a faster or nearer service, or more splits at a time (-parallelism)"
	}},
	CheckpointFailed: {CauseCheckpointFailure, plain("its latest checkpoint has failed"),
		quoting("remove the cause of the error; output is committed with the next complete checkpoint")},
	StateAtRisk: {CauseReplicas, plain("its state is not safe yet"), quoting("")},
	Dropped:     {CauseDropped, droppedTitle, droppedText},
}

func waitTitle(v view) string {
	if v.IsSink {
		return fmt.Sprintf("the destination of %q is unavailable", v.Step)
	}
	return fmt.Sprintf("the input of %q is unavailable", v.Step)
}

func preloadTitle(v view) string {
	names := v.preloading()
	if len(names) == 1 {
		return "the source " + names[0] + " is being preloaded"
	}
	return strings.TrimSpace("the sources "+strings.Join(names, ", ")) + " are being preloaded"
}

// preloading returns the quoted names of the sources that are being preloaded.
func (v view) preloading() (names []string) {
	for _, t := range v.Tasks {
		if t.Preloading && !slices.Contains(names, strconv.Quote(t.Steps[0])) {
			names = append(names, strconv.Quote(t.Steps[0]))
		}
	}
	return names
}

func diskTitle(v view) string {
	switch {
	case v.Step != "":
		return fmt.Sprintf("the disk of %q holds checkpoints up", v.Step)
	case v.Vertex == "" && v.Checkpoints.Bucket.Address != "":
		return "the bucket or the disk holds checkpoints up"
	}
	return "the disk holds checkpoints up"
}

func droppedTitle(v view) string {
	if v.Name == "late" {
		return fmt.Sprintf("records have come too late for %q", v.Step)
	}
	return fmt.Sprintf("%q has left records out", v.Step)
}

func droppedText(v view) (evidence, remedy string) {
	evidence = fmt.Sprintf("%q counts %s as %q", v.Step, humanize.Comma(v.Count), v.Name)
	if others := v.Finding.Total - v.Count; others > 0 {
		evidence += "; other counts add up to " + Number(float64(others))
	}
	if v.Name == "late" {
		return evidence, "a larger disorder in dataflow.EventTime, or a use for the late records (dataflow.Late)"
	}
	return evidence, "a look at these records and at the log, which have the reasons"
}

// describeBlocked describes a task that waits for credit of the next one.
func (s Job) describeBlocked(task, next int) string {
	return fmt.Sprintf("waits %s of the time for credit of %s", Percent(s.Tasks[task].Lately.Blocked),
		s.Tasks[next].name())
}

// waits says for what, or why, the task waits for its share of the time.
func (v view) waits(format string, args ...any) string {
	return "waits " + Percent(v.Share) + " of the time " + fmt.Sprintf(format, args...)
}

func (v view) calling(format string, args ...any) string {
	return v.waits("for the service that %s calls: ", v.Step) + fmt.Sprintf(format, args...)
}

func (v view) skewed(who, what string) string {
	return fmt.Sprintf("; %s %s of the %s of %d subtasks", who, Percent(v.Share), what, v.Count)
}

// reading describes a source that waits only for its readers.
func (v view) reading() string {
	text := fmt.Sprintf("reads %.0f records a second and waits for its readers %s of the time", v.Rate,
		Percent(v.Share))
	if cpus := v.task.Lately.Readers; cpus >= 0 {
		text += fmt.Sprintf(", which use %.2f CPUs", cpus)
	}
	return text
}

// describeReaders describes the work of readers while their source waits for them.
func (v view) describeReaders() string {
	switch cpus := v.task.Lately.Readers; {
	case cpus >= busyReaders*v.Share:
		return "they work all the time"
	case !v.KeepsUp:
		return "they work all the time, or wait for a CPU"
	}
	return "they work, and wait for more to read in between"
}

// evictionsPerMiss is the ratio from which on a task counts as one that only writes.
const evictionsPerMiss = 100

func spillText(v view) (evidence, remedy string) {
	t, s := v.task, &v.task.Lately.Spilling
	evidence = v.waits("for the disk, mostly for state %q of %s; it has %s on disk and %s in memory, and misses "+
		"%.2f entries a record", s.State, v.Step, Bytes(t.DiskBytes()), Bytes(t.StateBytes),
		float64(s.Misses)/float64(max(1, t.Lately.Records)))
	if s.Misses*evictionsPerMiss < s.Evictions { // it writes, and more memory would only delay that
		return evidence, "a faster disk (-spill-dir), or less state"
	}
	return evidence, "more memory (-memory), a faster disk (-spill-dir), or more subtasks (-parallelism), which read " +
		"at the same time"
}

// took says for what the latest checkpoint has used its share of the time.
func (v view) took(format string, args ...any) string {
	c := &v.Checkpoints
	return fmt.Sprintf("checkpoint %d took %v of an interval of %v, %s of it %s", c.Last.ID,
		c.Last.Duration.Round(time.Millisecond), c.Interval.Round(time.Millisecond), Percent(v.Share),
		fmt.Sprintf(format, args...))
}

func slowDiskText(v view) (evidence, remedy string) {
	part, remedy := "its list of parts", "a faster disk"
	switch {
	case v.Step != "":
		part = fmt.Sprintf("the output of %s in %s[%d]", v.Step, v.Vertex, v.Subtask)
		remedy = "a faster disk or other destination"
	case v.Vertex != "":
		part = fmt.Sprintf("the state of %s[%d]", v.Vertex, v.Subtask)
	}
	return v.took("to write %s to disk; %s of state in all", part, Bytes(v.Checkpoints.Last.Bytes)),
		remedy + ", or checkpoints less often (-interval)"
}

// pending says for what the checkpoint under way waits.
func (v view) pending(format string, args ...any) string {
	c := &v.Checkpoints
	return fmt.Sprintf("checkpoint %d has been under way for %v: it waits for %s", c.InProgress,
		c.Pending.Round(time.Second), fmt.Sprintf(format, args...))
}

// missingTasks names up to three tasks for which the checkpoint under way waits, and counts the others.
func (v view) missingTasks() string {
	var names []string
	tasks := v.Checkpoints.Missing
	for _, i := range tasks[:min(3, len(tasks))] {
		names = append(names, v.Tasks[i].name())
	}
	if more := len(tasks) - len(names); more > 0 {
		names = append(names, fmt.Sprintf("%d more", more))
	}
	return strings.Join(names, ", ")
}

// cpuText names the processes that keep a task from getting a CPU.
func cpuText(v view) (evidence, remedy string) {
	p := &v.Process
	evidence = fmt.Sprintf("%s; all CPUs are busy: this process uses %.1f of %d", v.describeWork(), p.Used, p.May)
	if p.Waited > notable {
		evidence += fmt.Sprintf(" and has work for %.1f more", p.Waited)
	}
	hasSpare := p.Used < busyProcess*float64(p.May)
	if hasSpare {
		evidence += fmt.Sprintf(", and the machine's are in use %s of the time", Percent(p.Machine))
	}
	consumers := v.consumers(v.Host)
	if largest := describeLargest(consumers); largest != "" {
		evidence += "; of what this process uses, most is for " + largest
	}
	if v.Count > 1 {
		evidence += v.skewed("it gets", "records")
	}

	work := strconv.Quote(v.Step)
	if hasSpare && p.Used < p.Machine*float64(p.MachineCPUs)/2 {
		work = "other programs on the machine"
	} else if len(consumers) > 0 {
		work = firstOfLargest(consumers, func(c consumer) float64 { return c.used }).work
	}
	return evidence, "more or faster CPUs, or less work in " + work
}

// A consumer uses CPUs.
type consumer struct {
	name string  // a vertex, its readers, or the garbage collector
	work string  // the work that could be reduced
	used float64 // average number of CPUs
}

// consumers returns the consumers of a host's CPUs, in the order of tasks.
func (s Job) consumers(host string) []consumer {
	var all []consumer
	add := func(name, work string, used float64) {
		i := slices.IndexFunc(all, func(c consumer) bool { return c.name == name })
		switch {
		case i >= 0:
			all[i].used += max(0, used)
		case used > 0:
			all = append(all, consumer{name, work, used})
		}
	}

	for _, t := range s.Tasks {
		if t.Host != host {
			continue
		}
		step, _ := t.busiestStep()
		add(t.Vertex, strconv.Quote(step), t.Lately.CPUs)
		if t.Source {
			add("the readers of "+t.Vertex, fmt.Sprintf("the readers of %q", t.Vertex), t.Lately.Readers)
		}
	}
	add("the garbage collector", "the garbage collector (more memory, -memory or GOGC, or fewer allocations)",
		s.Process.Collector*s.Process.Used)
	return all
}

// describeLargest names up to three of the largest consumers.
func describeLargest(consumers []consumer) string {
	consumers = slices.Clone(consumers)
	slices.SortStableFunc(consumers, func(a, b consumer) int { return cmp.Compare(b.used, a.used) })
	var names []string
	for _, c := range consumers[:min(3, len(consumers))] {
		if c.used >= 0.05 {
			names = append(names, fmt.Sprintf("%s (%.2f)", c.name, c.used))
		}
	}
	return strings.Join(names, ", ")
}

// describeWork returns how much the task works.
func (v view) describeWork() string {
	l := &v.task.Lately
	text := fmt.Sprintf("works %s of the time", Percent(l.Working))
	work := l.Working * v.Measured.Seconds()
	if l.Working > notable {
		text += fmt.Sprintf(" and does %.0f records a second while it works", float64(l.Records)/work)
	}
	return text
}

// describeSteps returns how much the task works, for which step most, and whether it computes or waits meanwhile.
func (v view) describeSteps() string {
	t, l := v.task, &v.task.Lately
	text := v.describeWork()
	step, _ := t.busiestStep()
	if len(l.Steps) > 1 && l.Working > 0 {
		text += fmt.Sprintf(", %s of that in %s", Percent(slices.Max(l.Steps)/l.Working), step)
	}
	if l.CPUs >= 0 && !computes(l.CPUs, l.Working) {
		text += fmt.Sprintf("; it computes %s of the time and waits for the rest", Percent(l.CPUs))
	}
	if cost, isSlow := t.slowCost(); isSlow {
		text += fmt.Sprintf("; %s takes %v", step, cost)
	}
	return text
}

// busySinkRemedy returns the remedy for a sink that works all the time.
func busySinkRemedy(l *Lately) string {
	switch {
	case l.CPUs < 0:
		return "a faster destination or a cheaper encoding"
	case computes(l.CPUs, l.Working):
		return "a cheaper encoding"
	}
	return "a faster destination"
}

// hotKeyRemedy returns the remedy for a key or tile that is too much for one subtask.
func (k KeyedStep) hotKeyRemedy() string {
	const futile = "; neither moves of key groups nor more subtasks can help, because one subtask has all of "
	switch {
	case k.Grid != nil:
		return "smaller tiles: more key groups (WithKeyGroups), or a smaller box for the space" + futile + "a tile"
	case k.HotKeys.Split:
		return fmt.Sprintf("a finer key, because step %q splits hot keys already", k.Name) + futile + "a key"
	case k.HotKeys.Possible:
		return fmt.Sprintf("the option dataflow.SplitHotKeys for step %q", k.Name) + futile + "a key"
	}
	return "a finer key, or an aggregation before it (dataflow.SplitHotKeys does not apply: " +
		k.HotKeys.Reason() + ")" + futile + "a key"
}

// Percent formats a share: 25%.
func Percent(share float64) string { return fmt.Sprintf("%.0f%%", 100*share) }

// Bytes formats a size in bytes with a unit: 3.0 MiB. Negative sizes are shown as 0.
func Bytes(n int64) string { return humanize.IBytes(uint64(max(n, 0))) }

// Number formats n. From a thousand on it has three digits and a unit: 12.3k, 4.56M.
func Number(n float64) string {
	if -1000 < n && n < 1000 {
		return strconv.FormatFloat(n, 'g', 5, 64)
	}

	// Round first: 999,600 is 1M and not 1000k.
	rounded, _ := strconv.ParseFloat(strconv.FormatFloat(n, 'g', 3, 64), 64)
	return strings.ReplaceAll(humanize.SI(rounded, ""), " ", "")
}
