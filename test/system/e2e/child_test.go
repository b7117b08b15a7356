//go:build system

package e2e

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/wire/wiretest/fabric"
	"github.com/flyball-stream/flyball/dataflow/failpoint"
	"github.com/flyball-stream/flyball/test/kit/law"
	"github.com/flyball-stream/flyball/test/kit/process"
	"github.com/flyball-stream/flyball/test/kit/writers"
)

// A child says what a process does. With Args it runs a command line, and otherwise one flow.
type child struct {
	In, Out, State string
	Parallelism    int
	Interval       time.Duration // between checkpoints
	CommitGap      time.Duration // between commits; 0 for none between checkpoints
	Counts         string        // directory of a further sink, with cheap commits; empty for none
	Split          int64         // bytes of a split; 0 is the default
	Rate           int64         // records per second; 0 is no limit
	Arrivals       float64       // records per second of a live source; 0 reads the input as a file
	Death          process.Death
	Panic          int64  // number of the record at which user code panics; 0 is none
	From           uint64 // checkpoint to restore; 0 is the latest
	Timeout        time.Duration
	Law            string // policy, see package law; empty is the default
	Hosts          int    // within the process; must not change between runs with the same state
	FileLimit      uint64 // largest size of a file in bytes; 0 is no limit
	Backoff        time.Duration
	Attempts       int  // restarts after failures; 0 is none
	UserAttempts   int  // restarts after failures of user code; 0 is none
	PlainWriter    bool // its volumes do without Badger
	Args           []string
	Trap           trap // of a node
}

// A report is what a child prints at its end.
type report struct {
	Err         string
	Stopped     bool     // by an interrupt
	Restored    uint64   // checkpoint
	Damaged     []string // checkpoints that could not be restored
	Checkpoints int64
	Attempts    int
}

func (c child) splitBytes() int64 {
	if c.Split > 0 {
		return c.Split
	}
	return 64 << 20
}

func TestMain(m *testing.M) {
	os.Exit(process.Main(m, func(c child) (report, bool) {
		r := report{}
		if c.PlainWriter {
			failpoint.Handle(writers.RefuseBadger)
		}
		if c.Args != nil {
			r = c.runCommand()
		} else {
			r = c.runFlow()
		}
		return r, r.Err == ""
	}))
}

// listening is printed by a child when an interrupt no longer kills the process, but stops its flow.
const listening = "listening"

// runFlow runs the flow to its end or until an interrupt.
func (c child) runFlow() (r report) {
	if c.FileLimit > 0 {
		if err := limitFiles(c.FileLimit); err != nil {
			return report{Err: err.Error()}
		}
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	fmt.Fprintln(os.Stderr, listening)

	job, err := c.newJob(&r)
	if err != nil {
		return report{Err: err.Error()}
	}
	err = job.Run(ctx)

	r.Stopped = ctx.Err() != nil
	s := job.Stats()
	r.Attempts, r.Checkpoints = s.Attempt, int64(s.Checkpoints.Completed)
	closeErr := job.Close()
	if err == nil {
		err = closeErr
	}
	if err != nil {
		r.Err = err.Error()
	}
	return r
}

// newJob prepares the flow. Events of the job are noted in r.
func (c child) newJob(r *report) (*actors.Job, error) {
	flow := defineFlow(c)
	g, err := flow.Build(flow.Params())
	if err != nil {
		return nil, err
	}

	cfg := actors.Config{
		Dir: c.State, Parallelism: c.Parallelism, CheckpointInterval: c.Interval, CommitGap: c.CommitGap, From: c.From,
		StoreBytes: 16 << 20, Faults: c.Death.Hook(), Hosts: c.Hosts, Fabric: fabric.Connect,
		Restart: actors.RestartPolicy{
			Attempts: orNone(c.Attempts), UserAttempts: orNone(c.UserAttempts), Backoff: c.Backoff,
		},
		Events: actors.Events{
			Restored: func(id uint64, _ time.Time) { r.Restored = id },
			Damaged:  func(err error) { r.Damaged = append(r.Damaged, err.Error()) },
		},
	}
	if c.Law != "" {
		law.Set(c.Law, &cfg)
	}
	return actors.New(g, cfg)
}

// orNone converts a number of restarts for actors.Config, in which 0 is the default and -1 is none.
func orNone(n int) int {
	if n == 0 {
		return -1
	}
	return n
}
