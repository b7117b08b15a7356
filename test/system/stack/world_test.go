//go:build system

package stack

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"
	"weak"

	"github.com/flyball-stream/flyball/dataflow/failpoint"
	"github.com/flyball-stream/flyball/test/draw"
	"github.com/flyball-stream/flyball/test/kit/simnet"
)

// A world plays one story. It is the only one of its process, which ends with it.
//
// One goroutine, the player, makes all faults and lets time pass. The nodes reach the world at their points, and from
// their sinks.
type world struct {
	story
	*report
	t       *testing.T
	dir     string
	network *simnet.Network
	client  *http.Client // of the user
	judge   *judge
	owners  owners
	jobs    []*job // replaced under mu
	killers []*job // likewise; they have no output

	// Only the player uses these.
	random      stream // for disks
	agenda      []*appointment
	impairments []*impairment
	nextStep    time.Time
	portions    int       // of the input that have come
	feedEnds    time.Time // input comes until then
	release     func()    // lets the node go on that a trap has caught
	isExposed   bool      // a node or its replicas may have been lost since the world was calm
	isWounded   bool      // a disk has been lost or damaged since then
	rotten      *machine  // has damaged state, which may go unnoticed for long; nil for none
	intact      *machine  // had a good copy of that state; nil for none
	clones      int
	withoutJobs map[string]string // the result of jobFunctions before the first job

	requests atomic.Int32 // of the user that are under way
	begun    atomic.Int32 // likewise, with those that are over
	isIdle   atomic.Bool  // no input comes, unless a rule demands progress

	mu        sync.Mutex // guards the fields below, and those of machines and processes
	machines  []*machine
	processes []*process // also those that have ended
	trap      *trap
	ballasts  []weak.Pointer[ballast]
}

// An appointment is the end of a fault.
type appointment struct {
	at time.Time
	do func()
}

// A step is the time between two checks of the output.
const step = draw.Portion

// play plays a story. It ends the process with the verdict.
func play(t *testing.T, s story, r *report) {
	noise := uint64(s.cluster.number("noise"))
	w := &world{
		story: s, report: r, t: t, dir: t.TempDir(), network: newNetwork(newStream(noise, networkStream)),
		random: newStream(noise, diskStream), release: func() {},
		owners: owners{byKey: map[int64]*machine{}},
	}
	w.judge = newJudge(r, w.noteCheckpoint)
	w.client = &http.Client{Transport: &http.Transport{DialContext: w.network.Host("127.0.1.1").Dial}}
	failpoint.Handle(w.passPoint)
	for _, word := range s.cluster {
		w.countSetting("cluster", word)
	}
	for range s.cluster.number("nodes") {
		w.addMachine()
	}
	w.calm()
	w.withoutJobs = jobFunctions()
	for _, j := range s.jobs {
		w.submitNew(j)
	}
	if len(s.jobs) > 1 {
		w.count("several jobs")
	}
	w.awaitRequests()

	if s.cluster.has("scale") {
		w.playScale()
		w.finishJobs()
	} else {
		w.playFaults()
		w.playEnd()
	}
	w.finish("", "")
}

// playFaults plays the faults and the end of the story, and leaves the world calm.
func (w *world) playFaults() {
	for i, j := range w.jobs {
		if j.has("saved") && w.awaitOutput(j) { // the savepoint must outlast all faults
			w.strikeSavepoint(words{fmt.Sprint("job=", i)})
		}
	}
	for _, f := range w.faults {
		if f.has("idle") {
			w.idle()
		} else {
			w.isIdle.Store(false)
			w.feed(f.after + 2*time.Second)
			w.sleep(f.after)
		}
		w.say("%v", f)
		w.jobOf(f.words).flow.NoteEvent(f.name)
		if kindNamed(f.name).strike(w, f.words) {
			w.count("fault " + f.name)
			for _, word := range f.words {
				w.countSetting(f.name, word)
			}
		}
		w.release()
		if f.has("idle") { // the cluster must get over it without input
			w.count("idle fault")
			w.sleep(max(step, f.duration("for"), f.duration("down")))
			w.calm()
		}
	}
	w.isIdle.Store(false)
	w.feed(2 * time.Second)
	w.sleep(time.Second)
	w.healQuorum()
	w.calm()
}

// restTime is how long a job takes after its last record to skip checkpoints and to slow down its clock.
const restTime = 4 * time.Second

// idle makes the world calm, and ends the input until the jobs have come to rest.
func (w *world) idle() {
	if w.portions < draw.Portions/10 { // so that they have state
		w.portions = draw.Portions / 10
		w.feedPortion()
	}
	w.calm()
	w.feed(0)
	w.sleep(max(restTime, w.judge.untilTrusted()))
	w.calm()
	w.isIdle.Store(true)
	w.awaitAcknowledgements()
}

