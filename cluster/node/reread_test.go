package node

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"connectrpc.com/connect"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	nodev1alpha "github.com/flyball-stream/flyball/proto/node/v1alpha"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// rereads has what the sources of all nodes have been asked for.
type rereads struct {
	mu             sync.Mutex
	labels, tables []string
}

func (r *rereads) add(to *[]string, all ...string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	*to = append(*to, all...)
}

// A rereader is a source whose tables are read on the hosts that have opened a split.
type rereader struct {
	operator.Source
	asked  *rereads
	isHere atomic.Bool
}

func (*rereader) Tables() []string { return []string{"orders", "customers"} }

func (s *rereader) Start(_ context.Context, site operator.Site) error {
	s.asked.add(&s.asked.labels, site.Rereads["orders"]+site.Rereads["customers"])
	return nil
}

func (s *rereader) Open(ctx context.Context, split operator.Split, offset []byte) (operator.Reader, error) {
	s.isHere.Store(true)
	return s.Source.Open(ctx, split, offset)
}

func (s *rereader) Reread(_ context.Context, tables []string) (bool, error) {
	if !s.isHere.Load() {
		return false, nil
	}
	s.asked.add(&s.asked.tables, tables...)
	return true, nil
}

func TestReread(t *testing.T) {
	long.Gate(t)
	simulate(t, testReread)
}

func testReread(t *testing.T) {
	names, asked := []string{"a", "b", "c"}, &rereads{}
	tc := startClusterWith(t, func(c *Config) {
		build := c.BuildFlow
		c.BuildFlow = func(j *nodev1.Job, log *slog.Logger) (*plan.Graph, actors.Config, error) {
			g, cfg, err := build(j, log)
			spec := g.Step("numbers").Source
			spec.Source, cfg.Reread = &rereader{Source: spec.Source, asked: asked}, []string{"orders"}
			return g, cfg, err
		}
	}, names...)
	leader := tc.run("a", "x").Lead
	other := names[(slices.Index(names, leader)+1)%len(names)]
	ask := func(tables ...string) ([]string, error) {
		q := &nodev1alpha.RereadTablesRequest{Name: "x", Tables: tables}
		a, err := tc.client(other).RereadTables(t.Context(), q)
		return a.GetTables(), err
	}

	checkRefused(t, errOf(ask("order")), connect.CodeInvalidArgument, `"order"`, "customers, orders or all")
	checkRefused(t, errOf(ask()), connect.CodeInvalidArgument, "name a table")
	want := []string{"customers", "orders"}
	if got, err := ask("all"); err != nil || !slices.Equal(got, want) ||
		!slices.Equal(slices.Compact(sorted(asked.tables)), want) {
		t.Errorf("got %q, %v; the sources got %q", got, err, asked.tables)
	}

	tc.stop(leader)
	tc.savepoint(other, "x")
	tc.mustEnd(other, "x", nodev1.StopJobRequest_HOW_STOP)
	if got := slices.Compact(sorted(asked.labels)); len(asked.labels) <= len(names) || len(got) != 1 || got[0] == "" {
		t.Errorf("the epochs of one submission have the labels %q", asked.labels)
	}
	tc.run(other, "x")
	tc.mustEnd(other, "x", nodev1.StopJobRequest_HOW_STOP)
	if got := slices.Compact(sorted(asked.labels)); len(got) != 2 {
		t.Errorf("two submissions have the labels %q", got)
	}
}
