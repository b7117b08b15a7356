package cluster_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/dataflow"
)

func TestCommandsReachHandlerBelowPath(t *testing.T) {
	job, _ := start(t, nil, cluster.Config{Token: "0123456789abcdef"})
	awaitCount(t, job, 3, 0)
	mux := http.NewServeMux()
	mux.Handle("/admin/flows/", job.Handler())
	service, program := httptest.NewServer(mux), httptest.NewServer(job.Handler())
	defer service.Close()
	defer program.Close()

	other := dataflow.Define("other", dataflow.ExactlyOnce, func(*dataflow.Graph, struct{}) {})
	for _, c := range []struct{ command, url, args, want string }{
		{"why", service.URL + "/admin/flows/", "", "sums"},
		{"tap", service.URL + "/admin/flows", "", "numbers"},
		{"reread", service.URL + "/admin/flows/", "all", "reads no tables of a database"},
		{"why", service.URL + "/wrong/", "", "/wrong answers"},
		{"why", program.URL + "/metrics", "", "sums"},
	} {
		var stdout, stderr strings.Builder
		line := c.command + " -token 0123456789abcdef -http " + c.url + " " + c.args
		cluster.Run(t.Context(), cluster.Options{
			Flows: []*dataflow.Flow{other}, Args: strings.Fields("service " + line), Stdout: &stdout, Stderr: &stderr,
		})
		if got := stdout.String() + stderr.String(); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %s, want %q", line, got, c.want)
		}
	}
}
