package main

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"

	"github.com/flyball-stream/flyball/dataflow/transfer"
)

// single is the run of this process.
var single singleRun

// A singleRun knows whether a run with -once has done all of its work. Scripts rely on that by the exit code.
type singleRun struct {
	mu               sync.Mutex
	hasBegun, isDone bool
	unsent           error

	isCaughtUp bool      // finish was called
	pending    []waiting // without dropped files
}

// begin is called when a flow starts, with the value of -once.
func (r *singleRun) begin(once bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.hasBegun = once
}

// leaveOut records files that cannot be sent.
func (r *singleRun) leaveOut(count int, reasons []error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.unsent = fmt.Errorf("%w\nfiles and directories that were not sent: %d", errors.Join(reasons...), count)
}

// setPending records the pending files. Dropped ones do not fail the run, because its flags allow them.
func (r *singleRun) setPending(end side, isOpenMSI bool, files []transfer.Pending) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.pending = nil
	for _, f := range files {
		if !f.IsRefused {
			r.pending = append(r.pending, explain(end, isOpenMSI, f))
		}
	}
	r.stopIfDone()
}

// finish stops the flow with a final checkpoint, once it has no markers that only need a further checkpoint.
func (r *singleRun) finish() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.isCaughtUp = true
	r.stopIfDone()
}

func (r *singleRun) stopIfDone() {
	if !r.isCaughtUp || slices.ContainsFunc(r.pending, func(w waiting) bool { return w.IsHeld && w.Awaited == 0 }) {
		return
	}
	if r.isDone {
		return // a second interrupt would abort the program
	}
	r.isDone = true
	select {
	case interrupts <- os.Interrupt:
	default: // it is stopping
	}
}

// failure returns an error if the run has left work.
func (r *singleRun) failure() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.hasBegun && !r.isDone {
		return errors.New("the run was stopped before it had all files; run it again")
	}
	if r.hasBegun && len(r.pending) > 0 {
		return errors.Join(r.unsent, errors.New(describe(r.pending, len(r.pending))))
	}
	return r.unsent
}
