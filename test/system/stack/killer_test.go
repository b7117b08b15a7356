//go:build system

package stack

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/test/draw"
)

// killerPrefix begins the names of jobs that end each process in which they prepare output.
const killerPrefix = "killer"

func isKiller(job string) bool { return strings.HasPrefix(job, killerPrefix) }

// strikeKiller submits a job that ends its processes. It must fail, and the others must go on.
func (w *world) strikeKiller(f words) bool {
	w.calm()
	w.harm(w.machines...)
	j := w.newJob(jobLines{fmt.Sprint(killerPrefix, len(w.killers)), f, plainFlow()})
	w.mu.Lock()
	w.killers = append(w.killers, j)
	w.mu.Unlock()

	w.request(func() {
		w.insist(j, "submit", func(ctx context.Context, c client) error {
			if w.judge.job(j.name) != nil {
				return nil
			}
			_, err := c.SubmitJob(ctx, w.submission(j, f.number("parallelism")))
			return err
		})
	})
	w.awaitConvictions()
	return true
}

// awaitConvictions waits until each killer has failed under the nodes' build, and the other jobs go on.
func (w *world) awaitConvictions() {
	began, build := time.Now(), buildName(w.machines[0].build)
	for _, j := range w.killers {
		var record *nodev1.Job
		if w.within(2*patience, func() error {
			record = w.judge.job(j.name).GetJob()
			if record.GetBuild() != build || record.State == nodev1.Job_STATE_RUNNING {
				return errors.New("it runs, or has yet to")
			}
			return nil
		}) != nil {
			w.fail("killer", "job %s has not failed under %s: %v", j.name, build, record)
		}
		w.judge.demand(record.GetFailure().GetKind() == "process", "killer",
			"job %s has ended for another reason than its processes: %v", j.name, record)
		w.say("job %s is over after %v: %s", j.name, time.Since(began), record.Reason)
	}
	w.demandProgress("killer", w.recoveryTime(), nil, never)
}

// dieOf ends a process as the code of a job does, with a panic or with an exit. It returns when the process is dead.
func (w *world) dieOf(j *job, p *process) {
	err := fmt.Errorf("job %s has ended the process", j.name)
	if j.text("how") == "panic" && p.isDying.CompareAndSwap(false, true) {
		report := append([]byte("panic: a fault in a library\n\n"), debug.Stack()...)
		_ = os.WriteFile(filepath.Join(p.disk.dir, "crash", "output"), report, 0o600) // or the death is a silent one
	}
	p.exit.CompareAndSwap(nil, &err)
	for !p.isDead() {
		time.Sleep(step / 2)
	}
}

// A deadlySink has writers that end their process at a barrier.
type deadlySink struct {
	dataflow.Sink[draw.Event]
	die func()
}

func (s deadlySink) Open(ctx context.Context, at operator.Place) (dataflow.Writer[draw.Event], error) {
	w, err := s.Sink.Open(ctx, at)
	return deadlyWriter{w, s.die}, err
}

type deadlyWriter struct {
	dataflow.Writer[draw.Event]
	die func()
}

func (w deadlyWriter) Prepare(uint64) (operator.Prepared, error) {
	w.die()
	return nil, errDead
}
