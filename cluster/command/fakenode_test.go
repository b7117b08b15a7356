package command

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"reflect"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/flyball-stream/flyball/cluster/node"
	"github.com/flyball-stream/flyball/dataflow"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/proto/node/v1/nodev1connect"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// fakeNode is a node whose job goes from state to state as it is looked at.
type fakeNode struct {
	nodev1connect.UnimplementedNodeServiceHandler
	mu     sync.Mutex
	asked  []proto.Message
	states []*nodev1.Job // the last one stays
}

func (f *fakeNode) note(q proto.Message) *nodev1.Job {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.asked = append(f.asked, q)
	if len(f.states) == 0 {
		return nil
	}
	now := f.states[0]
	if len(f.states) > 1 {
		f.states = f.states[1:]
	}
	return now
}

func (f *fakeNode) SubmitJob(_ context.Context, q *nodev1.SubmitJobRequest) (*nodev1.SubmitJobResponse, error) {
	return &nodev1.SubmitJobResponse{Job: f.note(q), Warnings: []string{"the builds differ"}}, nil
}

func (f *fakeNode) GetJob(_ context.Context, q *nodev1.GetJobRequest) (*nodev1.GetJobResponse, error) {
	return &nodev1.GetJobResponse{Job: f.note(q)}, nil
}

func (f *fakeNode) ListCheckpoints(
	_ context.Context, q *nodev1.ListCheckpointsRequest,
) (*nodev1.ListCheckpointsResponse, error) {
	f.note(q)
	at := timestamppb.New(noon)
	return &nodev1.ListCheckpointsResponse{Checkpoints: []*nodev1.Checkpoint{
		{Id: 12, Completed: at, DurationNanos: 5e6},
		{Id: 7, Completed: at, Bytes: 2048, Savepoint: true, Label: "june"},
	}}, nil
}

func (f *fakeNode) DeleteCheckpoint(
	_ context.Context, q *nodev1.DeleteCheckpointRequest,
) (*nodev1.DeleteCheckpointResponse, error) {
	f.note(q)
	return &nodev1.DeleteCheckpointResponse{}, nil
}

func (f *fakeNode) RemoveNode(
	_ context.Context, q *nodev1.RemoveNodeRequest,
) (*nodev1.RemoveNodeResponse, error) {
	f.note(q)
	if q.Name == "a" {
		return nil, connect.NewError(connect.CodeFailedPrecondition, errors.New("node a is connected"))
	}
	return &nodev1.RemoveNodeResponse{}, nil
}

// serve has commands ask the node.
func (f *fakeNode) serve(t *testing.T) (to string) {
	t.Helper()
	mux := http.NewServeMux()
	mux.Handle(nodev1connect.NewNodeServiceHandler(f))
	mux.Handle(nodev1connect.NewAdminServiceHandler(f))
	srv := httptest.NewServer(mux)
	t.Cleanup(srv.Close)
	return " -to " + srv.URL
}

// TestSubmitComparesNotes sends the identity of the program and of its plan, and prints warnings.
func TestSubmitComparesNotes(t *testing.T) {
	f := &fakeNode{states: []*nodev1.Job{{}, {Name: "copy", Nodes: []string{"a"}}}}
	o := Options{Flows: []*dataflow.Flow{copyFlow("copy")}}
	got := try(t, nil, o, "submit"+f.serve(t)+" -detach copy -quiet -in x")
	if got.code != ExitOK || got.stderr != "warning: the builds differ\n" {
		t.Errorf("exit code %d, stderr %q", got.code, got.stderr)
	}
	build, err := node.Build()
	if err != nil {
		t.Fatal(err)
	}
	var plan struct{ Fingerprint string }
	if err := json.Unmarshal([]byte(try(t, nil, o, "plan -o json -in x").stdout), &plan); err != nil {
		t.Fatal(err)
	}
	q := f.asked[1].(*nodev1.SubmitJobRequest)
	if q.Build != build || q.Fingerprint != plan.Fingerprint || q.Fingerprint == "" {
		t.Errorf("build %q and plan %q, want %q and %q", q.Build, q.Fingerprint, build, plan.Fingerprint)
	}
}

