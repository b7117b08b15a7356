//go:build system

package e2e

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/cluster/command"
	"github.com/flyball-stream/flyball/cluster/timeouts"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/examples/nexmark/event"
	"github.com/flyball-stream/flyball/examples/nexmark/generate"
	"github.com/flyball-stream/flyball/examples/nexmark/query"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/test/kit/nexmark/model"
)

// flightsFlow is the flow of the other tests with parameters and a probe.
var flightsFlow = dataflow.Define("flights", dataflow.ExactlyOnce, func(g *dataflow.Graph, p struct {
	In, Out string
	Rate    int64
}) {
	read := child{In: p.In, Out: p.Out, Rate: p.Rate, Split: 256 << 10}.addSteps(g)
	dataflow.Write(read, "probe", probe[flight]{})
})

// auctionsFlow runs a query of Nexmark.
var auctionsFlow = dataflow.Define("auctions", dataflow.ExactlyOnce, func(g *dataflow.Graph, p struct {
	Query, Out string
	N, Rate    int64
}) {
	q, err := query.Find(p.Query)
	if err != nil {
		g.Fail("query", err)
		return
	}
	events := generate.Read(g, "events", p.N, generate.Config{Rate: p.Rate, Pace: generate.Steady}, event.Timed(0))
	q.Add(events, query.Defaults(), query.Output{Dir: p.Out, Final: true})
	dataflow.Write(events, "probe", probe[event.Event]{})
})

// runCommand runs a command line until its end, an interrupt or SIGTERM.
func (c child) runCommand() report {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	terminations := make(chan os.Signal, 1)
	signal.Notify(terminations, syscall.SIGTERM)

	o := cluster.Options{
		Flows: []*dataflow.Flow{flightsFlow, auctionsFlow, skewedFlow, countedFlow, largeFlow, failoverFlow, wideFlow},
		Args:  append([]string{"trial"}, c.Args...), Interrupts: terminations,
	}
	if code := cluster.Run(ctx, command.WithFaults(o, c.Trap.pass)); code != 0 {
		return report{Err: fmt.Sprintf("exit code %d", code)}
	}
	return report{}
}

// probe is a sink that logs the first record of each of its writers.
type probe[T any] struct{ logged *bool }

const firstRecord = "first record"

func (probe[T]) Delivery() operator.Delivery                      { return operator.Idempotent }
func (probe[T]) Recover(context.Context, operator.Recovery) error { return nil }
func (probe[T]) Commit(context.Context, []byte) error             { return nil }
func (probe[T]) Prepare(uint64) (operator.Prepared, error)        { return nil, nil }
func (probe[T]) Close() error                                     { return nil }

func (probe[T]) Open(context.Context, operator.Place) (dataflow.Writer[T], error) {
	return probe[T]{new(bool)}, nil
}

func (p probe[T]) Write(context.Context, *operator.Records[T]) error {
	if !*p.logged {
		*p.logged = true
		fmt.Fprintf(os.Stderr, "time=%s level=INFO msg=%q\n", time.Now().Format(time.RFC3339Nano), firstRecord)
	}
	return nil
}

// work is a job and a check of its output.
type work struct {
	flow      string
	arguments []string // without out, the output directory
	check     func(t *testing.T, out string)
}

// flights aggregates the first n flights of the sample, which are in as many files as there are copies.
func flights(t *testing.T, n, copies, rate int) work {
	in := newInput(t, n, false)
	text, err := os.ReadFile(in.path)
	if err != nil {
		t.Fatal(err)
	}
	for i := range copies - 1 {
		if err := os.WriteFile(fmt.Sprintf("%s-%d.csv", in.path, i), text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	header, rest, _ := strings.Cut(string(text), "\n")
	want := newOracle(t, header+"\n"+strings.Repeat(rest, copies))
	files := filepath.Join(filepath.Dir(in.path), "*.csv")
	return work{"flights", []string{
		"in=" + files, fmt.Sprint("rate=", rate), "parallelism=4", "interval=200ms",
	}, func(t *testing.T, out string) { want.checkAll(t, out) }}
}

// auctions runs a query of Nexmark over n events, which arrive at a rate per second.
func auctions(t *testing.T, name string, n, rate int64) work {
	q, err := model.Find(name)
	if err != nil {
		t.Fatal(err)
	}
	g, err := generate.New(generate.Config{Rate: rate}, n)
	if err != nil {
		t.Fatal(err)
	}
	events := make([]event.Event, n)
	g.Fill(events)
	slices.SortFunc(events, func(a, b event.Event) int { return cmp.Compare(a.Seq, b.Seq) })
	want, err := q.Lines(events, model.Defaults())
	if err != nil || len(want) == 0 {
		t.Fatalf("%s: the model has %d rows, error %v", name, len(want), err)
	}
	slices.Sort(want)
	return work{"auctions", []string{
		"query=" + name, fmt.Sprint("n=", n), fmt.Sprint("rate=", rate), "parallelism=4", "interval=200ms",
	}, func(t *testing.T, out string) { checkLines(t, name, out, want) }}
}

// checkLines compares the lines of all files in a directory with the expected lines, which are sorted.
func checkLines(t *testing.T, name, dir string, want []string) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(dir, "*.jsonl"))
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, path := range files {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		got = slices.AppendSeq(got, strings.Lines(string(text)))
	}
	slices.Sort(got)
	if !slices.Equal(got, want) {
		t.Errorf("output of %s: the %d lines differ from the %d expected lines", name, len(got), len(want))
	}
}

