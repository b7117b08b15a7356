package node

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/cluster/internal/place"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/test/kit/long"
)

var errNoSecret = errors.New("the secret is missing")

// A defect makes the flow "count" fail at one place on some nodes.
type defect struct {
	at      string
	err     error // nil for a panic
	restart actors.RestartPolicy
	located bool // the sink counts as one with files on each node

	nodes atomic.Pointer[[]string]
	hits  atomic.Int64
}

func (d *defect) strike(nodes ...string) { d.nodes.Store(&nodes) }

// on returns the configuration of a node that has the defect while it is struck.
func (d *defect) on(tc *testCluster, copies int) func(*Config) {
	return func(c *Config) {
		joining(c)
		name := c.Link.Name
		t := trap(func(at string) error {
			if nodes := d.nodes.Load(); at != d.at || nodes == nil || !slices.Contains(*nodes, name) {
				return nil
			}
			d.hits.Add(1)
			if d.err == nil {
				panic(errNoSecret)
			}
			return d.err
		})
		c.Cluster.Copies = copies
		c.BuildFlow = func(j *nodev1.Job, log *slog.Logger) (*plan.Graph, actors.Config, error) {
			_, cfg, _ := tc.buildFlow(j, log)
			cfg.Restart = d.restart
			g, err := fragile(t).In(j.Directory).Build(&struct{}{})
			if err == nil {
				g.Step("numbers").Source.Source = trappedSource{g.Step("numbers").Source.Source, t}
				g.Step("counts").Sink = trappedSink{g.Step("counts").Sink, t, d.located}
			}
			return g, cfg, err
		}
	}
}

// A trap returns the error of a place in the flow.
type trap func(at string) error

func (t trap) Process(c *dataflow.Context[int64, int64], n int64) error {
	c.Emit(n)
	return t("step")
}

// fragile returns a flow with the output of [counting].
func fragile(t trap) *dataflow.Flow {
	return dataflow.Define("count", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
		numbers := gen.Sequence(g, "numbers", -1, gen.Rate[int64](rate), gen.Splits[int64](5))
		spread := dataflow.KeyBy(numbers, "spread", func(n int64) int64 { return n })
		passed := dataflow.Process(spread, "call", func() *trappedStep { return &trappedStep{t} }, dataflow.AnyOrder())
		byKey := dataflow.KeyBy(passed, "by-key", func(n int64) int64 { return n % 50 })
		file.WriteJSON(dataflow.Rolling(byKey, "count", agg.Count[int64]()), "counts", "out/counts")
	})
}

type trappedStep struct{ trap }

func (s *trappedStep) Open(*operator.Runtime) error { return s.trap("open") }

type trappedSource struct {
	operator.Source
	trap trap
}

func (s trappedSource) Unwrap() any { return s.Source }

func (s trappedSource) Splits(ctx context.Context) ([]operator.Split, error) {
	splits, err := s.Source.Splits(ctx)
	return splits, errors.Join(err, s.trap("listing"))
}

func (s trappedSource) Open(ctx context.Context, p operator.Split, offset []byte) (operator.Reader, error) {
	if err := s.trap("reader"); err != nil {
		return nil, err
	}
	return s.Source.Open(ctx, p, offset)
}

func (s trappedSource) Start(context.Context, operator.Site) error { return s.trap("start") }

type trappedSink struct {
	operator.Sink
	trap    trap
	located bool
}

func (s trappedSink) Located() bool { return s.located }

func (s trappedSink) Unwrap() any { return s.Sink }

func (s trappedSink) Open(ctx context.Context, p operator.Place) (operator.Writer, error) {
	if err := s.trap("writer"); err != nil {
		return nil, err
	}
	return s.Sink.Open(ctx, p)
}

func (s trappedSink) Commit(ctx context.Context, token []byte) error {
	if err := s.trap("commit"); err != nil {
		return err
	}
	return s.Sink.Commit(ctx, token)
}

// awaitEscape waits until job x has left some nodes because of a defect, and writes again.
func (tc *testCluster) awaitEscape(through string, bad ...string) {
	tc.t.Helper()
	for _, name := range bad {
		tc.awaitJob(through, "x", "has left "+name, func(j *nodev1.Job) bool {
			return !isOver(j) && !slices.Contains(j.Nodes, name) && strings.Contains(j.Reason, errNoSecret.Error()) &&
				strings.Contains(j.Reason, "moved away from "+name)
		})
	}
	tc.awaitOutput("x")
}

var noRestarts = actors.RestartPolicy{Attempts: -1}

// TestBadLeader submits a job at a node on which it fails, in each of several ways.
func TestBadLeader(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	for name, d := range map[string]*defect{
		"error":         {at: "step", err: errNoSecret},
		"panic":         {at: "step"},
		"permanent":     {at: "step", err: operator.Permanent(errNoSecret)},
		"unavailable":   {at: "step", err: operator.Unavailable(errNoSecret)},
		"no restarts":   {at: "step", err: errNoSecret, restart: noRestarts},
		"many restarts": {at: "step", err: errNoSecret, restart: actors.RestartPolicy{Attempts: 99, UserAttempts: 99}},
		"located sink":  {at: "step", err: errNoSecret, located: true},
		"open":          {at: "open", err: errNoSecret},
		"start":         {at: "start", err: errNoSecret},
		"listing":       {at: "listing", err: errNoSecret},
		"reader":        {at: "reader", err: errNoSecret},
		"writer":        {at: "writer", err: errNoSecret},
		"commit":        {at: "commit", err: errNoSecret},
	} {
		simulateCase(t, name, func(t *testing.T) {
			long.Sample(t, 3)
			tc := newCluster(t, "a", "b", "c")
			tc.startAll(d.on(tc, 1))
			d.strike("a")
			if j := tc.submit("a", "x", -1); j.Lead != "a" || d.located != (j.Width == 0) {
				t.Fatalf("the job begins as %v", j)
			}
			tc.awaitEscape("b", "a")
			tc.finish("b", "x")
		})
	}
}

