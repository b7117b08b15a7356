package api

import (
	"fmt"
	"io"
	"net/http"

	"github.com/flyball-stream/flyball/cluster/internal/redact"
	"github.com/flyball-stream/flyball/cluster/internal/report"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// routes returns all routes of the server.
func (s *Server) routes() *router {
	mux, all := newRouter(), s.services()
	all.register(mux)
	all.registerTables(mux)
	all.registerInspect(mux)
	mux.HandleFunc("GET /readyz", func(w http.ResponseWriter, _ *http.Request) {
		warning, err := s.Process.Readiness()
		writeReadiness(w, warning, err)
	})
	mux.HandleFunc("GET /readyz/node", func(w http.ResponseWriter, _ *http.Request) {
		writeReadiness(w, "", s.Process.NodeReady())
	})
	mux.Handle(profilesRoute, profiles())
	mux.HandleFunc("/jobs/{name}/{page...}", all.serveJob)

	if s.Cluster != nil {
		mux.HandleFunc("GET /{$}", all.serveIndex)
		mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, "ok") })
		mux.Handle("GET /metrics", metrics(s.Process.LedJobs, true, report.NodeCollector(s.Cluster.NodeMetrics)))
		return mux
	}

	// A program that runs alone also has the routes of its job at the top.
	for pattern := range jobRoutes {
		if pattern != metricsRoute {
			mux.HandleFunc(pattern, func(w http.ResponseWriter, req *http.Request) {
				all.act(w, req, "", func(w http.ResponseWriter) { all.serveLedJob(w, req, "") })
			})
		}
	}
	mux.Handle(metricsRoute, metrics(s.Process.LedJobs, false))
	return mux
}

func writeReadiness(w http.ResponseWriter, warning string, err error) {
	if err != nil {
		writeError(w, http.StatusServiceUnavailable, err)
		return
	}
	fmt.Fprintln(w, "ok")
	if warning != "" {
		fmt.Fprintln(w, warning)
	}
}

// serveIndex serves the page that lists nodes and jobs.
func (s services) serveIndex(w http.ResponseWriter, req *http.Request) {
	nodes, err := s.ListNodes(req.Context(), &nodev1.ListNodesRequest{})
	if err != nil {
		writeError(w, http.StatusServiceUnavailable, err)
		return
	}
	jobs, why := s.ListJobs(req.Context(), &nodev1.ListJobsRequest{})
	i := report.Index{Name: s.server.Name, Build: nodes.Nodes[0].Build, Jobs: jobs.GetJobs(), Nodes: nodes.Nodes}
	if why != nil {
		i.Why = Plain(why).Error()
	}
	if _, trouble := s.Readiness(); trouble != nil {
		i.Trouble = "not ready: " + trouble.Error()
	}
	if isViewer(req.Context()) {
		i.Jobs, i.Nodes = redact.Private(jobs).GetJobs(), redact.Private(nodes).Nodes
		i.Why, i.Trouble = redact.Hide(i.Why), redact.Hide(i.Trouble)
	}
	page, err := i.Page()
	writePage(w, http.StatusOK, page, err)
}

// writePage writes a page, or the error of its template.
func writePage(w http.ResponseWriter, code int, page string, err error) {
	if err != nil {
		writeError(w, http.StatusInternalServerError, err)
		return
	}
	write(w, code, "text/html; charset=utf-8", page)
}

func writeError(w http.ResponseWriter, code int, err error) {
	http.Error(w, describe(err), code)
}

func write(w http.ResponseWriter, code int, contentType, body string) {
	w.Header().Set("Content-Type", contentType)
	w.WriteHeader(code)
	_, _ = io.WriteString(w, body) // fails only if the client has gone
}
