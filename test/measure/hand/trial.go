package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"regexp"
	"runtime"
	"runtime/debug"
	"runtime/pprof"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/examples/nexmark/event"
	"github.com/flyball-stream/flyball/examples/nexmark/generate"
	"github.com/flyball-stream/flyball/examples/nexmark/query"
	"github.com/flyball-stream/flyball/test/measure"
)

// A subject is a query that has a program.
type subject struct {
	name    string
	events  int64 // of a trial: enough for a checkpoint of the program before its last
	isTimed bool  // the query needs event times
	revises bool  // rows replace earlier ones, so their number depends on the order of arrival
	program func(job) (totals, error)
}

var subjects = []subject{
	{name: "q5", events: 30e6, isTimed: true, program: discarding(newQ5)},
	{name: "q8", events: 40e6, isTimed: true, program: discarding(newQ8)},
	{name: "q9", events: 10e6, revises: true, program: discarding(newQ9)},
	{name: "q19", events: 6e6, revises: true, program: discarding(newQ19)},
	{name: "q20", events: 12e6, program: discarding(newQ20)},
}

func discarding[T, R any](newProgram func(*worker[T, R]) program[T]) func(job) (totals, error) {
	return func(j job) (totals, error) { return run(j, newProgram, func(int, int64, []R) {}) }
}

func findSubject(name string) (subject, error) {
	for _, s := range subjects {
		if s.name == name {
			return s, nil
		}
	}
	return subject{}, fmt.Errorf("%q has no program; want q5, q8, q9, q19 or q20", name)
}

// A trial is one run of a query.
type trial struct {
	Query   string
	ByHand  bool
	Events  int64
	Profile string `json:",omitempty"` // file for a CPU profile
}

// A result has the measurements of a trial.
type result struct {
	trial
	totals
	CPU  float64 // seconds
	Peak int64   // highest resident memory in bytes
}

// String describes the trial in errors.
func (t trial) String() string {
	if t.ByHand {
		return t.Query + " by hand"
	}
	return t.Query + " as a flow"
}

// Try runs the trial in this process.
func (t trial) Try(ctx context.Context) (r result, err error) {
	s, err := findSubject(t.Query)
	if err != nil {
		return r, err
	}
	j := job{generate.Config{Seed: 1, Splits: workers, Texts: generate.Shared}, t.Events, time.Second, ""}
	if j.dir, err = os.MkdirTemp("", "hand"); err != nil {
		return r, err
	}
	defer os.RemoveAll(j.dir)
	if t.Profile != "" {
		f, err := os.Create(t.Profile)
		if err != nil {
			return r, err
		}
		defer f.Close()
		if err := pprof.StartCPUProfile(f); err != nil {
			return r, err
		}
		defer pprof.StopCPUProfile()
	}

	r.trial = t
	if t.ByHand {
		r.totals, err = s.byHand(j)
	} else {
		r.totals, err = s.asFlow(ctx, j)
	}
	if err == nil {
		r.CPU, err = measure.CPUTime()
	}
	return r, err
}

// byHand runs the program. As with the command run, the heap may grow to five times the state, and a small heap is
// seldom collected.
func (s subject) byHand(j job) (totals, error) {
	defer debug.SetGCPercent(debug.SetGCPercent(400))
	defer runtime.KeepAlive(make([]byte, 16<<20))
	return s.program(j)
}

// checkpoints matches the number of checkpoints in the last line of a run.
var checkpoints = regexp.MustCompile(`(\d+) checkpoints?, 0 restarts`)

// asFlow runs the flow by the command run.
func (s subject) asFlow(ctx context.Context, j job) (totals, error) {
	q, err := query.Find(s.name)
	if err != nil {
		return totals{}, err
	}
	var rows atomic.Int64
	count := func(times []operator.Timestamp) { rows.Add(int64(len(times))) }
	f := dataflow.Define("nexmark", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
		var opts []dataflow.ReadOption[event.Event]
		if s.isTimed {
			opts = append(opts, event.Timed(0))
		}
		q.Add(generate.Read(g, "events", j.events, j.config, opts...), query.Defaults(), query.Output{Seen: count})
	})

	var messages strings.Builder
	code := cluster.Run(ctx, cluster.Options{
		Flows: []*dataflow.Flow{f}, Stdout: io.Discard, Stderr: &messages,
		Args: []string{
			"nexmark", "run", "-parallelism", fmt.Sprint(workers), "-interval", j.interval.String(), "-state", j.dir,
		},
	})
	summary := checkpoints.FindStringSubmatch(messages.String())
	if code != cluster.ExitOK || summary == nil {
		return totals{}, fmt.Errorf("exit code %d: %s", code, messages.String())
	}
	n, err := strconv.ParseInt(summary[1], 10, 64)
	return totals{j.events, rows.Load(), n}, err
}
