package console

import (
	"bytes"
	"compress/gzip"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"strings"
	"testing"

	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

func get(name string, header ...string) *httptest.ResponseRecorder {
	w, req := httptest.NewRecorder(), httptest.NewRequest("GET", "/console/"+name, nil)
	for i := 0; i < len(header); i += 2 {
		req.Header.Set(header[i], header[i+1])
	}
	ServeFile(w, req)
	return w
}

func TestColdLoadIsSmall(t *testing.T) {
	page, err := JobPage("./", &nodev1.GetOverviewResponse{})
	if err != nil {
		t.Fatal(err)
	}
	files, size := regexp.MustCompile(`"\./console/([^"]+)"`).FindAllStringSubmatch(page, -1), len(page)
	for _, file := range files {
		w := get(file[1], "Accept-Encoding", "deflate, gzip")
		size += w.Body.Len()

		z, err := gzip.NewReader(w.Body)
		if err != nil {
			t.Fatalf("%s: %v", file[1], err)
		}
		got, _ := io.ReadAll(z)
		if want, err := os.ReadFile("dist/" + file[1]); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s is not served as it is stored: %v", file[1], err)
		}
	}
	t.Logf("the page and %d files have %d bytes", len(files), size)
	if len(files) < 3 || size >= 100_000 {
		t.Error("want an icon, a style sheet and a script in less than 100 KB")
	}
}

func TestServeFile(t *testing.T) {
	tag := get("console.js").Header().Get("ETag")
	for _, c := range []struct {
		name, header, value string
		code                int
		want                string
	}{
		{"licenses.txt", "Accept-Encoding", "", http.StatusOK, "uplot"},
		{"licenses.txt", "Accept-Encoding", "br, gzip; q=0.0", http.StatusOK, "svelte"},
		{"console.js", "If-None-Match", tag, http.StatusNotModified, ""},
		{"console.js", "If-None-Match", `W/"of another build"`, http.StatusOK, "GetOverview"},
		{"other.js", "If-None-Match", tag, http.StatusNotFound, "not found"},
	} {
		if w := get(c.name, c.header, c.value); w.Code != c.code || !strings.Contains(w.Body.String(), c.want) {
			t.Errorf("%s with %s %s: got %d, %.80q", c.name, c.header, c.value, w.Code, w.Body)
		}
	}
}

func TestSummaries(t *testing.T) {
	const markup = `"><img src=x onerror="alert(1)">`
	lag := 90.0
	job := &nodev1.Job{
		Name: "a/b" + markup, Flow: markup, Reason: markup, Summary: markup, State: nodev1.Job_STATE_RUNNING,
		Arguments: []string{markup, "to=postgres://app:hunter2@db/shop"},
	}
	overview := &nodev1.Overview{
		Sentence: "It is behind" + markup, MeasuredSeconds: 5,
		Findings: []*nodev1.Finding{{Title: markup, Evidence: "it sleeps" + markup, Remedy: "wake it" + markup}},
		Tiles:    &nodev1.Tiles{RecordsRead: 1_500_000, ReadPerSecond: 2000, LagSeconds: &lag, Dropped: 1735},
		Vertices: []*nodev1.VertexFigures{{Name: markup, Busy: 0.97}},
	}
	check := func(page string, err error, wants ...string) {
		t.Helper()
		if err != nil || strings.Contains(page, "<img") || strings.Contains(page, "hunter2") {
			t.Errorf("got %v, or markup or a password in:\n%s", err, page)
		}
		for _, want := range wants {
			if !strings.Contains(page, want) {
				t.Errorf("there is no %q in:\n%s", want, page)
			}
		}
	}

	page, err := JobPage("../../", &nodev1.GetOverviewResponse{Job: job, Overview: overview})
	check(page, err, "<h1>It is behind", "it sleeps", "Remedy: wake it", "1.5M records, 2k a second", "<dd>1m30s<",
		"1735 records", "busy 97%", "app:xxxxx@db", `src="../../console/console.js"`)

	page, err = ClusterPage(markup, &nodev1.GetClusterResponse{
		Jobs:    []*nodev1.GetClusterResponse_JobSummary{{Job: job, Overview: overview}},
		Nodes:   []*nodev1.GetClusterResponse_NodeSummary{{Node: &nodev1.Node{Name: markup, Reason: markup}}},
		Trouble: "no quorum",
	})
	check(page, err, "not ready: no quorum", `href="jobs/a%2Fb%22`, "It is behind", "2k records a second", ": away; ")
}
