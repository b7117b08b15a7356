package api

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strconv"

	"connectrpc.com/connect"

	"github.com/flyball-stream/flyball/cluster/internal/report"
	"github.com/flyball-stream/flyball/cluster/internal/status"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

const metricsRoute, whyRoute = "GET /metrics", "GET /why"

// jobRoutes has the routes of a running job, below /jobs/NAME. Its page is not among them; see pages.go.
var jobRoutes = map[string]func(runningJob, http.ResponseWriter, *http.Request){
	metricsRoute:      runningJob.serveMetrics,
	"GET /healthz":    runningJob.servePhase,
	whyRoute:          runningJob.serveWhy,
	"GET /workload":   runningJob.serveWorkload,
	"POST /savepoint": runningJob.takeSavepoint,
	"POST /stop":      runningJob.stop,
}

// profilesRoute is a route of the process, and of a job for the process of its leader.
const profilesRoute = "GET " + profilesPath

// jobPatterns finds the patterns of the routes below /jobs/NAME.
var jobPatterns = func() *http.ServeMux {
	mux := http.NewServeMux()
	for pattern := range jobRoutes {
		mux.Handle(pattern, http.NotFoundHandler())
	}
	mux.Handle(profilesRoute, http.NotFoundHandler())
	mux.Handle("GET /{$}", http.NotFoundHandler()) // the page has its own route; other methods get status 405
	return mux
}()

// serveJob serves the routes below /jobs/NAME, each with its own right.
func (s services) serveJob(w http.ResponseWriter, req *http.Request) {
	name, path := req.PathValue("name"), "/"+req.PathValue("page")
	local := req.Clone(req.Context())
	local.URL.Path, local.URL.RawPath = path, ""

	var other http.Handler
	if other, local.Pattern = jobPatterns.Handler(local); local.Pattern == "" {
		other.ServeHTTP(w, local) // not found, or another method
	} else if permit(w, req, local.Pattern) {
		s.act(w, local, name, func(w http.ResponseWriter) { s.serveFromLeader(w, req, local) })
	}
}

// serveFromLeader serves a route of a job, whose own request is local. Answers come from the job's leader, because its
// profiles and the metrics of its process are among them. But the leader gives this node all rights, so answers that
// depend on them are made here.
func (s services) serveFromLeader(w http.ResponseWriter, req, local *http.Request) {
	name := req.PathValue("name")
	if local.Pattern == whyRoute && s.lostVoters() != nil { // this node knows the reason, also without a leader
		if m, err := s.anyStatus(req.Context(), name); err == nil {
			runningJob{s, m}.serveWhy(w, local)
			return
		}
	}
	switch leader, err := s.Leader(req.Context(), name); {
	case err != nil:
		writeError(w, http.StatusNotFound, err)
	case leader != nil && (!isViewer(req.Context()) || local.Pattern == metricsRoute):
		p := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: nodeHost})
		p.Transport, p.ErrorLog = leader, s.server.clients.ErrorLog
		p.ErrorHandler = func(w http.ResponseWriter, _ *http.Request, err error) {
			writeError(w, http.StatusNotFound, err)
		}
		p.ServeHTTP(w, req)
	default:
		s.serveLedJob(w, local, name)
	}
}

// serveLedJob serves one of jobRoutes from the status of a job.
func (s services) serveLedJob(w http.ResponseWriter, req *http.Request, name string) {
	m, err := s.Status(req.Context(), &nodev1.GetStatusRequest{Name: name}, false)
	if err != nil {
		writeError(w, http.StatusNotFound, err)
		return
	}
	mux := http.NewServeMux()
	for pattern, serve := range jobRoutes {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, req *http.Request) { serve(runningJob{s, m}, w, req) })
	}
	mux.Handle(profilesRoute, profiles())
	mux.ServeHTTP(w, req)
}

// A runningJob serves the routes of a job from its status.
type runningJob struct {
	services
	status *nodev1.Status
}

func (j runningJob) serveMetrics(w http.ResponseWriter, req *http.Request) {
	j.server.metrics(func() []*nodev1.Status { return []*nodev1.Status{j.status} }, false).ServeHTTP(w, req)
}

const (
	plainText = "text/plain; charset=utf-8"
	jsonText  = "application/json"
)

func (j runningJob) servePhase(w http.ResponseWriter, _ *http.Request) {
	if j.status.Job.GetState() == nodev1.Job_STATE_FAILED { // a service outlives its job
		write(w, http.StatusServiceUnavailable, plainText, "failed\n")
		return
	}
	write(w, http.StatusOK, plainText, j.status.Stats.Phase+"\n")
}

func (j runningJob) serveWhy(w http.ResponseWriter, req *http.Request) {
	text, json := j.server.explain(j.status)
	if req.URL.Query().Get("format") == "json" {
		write(w, http.StatusOK, jsonText, json)
		return
	}
	write(w, http.StatusOK, plainText, text)
}

func (j runningJob) serveWorkload(w http.ResponseWriter, _ *http.Request) {
	writeJSON(w, http.StatusOK, report.Workload(status.Stats(j.status)))
}

func (j runningJob) takeSavepoint(w http.ResponseWriter, req *http.Request) {
	label := req.URL.Query().Get("label")
	r, err := j.TakeSavepoint(req.Context(), &nodev1.TakeSavepointRequest{Name: j.status.Job.Name, Label: label})
	writeResult(w, map[string]any{"savepoint": r.GetCheckpoint(), "label": label}, err)
}

func (j runningJob) stop(w http.ResponseWriter, req *http.Request) {
	text := cmp.Or(req.URL.Query().Get("drain"), "false")
	drain, err := strconv.ParseBool(text)
	if err != nil {
		writeResult(w, nil, connect.NewError(connect.CodeInvalidArgument,
			fmt.Errorf("drain=%s: want true or false", text)))
		return
	}
	q := &nodev1.StopJobRequest{Name: j.status.Job.Name, How: nodev1.StopJobRequest_HOW_STOP}
	if drain {
		q.How = nodev1.StopJobRequest_HOW_DRAIN
	}
	r, err := j.StopJob(req.Context(), q)
	body := map[string]any{"drained": drain}
	if id := r.GetJob().GetFigures().GetCheckpoint().GetId(); id != 0 {
		body["checkpoint"] = id
	}
	writeResult(w, body, err)
}

// writeResult writes the result of an action, or its error, as JSON.
func writeResult(w http.ResponseWriter, body map[string]any, err error) {
	code := http.StatusOK
	if err != nil {
		code, body = http.StatusServiceUnavailable, map[string]any{"error": describe(err)}
	}
	if connect.CodeOf(err) == connect.CodeInvalidArgument {
		code = http.StatusBadRequest
	}
	writeJSON(w, code, body)
}

func writeJSON(w http.ResponseWriter, code int, body map[string]any) {
	w.Header().Set("Content-Type", jsonText)
	w.WriteHeader(code)
	_ = json.NewEncoder(w).Encode(body) // fails only if the client has gone
}
