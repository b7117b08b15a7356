package command

import (
	"context"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"connectrpc.com/connect"

	apiserver "github.com/flyball-stream/flyball/cluster/internal/api"
	"github.com/flyball-stream/flyball/dataflow"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// TestAPI runs one test against a program that runs a flow alone, and against a node that runs it as a job.
func TestAPI(t *testing.T) {
	t.Run("process", func(t *testing.T) {
		t.Chdir(t.TempDir())
		said, over := &buffer{news: make(chan struct{}, 1)}, make(chan int)
		ctx, stop := context.WithCancel(t.Context())
		go func() {
			over <- Run(ctx, Options{
				Flows: []*dataflow.Flow{countFlow}, Stdout: said, Stderr: said, Env: func(string) string { return "" },
				Args: strings.Fields("prog -http 127.0.0.1:0 -out out"),
			})
		}()
		defer func() {
			stop()
			if code := <-over; code != ExitOK {
				t.Errorf("the program ends with %d:\n%s", code, said)
			}
		}()
		testAPI(t, "http://"+said.await(t, reached)[1])
	})
	t.Run("node", func(t *testing.T) {
		t.Chdir(t.TempDir())
		at := startNode(t)
		expect(t, "submit -apply -to "+at+" count -out out", ExitOK, "job count runs")
		testAPI(t, "http://"+at)
	})
}

// testAPI watches, changes and stops the job count of a server.
func testAPI(t *testing.T, url string) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	const job = "count"
	client := apiserver.NewClient(http.DefaultClient, url)
	q := &nodev1.WatchStatusRequest{Name: job, PeriodNanos: int64(100 * time.Millisecond)}
	stream, err := client.WatchStatus(ctx, q)
	if err != nil {
		t.Fatal(err)
	}
	defer stream.Close()
	await := func(what string, ok func(*nodev1.Status) bool) {
		t.Helper()
		for stream.Receive() {
			if ok(stream.Msg().Status) {
				return
			}
		}
		t.Fatalf("waiting until the job %s: %v", what, stream.Err())
	}

	await("reads", func(m *nodev1.Status) bool {
		return m.Stats.GetPhase() == "running" && m.Job.Figures.RecordsRead > 0
	})
	saved, err := client.TakeSavepoint(ctx, &nodev1.TakeSavepointRequest{Name: job})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := client.RescaleJob(ctx, &nodev1.RescaleJobRequest{Name: job, Parallelism: 3}); err != nil {
		t.Fatal(err)
	}
	if _, err := client.TuneJob(ctx, &nodev1.TuneJobRequest{Name: job, Mode: "advise"}); err != nil {
		t.Fatal(err)
	}
	await("shows all that", func(m *nodev1.Status) bool {
		return m.Stats.GetTuning().GetMode() == "advise" && m.Stats.Checkpoints.Last.Id >= saved.Checkpoint &&
			m.Stats.Phase == "running" &&
			m.Plan.Vertices[len(m.Plan.Vertices)-1].Parallelism == 3 && m.Bound.Total > 0 &&
			m.Plan.Steps[0].Name == "numbers" && strings.HasSuffix(m.Plan.Steps[0].At.File, "cluster_test.go")
	})
	_, err = client.GetStatus(ctx, &nodev1.GetStatusRequest{Name: "y"})
	if connect.CodeOf(err) != connect.CodeNotFound {
		t.Errorf("the status of another job: got %v", err)
	}

	testRoutes(t, url)
	await("has stopped", func(m *nodev1.Status) bool { return m.Job.State == nodev1.Job_STATE_STOPPED })
	if stream.Receive() || stream.Err() != nil {
		t.Errorf("after the end: got %v, %v", stream.Msg(), stream.Err())
	}
}

// testRoutes sends requests as curl does. The last one stops the job.
func testRoutes(t *testing.T, url string) {
	for _, c := range []struct {
		request, body string
		code          int
		want          string
	}{
		{"GET /readyz/node", "", 200, "ok"},
		{"GET /metrics", "", 200, `flyball_task_records_in_total{flow="count",`},
		{"GET /jobs/count/", "", 200, "by-digit: "},
		{"GET /jobs/count/healthz", "", 200, "running"},
		{"GET /jobs/count/metrics", "", 200, `flyball_tuner_mode{flow="count",mode="advise"} 1`},
		{"GET /jobs/count/why?format=json", "", 200, `"flow":"count"`},
		{"GET /jobs/count/workload", "", 200, `"moves":`},
		{"GET /jobs/y/", "", 404, `no job "y"`},
		{"POST /node.v1.StatusService/GetStatus", `{"name": "count", "trend": true}`, 200, `"trend":[`},
		{"POST /node.v1.NodeService/ExplainJob", `{"name": "count"}`, 200, "tuning only advises"},
		{"POST /node.v1.NodeService/ListJobs", `{}`, 200, `"STATE_RUNNING"`},
		{"POST /node.v1.NodeService/TakeSavepoint", `{"label": "` + strings.Repeat("x", 121) + `"}`, 400, "longer"},
		{"POST /jobs/count/savepoint?label=x", "", 200, `"label":"x"`},
		{"POST /jobs/count/stop", "", 200, `{"checkpoint":`},
	} {
		method, path, _ := strings.Cut(c.request, " ")
		req, err := http.NewRequestWithContext(t.Context(), method, url+path, strings.NewReader(c.body))
		if err != nil {
			t.Fatal(err)
		}
		req.Header.Set("Content-Type", "application/json")
		r, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatalf("%s: %v", c.request, err)
		}
		text, _ := io.ReadAll(r.Body)
		_ = r.Body.Close()
		if r.StatusCode != c.code || !strings.Contains(string(text), c.want) {
			t.Errorf("%s: got %d, %.500s; want %d, %s", c.request, r.StatusCode, text, c.code, c.want)
		}
	}
}