// TestFlagsOfSubmitGiveWay has a flow with parameters named like flags of submit. The flags stand before the flow's
// name, or have another one.
func TestFlagsOfSubmitGiveWay(t *testing.T) {
	f := &fakeNode{states: []*nodev1.Job{{}, {Name: "x"}}}
	o := Options{Flows: []*dataflow.Flow{takenFlow()}}
	got := try(t, nil, o, "submit"+f.serve(t)+" -detach taken -to mine -wait soon -flyball.name x")
	if got.code != ExitOK {
		t.Fatalf("exit code %d, stderr %q", got.code, got.stderr)
	}
	j := f.asked[1].(*nodev1.SubmitJobRequest).Job
	if j.Name != "x" || strings.Join(j.Arguments, " ") != "to=mine wait=soon" {
		t.Errorf("got %v", j)
	}
}

// TestDetachWaits until the job has opened its sources and sinks: a job that fails before that is a failure.
func TestDetachWaits(t *testing.T) {
	long.Gate(t)
	accepted := &nodev1.Job{Name: "copy", Build: "b", Nodes: []string{"a"}, State: nodev1.Job_STATE_RUNNING}
	as := func(state nodev1.Job_State) *nodev1.Job {
		j := proto.CloneOf(accepted)
		j.State, j.Reason, j.Summary = state, "no such checkpoint", "flow copy is over"
		return j
	}
	open := proto.CloneOf(accepted)
	open.Opened = timestamppb.New(noon)
	for _, c := range []struct {
		flag string
		last *nodev1.Job
		code int
		want string
	}{
		{"-detach", open, ExitOK, "job copy runs on 1 node"},
		{"-detach", as(nodev1.Job_STATE_ENDED), ExitOK, "job copy runs on 1 node"},
		{"-detach", as(nodev1.Job_STATE_FAILED), ExitFailure, "job copy failed: no such checkpoint"},
		{"-wait", as(nodev1.Job_STATE_ENDED), ExitOK, "flow copy is over\nno such checkpoint"},
		{"-wait", as(nodev1.Job_STATE_STOPPED), ExitFailure, "job copy was stopped before the end of its input"},
		{"-quiet", as(nodev1.Job_STATE_STOPPED), ExitOK, "flow copy is over"},
	} {
		f := &fakeNode{states: []*nodev1.Job{{}, accepted, accepted, c.last}}
		got := try(t, nil, Options{Flows: []*dataflow.Flow{copyFlow("copy")}}, "submit"+f.serve(t)+" copy "+c.flag)
		if got.code != c.code || !strings.Contains(got.stderr, c.want) ||
			c.code != ExitOK && strings.Contains(got.stderr, "runs on") && c.flag == "-detach" {
			t.Errorf("%s, %v: got %d, %q, want %d, %q", c.flag, c.last, got.code, got.stderr, c.code, c.want)
		}
	}
}

// TestReasonToWait has a submitted job wait. Without a terminal for a progress line, the reason is printed, once.
func TestReasonToWait(t *testing.T) {
	long.Gate(t)
	waits := &nodev1.Job{Name: "copy", Build: "b", State: nodev1.Job_STATE_WAITING, Reason: "node b is unreachable"}
	over := &nodev1.Job{Name: "copy", State: nodev1.Job_STATE_ENDED}
	for _, flag := range []string{"-detach", "-wait", "-quiet=false"} {
		f := &fakeNode{states: []*nodev1.Job{{}, waits, waits, waits, over}}
		got := try(t, nil, Options{Flows: []*dataflow.Flow{copyFlow("copy")}}, "submit"+f.serve(t)+" copy "+flag)
		if got.code != ExitOK || strings.Count(got.stderr, "job copy waits: node b is unreachable\n") != 1 {
			t.Errorf("%s: exit code %d, stderr %q", flag, got.code, got.stderr)
		}
	}
}

// TestInterruptedWait has scripts see that the job goes on.
func TestInterruptedWait(t *testing.T) {
	for flag, code := range map[string]int{"-wait": ExitAborted, "-detach": ExitAborted, "-quiet": ExitOK} {
		f := &fakeNode{states: []*nodev1.Job{{Name: "copy", Build: "b"}}}
		interrupts := make(chan os.Signal, 1)
		interrupts <- syscall.SIGTERM
		got := try(t, nil, Options{Flows: []*dataflow.Flow{copyFlow("copy")}, Interrupts: interrupts},
			"submit"+f.serve(t)+" copy "+flag)
		if got.code != code || !strings.Contains(got.stderr, "job copy goes on") {
			t.Errorf("%s: exit code %d, stderr %q, want %d", flag, got.code, got.stderr, code)
		}
	}
}

