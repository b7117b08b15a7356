//go:build system

package stack

import (
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// A judge checks the invariants of the cluster whenever a node does something that could break one. Any goroutine may
// call its methods.
type judge struct {
	*report
	onConfirm func(*controlv1.Job) // is told of each new checkpoint

	mu       sync.Mutex
	leaders  map[uint64]string // identities by term
	votes    map[vote]string   // identities of the candidates
	promises map[string]promise
	term     uint64 // the highest with a leader
	termLead string // the name of that leader

	states    map[uint64]*controlv1.State // by index
	state     *controlv1.State            // the latest
	confirmed map[jobEpoch]uint64         // the latest checkpoint
	attempts  map[attempt]*process        // that has begun it

	// suspects has the time until which a fault of a node excuses what follows from it. The node "" stands for the
	// user, whose requests excuse new epochs but no failures.
	suspects   map[string]time.Time
	excusesAll bool // there is a fault that may show at any time
}

type vote struct {
	term  uint64
	voter string
}

// A promise is what a node has told others, and must not forget.
type promise struct{ term, voteTerm, index uint64 }

type jobEpoch struct {
	job    string
	number uint64
}

type attempt struct {
	job        string
	generation uint64
}

// epochOf returns the epoch of a generation.
func epochOf(generation uint64) uint64 { return generation >> 32 }

func newJudge(r *report, onConfirm func(*controlv1.Job)) *judge {
	return &judge{
		report: r, leaders: map[uint64]string{}, votes: map[vote]string{}, promises: map[string]promise{},
		states: map[uint64]*controlv1.State{}, confirmed: map[jobEpoch]uint64{}, attempts: map[attempt]*process{},
		suspects: map[string]time.Time{}, onConfirm: onConfirm,
	}
}

// demand counts a check of a rule, and fails the story unless it holds.
func (j *judge) demand(holds bool, rule, format string, args ...any) {
	j.count("rule " + rule)
	if !holds {
		j.fail(rule, format, args...)
	}
}

// A witness tells the judge what one process sees of Raft, until it is killed.
type witness struct {
	*judge
	p *process
}

func (w witness) testify(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.p.isDead() {
		f()
	}
}

func (w witness) Recalled(node string, term, voteTerm, lastIndex uint64) {
	w.testify(func() {
		if p, ok := w.promises[node]; ok {
			w.demand(term >= p.term && voteTerm >= p.voteTerm && lastIndex >= p.index, "promises",
				"%s starts with %+v, and has promised %+v", w.p.name, promise{term, voteTerm, lastIndex}, p)
		}
		w.demand(w.p.disk.owner == "" || w.p.disk.owner == node, "identity", "%s has lost its Raft log", w.p.name)
		w.p.disk.owner = node
	})
}

func (w witness) Voted(voter, candidate string, term uint64) {
	w.testify(func() { w.addVote(voter, candidate, term) })
}

func (w witness) Led(leader string, term uint64) {
	w.testify(func() {
		if w.leaders[term] == leader {
			return
		}
		w.demand(w.leaders[term] == "", "one leader", "%s is the second leader of term %d", w.p.name, term)
		w.leaders[term] = leader
		w.addVote(leader, leader, term)
		if term > w.term {
			w.term, w.termLead = term, w.p.name
		}
	})
}

func (w witness) Followed(follower string, term, committed uint64) {
	w.testify(func() { w.addPromise(follower, promise{term: term, index: committed}) })
}

func (w witness) Applied(s *controlv1.State) {
	w.testify(func() {
		if known := w.states[s.Index]; known != nil {
			w.demand(proto.Equal(known, s), "same state", "at index %d %s has the state\n%v\nand another node\n%v",
				s.Index, w.p.name, s, known)
			return
		}
		w.states[s.Index] = s
		if s.Index > w.state.GetIndex() {
			for name, now := range s.Jobs {
				w.checkChange(name, w.state.GetJobs()[name], now)
			}
			w.state = s
		}
	})
}

func (j *judge) addVote(voter, candidate string, term uint64) {
	before := j.votes[vote{term, voter}]
	j.demand(before == "" || before == candidate, "one vote", "%s votes for %s and %s in term %d", voter, before,
		candidate, term)
	j.votes[vote{term, voter}] = candidate
	j.addPromise(voter, promise{term: term, voteTerm: term})
}

func (j *judge) addPromise(node string, p promise) {
	old := j.promises[node]
	j.promises[node] = promise{max(old.term, p.term), max(old.voteTerm, p.voteTerm), max(old.index, p.index)}
}

func latestCheckpoint(j *controlv1.Job) *controlv1.Checkpoint {
	if n := len(j.GetCheckpoints()); n > 0 {
		return j.Checkpoints[n-1]
	}
	return nil
}

// checkChange checks what one entry has done to a job.
func (j *judge) checkChange(name string, before, now *controlv1.Job) {
	was, is := before.GetJob(), now.GetJob()
	ran := was.GetState() == nodev1.Job_STATE_RUNNING
	if old, c := latestCheckpoint(before), latestCheckpoint(now); !proto.Equal(old, c) {
		j.demand(c.GetId() > old.GetId() && ran && c.Run == was.Run, "current epoch",
			"checkpoint {%v} of job %s is confirmed after {%v}, in epoch %d", c, name, old, was.GetRun())
		j.confirmed[jobEpoch{name, c.Run}] = c.Id
		j.onConfirm(now)
	}
	j.demand(is.State != nodev1.Job_STATE_FAILED || is.Failure.GetStopping() || isKiller(name), "no failure",
		"job %s has failed: %s", name, is.Reason)
	if ran && is.State != was.State && is.State != nodev1.Job_STATE_CANCELED && !j.hasFault() {
		j.demand(!is.Failure.GetStopping(), "clean stop", "job %s has no final checkpoint: %s", name, is.Reason)
	}
	if !ran || is.Run == was.Run {
		return
	}

	j.say("job %s has epoch %d on %v: %s", name, is.Run, is.Nodes, is.Reason)
	j.demand(is.Run > was.Run, "current epoch", "epoch %d of job %s follows epoch %d", is.Run, name, was.Run)
	j.demand(j.isSuspect("") || j.hasFault(), "no restart",
		"job %s has a new epoch without a fault: %s", name, is.Reason)
	for _, node := range was.Nodes {
		if !slices.Contains(is.Nodes, node) && strings.HasPrefix(is.Reason, "lost ") {
			j.demand(j.isSuspect(node), "no false loss", "job %s leaves %s, which has had no fault: %s", name, node,
				is.Reason)
		}
	}
}

// checkRestart checks that the failure of an attempt has a cause.
func (j *judge) checkRestart(job string, err error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.demand(j.hasFault(), "no restart", "job %s restarts without a fault: %v", job, err)
}

// checkExit checks that the error with which a node ends has a cause.
func (j *judge) checkExit(node string, err error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.demand(j.isSuspect(node), "no exit", "%s ends without a fault: %v", node, err)
}

// checkAttempt checks an attempt that is about to discard the output that earlier ones have left.
func (j *judge) checkAttempt(p *process, a attempt) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.demand(epochOf(a.generation) >= p.epochs[a.job], "fresh epoch",
		"%s opens epoch %d of job %s, which was replaced before its start", p.name, epochOf(a.generation), a.job)
	first := j.attempts[a]
	j.demand(first == nil || first == p, "fresh epoch", "%s begins generation %#x of job %s a second time", p.name,
		a.generation, a.job)
	j.attempts[a] = p
}

