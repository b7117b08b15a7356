//go:build system

package rights

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"github.com/flyball-stream/flyball/cluster/command"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/test/kit/wait"
)

// The tokens of all servers.
const (
	full, view, read = "full-token", "view-token", "read-token"
	tokens           = " -token " + full + " -view-token " + view + " -read-token " + read
)

// A program runs command lines in this process.
type program struct {
	*testing.T
	flow *dataflow.Flow
}

// output collects the output of a command line that is still running.
type output struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (o *output) Write(b []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.Write(b)
}

func (o *output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.String()
}

func (p program) runUntil(ctx context.Context, line string, out io.Writer) int {
	return command.Run(ctx, command.Options{
		Flows: []*dataflow.Flow{p.flow}, Args: strings.Fields("shop " + line), Stdout: out, Stderr: out,
		Env: func(string) string { return "" },
	})
}

// run returns the output of a command line.
func (p program) run(line string) string {
	var out output
	p.runUntil(p.Context(), line, &out)
	return out.String()
}

// await calls f until its result matches a pattern, and returns the match.
func (p program) await(pattern string, f func() string) []string {
	p.Helper()
	var match []string
	err := wait.Until(nil, func() (bool, any) {
		text := f()
		match = regexp.MustCompile(pattern).FindStringSubmatch(text)
		return match != nil, text
	})
	if err != nil {
		p.Fatalf("waiting for %s: %v", pattern, err)
	}
	return match
}

// serve runs a command line until the test ends, and returns the address that it prints.
func (p program) serve(line string) string {
	var out output
	done := make(chan int)
	go func() { done <- p.runUntil(p.Context(), line, &out) }()
	p.Cleanup(func() { <-done })
	return p.await(`at http://(\S+)/`, out.String)[1]
}

// ask sends a request such as "GET /why" or "ConsoleService/GetPlan", with a body for the job. Of a stream it reads the
// first message.
func (p program) ask(address, token, request, job string, header ...string) (status int, body string) {
	p.Helper()
	method, path, isRoute := strings.Cut(request, " ")
	content, kind := fmt.Sprintf(`{"name":%q,"vertex":"count","step":"in"}`, job), "application/json"
	if !isRoute {
		method, path = "POST", "/node.v1."+request
	}
	isStream := strings.Contains(request, "Watch")
	if isStream {
		content, kind = string([]byte{0, 0, 0, 0, byte(len(content))})+content, "application/connect+json"
	}
	req, err := http.NewRequestWithContext(p.Context(), method, "http://"+address+path, strings.NewReader(content))
	if err != nil {
		p.Fatal(err)
	}
	req.Header = http.Header{"Content-Type": {kind}, "Authorization": {"Bearer " + token}}
	if header != nil {
		req.Header.Set(header[0], header[1])
	}
	r, err := http.DefaultClient.Do(req)
	if err != nil {
		p.Fatal(err)
	}
	defer r.Body.Close()
	if policy := r.Header.Values("Content-Security-Policy"); len(policy) != 1 ||
		!strings.Contains(policy[0], "frame-ancestors 'none'") || r.Header.Get("X-Content-Type-Options") != "nosniff" {
		p.Errorf("%s has the header %v", request, r.Header)
	}

	var b []byte
	if isStream {
		var first json.RawMessage
		_, _ = io.CopyN(io.Discard, r.Body, 5) // its flags and length
		err = json.NewDecoder(r.Body).Decode(&first)
		b = first
		if strings.Contains(string(b), `"code":"permission_denied"`) { // a stream has its errors in its body
			r.StatusCode = http.StatusForbidden
		}
	} else {
		b, err = io.ReadAll(r.Body)
	}
	if err != nil {
		p.Fatalf("%s: %v", request, err)
	}
	return r.StatusCode, string(b)
}

// changes matches the requests that change something, and private those that show what a viewer must not see.
var (
	changes = regexp.MustCompile(`^POST |/(Submit|Apply|Stop|Take|Open|Close|Delete|Remove|` +
		`Rescale|Balance|Drain|Measure|Send)`)
	private = regexp.MustCompile(`pprof|/tables/|/watch/|^(Inspect|Table)Service|/(ReadLogs|TuneJob|ListTiers)$`)
	// reads matches the requests for served tables.
	reads = regexp.MustCompile(`/tables/|/watch/|^TableService`)
)