// TestCheckpointsOfJob lists and deletes checkpoints through a node.
func TestCheckpointsOfJob(t *testing.T) {
	f := &fakeNode{}
	to := f.serve(t)
	for _, c := range []struct {
		args string
		code int
		want string
		asks proto.Message
	}{
		{"checkpoints list copy", ExitOK, "7   savepoint   2008-01-02 12:00:00  1m   2.0 KiB  \"june\"\n12  checkpoint",
			&nodev1.ListCheckpointsRequest{Name: "copy"}},
		{"checkpoints show copy 7", ExitOK, `savepoint 7, "june"`, &nodev1.ListCheckpointsRequest{Name: "copy"}},
		{"checkpoints show copy 8", ExitFailure, `no checkpoint 8; "prog checkpoints list copy" lists them`,
			&nodev1.ListCheckpointsRequest{Name: "copy"}},
		{"checkpoints delete copy 7", ExitOK, "checkpoint 7 is deleted",
			&nodev1.DeleteCheckpointRequest{Name: "copy", Checkpoint: 7}},
		{"checkpoints delete copy seven", ExitUsage, `checkpoint "seven": want a number`, nil},
		{"checkpoints delete -force copy 7", ExitFailure, "only savepoints can be deleted", nil},
		{"checkpoints list -state d copy", ExitUsage, "leave out -state or the job copy", nil},
		{"checkpoints list", ExitUsage, "-state DIR, or a job of a cluster", nil},
		{"nodes remove b", ExitOK, "node b is removed", &nodev1.RemoveNodeRequest{Name: "b"}},
		{"nodes remove a", ExitFailure, "node a is connected", &nodev1.RemoveNodeRequest{Name: "a"}},
		{"nodes remove", ExitUsage, "nodes remove: want NODE", nil},
		{"nodes remvoe b", ExitUsage, "did you mean remove?", nil},
		{"jobs", ExitFailure, "runs a release of Flyball that cannot do this", nil},
		{"balance copy", ExitFailure, "runs a release of Flyball that cannot do this", nil}, // it lacks the service
	} {
		f.asked = nil
		got := try(t, nil, Options{now: func() time.Time { return noon.Add(time.Minute) }}, to[1:]+" "+c.args)
		if text := got.stdout + got.stderr; got.code != c.code || !strings.Contains(text, c.want) {
			t.Errorf("%s: got %d, %s; want %d, %s", c.args, got.code, text, c.code, c.want)
		}
		if c.asks == nil && len(f.asked) > 0 ||
			c.asks != nil && (len(f.asked) != 1 || !proto.Equal(f.asked[0], c.asks)) {
			t.Errorf("%s: asked %v, want %v", c.args, f.asked, c.asks)
		}
	}
	var list struct{ Checkpoints []map[string]any }
	got := try(t, nil, Options{}, "checkpoints list"+to+" -o json copy")
	want := map[string]any{"id": 12.0, "completed": "2008-01-02T12:00:00Z", "durationNanos": 5e6, "bytes": 0.0,
		"savepoint": false, "label": "", "final": false}
	if err := json.Unmarshal([]byte(got.stdout), &list); err != nil || !reflect.DeepEqual(list.Checkpoints[1], want) {
		t.Errorf("%v: got %s, want %v", err, got.stdout, want)
	}
}

// TestTablesStayTables has reasons of several lines, which must not begin rows.
func TestTablesStayTables(t *testing.T) {
	a := &app{Options: Options{now: func() time.Time { return noon }}, invocation: &invocation{}}
	for text, of := range map[string]proto.Message{
		"jobs":  &nodev1.ListJobsResponse{Jobs: []*nodev1.Job{{Name: "a", Reason: "one\n\ttwo\nthree"}, {Name: "b"}}},
		"nodes": &nodev1.ListNodesResponse{Nodes: []*nodev1.Node{{Name: "a", Reason: "one\ntwo"}, {Name: "b"}}},
	} {
		var out buffer
		if err := a.writeText(&out, text, of); err != nil || strings.Count(out.String(), "\n") != 3 ||
			!strings.Contains(out.String(), "one …") || strings.Contains(out.String(), "two") {
			t.Errorf("%s: %v: got\n%s", text, err, &out)
		}
	}
}
