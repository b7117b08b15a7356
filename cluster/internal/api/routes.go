package api

import (
	"fmt"
	"io"
	"net/http"

	"github.com/flyball-stream/flyball/cluster/internal/report"
)

// routes returns all routes of the server.
func (s *Server) routes() *router {
	mux, all := newRouter(), s.services()
	all.register(mux)
	all.registerTables(mux)
	all.registerPages(mux)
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
		mux.HandleFunc("GET /healthz", s.serveHealth)
		mux.Handle("GET /metrics", s.metrics(s.Process.LedJobs, true, report.NodeCollector(s.Cluster.NodeMetrics)))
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
	mux.Handle(metricsRoute, s.metrics(s.Process.LedJobs, false))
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

func writeError(w http.ResponseWriter, code int, err error) {
	http.Error(w, describe(err), code)
}

func write(w http.ResponseWriter, code int, contentType, body string) {
	w.Header().Set("Content-Type", contentType)
	w.WriteHeader(code)
	_, _ = io.WriteString(w, body) // fails only if the client has gone
}