// A trial runs jobs on a cluster and causes faults while they run.
type trial struct {
	*testCluster
	*rand.Rand
	only       *regexp.Regexp // kinds of faults that may happen
	pause      time.Duration  // longest pause before a fault, once the cluster is ready
	jobs       int            // submitted so far
	recoveries []recovery
}

func newTrial(c *testCluster, pause time.Duration) *trial {
	return &trial{
		testCluster: c, Rand: rand.New(rand.NewPCG(*seed, 0)), only: regexp.MustCompile(*nodesKind), pause: pause,
	}
}

// run submits one job after another until n faults have happened. It checks the output of each job.
func (r *trial) run(all []work, n int) {
	for n > 0 {
		w := all[r.jobs%len(all)]
		name := fmt.Sprint(w.flow, "-", r.jobs)
		r.jobs++
		r.submit(name, w)
		for n > 0 && r.disturb(name) {
			n--
		}
		r.awaitJob(name, "has ended", func(j *nodev1.Job) bool {
			if j.State > nodev1.Job_STATE_ENDED {
				r.t.Fatalf("job %s is %v: %s%s", name, j.State, j.Reason, r.logs())
			}
			return j.State == nodev1.Job_STATE_ENDED
		})
		w.check(r.t, r.outputDir(name))
	}
}

// disturb causes a fault while a job runs. It returns false if the job ended before.
func (r *trial) disturb(name string) bool {
	r.awaitReady()
	if r.IntN(5) > 0 {
		r.awaitJob(name, "has a checkpoint or has ended", func(j *nodev1.Job) bool {
			return strings.Contains(strings.Join(j.Progress, " "), "checkpoint") || len(j.Progress) == 0
		})
	}
	<-time.After(time.Duration(r.Int64N(int64(r.pause))))
	ended := func(j *nodev1.Job) bool { return j.State == nodev1.Job_STATE_ENDED }
	if ended(r.awaitJob(name, "is known", func(*nodev1.Job) bool { return true })) {
		return false
	}

	f := r.randomFault()
	began, leader := time.Now(), r.leader()
	r.cause(f)
	after := r.awaitJob(name, "runs again or has ended", func(j *nodev1.Job) bool {
		return ended(j) || j.State == nodev1.Job_STATE_RUNNING
	})
	r.t.Logf("%s: %s %v; then %v", name, r.names[f.node], f, after.State)
	if !ended(after) {
		r.awaitReady()
		r.recoveries = append(r.recoveries, r.recovery(f, began, leader == r.names[f.node]))
	}
	return true
}

// randomFault wipes a node in about a third of all cases. In a search (-trials), a third of the faults
// that leave the process alive outlast the tolerance, so that the node is lost and comes back.
func (r *trial) randomFault() fault {
	kinds := slices.DeleteFunc(r.kinds(), func(kind string) bool { return !r.only.MatchString(kind) })
	if r.IntN(4) == 0 && slices.Contains(kinds, wiped) {
		kinds = []string{wiped}
	}
	f := fault{kinds[r.IntN(len(kinds))], r.IntN(len(r.names)), time.Duration(r.IntN(3500)) * time.Millisecond}
	if *trials > 0 && f.kind != "killed" && f.kind != wiped && r.IntN(3) == 0 {
		f.lasts += timeouts.Default().Loss
	}
	return f
}
