package api

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"connectrpc.com/connect"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/cluster/internal/access"
	"github.com/flyball-stream/flyball/cluster/internal/status"
	"github.com/flyball-stream/flyball/dataflow/plan"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/proto/node/v1/nodev1connect"
)

// fakeProcess runs the job x, and refuses savepoints with the label "refused". If it has a leader, it is a node that
// asks that one.
type fakeProcess struct {
	Process
	leader http.RoundTripper
	asked  atomic.Int64 // for a status
}

func (f *fakeProcess) Status(ctx context.Context, q *nodev1.GetStatusRequest, _ bool) (*nodev1.Status, error) {
	f.asked.Add(1)
	if f.leader != nil {
		r, err := NodeClient(f.leader).GetStatus(ctx, q)
		return r.GetStatus(), err
	}
	record := &nodev1.Job{Name: "x", State: nodev1.Job_STATE_RUNNING, Arguments: []string{"db=pg://u:hunter2@h"}}
	s := &stats.Job{Flow: "x", Phase: stats.Running}
	return status.New(record, s, &plan.Plan{Graph: &plan.Graph{}}, actors.Bound{}, time.Time{}), nil
}

func (*fakeProcess) GetJob(context.Context, *nodev1.GetJobRequest) (*nodev1.GetJobResponse, error) {
	return &nodev1.GetJobResponse{Job: &nodev1.Job{Name: "x", Lead: "old", State: nodev1.Job_STATE_RUNNING}}, nil
}

func (*fakeProcess) StopJob(context.Context, *nodev1.StopJobRequest) (*nodev1.StopJobResponse, error) {
	last := &nodev1.Figures{Checkpoint: &nodev1.Checkpoint{Id: 5}}
	return &nodev1.StopJobResponse{Job: &nodev1.Job{Figures: last}}, nil
}

func (*fakeProcess) TakeSavepoint(
	_ context.Context, q *nodev1.TakeSavepointRequest,
) (*nodev1.TakeSavepointResponse, error) {
	if q.Label == "refused" {
		return nil, errors.New("the flow is not running")
	}
	return &nodev1.TakeSavepointResponse{Checkpoint: 7}, nil
}

// fakeCluster has a job that another node leads.
type fakeCluster struct {
	noCluster
	leader http.RoundTripper
}

func (c fakeCluster) Leader(context.Context, string) (http.RoundTripper, error) { return c.leader, nil }

// handlerTransport answers requests with a handler, whole.
type handlerTransport struct{ http.Handler }

func (h handlerTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	h.ServeHTTP(w, req)
	return w.Result(), nil
}

// TestReleasedRoutes checks the status codes and the JSON of the routes of a job.
func TestReleasedRoutes(t *testing.T) {
	s := New(Config{Process: &fakeProcess{}})
	for _, c := range []struct {
		request, site string
		code          int
		body          string
	}{
		{"GET /healthz", "", 200, "running"},
		{"GET /nothing", "", 404, ""},
		{"POST /", "", 405, ""},
		{"GET /debug/pprof/", "", 200, "goroutine"},
		{"GET /savepoint", "", 405, ""},
		{"POST /savepoint?label=before", "", 200, `{"label":"before","savepoint":7}`},
		{"POST /savepoint?label=refused", "", 503, `{"error":"the flow is not running"}`},
		{"POST /savepoint?label=" + strings.Repeat("x", 121), "", 400, `{"error":"the label is longer than 120`},
		{"POST /savepoint", "cross-site", 403, ""},
		{"POST /stop?drain=maybe", "", 400, `{"error":"drain=maybe: want true or false"}`},
		{"GET /stop", "", 405, ""},
		{"POST /stop", "", 200, `{"checkpoint":5,"drained":false}`},
	} {
		for _, prefix := range []string{"", "/jobs/x"} {
			method, path, _ := strings.Cut(c.request, " ")
			req, w := httptest.NewRequest(method, prefix+path, nil), httptest.NewRecorder()
			req.Header.Set("Sec-Fetch-Site", c.site)
			s.ServeHTTP(w, req)
			if w.Code != c.code || !strings.Contains(w.Body.String(), c.body) {
				t.Errorf("%s %s: got %d %q, want %d %q", method, req.URL, w.Code, w.Body, c.code, c.body)
			}
		}
	}
}

// TestPlainTextFromElsewhere checks that requests in plain text from other machines are refused, even with the token.
func TestPlainTextFromElsewhere(t *testing.T) {
	s := New(Config{Process: &fakeProcess{}, Guard: access.Guard{Token: "secret", TLS: true}})
	for from, want := range map[string]int{
		"192.0.2.1:99": 403, "[2001:db8::1]:99": 403, "127.0.0.1:99": 200, "[::1]:99": 200,
	} {
		req, w := httptest.NewRequest("GET", "/why", nil), httptest.NewRecorder()
		req.RemoteAddr = from
		req.Header.Set("Authorization", "Bearer secret")
		s.ServeHTTP(w, req)
		if w.Code != want {
			t.Errorf("from %s: got %d, want %d", from, w.Code, want)
		}
	}
}

