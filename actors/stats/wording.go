package stats

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/flyball-stream/flyball/dataflow/remedy"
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
	if f.Path != nil && !strings.HasSuffix(evidence, ".") {
		evidence = v.task.name() + " " + evidence
	}
	return Words{w.title(v), evidence, remedy}
}

var predicates = map[Verdict]string{
	VerdictKeepsUp: "keeps up", VerdictBehind: "is behind", VerdictWaiting: "is waiting",
	VerdictRestarting: "is restarting", VerdictFailed: "has failed", VerdictStopped: "is stopped",
	VerdictEnded: "has ended", VerdictStarting: "is starting", VerdictUnknown: "cannot be reached",
	VerdictStopping: "is stopping", VerdictStandingBy: "is standing by",
}

// harmless lists the verdicts that no finding causes.
var harmless = []Verdict{VerdictKeepsUp, VerdictStarting, VerdictStopped, VerdictEnded, VerdictStandingBy}

// Sentence puts a judgment of the job into a sentence, such as: Job shop is behind: the sink "orders" is slow. If the
// governor limits intake for a goal, a second sentence says so.
func (s Job) Sentence(name string, j Judgment) string {
	text := "Job " + name + " " + predicates[j.Verdict]
	if len(j.Findings) == 0 || j.Verdict == VerdictStopping {
		return text + "."
	}
	switch f := j.Findings[0]; {
	case f.Severity == Note || f.Kind == JobFailed && f.Step == "": // its title adds nothing
	case slices.Contains(harmless, j.Verdict):
		text += ", but " + s.Words(f).Title
	default:
		text += ": " + s.Words(f).Title
	}
	if i := slices.IndexFunc(j.Findings, func(f Finding) bool { return f.Kind == LimitedIntake }); i >= 0 {
		return text + ". " + intakeSentence(s.view(j.Findings[i]))
	}
	return text + "."
}

// A wording has all that people read of a [Kind].
type wording struct {
	cause Cause
	title func(v view) string
	// text returns the evidence and the remedy. The evidence of a path is sentences, or has its last task as the
	// subject and no period.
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

// say is [remedy.Say] for functions whose results hide that package.
var say = remedy.Say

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
	return func(v view) (string, string) { return v.failed(), remedy }
}

// Titles and remedies of several kinds.
var (
	noTitle       = plain("") // of a path that keeps up
	callTitle     = titled("the service that %q calls is slow")
	heldUpTitle   = titled("checkpoints hold %q up")
	hotKeyTitle   = titled("a hot key keeps one subtask of %q busy")
	slowSinkTitle = titled("the sink %q is slow")
	creditTitle   = titled("%q gets too few records at a time")
	goalTitle     = titled("%q cannot meet the latency goal")
	commitTitle   = titledOr("the sink %q holds checkpoints up", "a sink holds checkpoints up")
	pendingTitle  = titledOr("the step %q holds checkpoints up", "a checkpoint does not end")
)

const (
	diskRemedy    = "a disk that responds, or a faster one"
	sinkRemedy    = "a destination that responds, or a faster one"
	restartRemedy = "if the error comes again, remove its cause; the job resumes from its last commit by itself"
	uploadRemedy  = "a faster or nearer store, checkpoints less often (-interval) or, without standbys, uploads in " +
		"the background (-copies-lag)"
	returnRemedy = "a cheaper step, or one that waits less"
)

