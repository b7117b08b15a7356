//go:build system

package stack

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// A kind is one of faults.
type kind struct {
	name   string
	weight int // how often it is drawn
	// strike makes the fault, and reports whether it has happened.
	strike  func(w *world, f words) bool
	choices choices
	isLast  bool                // no fault may follow, because the cluster cannot know that it has one replica less
	isExact bool                // it strikes only at the points of its choices
	needs   func(jobLines) bool // reports whether it can strike a job; nil for all
}

// idlePercent says how often a fault that needs no input meets idle jobs.
var idlePercent = map[string]int{
	"kill": 25, "power": 25, "disk": 15, "cut": 15, "reset": 25, "pause": 15, "term": 25, "roll": 20, "join": 25,
	"rot": 50, "outage": 15, "rescale": 40, "resubmit": 30, "drain": 40, "savepoint": 30, "deploy": 15,
	"download": 15,
}

// afterRot has the weights of the faults that may follow damage of the state. They move or copy that state, but neither
// destroy another copy nor demand that a job go on without one.
var afterRot = map[string]int{
	"roll": 6, "term": 3, "kill": 3, "power": 1, "cut": 1, "reset": 2, "join": 1, "rescale": 2, "resubmit": 2, "drain": 2,
	"savepoint": 1, "deploy": 1, "rest": 1,
}

var alternativeSets = map[string][]string{
	"@node":       {"n1", "n2", "n3", "n4", "n5"},
	"@start":      startPoints,
	"@checkpoint": checkpointPoints,
	"@confirm":    confirmPoints,
	"@move":       env.MovePoints(),
	"@disk":       diskPoints,
}

var (
	anyPoint  = []string{"", "at=@start", "at=@checkpoint", "at=@checkpoint", "at=@confirm", "at=@move", "at=@disk"}
	somePoint = []string{"", "", "at=@start", "at=@confirm", "at=@move"}
	mayDelay  = []string{"", "", "then=<3000"}
	anyNode   = []string{"who=lead", "who=member", "who=raft", "who=@node"}
	orCaught  = append([]string{"who=caught", "who=caught", "who=caught"}, anyNode...)
	anyDown   = []string{"down=0", "down=<1500", "down=<6000"}
	anyLength = []string{"for=<1500", "for=<8000", "for=<20000", "for=16000"} // the last ones outlast the tolerance
	anyTasks  = []string{"parallelism=1", "parallelism=2", "parallelism=3", "parallelism=5"}
)

var kinds []kind

