package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"regexp"
	"runtime/debug"
	"runtime/pprof"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/flyball-stream/flyball/actors/meter"
	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/examples/nexmark/event"
	"github.com/flyball-stream/flyball/examples/nexmark/generate"
	"github.com/flyball-stream/flyball/examples/nexmark/query"
	"github.com/flyball-stream/flyball/test/kit/large"
)

// serve runs Flyball's trials, one for each line of in, and writes a line with the result of each.
func serve(ctx context.Context, in io.Reader, out io.Writer) error {
	lines, results := bufio.NewScanner(in), json.NewEncoder(out)
	for lines.Scan() {
		t, err := parseTrial(lines.Text())
		if err != nil {
			return err
		}
		r, err := t.measure(ctx)
		if err != nil {
			return fmt.Errorf("run %s: %w", t.Query, err)
		}
		if err := results.Encode(r); err != nil {
			return err
		}
	}
	return lines.Err()
}

// measure runs a trial and measures its CPU time.
func (t trial) measure(ctx context.Context) (r result, err error) {
	run := t.generate
	if t.Query != generator {
		flags, err := t.spillFlags(ctx)
		if err != nil {
			return r, err
		}
		run = func(ctx context.Context, r *result) error { return t.flow(ctx, r, flags...) }
	}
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

	debug.FreeOSMemory() // of the trial before
	began, cpu := time.Now(), meter.CPUTime().Seconds()
	err = run(ctx, &r)
	r.CPU, r.Seconds = meter.CPUTime().Seconds()-cpu, time.Since(began).Seconds()
	return r, err
}

// spillFlags returns the flags that leave memory for only a part of the state, if the trial asks for that. It first
// runs the query in memory, to learn the size of the state.
func (t trial) spillFlags(ctx context.Context) ([]string, error) {
	if t.Spill == 0 || t.Events <= few {
		return nil, nil
	}
	var whole result
	if err := t.flow(ctx, &whole); err != nil {
		return nil, err
	}
	const least = 4 << 20 // for the short trials that compare rows
	goal, err := large.GoalFor(t.define(new(atomic.Int64)), nil, t.Parallelism, max(least, whole.state/t.Spill))
	return []string{"-memory", goal, "-disk", "64GiB", "-spill-dir", os.TempDir()}, err
}

// define returns the flow of the query, which counts its rows.
func (t trial) define(rows *atomic.Int64) *dataflow.Flow {
	count := func(times []operator.Timestamp) { rows.Add(int64(len(times))) }
	return dataflow.Define("nexmark", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
		if verb, ok := verbs[t.Query]; ok {
			events := generate.Read(g, "events", t.Events, t.config(), event.Timed(0))
			query.Discard(verb(events), count)
			return
		}
		q, err := query.Find(t.Query)
		if err != nil {
			g.Fail("query", err)
			return
		}
		var timed []dataflow.ReadOption[event.Event]
		if t.Query == "q5" || t.Query == "q8" {
			timed = append(timed, event.Timed(0)) // the other queries have no windows and need no event times
		}
		events := generate.Read(g, "events", t.Events, t.config(), timed...)
		q.Add(events, query.Defaults(), query.Output{Seen: count})
	})
}

// flow runs a query by the command run, as users do, so the process has the same settings, such as those of Go's
// garbage collector.
func (t trial) flow(ctx context.Context, r *result, flags ...string) (err error) {
	var rows atomic.Int64
	interval := t.Interval
	if interval == 0 {
		interval = -1 // only the final checkpoint
	}
	var messages strings.Builder
	args := []string{"nexmark", "run", "-parallelism", fmt.Sprint(t.Parallelism), "-interval", interval.String()}
	code := cluster.Run(ctx, cluster.Options{
		Flows: []*dataflow.Flow{t.define(&rows)}, Args: append(args, flags...), Stdout: io.Discard, Stderr: &messages,
	})
	summary := checkpoints.FindStringSubmatch(messages.String())
	if code != cluster.ExitOK || summary == nil {
		return fmt.Errorf("exit code %d: %s", code, messages.String())
	}
	r.Rows, r.state = rows.Load(), large.PrintedState(messages.String())
	r.Checkpoints, err = strconv.ParseInt(summary[1], 10, 64)
	return err
}

// checkpoints matches the number of checkpoints in the last line of a run.
var checkpoints = regexp.MustCompile(`(\d+) checkpoints?, \d+ restarts?`)

func (t trial) config() generate.Config {
	texts := generate.Shared
	if t.Texts == "copied" {
		texts = generate.Copied
	}
	return generate.Config{Seed: t.Seed, Splits: t.Parallelism, Texts: texts}
}

// generate generates the events and adds up their numbers. As in a run, the garbage collector seldom starts: by Go's
// default it would start each time a few megabytes were allocated, and slow the generator down.
func (t trial) generate(_ context.Context, r *result) error {
	const percent = 2000
	defer debug.SetGCPercent(debug.SetGCPercent(percent))

	g, err := generate.New(t.config(), t.Events)
	if err != nil {
		return err
	}
	const batch = 224 // events, as the source has them
	for events := make([]event.Event, batch); ; {
		n := g.Fill(events)
		for i := range events[:n] {
			r.Rows += sum(&events[i])
		}
		if n < batch {
			r.Rows &= 1<<31 - 1 // exact as a JSON number
			return nil
		}
	}
}

// sum adds up the numbers of an event and the lengths of its strings, so that equal sums show equal events.
func sum(e *event.Event) int64 {
	switch e.Kind {
	case event.PersonKind:
		return e.Person.ID
	case event.AuctionKind:
		a := e.Auction
		return a.ID + 3*a.Seller + 5*a.Category + 7*int64(a.Expires) + 11*a.Reserve +
			13*int64(len(a.ItemName)+len(a.Description)+len(a.Extra))
	}
	b := &e.Bid
	return 3*b.Auction + 5*b.Bidder + 7*b.Price + 11*int64(b.DateTime) + 13*int64(len(b.Channel)+len(b.Extra))
}