// requests returns all routes of a job and of its server, and all methods.
func requests(job string) []string {
	all := []string{
		"GET /", "GET /metrics", "GET /healthz", "GET /readyz", "GET /readyz/node", "GET /debug/pprof/cmdline",
	}
	for _, route := range []string{
		"GET /", "GET /metrics", "GET /healthz", "GET /why", "GET /why?format=json", "GET /workload",
		"GET /debug/pprof/cmdline", "GET /tables/t/k", "GET /watch/t", "GET /watch/t/k", "POST /savepoint",
		"POST /stop",
	} {
		all = append(all, strings.Replace(route, "/", "/jobs/"+job+"/", 1))
	}
	protoregistry.GlobalFiles.RangeFilesByPackage("node.v1", func(f protoreflect.FileDescriptor) bool {
		for i := range f.Services().Len() {
			s := f.Services().Get(i)
			for k := range s.Methods().Len() {
				all = append(all, string(s.Name()+"/"+s.Methods().Get(k).Name()))
			}
		}
		return true
	})
	return all
}

// checkAll asks everything about a job as a viewer, as a reader and without credentials. It returns the marks that the
// full token gets.
func (p program) checkAll(address, job string, more ...string) (shown []string) {
	for _, request := range append(requests(job), more...) {
		status, body := p.ask(address, view, request, job)
		isRefused := changes.MatchString(request) || private.MatchString(request)
		if strings.Contains(body, mark) || isRefused != (status == http.StatusForbidden) {
			p.Errorf("%s of %s: a viewer gets %d, %s", request, job, status, around(body))
		}
		status, body = p.ask(address, "wrong", request, job)
		isProbe := slices.Contains([]string{"GET /healthz", "GET /readyz", "GET /readyz/node"}, request)
		if strings.Contains(body, mark) || !isProbe && !strings.Contains(body, "the token is wrong") {
			p.Errorf("%s of %s: a stranger gets %d, %s", request, job, status, around(body))
		}
		status, body = p.ask(address, read, request, job)
		isAllowed := isProbe || reads.MatchString(request)
		if strings.Contains(body, mark) || isAllowed == strings.Contains(body, "only reads served tables") {
			p.Errorf("%s of %s: a reader gets %d, %s", request, job, status, around(body))
		}
		if changes.MatchString(request) {
			continue
		}
		status, body = p.ask(address, full, request, job)
		if status == http.StatusForbidden || strings.Contains(body, view) || strings.Contains(body, read) {
			p.Errorf("%s of %s: the full token gets %d, %s", request, job, status, around(body))
		}
		for _, m := range marks {
			if strings.Contains(body, m) && !slices.Contains(shown, m) {
				shown = append(shown, m)
			}
		}
	}
	return shown
}

// around returns the part of a text that has the first mark.
func around(text string) string {
	at := max(0, strings.Index(text, mark)-100)
	return text[at:min(len(text), at+300)]
}

// awaitMarks waits until the flow has failed once, and has a checkpoint and a hot key.
func (p program) awaitMarks(address string) {
	for request, m := range map[string]string{
		"GET /jobs/shop/why?format=json": mark + "key", "StatusService/GetStatus": mark + "error",
		"ConsoleService/ListSplits": mark + "offset", "ConsoleService/GetOverview": mark + "wait",
	} {
		p.await(m, func() string { _, body := p.ask(address, full, request, "shop"); return body })
	}
}

const flowFlags = " -interval 200ms -note " + mark + "flag -out "

