package command

import (
	"context"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/test/kit/authority"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/platform"
)

// countFlow counts numbers, and never ends unless it has a limit.
var countFlow = dataflow.Define("count", dataflow.ExactlyOnce, func(g *dataflow.Graph, p struct {
	Limit int64 `default:"-1"`
	Out   string
	Fail  string `help:"panic with this text"`
}) {
	byDigit := dataflow.KeyBy(gen.Sequence(g, "numbers", p.Limit, gen.Rate[int64](5000)), "by-digit",
		func(n int64) int64 {
			if p.Fail != "" {
				panic(p.Fail)
			}
			return n % 10
		})
	file.WriteJSON(dataflow.Rolling(byDigit, "count", agg.Count[int64]()), "counts", p.Out)
})

var reached = regexp.MustCompile(`at https?://([0-9.:]+)/`)

// startNode runs the command node with more flags until the test ends, and returns its address.
func startNode(t *testing.T, more ...string) string {
	t.Helper()
	return startNodeOf(t, []*dataflow.Flow{countFlow}, more...)
}

// startNodeOf is startNode for a program with other flows.
func startNodeOf(t *testing.T, flows []*dataflow.Flow, more ...string) string {
	t.Helper()
	said, interrupts, over := &buffer{news: make(chan struct{}, 1)}, make(chan os.Signal, 1), make(chan int)
	args := append([]string{"prog", "node", "-name", "a", "-listen", "127.0.0.1:0", "-data", t.TempDir()}, more...)
	go func() {
		over <- Run(context.Background(), Options{
			Flows: flows, Args: args, Stdout: said, Stderr: said, Interrupts: interrupts,
			Env: func(string) string { return "" },
		})
	}()
	t.Cleanup(func() {
		interrupts <- syscall.SIGTERM
		if code := <-over; code != ExitOK {
			t.Errorf("the node ends with %d:\n%s", code, said)
		}
	})
	return said.await(t, reached)[1]
}

// TestClusterCommands follows a job at the command line.
func TestClusterCommands(t *testing.T) {
	long.Gate(t)
	to := " -to 127.0.0.1:1," + startNode(t) // nobody is at the first
	o, dir := Options{Flows: []*dataflow.Flow{countFlow}}, t.TempDir()
	t.Chdir(dir)
	for _, c := range []struct {
		args string
		code int
		want string // in what it prints
	}{
		{"jobs" + to, ExitOK, "JOB"},
		{"nodes" + to, ExitOK, "connected"},
		{"submit" + to + " -name first count -limit 100 -out out/first", ExitOK, "flow count ended: read 100 records"},
		{"submit" + to + " -detach count -out out/count", ExitOK, "job count runs on 1 node"},
		{"submit" + to + " count", ExitFailure, "submit count: job count has been running for"},
		{"submit" + to + " -apply count -out out/count", ExitOK, "job count is unchanged"},
		{"submit" + to + " -apply count -out out/count -interval 1s", ExitOK, "runs on 1 node with the new arguments"},
		{"submit" + to + " -apply count -out out/count -from 99", ExitFailure, "goes on with its old arguments"},
		{"submit" + to + " -apply -wait -name first count -limit 100 -out out/first", ExitOK, "first has finished"},
		{"submit" + to, ExitUsage, "submit: want one of count"},
		{"submit" + to + " other", ExitUsage, "submit: want one of count"},
		{"jobs" + to, ExitOK, "running"},
		{"job" + to + " first", ExitOK, "limit=100"},
		{"job" + to + " other", ExitFailure, `no job "other"; there are count, first`},
		{"job" + to, ExitUsage, "job: want JOB"},
		{"why" + to + " count", ExitOK, ""}, // what it says depends on what has been measured yet
		{"why" + to + " -o json count", ExitOK, `"flow":"count"`},
		{"logs" + to + " count", ExitOK, "a: running"},
		{"stop" + to + " count", ExitOK, "flow count stopped"},
		{"savepoint" + to + " count", ExitFailure, "job count does not run: its state is stopped"},
		{"cancel" + to + " -forget count", ExitOK, ""},
		{"jobs" + to + " -o json", ExitOK, `"STATE_ENDED"`},
		{"jobs -to 127.0.0.1:1", ExitFailure, "ask the node at 127.0.0.1:1: "},
	} {
		got := try(t, nil, o, c.args)
		if text := got.stdout + got.stderr; got.code != c.code || !strings.Contains(text, c.want) {
			t.Errorf("%s: got %d, %s; want %d, %s", c.args, got.code, text, c.code, c.want)
		}
	}
	if parts, err := filepath.Glob("out/first-*"); len(parts) == 0 {
		t.Errorf("the job has written nothing to the directory that it was submitted from: %v", err)
	}
}

