//go:build system

package stack

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing/synctest"

	"github.com/flyball-stream/flyball/actors/message"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// A misfit is a machine on which a step of a job always fails, as for a missing secret.
type misfit struct {
	machine  atomic.Pointer[machine] // if nil, the first one that runs the step
	failures atomic.Int64
}

var errNoSecret = errors.New("the secret is missing")

// runStep is the function of a step that all output to memory passes.
func (j *job) runStep(p *process) {
	m := j.misfit.Load()
	if m == nil || p.isDead() {
		return
	}
	m.machine.CompareAndSwap(nil, p.machine)
	if m.machine.Load() == p.machine {
		m.failures.Add(1)
		panic(errNoSecret)
	}
}

// checkFailure checks the error with which an attempt has failed. Only on a misfit does a function of the flow fail.
func (w *world) checkFailure(j *job, err error) {
	w.judge.checkRestart(j.name, err)
	isInjected := strings.Contains(err.Error(), errNoSecret.Error())
	w.judge.demand(isInjected || message.KindOf(err, message.State) != message.User, "no failure",
		"a step of job %s has failed: %v", j.name, err)
}

// strikeMisfit lets a step fail on one node, which may be new. The job must go on without that node, and say why.
func (w *world) strikeMisfit(f words) bool {
	w.calm()
	w.awaitProgress(patience, w.jobs, never) // so that each has a checkpoint
	w.calm()
	j, bad := w.jobOf(f), &misfit{}
	w.judge.suspect("step")
	if f.text("who") == "new" {
		bad.machine.Store(w.addMachine())
		w.calm()
		w.judge.suspect("step")
		w.rescale(j, len(w.machines))
	} else if f.text("who") != "caught" {
		bad.machine.Store(w.victims(f, nil)[0])
	}
	j.misfit.Store(bad)
	defer j.misfit.Store(nil)
	w.feed(trapTime)
	w.sleep(trapTime)
	w.demandProgress("misfit", patience, nil, never)
	if bad.failures.Load() == 0 {
		return false
	}

	m := bad.machine.Load()
	if !slices.Contains(w.judge.job(j.name).Job.Nodes, m.name) { // or a restart has given the step to another node
		w.demand("named node", "job "+j.name+" says why it has left "+m.name, func() error {
			record := w.status(j, w.others(m))
			if !slices.ContainsFunc(record.GetAbsences(), func(a *nodev1.Absence) bool {
				return a.Node == m.name && strings.Contains(a.Reason, errNoSecret.Error())
			}) {
				return fmt.Errorf("it says %v", record)
			}
			return nil
		})
	}
	w.restart(crash{}, 0, m) // with the secret
	return true
}

// strikeClone starts a node under a new name with a copy of the directory of one that runs. It must be refused. That is
// no fault of the cluster, so the judge excuses nothing.
func (w *world) strikeClone(f words) bool {
	w.rest()
	original := w.victims(f, nil)[0]
	w.clones++
	m := &machine{
		name: fmt.Sprint(f.text("name"), w.clones), ip: fmt.Sprint("127.0.2.", w.clones), zone: original.zone,
		isServer: original.isServer, build: original.build,
	}
	m.disk = newDisk(w.nextDir(m))
	synctest.Wait() // nobody writes
	w.must("copy a disk", copyFiles(original.disk.dir, m.disk.dir))
	w.start(m)

	var refusal error
	w.demand("clone", "the copy of "+original.name+" is refused", func() error {
		for _, j := range w.jobs {
			w.judge.demand(!slices.Contains(w.judge.job(j.name).Job.Nodes, m.name), "clone",
				"job %s runs on %s, which is a copy of %s", j.name, m.name, original.name)
		}
		if refusal = m.process.err(); refusal == nil {
			return errors.New("it runs")
		}
		return nil
	})
	w.judge.demand(strings.Contains(strings.ReplaceAll(refusal.Error(), w.dir, ""), original.name), "clone",
		"the refusal of a copy of %s does not name that node: %v", original.name, refusal)
	w.kill(crash{wipes: true}, m)
	w.demandProgress("clone", w.recoveryTime(), nil, never)
	return true
}

// copyFiles copies a directory, and keeps the holes of its files.
func copyFiles(from, to string) error {
	return filepath.WalkDir(from, func(path string, e fs.DirEntry, err error) error {
		name := to + strings.TrimPrefix(path, from)
		if err != nil || e.IsDir() {
			return cmp.Or(err, os.MkdirAll(name, 0o700))
		}
		c, err := readContents(path)
		return cmp.Or(err, c.write(name))
	})
}
