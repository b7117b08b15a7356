//go:build system

package stack

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"runtime/pprof"
	"slices"
	"strconv"
	"strings"
	"time"
	"weak"
)

// A ballast stands for what a flow holds, such as a large table. Each build of a flow has its own.
type ballast struct {
	job string
	p   *process
}

// newBallast returns a ballast that must become garbage when its job is forgotten.
func (w *world) newBallast(j *job, p *process) *ballast {
	b := &ballast{j.name, p}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.ballasts = append(w.ballasts, weak.Make(b))
	return b
}

// forgetJobs forgets all jobs, which have ended. The nodes must then be as they were before the first one. With the
// word away, one of them is down meanwhile.
func (w *world) forgetJobs() {
	if w.end.has("linger") {
		w.demand("idle senders", "jobs that have ended need no connections", w.checkNoSenders)
	}
	if w.end.has("away") {
		w.restart(crash{}, forever, w.victims(w.end, nil)[0])
	}
	w.request(func() {
		for _, j := range slices.Concat(w.jobs, w.killers) {
			w.forget(j)
		}
	})
	w.awaitRequests()
	w.calm()

	for _, check := range []func() error{
		w.checkNoFiles, w.checkNoSenders, w.checkNoDescriptors, w.checkNoGoroutines, w.checkConnections, w.checkNoBallast,
	} {
		pause := step
		w.demand("nothing left", "nothing is left of the forgotten jobs", func() error {
			err := check()
			if err != nil { // some checks are expensive
				w.say("%.300v", err)
				pause *= 2
				w.sleep(pause)
			}
			return err
		})
	}
}

func (w *world) checkNoFiles() error {
	for _, m := range w.machines {
		for _, dir := range []string{"jobs", "copies"} {
			if left, _ := filepath.Glob(filepath.Join(m.disk.dir, dir, "*")); len(left) > 0 {
				inside, _ := fs.Glob(os.DirFS(left[0]), "*")
				return fmt.Errorf("%s has the directory %s with %v", m.name, left[0], inside)
			}
		}
	}
	return nil
}

func (w *world) checkNoSenders() error {
	for _, m := range w.running() {
		if n := m.process.senders.Load(); n > 0 {
			return fmt.Errorf("%s has %d connections for replicas", m.name, n)
		}
	}
	return nil
}

// checkNoDescriptors looks for open files of jobs, which keep their space though they are deleted.
func (w *world) checkNoDescriptors() error {
	all, _ := filepath.Glob("/proc/self/fd/*") // other systems have none
	for _, name := range all {
		path, _ := os.Readlink(name) // it may have been closed since
		fd, _ := strconv.Atoi(filepath.Base(name))
		isOfJob := strings.Contains(path, "/jobs/") || strings.Contains(path, "/copies/")
		if p := w.processAt(path); p != nil && !p.isDead() && isOfJob && !p.disk.hasPin(fd) {
			return fmt.Errorf("%s has %s open", p.name, path)
		}
	}
	return nil
}

// connectionsPerPeer bounds those of a node without jobs: the link, and the pools of Raft and of requests.
const connectionsPerPeer = 16

func (w *world) checkConnections() error {
	w.client.CloseIdleConnections()
	for _, m := range w.running() {
		if n := m.process.host.Connections(); n > connectionsPerPeer*(len(w.machines)-1) {
			return fmt.Errorf("%s has %d connections", m.name, n)
		}
	}
	return nil
}

// ofJobs matches the functions that may work for a job. Badger's are not among them: a process that has been killed
// cannot seal its volumes, and so leaves their goroutines.
var ofJobs = regexp.MustCompile(`flyball/(actors[./]|dataflow[./]|test/draw\.|cluster/replica\.|` +
	`cluster/internal/(stores|history)\.|cluster/node\.\(\*(job|epoch)\))\S*`)

// jobFunctions returns the stacks of goroutines, by each function in them that may work for a job.
func jobFunctions() map[string]string {
	var profile strings.Builder
	_ = pprof.Lookup("goroutine").WriteTo(&profile, 1) // a builder does not fail
	stacks := map[string]string{}
	for stack := range strings.SplitSeq(profile.String(), "\n\n") {
		for _, frame := range ofJobs.FindAllString(stack, -1) {
			if name, _, ok := strings.Cut(frame, "+0x"); ok && !strings.HasPrefix(name, "flyball/actors/env.") {
				stacks[name] = stack
			}
		}
	}
	return stacks
}

// checkNoGoroutines looks for goroutines in functions in which there was none before the first job.
func (w *world) checkNoGoroutines() error {
	for name, stack := range jobFunctions() {
		if w.withoutJobs[name] == "" {
			return fmt.Errorf("a goroutine is in %s:\n%s", name, stack)
		}
	}
	return nil
}

func (w *world) checkNoBallast() error {
	// In virtual time a stopped timer keeps its function until it would have fired, or another is set to fire earlier.
	time.AfterFunc(time.Hour, func() {}).Reset(time.Nanosecond)
	time.Sleep(2 * time.Nanosecond)
	runtime.GC()
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, pointer := range w.ballasts {
		if b := pointer.Value(); b != nil && !b.p.isDead() {
			return fmt.Errorf("%s has the flow of job %s in its memory", b.p.name, b.job)
		}
	}
	return nil
}
