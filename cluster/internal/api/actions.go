package api

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"path"
	"strconv"
	"strings"

	"connectrpc.com/connect"

	"github.com/flyball-stream/flyball/cluster/internal/access"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	nodev1alpha "github.com/flyball-stream/flyball/proto/node/v1alpha"
)

// SubmissionHeader has the submission of a job that the sender of an action has seen. The action is refused if the job
// has another one.
const SubmissionHeader = "Flyball-Submission"

// submissionOf identifies the submission of a job. Unlike its epoch, that outlasts the loss of a node.
func submissionOf(j *nodev1.Job) string {
	return strconv.FormatInt(j.GetSubmitted().AsTime().UnixNano(), 36)
}

// An action is a request of a client that changes a job.
type action struct {
	method  string // such as "RescaleJob"
	job     string
	node    string // of an action that concerns all jobs of a node
	summary string // such as "rescale to 4"
}

var stopVerbs = map[nodev1.StopJobRequest_How]string{
	nodev1.StopJobRequest_HOW_UNSPECIFIED: "stop", nodev1.StopJobRequest_HOW_STOP: "stop",
	nodev1.StopJobRequest_HOW_DRAIN: "drain", nodev1.StopJobRequest_HOW_CANCEL: "cancel",
	nodev1.StopJobRequest_HOW_FORGET: "forget",
}

// actionOf returns the action of a request, without its method. The summary is empty if the request is no action.
func actionOf(request any) action {
	switch q := request.(type) {
	case *nodev1.StopJobRequest:
		return action{job: q.Name, summary: cmp.Or(stopVerbs[q.How], "stop")}
	case *nodev1.TakeSavepointRequest:
		return action{job: q.Name, summary: "savepoint"}
	case *nodev1.DeleteCheckpointRequest:
		return action{job: q.Name, summary: fmt.Sprint("deletion of savepoint ", q.Checkpoint)}
	case *nodev1.RescaleJobRequest:
		return action{job: q.Name, summary: fmt.Sprint("rescale to ", q.Parallelism)}
	case *nodev1.BalanceJobRequest:
		return action{job: q.Name, summary: "balance"}
	case *nodev1.TuneJobRequest:
		return action{job: q.Name, summary: describeTuning(q)}
	case *nodev1alpha.RereadTablesRequest:
		return action{job: q.Name, summary: fmt.Sprintf("reread of %.100s", strings.Join(q.Tables, ", "))}
	case *nodev1.DrainNodeRequest:
		if q.Undo {
			return action{node: q.Name, summary: "end of the drain of node " + q.Name}
		}
		return action{node: q.Name, summary: "drain of node " + q.Name}
	}
	return action{}
}

// describeTuning returns "" for a request that changes nothing.
func describeTuning(q *nodev1.TuneJobRequest) string {
	var changes []string
	if q.Undo {
		changes = append(changes, "undo of the tuner's latest step")
	}
	if q.Mode != "" {
		changes = append(changes, fmt.Sprintf("tuning %.10s", q.Mode))
	}
	return strings.Join(changes, " and ")
}

// interceptAction checks and records the actions among the requests to services.
func (s services) interceptAction(next connect.UnaryFunc) connect.UnaryFunc {
	return func(ctx context.Context, q connect.AnyRequest) (connect.AnyResponse, error) {
		a := actionOf(q.Any())
		if a.summary == "" {
			return next(ctx, q)
		}
		a.method = path.Base(q.Spec().Procedure)
		failed, err := s.begin(ctx, a, q.Header())
		if err != nil {
			return nil, err
		}
		answer, err := next(ctx, q)
		if err != nil && ctx.Err() == nil { // most actions go on if the caller stops waiting
			failed(describe(err))
		}
		return answer, err
	}
}

// act serves a route of a job. If it is that of an action, it checks and records that.
func (s services) act(w http.ResponseWriter, req *http.Request, job string, serve func(http.ResponseWriter)) {
	a := action{job: job}
	switch drain, _ := strconv.ParseBool(req.URL.Query().Get("drain")); {
	case req.Pattern == "POST /savepoint":
		a.method, a.summary = "TakeSavepoint", "savepoint"
	case req.Pattern == "POST /stop" && drain:
		a.method, a.summary = "StopJob", "drain"
	case req.Pattern == "POST /stop":
		a.method, a.summary = "StopJob", "stop"
	default:
		serve(w)
		return
	}

	failed, err := s.begin(req.Context(), a, req.Header)
	if err != nil {
		writeJSON(w, http.StatusConflict, map[string]any{"error": describe(err)})
		return
	}
	noted := &statusWriter{ResponseWriter: w}
	serve(noted)
	if noted.code >= http.StatusBadRequest && req.Context().Err() == nil {
		failed(http.StatusText(noted.code))
	}
}

// A statusWriter notes the status of a response.
type statusWriter struct {
	http.ResponseWriter
	code int
}

// WriteHeader implements [http.ResponseWriter].
func (w *statusWriter) WriteHeader(code int) {
	w.code = code
	w.ResponseWriter.WriteHeader(code)
}

// Unwrap is for [http.ResponseController].
func (w *statusWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// begin checks an action, and records it before it is carried out, because it may end the job or the process. The
// function that it returns records that the action has failed.
func (s services) begin(ctx context.Context, a action, h http.Header) (failed func(why string), err error) {
	if Caller(ctx) != "" { // the node that the client has asked has done all this
		return func(string) {}, nil
	}
	if err := access.Of(ctx).Check(access.Operate); err != nil {
		return nil, err
	}
	if seen := h.Get(SubmissionHeader); seen != "" && a.node == "" {
		r, err := s.GetJob(ctx, &nodev1.GetJobRequest{Name: a.job})
		if err != nil {
			return nil, err
		}
		if seen != submissionOf(r.Job) {
			return nil, connect.NewError(connect.CodeFailedPrecondition, fmt.Errorf("%s of job %s: it has been "+
				"submitted again since; look at it, and repeat the action if you still want it", a.summary, r.Job.Name))
		}
	}
	return s.recordAction(ctx, a), nil
}