func TestProcess(t *testing.T) {
	t.Parallel()
	p := program{t, newFlow()}
	address := p.serve("-http 127.0.0.1:0 -read-only" + tokens + flowFlags + t.TempDir())
	p.awaitMarks(address)
	shown := p.checkAll(address, "shop",
		"GET /why", "GET /workload", "GET /tables/t/k", "POST /stop", "POST /savepoint")
	if len(shown) < len(marks) {
		t.Errorf("the full token gets only %q", shown)
	}

	for _, request := range append(requests("shop"), "POST /stop", "POST /savepoint") {
		if !changes.MatchString(request) {
			continue
		}
		status, body := p.ask(address, full, request, "shop")
		if status != http.StatusForbidden || !strings.Contains(body, "-read-only") {
			t.Errorf("%s with -read-only: got %d, %s", request, status, body)
		}
	}
	to, alone := " -http "+address+" -token ", "-http 127.0.0.1:0 -out "+t.TempDir()
	asNode := " shop -to " + address + " -token "
	for _, c := range []struct{ line, want string }{
		{"tune" + to + full, "tuning is off"},
		{"tune -mode on" + to + full, "-read-only"},
		{"logs" + asNode + full, mark + "log"},
		{"checkpoints list" + asNode + view, "  checkpoint  "},
		{"stop" + to + view, "-view-token, which only shows figures"},
		{"why" + to + view, "Job shop is waiting: the input of \"in\" is unavailable.\n"},
		{"top" + to + full, " waits for " + mark + "wait"},
		{"top" + to + view, " waits for something outside the flow"},
		{"top -o json" + to + view, `"verdict": "VERDICT_WAITING"`},
		{alone + " -token a -view-token a", "-view-token is the same as -token"},
		{alone + " -token a -read-token a", "-read-token is the same as -token"},
		{alone + " -view-token a -read-token a", "-read-token is the same as -view-token"},
		{alone + " -view-token @" + t.TempDir() + "/none", "-view-token: "},
	} {
		p.await(regexp.QuoteMeta(c.want), func() string { return p.run(c.line) })
	}
}

// TestNodes asks the leader of a job, and a node that passes the requests on to it.
func TestNodes(t *testing.T) {
	t.Parallel()
	p := program{t, newFlow()}
	const node = "node -listen 127.0.0.1:0 -drain-timeout 0 -copies 0" + tokens
	a := p.serve(node + " -name a -server -bootstrap-expect 1 -data " + t.TempDir())
	b := p.serve(node + " -name b -join " + a + " -data " + t.TempDir())
	to := " -to " + a + " -token " + full
	p.await(`(?m)^b .*connected`, func() string { return p.run("nodes" + to) })
	submit := "submit -detach" + to + " shop" + flowFlags + t.TempDir()
	p.await("job shop runs", func() string { return p.run(submit) })
	fatal := "submit -name lost" + to + " shop -fatal" + flowFlags + t.TempDir()
	p.await(mark+"error", func() string { return p.run(fatal) })
	p.awaitMarks(a)

	for _, address := range []string{a, b} {
		top := "top -to " + address + " -token " + view
		p.await(`(?s)lost +failed .*shop +waiting`, func() string { return p.run(top) })
		if shown := p.checkAll(address, "shop"); len(shown) < len(marks) {
			t.Errorf("the full token gets only %q", shown)
		}
		if shown := p.checkAll(address, "lost"); !slices.Contains(shown, mark+"error") {
			t.Errorf("of a job that has failed, the full token gets only %q", shown)
		}
	}

	submission := func() string {
		return p.await(`"submission": ?"(\w+)"`, func() string {
			_, body := p.ask(b, view, "ConsoleService/GetOverview", "shop")
			return body
		})[1]
	}
	const header = "Flyball-Submission"
	first := submission()
	if status, body := p.ask(b, full, "NodeService/StopJob", "shop", header, first); status != http.StatusOK {
		t.Fatalf("a stop of the submission that was seen: got %d, %s", status, body)
	}
	p.await("job shop runs", func() string { return p.run(submit) })
	for _, request := range []string{"NodeService/StopJob", "POST /jobs/shop/stop"} {
		if _, body := p.ask(a, full, request, "shop", header, first); !strings.Contains(body, "submitted again since") {
			t.Errorf("%s of an earlier submission: got %s", request, body)
		}
	}
	p.await(`stop[^\n]*with the token`, func() string {
		_, body := p.ask(a, full, "HistoryService/ListEvents", "shop")
		return strings.ReplaceAll(body, "\n", "")
	})
	p.await(`shop +running`, func() string { return p.run("jobs" + to) })
}