// playEnd checks all that a calm cluster has promised, and ends it.
func (w *world) playEnd() {
	if w.end.has("saved") {
		w.idle()
		w.strikeSavepoint(nil)
		w.awaitRequests()
	}
	w.feed(0)
	w.request(func() { w.inspect(w.jobs[0]) })
	w.awaitRequests()
	w.checkPlacement()
	archives := w.exportCheckpoints()
	w.isIdle.Store(false)
	w.finishJobs()
	w.forgetJobs()
	w.kill(crash{wipes: true}, w.machines...)
	for _, a := range archives {
		w.steps.Add(1)
		w.checkArchive(a)
	}
}

// wait lets time pass. It returns early with a process that a trap has caught, if caught is not nil.
func (w *world) wait(d time.Duration, caught <-chan *process) *process {
	w.release()
	for end := time.Now().Add(d); ; {
		w.keepAppointments(time.Now())
		if !time.Now().Before(w.nextStep) {
			w.nextStep = time.Now().Add(step)
			w.takeStep()
		}
		if !time.Now().Before(end) {
			return nil
		}
		next := min(time.Until(end), time.Until(w.nextStep))
		for _, a := range w.agenda {
			next = min(next, time.Until(a.at))
		}
		select {
		case p := <-caught:
			return p
		case <-time.After(next):
		}
	}
}

func (w *world) sleep(d time.Duration) { w.wait(d, nil) }

func (w *world) takeStep() {
	w.steps.Add(1)
	w.supervise()
	const reserve = draw.Portions / 8 // for the demands of progress
	if time.Now().Before(w.feedEnds) && !w.isIdle.Load() && w.portions < draw.Portions-reserve {
		w.feedPortion()
	}
	for _, j := range w.jobs {
		j.check(w)
	}
}

// feed lets input come for some time.
func (w *world) feed(d time.Duration) { w.feedEnds = time.Now().Add(d) }

func (w *world) feedPortion() {
	w.portions++
	for _, j := range w.jobs {
		j.flow.Feed(w.portions)
	}
}

// forever is the duration of a fault that lasts until the world is healed.
const forever = 24 * time.Hour

// later has the player call f after some time, or when the world is healed.
func (w *world) later(d time.Duration, f func()) {
	w.agenda = append(w.agenda, &appointment{time.Now().Add(d), f})
}

func (w *world) keepAppointments(until time.Time) {
	for {
		i := slices.IndexFunc(w.agenda, func(a *appointment) bool { return !a.at.After(until) })
		if i < 0 {
			return
		}
		a := w.agenda[i]
		w.agenda = slices.Delete(w.agenda, i, i+1)
		a.do()
	}
}

// heal ends all faults. The next step starts the nodes that do not run.
func (w *world) heal() { w.keepAppointments(time.Now().Add(2 * forever)) }

// patience is how long anything may take for which the manual has no limit.
const patience = 2 * time.Minute

// await waits for something, and fails the story with a rule if it does not come.
func (w *world) await(rule, what string, ok func() error) {
	if err := w.within(patience, ok); err != nil {
		w.fail(rule, "waiting until %s: %v", what, err)
	}
}

// demand is await, and counts the check of the rule.
func (w *world) demand(rule, what string, ok func() error) {
	w.await(rule, what, ok)
	w.count("rule " + rule)
}

// within returns nil as soon as ok does, and otherwise its error after some time.
func (w *world) within(limit time.Duration, ok func() error) error {
	for began := time.Now(); ; w.sleep(step) {
		if err := ok(); err == nil || time.Since(began) > limit {
			return err
		}
	}
}

// calm ends all faults, and waits until the cluster says that it survives the next one.
func (w *world) calm() {
	w.heal()
	w.feed(0)
	w.awaitRequests()
	w.await("ready", "all nodes are ready", func() error {
		err := w.checkReady()
		if err != nil && w.rotten != nil {
			w.followRemedy(err.Error())
		}
		return err
	})
	w.checkSpread()
	w.judge.trustSoon()
	w.isExposed, w.isWounded = false, false
	w.feed(3 * time.Second)
	w.say("calm")
}

func (w *world) checkReady() (err error) {
	for _, m := range w.machines {
		if why := m.ready(); why != nil {
			err = errors.Join(err, fmt.Errorf("%s: %w", m.name, why))
		}
	}
	return err
}

// rest makes the world calm, and waits until earlier faults excuse nothing more.
func (w *world) rest() {
	w.calm()
	w.sleep(w.judge.untilTrusted())
	w.calm() // jobs may have taken nodes back meanwhile
}

// harm excuses what follows from a fault of some machines.
func (w *world) harm(some ...*machine) {
	w.isExposed = true
	for _, m := range some {
		w.judge.suspect(m.name)
	}
}

// tolerance is the longest pause for which the manual promises that nothing restarts.
func (w *world) tolerance() time.Duration {
	return map[string]time.Duration{"": 10, "lan": 20, "wan": 40}[w.cluster.text("network")] * time.Second
}

// founders is how many servers begin the cluster.
func (w *world) founders() int { return (w.cluster.number("servers")-1)/2*2 + 1 }

// maxVoters is the greatest number of votes, as the manual has it. Which servers get them depends on their random IDs.
const maxVoters = 5

// spare is the number of nodes that the cluster can do without, whichever they are.
func (w *world) spare() int { return min(w.cluster.number("copies"), min(w.founders(), maxVoters)/2) }