func init() { // the functions refer to kinds
	kinds = []kind{
		{name: "kill", weight: 4, strike: (*world).strikeKill, choices: choices{
			orCaught, {"", "", "also=raft", "also=@node", "also=all"}, anyPoint, mayDelay, anyDown,
		}},
		{name: "power", weight: 6, strike: (*world).strikePower, choices: choices{
			orCaught, {"", "also=zone", "also=all", "also=all"}, append(anyPoint, "at=@disk", "at=@confirm"), mayDelay,
			{"", "tear"}, anyDown,
		}},
		{name: "wipe", weight: 4, strike: (*world).strikeWipe, isExact: true, choices: choices{
			orCaught, {"", "also=member"}, {"at=@confirm", "at=@confirm", "at=committed", "at=committed", "idle"},
			{"", "slow=40"}, {"", "blackout"}, anyDown,
		}},
		{name: "flip", weight: 2, strike: (*world).strikeFlip, isLast: true, choices: choices{
			anyNode, {"in=state", "in=replica", "in=log"},
		}},
		{name: "rot", weight: 6, strike: (*world).strikeRot, choices: choices{
			{"in=state", "in=state", "in=replica"}, {"how=segment", "how=segment", "how=volume", "how=bit"},
			{"", "saved"}, {"", "", "sealed", "sealed", "stopped=<6000"}, {"", "waits"},
		}},
		{name: "misfit", weight: 2, strike: (*world).strikeMisfit, choices: choices{
			{"who=caught", "who=caught", "who=lead", "who=new"},
		}},
		{name: "clone", weight: 1, strike: (*world).strikeClone, choices: choices{
			anyNode, {"name=clone", "name=twin"}, // before and behind the names of the others
		}},
		{name: "disk", weight: 3, strike: (*world).strikeDisable, choices: choices{
			orCaught, {"how=full", "how=broken", "how=hang"}, somePoint, anyLength,
		}},
		{name: "slow-disk", weight: 1, strike: (*world).strikeSlowDisk, choices: choices{
			anyNode, {"by=<300"}, anyLength,
		}},
		{name: "cut", weight: 4, strike: (*world).strikeDisable, choices: choices{
			orCaught, {"", "", "also=raft", "also=zone"}, {"how=cut", "how=mute", "how=deaf"}, somePoint, anyLength,
		}},
		{name: "part", weight: 1, strike: (*world).strikePart, choices: choices{
			{"who=lead also=member", "who=raft also=@node", "who=member also=@node"}, {"for=<20000", "lasting"},
		}},
		{name: "reset", weight: 1, strike: (*world).strikeReset, choices: choices{orCaught, anyPoint, mayDelay}},
		{name: "slow-network", weight: 1, strike: (*world).strikeSlowNetwork, choices: choices{
			anyNode, {"by=<20", "by=<200"}, anyLength,
		}},
		{name: "pause", weight: 2, strike: (*world).strikeDisable, choices: choices{
			orCaught, {"how=pause"}, somePoint, anyLength,
		}},
		{name: "hiccup", weight: 2, strike: (*world).strikeHiccup, isExact: true, choices: choices{
			orCaught, {"", "at=@checkpoint"}, {"percent=<75"},
		}},
		{name: "late", weight: 3, strike: (*world).strikeLate, isExact: true, choices: choices{
			{"at=" + proposeCheckpoint, "at=@confirm", "at=@checkpoint"}, {"how=cut", "how=dead"},
		}},
		{name: "sick", weight: 3, strike: (*world).strikeSick, choices: choices{
			anyNode, {"how=dead", "how=dark", "how=cut", "how=mute", "how=deaf", "how=pause", "how=full", "how=broken",
				"how=hang"},
		}},
		{name: "killer", weight: 2, strike: (*world).strikeKiller, choices: choices{
			{"how=panic", "how=exit"}, {"parallelism=1", "parallelism=3"}, {"via=@node"},
		}},
		{name: "skew", weight: 1, strike: (*world).strikeSkew, choices: choices{
			anyNode, {"by=3000", "by=-3000", "by=7200000", "by=-7200000"},
		}},
		{name: "term", weight: 2, strike: (*world).strikeTerm, choices: choices{
			orCaught, {"", "", "", "also=all"}, somePoint, anyDown,
		}},
		{name: "roll", weight: 2, strike: (*world).strikeRoll, choices: choices{
			{"", "build", "build"}, {"", "backward"}, {"", "", "crash=<3"},
		}},
		{name: "newcomer", weight: 2, strike: (*world).strikeNewcomer, choices: choices{
			{"for=<1500"}, {"how=heir", "how=all"},
		}},
		{name: "join", weight: 1, strike: (*world).strikeJoin, choices: choices{somePoint}},
		{name: "outage", weight: 2, needs: jobLines.hasBucket, strike: (*world).strikeOutage, choices: choices{
			somePoint, anyLength,
		}},
		{name: "rescale", weight: 2, strike: (*world).strikeRescale, choices: choices{anyTasks}},
		{name: "resubmit", weight: 2, strike: (*world).strikeResubmit, choices: choices{
			{"how=stop", "how=cancel"}, anyTasks, somePoint, {"down=0", "down=<3000"},
		}},
		{name: "deploy", weight: 14, needs: jobLines.hasReleases, strike: (*world).strikeDeploy, choices: choices{
			{"how=stop", "how=cancel", "how=apply"}, anyTasks, {"", "crash who=lead", "crash who=member"},
		}},
		{name: "download", weight: 12, needs: jobLines.hasBucket, strike: (*world).strikeDownload, choices: choices{
			{"how=stop", "how=cancel"}, anyTasks,
		}},
		{name: "drain", weight: 2, strike: (*world).strikeDrain, choices: choices{anyNode}},
		{name: "savepoint", weight: 4, strike: (*world).strikeSavepoint},
		{name: "rest", weight: 1, strike: (*world).strikeRest},
	}
}

