package api

import (
	"net/http"
	"net/url"

	"github.com/flyball-stream/flyball/cluster/console"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// registerPages adds the routes of the console. A server makes all its pages itself, also those of jobs that another
// node leads, so that they fit the application that it serves.
func (s services) registerPages(mux *router) {
	mux.HandleFunc("GET /console/{file}", console.ServeFile)
	mux.HandleFunc("GET /{$}", s.serveTopPage)
	mux.HandleFunc("GET /jobs/{name}/{$}", func(w http.ResponseWriter, req *http.Request) {
		s.serveJobPage(w, req, req.PathValue("name"), "../../")
	})
	// The redirection of a ServeMux has an absolute path, which loses the prefix of a proxy.
	mux.HandleFunc("GET /jobs/{name}", func(w http.ResponseWriter, req *http.Request) {
		w.Header().Set("Location", "./"+url.PathEscape(req.PathValue("name"))+"/")
		w.WriteHeader(http.StatusTemporaryRedirect)
	})
}

// serveTopPage serves the page of the cluster, or that of the job of a program that runs alone.
func (s services) serveTopPage(w http.ResponseWriter, req *http.Request) {
	if s.server.Cluster == nil {
		s.serveJobPage(w, req, "", "./")
		return
	}
	r, err := s.GetCluster(req.Context(), &nodev1.GetClusterRequest{})
	if err != nil {
		writeError(w, http.StatusServiceUnavailable, err)
		return
	}
	page, err := console.ClusterPage(s.server.Name, r)
	writePage(w, http.StatusOK, page, err)
}

func (s services) serveJobPage(w http.ResponseWriter, req *http.Request, name, root string) {
	r, err := s.GetOverview(req.Context(), &nodev1.GetOverviewRequest{Name: name})
	if err != nil {
		writeError(w, http.StatusNotFound, err)
		return
	}
	// A job that runs has no figures if its leader has an earlier release.
	code := http.StatusOK
	if r.Job.GetState() == nodev1.Job_STATE_WAITING && r.Overview.GetPlanVersion() == "" {
		code = http.StatusBadGateway
	}
	page, err := console.JobPage(root, r)
	writePage(w, code, page, err)
}

// writePage writes a page, or the error of its template.
func writePage(w http.ResponseWriter, code int, page string, err error) {
	if err != nil {
		writeError(w, http.StatusInternalServerError, err)
		return
	}
	write(w, code, "text/html; charset=utf-8", page)
}