// TestAskedNodeIsLost has the node that was asked end after it has done what was asked, and before it answers. Another
// one knows what has become of it.
func TestAskedNodeIsLost(t *testing.T) {
	at := startNode(t)
	node := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: at})
	lost := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		node.ServeHTTP(httptest.NewRecorder(), r)
		panic(http.ErrAbortHandler)
	}))
	defer lost.Close()
	alone := " -to " + lost.Listener.Addr().String()
	to, o := alone+","+at, Options{Flows: []*dataflow.Flow{countFlow}}
	t.Chdir(t.TempDir())
	for _, c := range []struct {
		args string
		code int
		want string
	}{
		{"submit" + to + " -detach count -out out", ExitOK, "job count runs on 1 node"},
		{"submit" + to + " -detach count -out out", ExitFailure, "job count has been running for"},
		{"submit" + to + " -detach count -out other", ExitFailure, "job count has been running for"},
		{"stop" + to + " count", ExitOK, "flow count stopped"},
		{"submit" + alone + " -detach count -out out", ExitFailure, `the job may run all the same: see "prog jobs"`},
		{"job" + to + " count", ExitOK, "running"},
	} {
		got := try(t, nil, o, c.args)
		if text := got.stdout + got.stderr; got.code != c.code || !strings.Contains(text, c.want) {
			t.Errorf("%s: got %d, %s; want %d, %s", c.args, got.code, text, c.code, c.want)
		}
	}
}

// TestClusterSecurity asks a node that has certificates and a token.
func TestClusterSecurity(t *testing.T) {
	ours, others := authority.New(t), authority.New(t)
	cert, key := ours.Issue(t, "localhost")
	address := startNode(t, "-ca", ours.Path, "-cert", cert, "-key", key, "-token", "secret")
	to := "jobs -to localhost" + address[strings.LastIndex(address, ":"):]
	mine, mineKey := ours.Issue(t, "user")
	theirs, theirsKey := others.Issue(t, "user")
	for _, c := range []struct {
		args string
		code int
		want string
	}{
		{to + " -ca " + ours.Path + " -cert " + mine + " -key " + mineKey, ExitOK, "JOB"},
		{to + " -ca " + ours.Path + " -token secret", ExitOK, "JOB"},
		{to + " -ca " + ours.Path, ExitFailure, "client certificate, or the node's token"},
		{to + " -ca " + ours.Path + " -token wrong", ExitFailure, "the token is wrong"},
		{to + " -ca " + ours.Path + " -cert " + theirs + " -key " + theirsKey, ExitFailure, "certificate"},
		{to + " -ca " + others.Path + " -token secret", ExitFailure, "unknown authority"},
		{to + " -cert " + mine + " -key " + mineKey, ExitUsage, "they need -ca, too"},
		{to + " -ca " + ours.Path + " -cert " + mine, ExitUsage, "name the file of its key, too, -key FILE"},
		{to + " -ca " + ours.Path + " -key " + mineKey, ExitUsage, "name the file of its certificate, too, -cert FILE"},
		{strings.Replace(to, "jobs", "submit", 1) + " -cert " + mine + " count", ExitUsage, "they need -ca, too"},
		{to + " -ca " + key, ExitFailure, "has no certificate"},
		{to, ExitFailure, "client certificate, or the node's token"},
	} {
		got := try(t, nil, Options{Flows: []*dataflow.Flow{countFlow}}, c.args)
		if text := got.stdout + got.stderr; got.code != c.code || !strings.Contains(text, c.want) {
			t.Errorf("%s: got %d, %s; want %d, %s", c.args, got.code, text, c.code, c.want)
		}
	}
}