// TestBadNodeJoins adds a node on which a running job fails. The job says why it does without it, and uses it after
// its repair.
func TestBadNodeJoins(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	for _, at := range []string{"step", "open", "start", "writer"} {
		simulateCase(t, at, func(t *testing.T) {
			if at != "step" {
				long.Only(t)
			}
			tc, d := newCluster(t, "a", "b", "c"), &defect{at: at, err: errNoSecret}
			tc.parallelism = 4
			tc.startAll(d.on(tc, 1))
			tc.run("a", "x")
			d.strike("d")
			tc.start("d", d.on(tc, 1))
			tc.awaitEscape("b", "d")
			tc.awaitLog("a", `err="node d: `, 1)
			tc.awaitNotReady("b", "job x runs without d")
			why, err := tc.client("b").ExplainJob(t.Context(), &nodev1.ExplainJobRequest{Name: "x"})
			if !strings.Contains(why.GetText(), "without d: made the job fail: ") {
				t.Errorf("got %v, %v", why, err)
			}

			tc.stop("d")
			d.strike()
			tc.start("d", d.on(tc, 1))
			tc.await("d has tasks", func() (bool, any) { return tc.tasksOn("a")["d"] > 0, tc.jobX("a") })
			tc.awaitReady()
			tc.finish("b", "x")
		})
	}
}

// TestBadNodesHaveState lets two nodes turn bad whose state no other node has.
func TestBadNodesHaveState(t *testing.T) {
	long.Gate(t)
	simulate(t, func(t *testing.T) {
		tc, d := newCluster(t, "a", "b", "c"), &defect{at: "step", err: errNoSecret}
		tc.startAll(d.on(tc, 0))
		tc.run("a", "x")
		d.strike("a", "b")
		tc.awaitEscape("c", "a", "b")
		tc.finish("c", "x")
	})
}

// TestBadReplacement lets a narrow job get to a bad node in place of its leader.
func TestBadReplacement(t *testing.T) {
	long.Only(t)
	t.Parallel()
	for _, how := range []string{"failover", "drain"} {
		simulateCase(t, how, func(t *testing.T) {
			tc, d := newCluster(t, "a", "b", "c"), &defect{at: "step", err: errNoSecret}
			tc.parallelism = 2
			tc.startAll(d.on(tc, 1))
			j := tc.run("a", "x")
			tc.awaitReady()
			spare := place.Without(tc.names, j.Nodes)
			d.strike(spare...)
			if how == "drain" {
				tc.drain(j.Nodes[1], j.Lead)
			}
			tc.stop(j.Lead)
			tc.awaitEscape(j.Nodes[1], spare...)
			tc.finish(j.Nodes[1], "x")
		})
	}
}

// TestErrorFollows fails a job on all nodes, as a poison record does. No node stays barred.
func TestErrorFollows(t *testing.T) {
	long.Gate(t)
	simulate(t, func(t *testing.T) {
		tc, d := newCluster(t, "a", "b", "c"), &defect{at: "step", err: errNoSecret}
		tc.startAll(d.on(tc, 1))
		first := tc.run("a", "x")
		d.strike(tc.names...)
		j := tc.awaitState("a", "x", nodev1.Job_STATE_FAILED)
		if !strings.HasPrefix(j.Reason, "node "+j.Lead+": ") || j.Failure.Step != "call" || j.Run != first.Run+2 {
			t.Errorf("got %v, want a failure on the third node", j)
		}
		tc.awaitReady()
		d.strike()
		if j := tc.run("a", "x"); len(j.Nodes) != 3 {
			t.Errorf("the job runs on %v", j.Nodes)
		}
		tc.finish("a", "x")
	})
}

// TestOutageEverywhere takes a service from all nodes. The job waits for it, and gets all its nodes back by itself.
func TestOutageEverywhere(t *testing.T) {
	long.Only(t)
	simulateOnly(t, func(t *testing.T) {
		tc, d := newCluster(t, "a", "b", "c"), &defect{at: "step", err: operator.Unavailable(errNoSecret)}
		tc.parallelism = 1
		tc.startAll(d.on(tc, 1))
		first := tc.run("a", "x")
		d.strike(tc.names...)
		tc.await("the job has often failed", func() (bool, any) { return d.hits.Load() > 16, d.hits.Load() })
		if j := tc.jobX("a"); isOver(j) || j.Run != first.Run+1 {
			t.Errorf("got %v, want one move", j)
		}
		d.strike()
		tc.awaitOutput("x")
		tc.awaitReady()
		tc.finish("a", "x")
	})
}
