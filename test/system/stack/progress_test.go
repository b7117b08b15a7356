//go:build system

package stack

import (
	"errors"
	"fmt"
	"slices"
	"syscall"
	"time"

	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/test/draw"
)

// disable makes some machines useless for some time, in the way that a word says.
func (w *world) disable(how string, d time.Duration, some ...*machine) {
	w.say("%s: %v", how, names(some))
	switch how {
	case "dead", "dark":
		w.restart(crash{isDark: how == "dark"}, d, some...)
		return
	case "full", "broken", "hang":
		a := map[string]ailment{"full": {err: syscall.ENOSPC}, "broken": {err: syscall.EIO}, "hang": {hangs: true}}[how]
		w.harm(some...)
		for _, m := range some {
			w.ail(m, a, d)
		}
		return
	case "mute":
		w.impair(some, w.others(some...), held, d)
	case "deaf":
		w.impair(w.others(some...), some, held, d)
	case "pause":
		w.pause(d, some...)
	default:
		w.part(some, w.others(some...), d)
	}
	w.harm(w.machines...) // each side takes the other for lost
}

// pause lets processes stand still as far as others can tell: they send and receive nothing, and their goroutines stay
// at the next point. Their timers go on.
func (w *world) pause(d time.Duration, some ...*machine) {
	w.part(some, w.machines, d)
	for _, m := range some {
		w.ail(m, ailment{isPaused: true}, d)
	}
}

// restart ends the processes of some machines, which start again after some time.
func (w *world) restart(c crash, down time.Duration, some ...*machine) {
	w.harm(some...)
	w.kill(c, some...)
	for _, m := range some {
		w.keepDown(m, down)
	}
}

func names(some []*machine) (all []string) {
	for _, m := range some {
		all = append(all, m.name)
	}
	return all
}

// recoveryTime is how long jobs may show no output after a node has become useless.
func (w *world) recoveryTime() time.Duration {
	if w.cluster.has("network") {
		return 30*time.Second + 2*w.tolerance()
	}
	return 30 * time.Second
}

// awaitProgress waits until each job shows a record that comes after the call. It returns the jobs that do not.
func (w *world) awaitProgress(limit time.Duration, jobs []*job, isExcused func(*job) bool) (stuck []*job) {
	w.feed(0)
	wanted := map[*job]int{}
	for _, j := range jobs {
		_, fed, all := j.flow.Progress()
		wanted[j] = min(fed+1, all)
	}
	stuck = slices.Clone(jobs)
	_ = w.within(limit, func() error {
		stuck = slices.DeleteFunc(stuck, func(j *job) bool {
			copied, fed, _ := j.flow.Progress()
			if fed < wanted[j] {
				w.feedPortion()
			}
			return copied >= wanted[j] || isExcused(j)
		})
		if len(stuck) > 0 {
			return errors.New("a job is stuck")
		}
		return nil
	})
	return stuck
}

// demandProgress fails the story unless all jobs go on in time without some machines.
func (w *world) demandProgress(rule string, limit time.Duration, without []*machine, isExcused func(*job) bool) {
	began := time.Now()
	for _, j := range w.awaitProgress(limit, w.jobs, isExcused) {
		w.fail(rule, "job %s shows no output for %v without %v: %v", j.name, limit, names(without),
			w.status(j, w.others(without...)))
	}
	w.count("rule " + rule)
	w.say("all jobs have gone on after %v", time.Since(began))
}

func never(*job) bool { return false }

// healQuorum is the last phase of a story. It heals all but as many nodes as the cluster can spare, which stay useless:
// first those that are down, then those that the story's end names. The others must take a new job, and go on with the
// old ones. A fault that healing would have hidden, such as a wait for a node that never answers, shows here.
func (w *world) healQuorum() {
	if w.isWounded || slices.ContainsFunc(w.jobs, func(j *job) bool { return j.isChanging.Load() }) {
		w.calm() // a lost disk takes a vote until its node has a new one
	}
	isExposed := w.isExposed || w.rotten != nil
	left := slices.DeleteFunc(slices.Clone(w.machines), func(m *machine) bool { return m.down == 0 })
	for _, m := range w.victims(w.end, nil) {
		if !slices.Contains(left, m) {
			left = append(left, m)
		}
	}
	left = left[:min(len(left), w.spare())]
	w.say("heal all but %v", names(left))
	w.heal()
	for _, m := range left {
		if m.process == nil {
			w.keepDown(m, forever)
		}
	}
	w.disable(w.end.text("how"), forever, left...)
	for _, word := range w.end {
		w.countSetting("end", word)
	}

	healthy := w.others(left...)
	via := fmt.Sprint("via=", healthy[0].name)
	w.submitNew(jobLines{"new", words{"interval=2000", via}, plainFlow()})
	// A node that leaves is one more than the cluster can spare, so the time counts from its end.
	w.await("quorum", "the nodes that leave have ended", func() error {
		if i := slices.IndexFunc(healthy, (*machine).isLeaving); i >= 0 {
			return fmt.Errorf("%s leaves", healthy[i].name)
		}
		return nil
	})
	// After faults a checkpoint may lack replicas. The job must then say that it waits, and stay with that.
	waits, asked := map[*job]int{}, map[*job]time.Time{}
	w.demandProgress("quorum", patience, left, func(j *job) bool {
		if !isExposed || j.name == "new" || time.Since(asked[j]) < 2*time.Second {
			return false
		}
		asked[j] = time.Now()
		waits[j]++
		if w.rotten == nil && !w.waitsFor(j, left) { // a list of checkpoints does not show all damage
			waits[j] = 0
		}
		if waits[j] < 4 {
			return false
		}
		w.say("job %s waits for its state", j.name)
		w.count("job waits for its state")
		return true
	})
}

// waitsFor reports whether a job cannot go on because only some useless machines have a part of its latest checkpoint.
func (w *world) waitsFor(j *job, useless []*machine) bool {
	all, _ := w.listCheckpoints(j, w.others(useless...)[0])
	latest := latestCheckpoint(w.judge.job(j.name)).GetId()
	return latest > 0 && !slices.ContainsFunc(all, func(c *nodev1.Checkpoint) bool { return c.Id >= latest })
}

// finishJobs lets the jobs of a calm world read all their input, drains them, and checks all their output.
func (w *world) finishJobs() {
	w.portions = draw.Portions - 1
	w.feedPortion()
	for _, j := range w.awaitProgress(patience, w.jobs, never) {
		copied, _, all := j.flow.Progress()
		w.fail("all output", "job %s shows %d of %d records: %v", j.name, copied, all, w.status(j, w.machines))
	}
	w.awaitAcknowledgements()
	judgeWatchers := map[*job]func(){}
	for _, j := range w.jobs {
		judgeWatchers[j] = w.awaitWatchers(j)
		w.request(func() { w.stop(j, nodev1.StopJobRequest_HOW_DRAIN) })
	}
	w.awaitRequests()
	for _, j := range w.jobs {
		r := w.judge.job(j.name).GetJob()
		w.judge.demand(r.GetState() == nodev1.Job_STATE_ENDED, "all output", "job %s is drained, and is %v", j.name, r)
		err := j.flow.Check(true)
		w.judge.demand(err == nil, "all output", "job %s: %v", j.name, err)
		judgeWatchers[j]()
	}
}