var wordings = [endOfKinds]wording{
	Outage:     {CauseOutside, waitTitle, func(v view) (string, string) { return v.Wait.String(), v.waitRemedy() }},
	Hung:       {CauseStuck, hungTitle, hungText},
	HungCall:   {CauseCall, titled("the service that %q calls does not answer"), hungCallText},
	EndOfInput: {CauseInput, noTitle, func(view) (string, string) { return "has reached the end of its input", "" }},
	AwaitsPreload: {CausePreload, preloadTitle, func(v view) (string, string) {
		return fmt.Sprintf("waits until the present input of %s is read and in a checkpoint ("+
				say("dataflow.Preload")+")",
				cmp.Or(strings.Join(v.preloading(), ", "), "other sources")),
			"nothing if that input is large; otherwise a look at its reading and at the checkpoints"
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
			"dataflow.CallBatch or " + v.moreSubtasks()
	}},
	SlowSaving: {CauseCheckpoint, heldUpTitle, func(v view) (string, string) {
		g := &v.task.Governed
		return fmt.Sprintf("%s saves state %s of the time, %s changed of %s.", v.task.name(), Percent(v.Share),
				Bytes(g.Dirty), Bytes(g.State)),
			v.fewerCheckpoints() + ", less state, or " + v.moreSubtasks()
	}},
	SlowSpill: {CauseSpill, titled("%q waits for state on the disk"), spillText},
	BusyCollector: {CauseCollector, titled("garbage collection slows %q down"), func(v view) (string, string) {
		return fmt.Sprintf("Garbage collection takes %s of the CPU time of the process. %s", Percent(v.Share),
				v.describeSteps()), "more memory (-memory, or GOGC)" +
				say(", or fewer and smaller allocations in user code")
	}},
	BusyCPUs: {CauseCPU, titled("%q lacks CPUs"), cpuText},
	HotKey: {CauseHotKey, hotKeyTitle, func(v view) (string, string) {
		return v.skewed(v.Private+" has", "records") + " " + v.describeSteps(), v.Balance.Steps[v.Vertex].hotKeyRemedy()
	}},
	UnevenGroups: {CauseUneven, titled("the subtasks of %q have uneven work"), func(v view) (string, string) {
		remedy := "moving key groups to the other subtasks: the command balance, or -balance on"
		if v.Balance.Continuous {
			remedy = "nothing if the load has just shifted, because the job balances itself; otherwise more key groups"
		}
		return v.skewed("One has", "work") + " " + v.describeSteps(), remedy
	}},
	SkewedRecords: {CauseHotKey, hotKeyTitle, func(v view) (string, string) {
		return v.skewed("One gets", "records") + " " + v.describeSteps(),
			"a finer key, or an aggregation before it; more subtasks would not"
	}},
	SlowStep: {CauseService, titled("the step %q is slow"), func(v view) (string, string) {
		return v.describeSteps(), "a cheaper step, or " + v.moreSubtasks()
	}},
	SlowSink: {CauseSink, slowSinkTitle, func(v view) (string, string) {
		return v.describeSteps(), busySinkRemedy(&v.task.Lately) + ", or " + v.moreSubtasks()
	}},
	Aligning: {CauseCheckpoint, heldUpTitle, func(v view) (string, string) {
		return v.waits("for the barriers of its other inputs, which are further behind"),
			"faster steps on its other inputs, or " + v.fewerCheckpoints()
	}},
	LimitedByGoal: {CauseGoal, titled("a goal limits %q"), func(v view) (string, string) {
		return fmt.Sprintf("%s Its governor says: %v.", v.describeWork(), v.task.Governed.Reason),
			"a goal that leaves more in flight"
	}},
	AheadInTime: {CauseDrift, titled("%q is ahead of other sources in event time"), func(v view) (string, string) {
		other := v.Tasks[v.Other].name()
		return v.waits("for %s, which is behind in event time", other),
			"nothing while " + other + " catches up; if it is silent, " + say("dataflow.Idle") + " for its source"
	}},
	FullSink: {CauseSink, slowSinkTitle, func(v view) (string, string) {
		return v.waits("because %s is full until the checkpoint before is committed", v.Step),
			v.commitRemedy("a faster destination")
	}},
	FullSinkOutage: {CauseOutside, waitTitle, func(v view) (string, string) {
		return v.waits("because %s is full, and %s waits for %s", v.Step, v.Wait.Step, v.Wait.For), v.waitRemedy()
	}},
	LimitedRate: {CauseRate, titled("a rate limit holds %q back"), func(v view) (string, string) {
		return fmt.Sprintf("%s Its policy lets it read no more %s of the time.", v.describeWork(),
			Percent(v.Share)), "another -governor, or larger micro-batches (-batch)"
	}},
	SlowReaders: {CauseReader, titled("the readers of %q are slow"), func(v view) (string, string) {
		return v.reading() + ": " + v.describeReaders(),
			"a cheaper parse, or more splits at a time: " + say("more files or file.Splits") + ", and " +
				v.moreSubtasks()
	}},
	UnknownReaders: {CauseInput, noTitle, func(v view) (string, string) {
		return v.idling(), "nothing if its input brings no more; otherwise a cheaper parse, or more splits"
	}},
	NoInput: {CauseInput, noTitle, func(v view) (string, string) {
		return v.idling() + ": the source brings no more", ""
	}},
	AllWell: {CauseInput, noTitle, func(v view) (string, string) {
		return v.idling() + ": all is well, the source brings no more", ""
	}},
	BurstyInput: {CauseWindow, creditTitle, func(v view) (string, string) {
		return v.describeSteps() + " Yet its senders wait for credit: its records come in bursts.",
			"more distinct keys, in a more even order"
	}},
	LittleCredit: {CauseWindow, creditTitle, func(v view) (string, string) {
		return v.describeSteps() + " Yet its senders wait for credit: it may have too little in flight.",
			"more credit (-credits, -credit-bytes)"
	}},

	BucketAway: {CauseOutside, bucketTitle, func(v view) (string, string) {
		b := &v.Checkpoints.Bucket
		return fmt.Sprintf("output has waited for %v for %v: %s", b.Store(), b.Waiting.Round(time.Second),
			b.Failure), v.bucketRemedy()
	}},
	BucketBehind: {CauseOutside, bucketTitle, func(v view) (string, string) {
		b := &v.Checkpoints.Bucket
		return fmt.Sprintf("%v is %v behind, and output will wait at -copies-lag: %s", b.Store(),
			b.Behind.Round(time.Second), b.Failure), v.bucketRemedy()
	}},
	PendingUpload: {CauseDisk, diskTitle, func(v view) (string, string) {
		c := &v.Checkpoints
		return fmt.Sprintf("checkpoint %d has been uploading to %v for %v", c.InProgress, c.Bucket.Store(),
			c.Bucket.Waiting.Round(time.Second)), "a store that answers; if it does, " + uploadRemedy
	}},
	SlowUpload: {CauseDisk, diskTitle, func(v view) (string, string) {
		return v.took("for %v", v.store()), uploadRemedy
	}},
	SlowDisk: {CauseDisk, diskTitle, slowDiskText},
	SlowCommit: {CauseSink, commitTitle, func(v view) (string, string) {
		c := &v.Checkpoints
		if v.Commits.AreBetweenCheckpoints() && c.Commit.Took >= longCommit {
			return fmt.Sprintf("%s takes %v to commit its output", v.Step, c.Commit.Took.Round(time.Millisecond)),
				v.commitRemedy("a faster destination; in a database, a look at the table's triggers and indexes")
		}
		return fmt.Sprintf("%s in %s[%d] takes %v of an interval of %v between checkpoints to commit its output",
				v.Step, v.Vertex, v.Subtask, c.Commit.Took.Round(time.Millisecond), c.Interval.Round(time.Millisecond)),
			v.commitRemedy("a faster destination, or " + v.fewerCheckpoints())
	}},
	PendingManifest: {CauseDisk, diskTitle, func(v view) (string, string) {
		return v.pending("its manifest to be written to disk"), diskRemedy
	}},
	PendingOutage: {CauseOutside, titled("the service of %q holds checkpoints up"), func(v view) (string, string) {
		return v.pending("%s, which waits for %s", v.Step, v.Wait.For), v.waitRemedy()
	}},
	PendingSink: {CauseSink, commitTitle, func(v view) (string, string) {
		return v.pending("the %s of %s in %s", v.task.PendingCall.Call, v.Step, v.task.name()),
			v.commitRemedy(sinkRemedy)
	}},
	PendingDisk: {CauseDisk, diskTitle, func(v view) (string, string) {
		return v.pending("the state of %s to be written to disk", v.task.name()), diskRemedy
	}},
	PendingCommit: {CauseSink, commitTitle, func(v view) (string, string) {
		return v.pending("the commit of the output of %s", v.missingTasks()), v.commitRemedy(sinkRemedy)
	}},
	PendingBacklog: {CauseCheckpoint, pendingTitle, func(v view) (string, string) {
		return v.pending("%s: %s", v.task.name(), v.withUnsent(v.Task).describeBacklog()), returnRemedy
	}},
	PendingStep: {CauseCheckpoint, pendingTitle, func(v view) (string, string) {
		return v.pending("%s. %s", v.task.name(), v.describeSteps()), returnRemedy
	}},
	PendingTasks: {CauseCheckpoint, pendingTitle, func(v view) (string, string) {
		return v.pending("%s", v.missingTasks()), "a look at the disk and at the steps of these tasks"
	}},

	JobFailed: {CauseFailure, titledOr("the step %q had an error", "an error has ended it"),
		quoting("remove the cause of the error, then start the job again; it resumes from its last commit")},
	AttemptFailed: {CauseFailure, titledOr("the step %q had an error", "its latest attempt has failed"),
		quoting(restartRemedy)},
	NotRecovered: {CauseFailure, plain("it has no checkpoint since its restart"), quoting(restartRemedy)},
	NoLeader: {CauseLeader, plain("its leader does not answer"),
		quoting("nothing if the job is just changing its leader; otherwise a look at the nodes (the command nodes)")},
	AwaitsNodes: {CauseOutside, plain("its nodes or their state are not ready"),
		quoting("start the nodes that are missing, which the command nodes lists; the job then starts by itself. " +
			"If none is missing and the wait lasts, follow the remedy at the end of the error")},
	AwaitsBucket: {CauseOutside, func(v view) string { return "its start needs " + v.store().Name },
		func(v view) (string, string) { return v.failed(), v.bucketRemedy() }},
	NoQuorum: {CauseQuorum, plain("the cluster has no quorum"), func(v view) (string, string) {
		return fmt.Sprintf("These servers do not answer: %s. Without a quorum, which is a majority of the servers, "+
				"nothing is committed.", v.Name),
			fmt.Sprintf("start %s; the job goes on by itself when it has a quorum again. If they are "+
				"lost for good, see the command nodes recover", v.Name)
	}},
	StalledDisk: {CauseDisk, plain("the disk of a node does not answer"), func(v view) (string, string) {
		return fmt.Sprintf("A write to the disk hangs on: %s. Checkpoints wait for it.", v.Name),
			fmt.Sprintf("check the disk of %s; if that lasts, the node ends and the job goes on without it", v.Name)
	}},
	SilentNode: {CauseOutside, plain("one of its nodes is silent"), func(v view) (string, string) {
		return fmt.Sprintf("Nothing has come from %s for some seconds. Tasks and checkpoints wait for it.", v.Name),
			"nothing if that is a pause; after the tolerance of -network, the job goes on without it"
	}},
	Fill: {CauseFill, plain("it backfills changed steps with stored rows"), func(v view) (string, string) {
		return fmt.Sprintf("Steps have sent %s so far. Sources do not read meanwhile.",
			counted(v.Count, "row", "rows")), "nothing; the job reads on when all rows are sent"
	}},
	Load:    {CauseLoad, titled("results are held back while %q loads its tables"), loadText},
	BadRows: {CauseBadRows, titled("results are held back because of a bad row in %q"), badRowsText},
	StepWaits: {CauseOutside, waitTitle, func(v view) (string, string) {
		return fmt.Sprintf("%q %v", v.Step, v.Wait), v.waitRemedy()
	}},
	SourceWaits: {CauseOutside, titled("%q waits for more input"), func(v view) (string, string) {
		return fmt.Sprintf("%q %v", v.Step, v.Wait), ""
	}},
	LongFiring:    {CauseGoal, goalTitle, longFiringText},
	LimitedIntake: {CauseGoal, plain("the governor's limit"), intakeText},
	Yields:        {CauseYield, yieldTitle, yieldText},
	Amplified:     {CauseAmplification, titled("%q changes far more than its input"), amplifiedText},
	GoalConflict:  {CauseGoal, goalTitle, goalConflictText},
	HighLatency:   {CauseGoal, titled("%q misses the latency goal"), highLatencyText},
	LateCommits:   {CauseGoal, plain("its commits miss the latency goal"), lateCommitsText},
	Lag: {CauseInput, titled("the source %q gets its input slowly"), func(v view) (string, string) {
		return fmt.Sprintf("%q has %s records to read, and reads %.0f a second; the flow could take more", v.Step,
			humanize.Comma(v.Count), v.Rate), "a faster or nearer service, or " + v.moreSubtasks()
	}},
	CheckpointFailed: {CauseCheckpointFailure, plain("its latest checkpoint has failed"),
		quoting("remove the cause of the error; output is committed with the next complete checkpoint")},
	StateAtRisk:       {CauseReplicas, plain("its state is not safe yet"), quoting("")},
	Dropped:           {CauseDropped, droppedTitle, droppedText},
	AllDropped:        {CauseAllDropped, allDroppedTitle, allDroppedText},
	RecurringRestarts: {CauseRestarts, restartsTitle, restartsText},
	NearLimit:         {CauseLimit, roomTitle, roomText},
	SilentSplit:       {CauseWatermark, titled("a silent split of %q holds the watermark back"), silentSplitText},
	QuietInput:        {CauseWatermark, titled("the watermark waits for more input of %q"), quietInputText},
	FrozenTime:        {CauseWatermark, titled("the event time of %q stands still or crawls"), frozenTimeText},
	WatermarkAhead:    {CauseFuture, aheadTitle, aheadText},
	StepTrouble:       {CauseTrouble, troubleTitle, troubleText},
	HeldWatermark:     {CauseWatermark, titled("the step %q holds the watermark back"), heldText},
	AgingOutput:       {CauseStale, plain("its output is not being committed"), agingOutputText},
	GrowingLag:        {CauseStale, titled("the lag of %q keeps growing"), growingLagText},
	AwaitsStart: {CauseOutside, plain("it cannot start yet"),
		quoting("nothing if this makes progress; otherwise a look at what it names. The job then starts by itself")},
	StandsBy: {CauseStandby, plain("it waits for the lease"), quoting("")},
	CannotTakeOver: {CauseStandby, plain("it cannot take over"),
		quoting("remove this cause, or start a replica that can lead; this one keeps trying")},
}

