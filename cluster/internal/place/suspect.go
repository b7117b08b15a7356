package place

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// Crash loop detection
//
// A job can end the process that runs it, and would then end that of each node in turn. [Suspects] finds such a job
// from the deaths of processes. A node that is cut off, closes, or loses its machine has no death.
//
// Invariant: a job is guilty only after it has been held back, has started, and a process has died again. To have been
// there proves nothing, because all jobs of a process are there when it dies, and so they are for kill -9.
//
//   - A crash names the job from which its goroutine descends. A crash or a lack of memory also names the only job of
//     a process. The job is held from then on, and is guilty when it has been named three times.
//   - Any other death is a strike for each job that it has followed closely. A few strikes make a job a suspect.
//     Suspects start one after the other, each after a hold of twice the time that the last death took. A death that
//     follows the start of one suspect alone is a proof against it, and clears the jobs that had been running for
//     longer. Deaths that come from outside go on during the hold, and clear the suspect.
//
// A silent death is no strike for a job that has completed a checkpoint after the one with which each epoch begins. An
// operator may also wait for that first one and then kill the process, again and again. So a suspect takes no
// checkpoint until its death is overdue: a killer does not wait for it, unless it exits in a checkpoint. That
// checkpoint never completes, and the death follows the end of the probation each time.
//
// The deaths are not in Raft's log. They take the quorum with them, and a command that an earlier release cannot apply
// would close the way back to it just when a new build crashes. Nodes that know different deaths may judge differently,
// which delays a verdict or costs a further death.

const (
	namesToConvict = 3

	// A silent death is one strike, and any other two.
	strikesToSuspect = 3
	// A silent death is weaker evidence: it takes one proof more, and must come as long after the start as the last.
	proofsToConvict = 2
	// maxDoubt is the most that deaths which do not fit a suspect add to these.
	maxDoubt = 6

	// closely is the greatest age of a job at a death that is a strike for it. It bounds the hold of innocent jobs.
	closely = 15 * time.Second
	// stalled takes the place of closely if the death is not silent and the job has completed no checkpoint, as when
	// its state does not fit into memory. Such a job loses nothing by a long hold.
	stalled = 5 * time.Minute
	// ageError is how much older a job may have been than its visit says, and how far the starts of one turn are apart.
	ageError = 2 * time.Second

	minHold  = 4 * time.Second
	holdStep = 2 * time.Second // is added for each proof, so that no killer with a fixed period stays in step
	maxTurns = 4               // more suspects start in groups, which the next death narrows down

	// Names and strikes are forgotten after this time without another one.
	nameMemory   = time.Hour
	strikeMemory = 20 * time.Minute
)

// A Suspicion is what the deaths of processes say about a job. The zero value is that of a job without blame.
type Suspicion struct {
	// Hold is how long the job waits before each start.
	Hold   time.Duration
	Guilty bool
	Deaths int   // that count against the job
	Last   Death // of these
}

// SubmissionOf returns the submission of a record.
func SubmissionOf(r *nodev1.Job) Submission {
	return Submission{Job: r.Name, Submitted: r.Submitted.AsTime().UnixNano()}
}

// Suspects returns the jobs that are held or guilty under a program, given deaths as [MergeDeaths] orders them.
func Suspects(deaths []Death, jobs map[string]*controlv1.Job, build string, now time.Time) map[Submission]Suspicion {
	deaths = slices.DeleteFunc(slices.Clone(deaths), func(d Death) bool { return d.Build != build })
	files := dossiers{}
	for i := range deaths {
		d := &deaths[i]
		files.forget(d.At)
		if v := d.named(); v != nil {
			files.of(v).name(d, v)
			continue
		}
		files.strike(d, func(v *Visit) bool {
			return nextCheckpoints(v, deaths[i+1:], jobs) > v.Checkpoints+uint64(oneIf(v.Held == 0))
		})
	}
	files.forget(now)
	return files.suspicions()
}

// named returns the visit of the job that a death names, or nil.
func (d *Death) named() *Visit {
	if i := slices.IndexFunc(d.Visits, func(v Visit) bool { return v.Named }); i >= 0 {
		return &d.Visits[i]
	}
	if len(d.Visits) == 1 && !d.isSilent() {
		return &d.Visits[0]
	}
	return nil
}

// tried returns the visit of the suspect whose start a death has followed as soon as expected, or nil.
func (d *Death) tried(hasProgressed func(*Visit) bool) (youngest *Visit) {
	for i, v := range d.Visits {
		isExpected := v.Age <= v.Held/2 || d.isSilent() && v.isAtCheckpoint() && !hasProgressed(&v)
		if v.Held > 0 && isExpected && (youngest == nil || v.Age < youngest.Age) {
			youngest = &d.Visits[i]
		}
	}
	return youngest
}