func kindNamed(name string) *kind {
	if i := slices.IndexFunc(kinds, func(k kind) bool { return k.name == name }); i >= 0 {
		return &kinds[i]
	}
	return nil
}

// strikeKill is a SIGKILL.
func (w *world) strikeKill(f words) bool {
	w.restart(crash{}, f.duration("down"), w.victims(f, w.aim(f))...)
	return true
}

// strikePower is a power cut.
func (w *world) strikePower(f words) bool {
	w.restart(crash{isDark: true, tears: f.has("tear")}, f.duration("down"), w.victims(f, w.aim(f))...)
	return true
}

// strikeWipe takes as many disks as the cluster can spare, while it says that it can. Replicas may be slow before, and
// all other nodes may lose their power.
func (w *world) strikeWipe(f words) bool {
	w.calm()
	if f.has("slow") {
		w.slowDisks(f.duration("slow"), 3*time.Second, w.machines...)
	}
	victims := w.victims(f, w.aim(f))
	if w.checkReady() != nil {
		return false
	}
	victims = victims[:min(len(victims), w.spare())]
	if f.has("blackout") {
		w.restart(crash{isDark: true}, f.duration("down"), w.machines...)
	}
	w.restart(crash{isDark: f.has("blackout"), wipes: true}, f.duration("down"), victims...)
	w.isWounded = true
	return true
}

// strikeFlip changes a bit on the disk of a node between two of its processes.
func (w *world) strikeFlip(f words) bool {
	w.calm()
	m := w.victims(f, nil)[0]
	if f.text("in") == "commits" {
		return w.spoilCommitLog(m, f.has("tear"))
	}
	w.restart(crash{}, 0, m)
	path, err := m.disk.flip(f.text("in"), w.random)
	if err != nil {
		w.fail("simulator", "flip a bit: %v", err)
	}
	w.say("flip a bit of %s", path)
	w.isWounded = true
	if f.text("in") != "log" {
		w.setRotten(m)
	}
	return path != ""
}

// strikeDisable makes nodes useless for some time.
func (w *world) strikeDisable(f words) bool {
	w.disable(f.text("how"), f.duration("for"), w.victims(f, w.aim(f))...)
	return true
}

func (w *world) strikeSlowDisk(f words) bool {
	w.slowDisks(f.duration("by"), f.duration("for"), w.victims(f, nil)...)
	return true
}

// Delays up to these are no fault.
const (
	harmlessDisk    = 50 * time.Millisecond
	harmlessNetwork = 20 * time.Millisecond
)

func (w *world) slowDisks(delay, d time.Duration, some ...*machine) {
	for _, m := range some {
		w.ail(m, ailment{delay: delay}, d)
		if delay > harmlessDisk {
			w.harm(m)
		}
	}
}

func (w *world) strikeSlowNetwork(f words) bool {
	if f.duration("by") > harmlessNetwork {
		w.harm(w.machines...)
	}
	w.impair(w.victims(f, nil), w.machines, f.duration("by"), f.duration("for"))
	return true
}