func (v view) store() Store { return v.Checkpoints.Bucket.Store() }

func bucketTitle(v view) string { return v.store().Name + " is unavailable" }

func (v view) bucketRemedy() string { return v.store().Revive + "; the job goes on by itself" }

func waitTitle(v view) string {
	switch {
	case v.Wait.Remedy != "": // its service is not just down
		return v.subject() + " is blocked"
	case v.IsSink:
		return fmt.Sprintf("the destination of %q is unavailable", v.Step)
	case v.IsSource:
		return fmt.Sprintf("the input of %q is unavailable", v.Step)
	}
	return fmt.Sprintf("the service of %q is unavailable", v.Step)
}

// waitRemedy returns the remedy for a [Wait]. Unless the step has its own, a service is taken to be down.
func (v view) waitRemedy() string {
	if v.Wait.Normal || v.Wait.Remedy != "" {
		return v.Wait.Remedy
	}
	return fmt.Sprintf("bring back what %q waits for, or correct its address or credentials in the flow; the job goes "+
		"on by itself, and loses nothing", v.Wait.Step)
}

// commitRemedy returns the remedy for a slow commit: the usual one, unless the sink reports a wait.
func (v view) commitRemedy(usual string) string {
	if w := v.sinkWait(v.Step); w != nil {
		return fmt.Sprintf("shorter waits of %q for %s", w.Step, w.For)
	}
	return usual
}

