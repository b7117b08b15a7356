package cluster_test

import (
	"encoding/json"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// oddKeys are keys that a router may change into each other.
var oddKeys = []string{
	"", "/", "//", ".", "..", "a", "/a", "a/", "a//", "./a", "a/.", "a/..", "b/../a", "a/b", "a//b", "../../healthz",
	"%", "%2F", "%2Fv9%2F", "/v9/", "a+b", "a b", "a?b", "a#b", "a;b&c", `é//"`, "tables/a/b",
}

// echo serves each of oddKeys as its own row.
var echo = dataflow.Define("echo", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
	keys := gen.Records(g, "keys", -1, func(i int64) string { return oddKeys[int(i)%len(oddKeys)] },
		gen.Rate[string](100), gen.Splits[string](1))
	byKey := dataflow.KeyBy(keys, "by-key", func(s string) string { return s })
	dataflow.Serve(dataflow.Upsert(byKey, "rows", func(s string) (string, bool) { return s, true }), "my/keys")
})

func TestLookupGivesRowOfItsKey(t *testing.T) {
	virtual.TestOrLive(t, func(t *testing.T) {
		job, err := cluster.Start(t.Context(), echo, nil, cluster.Config{
			ReadToken: "read", State: t.TempDir(), Interval: time.Hour,
		})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = job.Wait() })
		const table = "/tables/my%2Fkeys"
		check := func(h http.Handler, path string, code int, want string) {
			t.Helper()
			w, got := ask(h, "GET "+path, "Authorization", "Bearer read"), ""
			_ = json.Unmarshal(w.Body.Bytes(), &got) // an error has no JSON
			if w.Code != code || got != want {
				t.Errorf("%s: got %d %s, want %d %q", path, w.Code, w.Body, code, want)
			}
		}
		h := job.Handler()
		check(h, table+"/a", http.StatusServiceUnavailable, "")
		for found, tick := false, time.Tick(200*time.Millisecond); !found; <-tick {
			if _, err := job.Savepoint(t.Context(), ""); err != nil {
				t.Fatal(err)
			}
			found, _ = job.Row(t.Context(), "my/keys", oddKeys[len(oddKeys)-1], new(string))
		}

		mux := http.NewServeMux()
		mux.Handle("/flows/", h)
		minimal := strings.NewReplacer("%", "%25", "?", "%3F", "#", "%23", " ", "%20")
		for _, route := range []string{table, "/jobs/echo" + table} {
			for _, key := range oddKeys {
				check(h, route+"/"+url.PathEscape(key), 200, key)
				check(h, route+"/"+minimal.Replace(key), 200, key)
				check(h, "/"+route+"/"+minimal.Replace(key), 200, key)
				check(http.StripPrefix("/flows", h), "/flows"+route+"/"+minimal.Replace(key), 200, key)
				check(mux, "/flows"+route+"/"+strings.ReplaceAll(url.PathEscape(key), ".", "%2E"), 200, key)
				check(mux, "/flows"+route+"?key="+url.QueryEscape(key), 200, key)
			}
			for rest, code := range map[string]int{"": 400, "?key=a&key=b": 400, "/?key=%": 400, "///a": 404} {
				check(h, route+rest, code, "")
			}
		}
	})
}