// TestBufferedRequests asks as a node of an earlier release does. It reaches the internal handler, and clients do not.
func TestBufferedRequests(t *testing.T) {
	s := New(Config{
		Process: &fakeProcess{}, Cluster: fakeCluster{},
		Internal: http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
			fmt.Fprint(w, "for ", Caller(req.Context()))
		}),
	})
	post := func(path, contentType, body string) string {
		return fmt.Sprintf("POST %s HTTP/1.1\r\nHost: node\r\nContent-Type: %s\r\nContent-Length: %d\r\n\r\n%s", path,
			contentType, len(body), body)
	}
	const stream, envelope = "application/connect+json", "\x00\x00\x00\x00\x02{}"
	for request, want := range map[string]string{
		post("/state/disk", "", ""):                                             "for old",
		post(nodev1connect.StatusServiceGetStatusProcedure, jsonText, "{}"):     "hunter2",
		post(nodev1connect.StatusServiceWatchStatusProcedure, stream, envelope): `"error"`, // it would never end
		"nonsense": "400 Bad Request",
	} {
		if got := string(s.AnswerBuffered("old", []byte(request))); !strings.Contains(got, want) {
			t.Errorf("%q: got %q, want %q", request, got, want)
		}
	}
	w := httptest.NewRecorder()
	s.ServeHTTP(w, httptest.NewRequest("POST", "/state/disk", nil))
	if w.Code != http.StatusNotFound {
		t.Errorf("a client gets %d, %s", w.Code, w.Body)
	}
}

// oldLeader is a node of a release without StatusService.
type oldLeader struct {
	nodev1connect.UnimplementedNodeServiceHandler
}

func (oldLeader) ExplainJob(context.Context, *nodev1.ExplainJobRequest) (*nodev1.ExplainJobResponse, error) {
	return &nodev1.ExplainJobResponse{Text: "as the old leader says"}, nil
}

// TestLeaderOfEarlierRelease asks a node about a job whose leader has no status.
func TestLeaderOfEarlierRelease(t *testing.T) {
	old := http.NewServeMux()
	old.Handle(nodev1connect.NewNodeServiceHandler(oldLeader{}))
	leader := handlerTransport{old}
	s := New(Config{Process: &fakeProcess{leader: leader}, Cluster: fakeCluster{leader: leader}})
	client := NodeClient(handlerTransport{s})

	why, err := client.ExplainJob(t.Context(), &nodev1.ExplainJobRequest{Name: "x"})
	if why.GetText() != "as the old leader says" {
		t.Errorf("ExplainJob: got %v, %v", why, err)
	}
	const want = "node old leads job x, and runs a release of Flyball without a status; upgrade it"
	r, err := client.GetStatus(t.Context(), &nodev1.GetStatusRequest{Name: "x"})
	if m := r.GetStatus(); m.GetUnavailable() != want || m.Job.State != nodev1.Job_STATE_RUNNING {
		t.Errorf("GetStatus: got %v, %v", r, err)
	}

	s.closings.begin() // so the stream has one message
	stream, err := client.WatchStatus(t.Context(), &nodev1.WatchStatusRequest{Name: "x"})
	if err != nil || !stream.Receive() || stream.Msg().Status.Unavailable != want {
		t.Fatalf("WatchStatus: got %v, %v, %v", err, stream.Msg(), stream.Err())
	}
	for stream.Receive() {
	}
	if connect.CodeOf(stream.Err()) != connect.CodeUnavailable {
		t.Errorf("the stream of a server that stops ends with %v", stream.Err())
	}
}

// pipeListener has connections without a buffer.
type pipeListener chan net.Conn

func (l pipeListener) Accept() (net.Conn, error) {
	if c, ok := <-l; ok {
		return c, nil
	}
	return nil, net.ErrClosed
}

func (l pipeListener) Close() error { close(l); return nil }

func (l pipeListener) Addr() net.Addr { return &net.TCPAddr{} }

func (l pipeListener) dial(context.Context, string, string) (net.Conn, error) {
	client, server := net.Pipe()
	l <- server
	return client, nil
}

// TestLongStream reads a stream for an hour, with pauses beyond all timeouts, and then stalls. The server gives up.
func TestLongStream(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, l := &fakeProcess{}, make(pipeListener)
		s := New(Config{Process: p})
		go func() { _ = s.Serve(l) }()
		defer s.Close()

		const period = 3 * writeTime
		client := NodeClient(&http.Transport{DialContext: l.dial})
		stream, err := client.WatchStatus(t.Context(), &nodev1.WatchStatusRequest{PeriodNanos: int64(period)})
		if err != nil {
			t.Fatal(err)
		}
		defer stream.Close()
		for range time.Hour / period {
			if !stream.Receive() || strings.Contains(stream.Msg().String(), "hunter2") {
				t.Fatalf("got %v, %v", stream.Msg(), stream.Err())
			}
		}

		env.Wait(t.Context(), 3*period)
		asked := p.asked.Load()
		if stream.Receive() || stream.Err() == nil {
			t.Errorf("after a stall: got %v, %v", stream.Msg(), stream.Err())
		}
		env.Wait(t.Context(), 3*period)
		if more := p.asked.Load() - asked; more != 0 {
			t.Errorf("the watch goes on: %d more times", more)
		}
	})
}