// isAtCheckpoint reports whether the visit of a suspect has ended with its probation, when a checkpoint is due.
func (v *Visit) isAtCheckpoint() bool {
	return v.Held > 0 && v.Age > v.Held/2 && v.Age <= v.Held/2+ageError
}

// nextCheckpoints counts the checkpoints of a job when its next visit began that has ended in a death, or now.
func nextCheckpoints(v *Visit, later []Death, jobs map[string]*controlv1.Job) uint64 {
	for _, d := range later {
		for _, next := range d.Visits {
			if next.Submission == v.Submission && next.Epoch > v.Epoch {
				return next.Checkpoints
			}
		}
	}
	return CheckpointsOf(jobs[v.Job])
}

// CheckpointsOf returns how many checkpoints a job has completed.
func CheckpointsOf(j *controlv1.Job) uint64 { return uint64(j.GetJob().GetFigures().GetCheckpoints()) }

// Probation returns the time after its start in which the job takes no checkpoint.
func (s Suspicion) Probation() time.Duration {
	if s.Hold == 0 || !s.Last.isSilent() {
		return 0
	}
	return s.Hold/2 + ageError/2
}

// A dossier has the evidence against a job.
type dossier struct {
	names, strikes, proofs int
	deaths                 int // that have named or struck it
	guilty                 bool
	last                   *Death // of these
	visit                  *Visit // in that
}

type dossiers map[Submission]*dossier

func (all dossiers) of(v *Visit) *dossier {
	if all[v.Submission] == nil {
		all[v.Submission] = &dossier{}
	}
	return all[v.Submission]
}

// forget drops evidence that is too old at some time. Guilt stays.
func (all dossiers) forget(now time.Time) {
	maps.DeleteFunc(all, func(_ Submission, f *dossier) bool {
		memory := strikeMemory
		if f.names > 0 {
			memory = nameMemory
		}
		return !f.guilty && now.Sub(f.last.At) > memory
	})
}

func (f *dossier) add(d *Death, v *Visit) { f.deaths, f.last, f.visit = f.deaths+1, d, v }

// name counts a death that names the job. A goroutine that jobs share descends from the first one that needed it, so
// the death leaves doubt if another suspect has started later. Doubt does not last: both may be guilty.
func (f *dossier) name(d *Death, v *Visit) {
	f.add(d, v)
	f.names++
	isDoubtful := slices.ContainsFunc(d.Visits, func(o Visit) bool { return o.Held > 0 && o.Age < v.Age })
	f.guilty = f.guilty || v.Held > 0 && (f.names >= namesToConvict && !isDoubtful || f.names >= 2*namesToConvict)
}

// strike counts a death that names no job.
func (all dossiers) strike(d *Death, hasProgressed func(*Visit) bool) {
	tried := d.tried(hasProgressed)
	var struck []*Visit
	for i := range d.Visits {
		v, limit := &d.Visits[i], closely
		// A checkpoint of a suspect that has died early was that of a leader who had not heard of the hold.
		progressed := hasProgressed(v) && !(d.isSilent() && v.Age < v.Held/2)
		if !progressed && !d.isSilent() {
			limit = stalled
		}
		if tried != nil {
			limit = tried.Age + ageError
			if !tried.isAtCheckpoint() { // which comes on time
				limit += tried.Age
			}
		}
		switch f := all[v.Submission]; {
		case progressed && d.isSilent():
			f.excuse(v)
		case v.Age > limit && tried == nil:
			f.acquit()
		case v.Age > limit:
			f.clear()
		default:
			struck = append(struck, v)
		}
	}

	for s, f := range all {
		switch {
		case tried != nil || slices.ContainsFunc(d.Visits, func(v Visit) bool { return v.Submission == s }):
		case len(struck) == 0: // processes die without the job
			f.acquit()
		default: // the same, unless there is a second killer
			f.proofs = min(f.proofs, 0)
		}
	}
	for _, v := range struck {
		all.of(v).strike(d, v, v == tried && len(struck) == 1)
	}
}

// strike counts a death that has followed the start of the job. Processes that die together count once.
func (f *dossier) strike(d *Death, v *Visit, isProof bool) {
	if f.last != nil && f.visit.Epoch == v.Epoch && f.last.Node != d.Node {
		return
	}
	isAsBefore := f.last != nil && (v.Age-f.visit.Age).Abs() <= ageError/2+f.visit.Age/4
	if v.isAtCheckpoint() {
		isAsBefore = f.last != nil && f.visit.isAtCheckpoint()
	}
	f.add(d, v)
	f.strikes += 2 - oneIf(d.isSilent())
	switch {
	case isProof && (isAsBefore || !d.isSilent()):
		f.proofs++
		f.guilty = f.guilty || f.proofs >= proofsToConvict+oneIf(d.isSilent())
	case v.Age > v.Held/2: // the hold was too short to tell
		f.proofs = min(f.proofs, 0)
	}
}