// strikePart parts two nodes. Others reach both, so nobody takes them for dead. If that lasts, jobs go on without one
// of them, after some seconds if gossip about it is lost.
func (w *world) strikePart(f words) bool {
	d := f.duration("for")
	if f.has("lasting") {
		w.calm()
		d = forever
	}
	pair := w.victims(f, nil)
	if len(pair) < 2 {
		return false
	}
	w.harm(pair...)
	w.part(pair[:1], pair[1:], d)
	if f.has("lasting") {
		w.demandProgress("parted", w.recoveryTime()+10*time.Second, nil, never)
		w.heal()
	}
	return true
}

// strikeReset breaks all connections of a node.
func (w *world) strikeReset(f words) bool {
	m := w.victims(f, w.aim(f))[0]
	w.harm(w.machines...)
	for _, other := range w.others(m) {
		w.network.Reset(m.ip, other.ip)
	}
	return true
}

// strikeHiccup pauses a node for a part of the tolerance. That is no fault, so the judge excuses nothing.
func (w *world) strikeHiccup(f words) bool {
	w.rest()
	d := w.tolerance() * time.Duration(f.number("percent")) / 100
	w.pause(d, w.victims(f, w.aim(f))[0])
	w.sleep(d + 2*time.Second)
	w.demandProgress("hiccup", w.recoveryTime(), nil, never)
	return true
}

// strikeLate holds a step of an epoch back until the next epoch has begun without its node. A proposal waits on Raft's
// leader, so it can outlive the node that has made it.
func (w *world) strikeLate(f words) bool {
	var victim *machine
	point := cmp.Or(f.text("at"), proposeCheckpoint)
	if point == proposeCheckpoint {
		w.calm()
		if victim = w.choose("lead", f, nil)[0]; victim.name == w.judge.leader() {
			w.restart(crash{}, 0, victim) // so that the roles part
			w.calm()
			victim = w.choose("lead", f, nil)[0]
		}
	}
	p := w.catch(point, victim, trapTime, func() {})
	if p == nil {
		return false
	}
	goOn := w.release
	w.release = func() {}
	if victim == nil {
		victim = p.machine
	}
	w.disable(f.text("how"), forever, victim)
	next := w.catch(env.AfterRecover, victim, w.recoveryTime(), func() {})
	w.heal()
	goOn()
	return next != nil
}

// strikeSick makes one node of a calm cluster useless, until all jobs have gone on without it.
func (w *world) strikeSick(f words) bool {
	w.calm()
	w.awaitProgress(patience, w.jobs, never) // so that each has a checkpoint
	if w.checkReady() != nil {
		return false
	}
	sick := w.victims(f, nil)[:1]
	w.disable(f.text("how"), forever, sick...)
	w.demandProgress("sick node", w.recoveryTime(), sick, never)
	w.heal()
	return true
}

// strikeSkew starts a node again with a wrong clock, which it keeps.
func (w *world) strikeSkew(f words) bool {
	m := w.victims(f, nil)[0]
	m.skew = f.duration("by")
	w.restart(crash{}, 0, m)
	return true
}

// strikeTerm is a SIGTERM.
func (w *world) strikeTerm(f words) (happened bool) {
	for _, m := range w.victims(f, w.aim(f)) {
		if w.terminate(m) {
			w.keepDown(m, f.duration("down"))
			happened = true
		}
	}
	return happened
}

// strikeRoll is a rolling update, perhaps to another build, and perhaps with the crash of a node in one of its steps.
// It goes on to the next node as soon as one says that it is ready.
func (w *world) strikeRoll(f words) bool {
	w.calm()
	order, build := slices.Clone(w.machines), w.machines[0].build
	if f.has("backward") {
		slices.Reverse(order)
	}
	if f.has("build") && w.rotten == nil { // a node that refuses a job for its damage would fail the trial
		build++
	}
	retriesKillers := build != w.machines[0].build && len(w.killers) > 0 // a failed job is tried once under each build
	if retriesKillers {
		w.harm(w.machines...)
	}
	for i, m := range order {
		p := m.process
		m.build = build
		w.feed(2 * time.Second)
		if !w.terminate(m) {
			w.restart(crash{}, 0, m)
		}
		if f.has("crash") && f.number("crash") == i {
			w.sleep(step)
			w.restart(crash{}, time.Second, w.choose("lead", f, nil)...)
		}
		w.await("update", m.name+" is ready for the update to go on", func() error {
			if m.process == p {
				return errors.New("its old process has not ended")
			}
			return w.probe(m)
		})
		w.checkSpread()
	}
	if retriesKillers {
		w.awaitConvictions()
	}
	return true
}