// failed returns the error of a finding, with the line of a panic.
func (v view) failed() string {
	if v.At == "" {
		return v.Private
	}
	return fmt.Sprintf("The panic is at %s. %s", v.At, v.Private)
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
		return v.store().Name + " or the disk holds checkpoints up"
	}
	return "the disk holds checkpoints up"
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

// reading describes a source that waits only for its readers.
func (v view) reading() string {
	text := fmt.Sprintf("reads %.0f records a second and waits for its readers %s of the time", v.Rate,
		Percent(v.Share))
	if cpus := v.task.Lately.Readers; cpus >= 0 {
		text += fmt.Sprintf(", which use %.2f CPUs", cpus)
	}
	return text
}

// idling describes a source whose readers have nothing to do.
func (v view) idling() string {
	if v.Rate == 0 {
		return "is idle"
	}
	return fmt.Sprintf("reads %s records a second and is idle %s of the time", Number(math.Round(10*v.Rate)/10),
		Percent(v.Share))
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
	return evidence, "more memory (-memory), a faster disk (-spill-dir), or " + v.moreSubtasks() +
		", which read at the same time"
}

// took says for what the latest checkpoint has used its share of the time.
func (v view) took(format string, args ...any) string {
	c := &v.Checkpoints
	return fmt.Sprintf("checkpoint %d took %v of an interval of %v, %s of it %s", c.Last.ID,
		c.Last.Duration.Round(time.Millisecond), c.Interval.Round(time.Millisecond), Percent(v.Share),
		fmt.Sprintf(format, args...))
}

func slowDiskText(v view) (evidence, remedy string) {
	part, remedy := "its manifest", "a faster disk"
	switch {
	case v.Step != "":
		part = fmt.Sprintf("the output of %s in %s[%d]", v.Step, v.Vertex, v.Subtask)
		remedy = "a faster disk or other destination"
	case v.Vertex != "":
		part = fmt.Sprintf("the state of %s[%d]", v.Vertex, v.Subtask)
	}
	return v.took("to write %s to disk; %s of state in all", part, Bytes(v.Checkpoints.Last.Bytes)),
		remedy + ", or " + v.fewerCheckpoints()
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