// checkCommit checks output of an attempt that is about to become visible. The output of an aborted checkpoint belongs
// to the next one.
func (j *judge) checkCommit(a attempt, checkpoint uint64) {
	j.mu.Lock()
	defer j.mu.Unlock()
	latest := j.confirmed[jobEpoch{a.job, epochOf(a.generation)}]
	j.demand(checkpoint <= latest, "confirmed output", "job %s commits checkpoint %d of epoch %d, of which Raft has "+
		"confirmed %d", a.job, checkpoint, epochOf(a.generation), latest)
}

// job returns a job as the cluster has committed it, or nil.
func (j *judge) job(name string) *controlv1.Job {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.state.GetJobs()[name]
}

// epochs returns the current epochs by job.
func (j *judge) epochs() map[string]uint64 {
	j.mu.Lock()
	defer j.mu.Unlock()
	all := map[string]uint64{}
	for name, job := range j.state.GetJobs() {
		all[name] = job.Job.Run
	}
	return all
}

// leader returns the name of Raft's latest leader.
func (j *judge) leader() string {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.termLead
}

// aftermath is for how long a fault may have effects when all nodes are ready again.
const aftermath = 6 * time.Second

// suspect notes a fault of a node.
func (j *judge) suspect(node string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.suspects[node] = time.Now().Add(forever)
}

// excuseAll notes a fault that never is over.
func (j *judge) excuseAll() {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.excusesAll = true
}

// isCalm reports whether no fault excuses anything.
func (j *judge) isCalm() bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return !j.hasFault()
}

// trustSoon notes that all faults are over.
func (j *judge) trustSoon() {
	j.mu.Lock()
	defer j.mu.Unlock()
	for node, until := range j.suspects {
		j.suspects[node] = time.Now().Add(min(time.Until(until), aftermath))
	}
}

// untilTrusted returns the time until no fault excuses anything.
func (j *judge) untilTrusted() (d time.Duration) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, until := range j.suspects {
		d = max(d, time.Until(until))
	}
	return d
}

func (j *judge) isSuspect(node string) bool {
	return j.excusesAll || time.Now().Before(j.suspects[node])
}

func (j *judge) hasFault() bool {
	for node := range j.suspects {
		if node != "" && j.isSuspect(node) {
			return true
		}
	}
	return j.excusesAll
}
