//go:build system

package why

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/test/kit/bottleneck"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// questions is the number of right answers that each test needs.
const questions = 10

// TestWaiting tests the bottlenecks that wait, in virtual time.
func TestWaiting(t *testing.T) {
	for _, b := range bottleneck.All() {
		if b.Computes {
			continue
		}
		t.Run(b.Name, func(t *testing.T) {
			t.Parallel()
			virtual.Test(t, func(t *testing.T) {
				ask(t, b, 100*time.Millisecond, 0, func(s *stats.Job) {
					// CPU times are real, so they say nothing about a window of virtual time.
					s.Process = stats.Process{Machine: -1}
				})
			})
		})
	}
}

// TestAnswersDuringRun asks while a flow starts, in real time under the race detector. Any answer will do.
func TestAnswersDuringRun(t *testing.T) {
	virtual.TestOrLive(t, func(t *testing.T) {
		// Virtual time passes only while the flow waits.
		slow := bottleneck.Case{Parallelism: 2, Read: func(context.Context, int64) {
			<-time.After(2 * time.Millisecond)
		}}
		job, stop := slow.Start(t, time.Millisecond)
		for !t.Failed() && len(job.Stats().Why().Paths) == 0 {
			<-time.After(time.Millisecond)
		}
		stop()
	})
}

// ask runs the flow until its statistics cover a whole window, and then asks. Adjust may change the statistics before.
// MayMiss is the number of wrong answers that the test allows.
func ask(t *testing.T, b bottleneck.Case, period time.Duration, mayMiss int, adjust func(*stats.Job)) {
	if b.Prepare != nil {
		b.Prepare(t)
	}
	job, stop := b.Start(t, period)
	step := 10 * period // between two updates of the statistics
	for !t.Failed() && !b.IsMeasured(job.Stats(), step) {
		<-time.After(step / 4)
	}
	for right, wrong := 0, 0; right < questions && !t.Failed(); <-time.After(step) {
		s := job.Stats()
		adjust(&s)
		switch err := check(b, s); {
		case err == nil:
			right++
		case wrong < mayMiss:
			wrong++
			t.Log(err)
		default:
			t.Error(err)
		}
	}
	t.Log(job.Stats().Why().Paths[0])
	stop()
}

// check compares the answer for some statistics with the expected one.
func check(b bottleneck.Case, s stats.Job) error {
	a := s.Why()
	if len(a.Paths) != 1 {
		return fmt.Errorf("got %d chains, want one for the source", len(a.Paths))
	}
	chain := a.Paths[0]
	last := chain[len(chain)-1]
	got := bottleneck.Verdict{Cause: last.Cause, Step: last.Step, Hops: len(chain)}
	if b.Want.Hops == 0 {
		if last.Cause != stats.CauseInput {
			return fmt.Errorf("got %v, want that nothing limits the source", got)
		}
		if a.Checkpoint == nil {
			return fmt.Errorf("no answer about checkpoints, the last of which is %+v", s.Checkpoints.Last)
		}
		last = *a.Checkpoint
		got = bottleneck.Verdict{Cause: last.Cause, Step: last.Step}
	}

	othersCompute := s.Process.Machine >= 0.9 && s.Process.Used < 0.9*float64(s.Process.May)
	if b.Computes && othersCompute && last.Cause == stats.CauseCPU {
		return nil
	}
	if b.Want.Cause == stats.CauseHotKey && last.Subtask == 0 {
		return fmt.Errorf("got subtask 0, which does not have the hot key: %v", chain)
	}
	if got != b.Want || last.Why == "" || last.Help == "" && last.Cause != stats.CauseInput ||
		!strings.Contains(last.Help, b.Help) {
		return fmt.Errorf("got %v after %d hops, want %v after %d: %+v %v",
			got, len(chain), b.Want, b.Want.Hops, last, chain)
	}
	return nil
}
