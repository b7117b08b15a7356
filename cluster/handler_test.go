package cluster_test

import (
	"context"
	"net"
	"net/http"
	"testing"

	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

func TestHandlerBelowAnyPath(t *testing.T) {
	virtual.TestOrLive(t, func(t *testing.T) {
		job, _ := start(t, nil, cluster.Config{})
		awaitCount(t, job, 3, 0)
		h := job.Handler()
		at := func(pattern string, h http.Handler) http.Handler {
			mux := http.NewServeMux()
			mux.Handle(pattern, h)
			return mux
		}
		for i, c := range []struct {
			path string
			h    http.Handler
		}{
			{"", h},
			{"", at("/", h)},
			{"/admin/flows", at("/admin/flows/", h)},
			{"/admin/flows", at("example.com/admin/flows/{rest...}", h)},
			{"/a%2Fb/caf%C3%A9", at("/{tenant}/café/", h)},
			{"/admin/flows", at("/admin/flows/", http.StripPrefix("/admin/flows", h))},
			{"/admin/flows", at("/admin/flows/", http.StripPrefix("/admin/flows/", h))},
			{"/admin/flows", at("/admin/", http.StripPrefix("/admin/flows", h))},
			{"/admin/flows", at("/admin/", http.StripPrefix("/admin", at("/flows/", h)))},
			{"/console", at("/console/", h)},
			{"/console", at("/console/", http.StripPrefix("/console", h))},
			{"/tables", at("/tables/", http.StripPrefix("/tables", h))},
		} {
			for _, r := range []struct {
				method, path string
				code         int
			}{
				{"GET", "/", 200}, {"GET", "/console/icon.svg", 200}, {"GET", "/tables/totals/0", 200},
				{"POST", "/node.v1.NodeService/GetJob", 200}, {"GET", "/tables/totals/a%2Fb", 400},
				{"GET", "/none/", 404},
			} {
				if w := ask(c.h, r.method+" "+c.path+r.path); w.Code != r.code {
					t.Errorf("mount %d: %s: got %d %s, want %d", i, c.path+r.path, w.Code, w.Body, r.code)
				}
			}
		}
		for path, want := range map[string]string{"/flows": "./flows/", "/flows/debug/pprof": "./pprof/"} {
			if to := ask(http.StripPrefix("/flows", h), "GET "+path).Header().Get("Location"); to != want {
				t.Errorf("%s is redirected to %q, want %q", path, to, want)
			}
		}
	})
}

// TestHandlerRights sends requests as a proxy on the same machine does, with the Host of the service.
func TestHandlerRights(t *testing.T) {
	virtual.TestOrLive(t, func(t *testing.T) {
		const savepoint, records = "POST /savepoint", "POST /node.v1.InspectService/ListInspectable"
		type request struct {
			line    string
			headers []string
			code    int
			says    string
		}
		for _, c := range []struct {
			config   cluster.Config
			requests []request
		}{
			{cluster.Config{}, []request{
				{savepoint, []string{"Sec-Fetch-Site", "same-origin"}, 200, "savepoint"},
				{savepoint, []string{"Origin", "https://example.com"}, 200, "savepoint"},
				{savepoint, []string{"Sec-Fetch-Site", "cross-site"}, 403, ""},
				{savepoint, []string{"Origin", "https://other.example"}, 403, ""},
				{records, nil, 403, "-inspect is Config.Inspect"},
				{"GET /metrics", nil, 200, `job_name="sums"`},
			}},
			{cluster.Config{Inspect: "on", ReadOnly: true}, []request{
				{records, nil, 200, "totals"}, {savepoint, nil, 403, "-read-only is Config.ReadOnly"},
			}},
			{cluster.Config{ReadToken: "read"}, []request{
				{"GET /tables/totals/0", nil, 401, "-read-token is Config.ReadToken"},
				{"GET /tables/none/0", []string{"Authorization", "Bearer read"}, 404, "serves totals"},
				{"POST /stop", []string{"Authorization", "Bearer read"}, 403, "Config.ReadToken"},
			}},
			{cluster.Config{Token: "all", ViewToken: "view"}, []request{
				{"GET /why", nil, 401, "-token is Config.Token"},
				{"GET /why", []string{"Authorization", "Bearer view"}, 200, "sums"},
				{savepoint, []string{"Authorization", "Bearer view"}, 403, "Config.ViewToken"},
				{savepoint, []string{"Authorization", "Bearer all"}, 200, "savepoint"},
			}},
		} {
			job, _ := start(t, nil, c.config)
			proxied := http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
				local := &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 8080}
				ctx := context.WithValue(req.Context(), http.LocalAddrContextKey, local)
				job.Handler().ServeHTTP(w, req.WithContext(ctx))
			})
			for _, r := range c.requests {
				w := ask(proxied, r.line, r.headers...)
				wantAll(t, w.Body.String(), r.says)
				if w.Code != r.code {
					t.Errorf("%s with %q: got %d %s, want %d", r.line, r.headers, w.Code, w.Body, r.code)
				}
			}
		}
	})
}