// strikeNewcomer lets a process lead that has just started, and is slow to meet a node of a job. That node has no fault,
// so the job must keep it. Either Raft's leader leaves, or all others start again, so that none can tell of that node.
func (w *world) strikeNewcomer(f words) bool {
	w.rest()
	if f.text("how") == "all" {
		unmet := w.choose("member", f, nil)
		d := w.tolerance()/3 + f.duration("for")
		w.part(unmet, w.others(unmet...), d)
		w.restart(crash{}, 0, w.others(unmet...)...)
		w.sleep(d + time.Second)
		return true
	}
	leader, nodes := w.choose("raft", f, nil)[0], w.judge.job(w.jobOf(f).name).GetJob().GetNodes()
	newcomer := w.others(leader)[0] // a leader that leaves names the first server as its heir
	unmet := slices.DeleteFunc(w.others(leader, newcomer), func(m *machine) bool { return !slices.Contains(nodes, m.name) })
	if len(unmet) == 0 {
		return false
	}
	w.restart(crash{}, 0, newcomer)
	w.part(unmet[:1], []*machine{newcomer}, 2*time.Second+f.duration("for"))
	if w.within(time.Second, func() error { return w.probe(newcomer) }) != nil {
		return false
	}
	w.terminate(leader)
	if w.within(2*time.Second, func() error {
		if name := w.judge.leader(); name != newcomer.name {
			return fmt.Errorf("%s leads", name)
		}
		return nil
	}) == nil {
		w.count("newcomer leads")
	}
	return true
}

// strikeJoin adds a node.
func (w *world) strikeJoin(f words) bool {
	w.aim(f)
	w.judge.suspect("")
	w.start(w.addMachine())
	return true
}

// strikeOutage makes all buckets unavailable.
func (w *world) strikeOutage(f words) bool {
	w.aim(f)
	w.judge.suspect("bucket")
	for _, j := range w.jobs {
		j.outages.Add(1)
		w.later(f.duration("for"), func() { j.outages.Add(-1) })
	}
	return true
}

func (w *world) strikeRescale(f words) bool {
	w.rescale(w.jobOf(f), f.number("parallelism"))
	return true
}

// strikeDrain drains a node, and takes that back.
func (w *world) strikeDrain(f words) bool {
	m := w.victims(f, nil)[0]
	n := m.node()
	if n == nil {
		return false
	}
	w.judge.suspect("")
	w.request(func() {
		if w.expectAnswer(m, "drain", func(ctx context.Context) error {
			_, err := n.DrainNode(ctx, &nodev1.DrainNodeRequest{Name: m.name})
			return err
		}) == nil {
			w.count("done drain")
		}
		_, _ = n.DrainNode(context.Background(), &nodev1.DrainNodeRequest{Name: m.name, Undo: true}) // it cannot fail
	})
	return true
}

func (w *world) strikeSavepoint(f words) bool {
	j := w.jobOf(f)
	w.try(j, "savepoint", func(ctx context.Context, c client) error {
		a, err := c.TakeSavepoint(ctx, &nodev1.TakeSavepointRequest{Name: j.name})
		if err == nil {
			j.ledger.addSavepoint(a.Checkpoint)
		}
		return err
	})
	return true
}

// strikeRest lets the jobs run without a fault, in which time nothing may restart.
func (w *world) strikeRest(words) bool {
	w.rest()
	w.sleep(3 * time.Second)
	return true
}