// excuse counts a silent death of a job that has completed a checkpoint. That does not undo all evidence, because a
// killer may complete one now and then. A suspect that does so has outlived its probation, and takes more strikes and
// proofs from then on. The dossier may be nil.
func (f *dossier) excuse(v *Visit) {
	if f == nil {
		return
	}
	if f.strikes > 0 {
		f.strikes = min(f.strikes, strikesToSuspect) - 1
	}
	if v.Held > 0 {
		f.proofs = max(min(f.proofs, 0)-2, -maxDoubt)
		f.strikes = f.proofs * strikesToSuspect
	}
}

// clear drops the strikes and proofs against a job. The dossier may be nil.
func (f *dossier) clear() {
	if f != nil && !f.guilty {
		f.strikes, f.proofs, f.deaths = min(f.strikes, 0), min(f.proofs, 0), f.names
	}
}

// acquit clears a job because a process has died when it would not have killed. So something else does, and may meet
// its start by chance: a suspect takes more proofs from then on. The dossier may be nil.
func (f *dossier) acquit() {
	if f != nil && f.strikes >= strikesToSuspect {
		f.proofs = max(min(f.proofs, 0)-2, -maxDoubt)
	}
	f.clear()
}

// turn returns the time that the job needs to show whether it kills.
func (f *dossier) turn() time.Duration {
	if f.strikes < strikesToSuspect || f.last.isSilent() && f.visit.isAtCheckpoint() {
		return minHold
	}
	return max(minHold, 2*f.visit.Age.Round(time.Second)+ageError)
}

// suspicions gives each suspect its turn. Those with the least evidence start first, so that they are cleared soon.
func (all dossiers) suspicions() map[Submission]Suspicion {
	result := map[Submission]Suspicion{}
	var held []Submission
	common := minHold
	for s, f := range all {
		if f.guilty {
			result[s] = Suspicion{Guilty: true, Deaths: f.deaths, Last: *f.last}
		} else if f.names > 0 || f.strikes >= strikesToSuspect {
			held = append(held, s)
			if f.visit.Age <= closely {
				common = max(common, f.turn())
			}
		}
	}
	slices.SortFunc(held, func(a, b Submission) int {
		return cmp.Or(all[a].proofs-all[b].proofs, all[a].deaths-all[b].deaths, cmp.Compare(a.Job, b.Job),
			cmp.Compare(a.Submitted, b.Submitted))
	})

	turns := min(len(held), maxTurns, int(2*(2*closely+ageError)/common))
	for i, s := range held {
		f := all[s]
		hold := max(common, f.turn()) * time.Duration(1+i*turns/len(held))
		result[s] = Suspicion{Hold: hold + time.Duration(max(0, f.proofs))*holdStep, Deaths: f.deaths, Last: *f.last}
	}
	return result
}

// Cause says what the job is guilty or suspected of.
func (s Suspicion) Cause() string {
	times := fmt.Sprintf("%d times", s.Deaths)
	if s.Deaths == 1 {
		times = "once"
	}
	if s.Guilty {
		return fmt.Sprintf("the job has ended the process of a node %s, last of %s: %s", times, s.Last.Node,
			s.Last.Describe())
	}
	return fmt.Sprintf("held for %v, to see whether it ends processes: that of a node has died %s while it ran, last "+
		"of %s: %s", s.Hold, times, s.Last.Node, s.Last.Describe())
}

// Remedy says what to do about a guilty job.
func (s Suspicion) Remedy() string {
	switch {
	case s.Last.isSilent():
		return "look for os.Exit in its code and libraries, and for the exit status in the log of that node's " +
			"service; then submit the job again"
	case s.Last.IsOutOfMemory:
		return "let its functions keep less memory, set a goal for its state (-memory), or give the nodes more; then " +
			"submit the job again"
	}
	return "correct the code, whose stack is in that node's standard error, and start the new program on the nodes; " +
		"to try the same one, submit the job again"
}

// Describe says how the process has ended.
func (d *Death) Describe() string {
	switch {
	case d.isSilent():
		return "it exited or was killed, without a message"
	case d.Line != "":
		return d.Reason + ", at " + d.Line
	}
	return d.Reason
}