// TestNodeFlags starts nodes that cannot run.
func TestNodeFlags(t *testing.T) {
	ours := authority.New(t)
	cert, key := ours.Issue(t, "a")
	exposed := "node -name a -data d -join x:1 -listen :0 -advertise a:1 -ca " + ours.Path + " -cert " + cert +
		" -key " + key
	for args, want := range map[string]string{
		"node -data d -peers x:1 -join y:1":                            "leave one out",
		"node -data d -listen 127.0.0.1:0 -join x:1 -gossip-keys none": platform.NoSuchFile,
		"node -data d -listen 127.0.0.1:0 -join x:1 -network fast":     "use lan or wan",
		"node -data d -listen :7400 -join x:1 -insecure":               "-advertise",
		"node -data d -listen 0.0.0.0:7400 -join x:1 -insecure":        "-advertise",
		exposed + " -udp":                  "(-gossip-keys): listen for datagrams: anyone who reaches",
		"node":                             "-data DIR",
		"node x":                           `unexpected argument "x"`,
		"node -data d -memory all":         "-memory: want a size",
		"node -data d -listen :0":          "certificates",
		"node -data d -ca none -listen :0": "read the authorities of certificates",
		"node -data d -listen :0 -ca " + ours.Path: "a certificate and its key",
		"node -data d -log-level all -listen x":    "-log-level: want debug",
		"node -data d -cert " + cert:               "-key FILE",
		"node -data d -join http:/x -listen x":     `-join: address "http:/x": want HOST:PORT`,
	} {
		t.Chdir(t.TempDir())
		got := try(t, nil, Options{Flows: []*dataflow.Flow{countFlow}}, args)
		if got.code == ExitOK || !strings.Contains(got.stderr, want) {
			t.Errorf("%s: got %d, %s, want %s", args, got.code, got.stderr, want)
		}
	}
}

// TestSubmitFinishedJob submits a job that has been drained. Nothing says that it runs.
func TestSubmitFinishedJob(t *testing.T) {
	to := "-to " + startNode(t)
	t.Chdir(t.TempDir())
	expect(t, to+" submit -detach count -out out", ExitOK, "runs on")
	expect(t, to+" stop -drain count", ExitOK, "")
	said := expect(t, to+" submit -detach count -out out", ExitOK, "nothing was left")
	if strings.Contains(said, "runs") {
		t.Errorf("got %s", said)
	}
}

// TestSubmitWithoutQuorum submits a job to the first of three servers.
func TestSubmitWithoutQuorum(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	args := "prog submit -to " + startNode(t, "-server", "-bootstrap-expect", "3") + " count -out out"
	said, over := &buffer{news: make(chan struct{}, 1)}, make(chan int)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	go func() {
		over <- Run(ctx, Options{Flows: []*dataflow.Flow{countFlow}, Args: strings.Fields(args), Stderr: said})
	}()
	said.await(t, regexp.MustCompile("the cluster has no leader, so the job waits"))
	cancel()
	<-over
}

// TestNodeLosesItsDirectory takes the directory away from a node with a job. The node ends, and says why. The job has
// not failed: it goes on when the directory is back.
func TestNodeLosesItsDirectory(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	dir := t.TempDir()
	data, said, over := filepath.Join(dir, "data"), &buffer{news: make(chan struct{}, 1)}, make(chan int, 1)
	args := strings.Fields("prog node -name a -listen 127.0.0.1:0 -data " + data)
	go func() {
		over <- Run(t.Context(), Options{Flows: []*dataflow.Flow{countFlow}, Args: args, Stderr: said})
	}()
	to := "-to " + said.await(t, reached)[1]
	expect(t, to+" submit -detach count -restart-attempts 0 -interval 100ms -out "+dir+"/out", ExitOK, "runs on")
	expect(t, to+" savepoint count", ExitOK, "checkpoint")

	if err := os.Rename(data, data+".away"); err != nil {
		t.Fatal(err)
	}
	if code := <-over; code != ExitFailure || !strings.Contains(said.String(), "the disk of node a has failed") {
		t.Fatalf("exit code %d: %s", code, said)
	}

	back := filepath.Join(dir, "back") // this process may still have the locks of the original
	if err := os.CopyFS(back, os.DirFS(data+".away")); err != nil {
		t.Fatal(err)
	}
	expect(t, "-to "+startNode(t, "-data", back)+" savepoint count", ExitOK, "checkpoint")
}
