package command

import (
	"context"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"

	apiserver "github.com/flyball-stream/flyball/cluster/internal/api"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/gen"
)

// servedLink is a key and a row. It needs escaping in a path, and has a password, which is not masked in rows.
const servedLink = "https://ann:secret@example.com/a/../b?c=<d>"

var servingFlow = dataflow.Define("links", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
	links := gen.Records(g, "links", -1, func(int64) string { return servedLink },
		gen.Rate[string](100), gen.Splits[string](1))
	byLink := dataflow.KeyBy(links, "by-link", func(s string) string { return s })
	dataflow.Serve(dataflow.Upsert(byLink, "rows", func(s string) (string, bool) { return s, true }), "my/links")
})

func TestRunServesTable(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	stderr, code := &buffer{news: make(chan struct{}, 1)}, make(chan int, 1)
	defer func() { stop(); <-code }()
	go func() {
		code <- Run(ctx, Options{
			Flows: []*dataflow.Flow{servingFlow}, Stdout: io.Discard, Stderr: stderr,
			Env:  func(string) string { return "" },
			Args: []string{"prog", "-http", "127.0.0.1:0", "-token", "open-sesame-1234", "-interval", "10ms"},
		})
	}()
	m := stderr.await(t, regexp.MustCompile(`table my/links at (http://[^/]+)(/tables/my%2Flinks/)KEY`))
	ask := func(method, path, token, body string) (*http.Response, string) {
		req, _ := http.NewRequestWithContext(ctx, method, m[1]+path, strings.NewReader(body))
		req.Header = http.Header{"Authorization": {"Bearer " + token}, "Content-Type": {"application/json"}}
		a, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		defer a.Body.Close()
		text, _ := io.ReadAll(a.Body) // a short text fails the test
		return a, string(text)
	}

	path, service := m[2]+url.PathEscape(servedLink), "/node.v1.TableService/GetRow"
	a, text := ask("GET", path, "open-sesame-1234", "")
	for a.StatusCode == http.StatusServiceUnavailable || a.StatusCode == http.StatusNotFound &&
		a.Header.Get(apiserver.CheckpointHeader) != "" {
		a, text = ask("GET", path, "open-sesame-1234", "")
	}
	if text != `"`+servedLink+"\"\n" || a.Header.Get("Content-Type") != "application/json" {
		t.Errorf("got %s, %v: %s", a.Status, a.Header, text)
	}
	request := `{"table": "my/links", "key": "` + servedLink + `"}`
	if _, text := ask("POST", service, "open-sesame-1234", request); !strings.Contains(text, servedLink) {
		t.Errorf("the service returns %s", text)
	}
	for method, path := range map[string]string{"GET": path, "POST": service} {
		if a, text := ask(method, path, "wrong", request); a.StatusCode != http.StatusUnauthorized {
			t.Errorf("%s with a wrong token: %s: %s", method, a.Status, text)
		}
	}
}

func TestWarningsAboutServedTable(t *testing.T) {
	for args, want := range map[string]string{
		"":                                `nobody can read table "my/links"`,
		"-http 127.0.0.1:0 -interval -1s": "remove -interval",
	} {
		got := try(t, &fakeJob{}, Options{Flows: []*dataflow.Flow{servingFlow}}, args)
		if !strings.Contains(got.stderr, want) {
			t.Errorf("%q: no mention of %s in %q", args, want, got.stderr)
		}
	}
}

func TestTopOfServedTable(t *testing.T) {
	w := newWordServer()
	address := w.start(t, "")
	w.commit(t, address, "ash")
	got := w.want(t, "top -http "+address, ExitOK, "")
	if strings.Contains(got, "written") || !regexp.MustCompile(`\nserves +words\n`).MatchString(got) {
		t.Errorf("got\n%s", got)
	}
}
