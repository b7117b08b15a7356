package command

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/proto"

	"github.com/flyball-stream/flyball/dataflow"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/proto/node/v1/nodev1connect"
)

// scalingNode is a fakeNode with the methods that move work.
type scalingNode struct{ fakeNode }

func (f *scalingNode) RescaleJob(_ context.Context, q *nodev1.RescaleJobRequest) (*nodev1.RescaleJobResponse, error) {
	f.note(q)
	r := &nodev1.RescaleJobResponse{Previous: 2, Nodes: []string{"a", "b"}}
	if q.Name == "batches" {
		r.RestartReason = "it runs in micro-batches"
	}
	return r, nil
}

func (f *scalingNode) BalanceJob(_ context.Context, q *nodev1.BalanceJobRequest) (*nodev1.BalanceJobResponse, error) {
	f.note(q)
	return &nodev1.BalanceJobResponse{Summary: "moved 3 key groups"}, nil
}

func (f *scalingNode) DrainNode(_ context.Context, q *nodev1.DrainNodeRequest) (*nodev1.DrainNodeResponse, error) {
	f.note(q)
	switch {
	case q.Name == "bound":
		return nil, connect.NewError(connect.CodeFailedPrecondition, errors.New("only it has the input"))
	case q.Undo:
		return &nodev1.DrainNodeResponse{}, nil
	}
	return &nodev1.DrainNodeResponse{Jobs: []string{"x", "y"}, Warnings: []string{"it keeps its vote"}}, nil
}

func (f *scalingNode) ListNodes(context.Context, *nodev1.ListNodesRequest) (*nodev1.ListNodesResponse, error) {
	return &nodev1.ListNodesResponse{Nodes: []*nodev1.Node{
		{Name: "a", Connected: true, Draining: true},
		{Name: "b", Connected: true, Draining: true, DrainProgress: "runs job x"},
	}}, nil
}

func (f *scalingNode) ListJobs(context.Context, *nodev1.ListJobsRequest) (*nodev1.ListJobsResponse, error) {
	return &nodev1.ListJobsResponse{Jobs: f.states}, nil
}

func TestScaleCommands(t *testing.T) {
	f := &scalingNode{}
	f.states = []*nodev1.Job{{Name: "x", State: nodev1.Job_STATE_RUNNING, Parallelism: 6, Moving: 12}}
	mux := http.NewServeMux()
	mux.Handle(nodev1connect.NewNodeServiceHandler(f))
	mux.Handle(nodev1connect.NewScaleServiceHandler(f))
	srv := httptest.NewServer(mux)
	defer srv.Close()

	for _, c := range []struct {
		args string
		code int
		want string
		asks proto.Message
	}{
		{"rescale x 4", ExitOK, "the parallelism is 4; it was 2\nnodes: a, b\n",
			&nodev1.RescaleJobRequest{Name: "x", Parallelism: 4}},
		{"rescale batches 1", ExitOK, "the job has stopped and started again: it runs in micro-batches\n",
			&nodev1.RescaleJobRequest{Name: "batches", Parallelism: 1}},
		{"rescale -o json x 4", ExitOK, `"restartReason": ""`, &nodev1.RescaleJobRequest{Name: "x", Parallelism: 4}},
		{"rescale x 0", ExitUsage, `parallelism "0": want a number of 1 or more`, nil},
		{"rescale x 4294967297", ExitUsage, "want a number", nil},
		{"rescale x", ExitUsage, `parallelism "x": want a number`, nil},
		{"rescale 4", ExitUsage, "name a job of a cluster", nil},
		{"rescale", ExitUsage, "rescale: want [JOB] N", nil},
		{"balance x", ExitOK, "moved 3 key groups\n", &nodev1.BalanceJobRequest{Name: "x"}},
		{"drain b", ExitOK, "node b is drained; jobs that have left it: x, y\nwarning: it keeps its vote\n",
			&nodev1.DrainNodeRequest{Name: "b"}},
		{"drain -undo b", ExitOK, "jobs may use node b again\n", &nodev1.DrainNodeRequest{Name: "b", Undo: true}},
		{"drain -undo -o json b", ExitOK, `"jobs": []`, &nodev1.DrainNodeRequest{Name: "b", Undo: true}},
		{"drain bound", ExitFailure, "drain: only it has the input", &nodev1.DrainNodeRequest{Name: "bound"}},
		{"drain", ExitUsage, "drain: want NODE", nil},
		{"nodes", ExitOK, "connected, drained", nil},
		{"nodes", ExitOK, "connected, draining: runs job x", nil},
		{"jobs", ExitOK, "12 key groups to move", nil},
		{"job x", ExitOK, "rescaled  to a parallelism of 6", &nodev1.GetJobRequest{Name: "x", Replication: true}},
		{"job x", ExitOK, "the replicas are unknown", &nodev1.GetJobRequest{Name: "x", Replication: true}},
	} {
		f.asked = nil
		got := try(t, nil, Options{}, "-to "+srv.URL+" "+c.args)
		if text := got.stdout + got.stderr; got.code != c.code || !strings.Contains(text, c.want) {
			t.Errorf("%s: got %d, %s; want %d, %s", c.args, got.code, text, c.code, c.want)
		}
		if c.asks == nil && len(f.asked) > 0 ||
			c.asks != nil && (len(f.asked) != 1 || !proto.Equal(f.asked[0], c.asks)) {
			t.Errorf("%s: asked %v, want %v", c.args, f.asked, c.asks)
		}
	}

	c := &connection{To: []string{srv.URL}}
	if got, want := moveProgress("x")(t.Context(), c), "12 key groups to move"; got != want {
		t.Errorf("progress of a move: got %q, want %q", got, want)
	}
	if got, want := drainProgress("b")(t.Context(), c), "runs job x"; got != want {
		t.Errorf("progress of a drain: got %q, want %q", got, want)
	}
}

// TestScaleAlone rescales and balances a real job that runs without a cluster.
func TestScaleAlone(t *testing.T) {
	said, over := &buffer{news: make(chan struct{}, 1)}, make(chan int)
	ctx, stop := context.WithCancel(t.Context())
	go func() {
		over <- Run(ctx, Options{
			Flows: []*dataflow.Flow{countFlow}, Stdout: said, Stderr: said, Env: func(string) string { return "" },
			Args: []string{"prog", "-http", "127.0.0.1:0", "-out", filepath.Join(t.TempDir(), "out")},
		})
	}()
	defer func() {
		stop()
		if code := <-over; code != ExitOK || !strings.Contains(said.String(), "0 restarts") {
			t.Errorf("the program ends with %d:\n%s", code, said)
		}
	}()

	at := " -http " + said.await(t, reached)[1]
	for !strings.Contains(try(t, nil, Options{}, "savepoint"+at).stdout, "checkpoint") { // then the job runs
	}
	for _, c := range []struct {
		args string
		code int
		want string
	}{
		{"rescale" + at + " 3", ExitOK, "the parallelism is 3; it was 1\n"},
		{"rescale" + at + " 129", ExitFailure, "exceeds the flow's 128 key groups"},
		{"rescale" + at + " -o json 2", ExitOK, `"previous": 3`},
		{"balance" + at + " -o json", ExitOK, `"summary": "`},
	} {
		got := try(t, nil, Options{}, c.args)
		if text := got.stdout + got.stderr; got.code != c.code || !strings.Contains(text, c.want) {
			t.Errorf("%s: got %d, %s; want %d, %s", c.args, got.code, text, c.code, c.want)
		}
	}
}
