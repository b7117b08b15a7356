package command

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"connectrpc.com/connect"

	apiserver "github.com/flyball-stream/flyball/cluster/internal/api"
	"github.com/flyball-stream/flyball/dataflow"
)

// get asks a server of the test for a page, with a Host header unless that is "".
func get(t *testing.T, url, host string) (status int, body string) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), "GET", url, nil)
	if err != nil {
		t.Fatal(err)
	}
	req.Host = host
	r, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	b, err := io.ReadAll(r.Body)
	if err != nil {
		t.Fatal(err)
	}
	return r.StatusCode, string(b)
}

var servedPort = regexp.MustCompile(`status at http://\S+:(\d+)/`)

// whileServing runs a flow with some flags, and calls use with its address. It returns the messages of the run.
func whileServing(t *testing.T, flags string, use func(address string)) string {
	t.Helper()
	stderr, job := &buffer{news: make(chan struct{}, 1)}, &fakeJob{stats: sampleStats()}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	job.run = func(context.Context) error {
		<-ctx.Done()
		return nil
	}
	over := make(chan int, 1)
	go func() {
		over <- Run(context.Background(), Options{
			Flows: []*dataflow.Flow{copyFlow("copy")}, Stdout: io.Discard, Stderr: stderr, engine: engineOf(job),
			Args: strings.Fields("prog " + flags), Env: func(name string) string {
				return map[string]string{"FLYBALL_TOKEN": "of a cluster"}[name]
			},
		})
	}()
	use("127.0.0.1:" + stderr.await(t, servedPort)[1])
	cancel()
	if code := <-over; code != ExitOK {
		t.Errorf("%s: exit code %d: %s", flags, code, stderr)
	}
	return stderr.String()
}

// expect runs a command line, and checks its exit code and that its output contains a string.
func expect(t *testing.T, args string, code int, want string) (output string) {
	t.Helper()
	got := try(t, nil, Options{Flows: []*dataflow.Flow{countFlow}}, args)
	if output = got.stdout + got.stderr; got.code != code || !strings.Contains(output, want) {
		t.Errorf("%s: got %d, %s; want %d, %s", args, got.code, output, code, want)
	}
	return output
}

func tokenFile(t *testing.T, token string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(path, []byte(token), 0o600); err != nil {
		t.Fatal(err)
	}
	return "@" + path
}

// TestAllowHost asks a program and a node for another host, which -allow-host admits.
func TestAllowHost(t *testing.T) {
	check := func(address string) {
		for host, want := range map[string]int{"": 200, "localhost:1": 200, "proxy.test": 200, "other.test:1": 403} {
			status, body := get(t, "http://"+address+"/metrics", host)
			if status != want || want == 403 && !strings.Contains(body, "-allow-host") {
				t.Errorf("Host %q: got %d, %.200s; want %d", host, status, body, want)
			}
		}
	}
	whileServing(t, "-http 127.0.0.1:0 -allow-host proxy.test", check)
	check(startNode(t, "-allow-host", "proxy.test"))
}

// TestTokenOfRun protects -http with a token, as the warning about an open port advises.
func TestTokenOfRun(t *testing.T) {
	const warning = "anyone who reaches"
	if said := whileServing(t, "-http :0 -quiet=false", func(string) {}); !strings.Contains(said, warning) {
		t.Errorf("an open port has no warning: %s", said)
	}

	t.Setenv("TOKEN_OF_TEST", "secret")
	said := whileServing(t, "run -http :0 -token env:TOKEN_OF_TEST", func(address string) {
		expect(t, "why -http "+address, ExitFailure, "this needs the token")
		expect(t, "why -token env:TOKEN_OF_TES -http "+address, ExitUsage, "the environment variable is not set")
		expect(t, "why -token wrong -http "+address, ExitFailure, "the token is wrong")
		expect(t, "why -token secret -http "+address, ExitOK, "")
		expect(t, "why -token "+tokenFile(t, "secret\n")+" -http "+address, ExitOK, "")
		for path, want := range map[string]int{"/": 401, "/metrics": 401, "/debug/pprof/": 401, "/healthz": 200} {
			if status, _ := get(t, "http://"+address+path, ""); status != want {
				t.Errorf("%s: got %d, want %d", path, status, want)
			}
		}
	})
	if strings.Contains(said, warning) {
		t.Errorf("a port with a token has a warning: %s", said)
	}
	expect(t, "-out x -token secret", ExitUsage, "-token is for -http")
	expect(t, "-out x -http 127.0.0.1:0 -token=", ExitUsage, "-token is empty")
}

func TestTokenOfNode(t *testing.T) {
	expect(t, "node -data "+t.TempDir()+" -token "+tokenFile(t, "\n"), ExitUsage, "is empty")
	file := tokenFile(t, "secret\n")
	to := "jobs -to " + startNode(t, "-token", file)
	expect(t, to+" -token secret", ExitOK, "JOB")
	expect(t, to, ExitFailure, "this needs the token")
}

// TestPasswordsAreMasked submits a job with a password that its error quotes, and looks for that wherever the job is
// shown.
func TestPasswordsAreMasked(t *testing.T) {
	const url, masked = "pg://app:hunter2@db", "pg://app:xxxxx@db"
	at := startNode(t)
	t.Chdir(t.TempDir())
	submit := "submit -to " + at + " count -restart-attempts 0 -limit 9 -out out -fail "
	expect(t, submit+masked, ExitFailure, "its password is masked; write the real one")

	shown := []string{expect(t, submit+url, ExitFailure, "-fail has a password")}
	for _, command := range []string{"job count", "job -o json count", "jobs", "logs count"} {
		shown = append(shown, expect(t, "-to "+at+" "+command, ExitOK, masked))
	}
	shown = append(shown, expect(t, "-restart-attempts 0 -limit 9 -out alone -fail "+url, ExitFailure, masked))

	defer func(args []string) { os.Args = args }(os.Args)
	os.Args = []string{os.Args[0], "-fail", url, "-token", "hunter2"}
	for _, path := range []string{"/", "/jobs/count/", "/debug/pprof/cmdline"} {
		_, page := get(t, "http://"+at+path, "")
		shown = append(shown, page)
	}
	r, err := http.Post("http://"+at+"/node.v1.NodeService/ListJobs", "application/json", strings.NewReader("{}"))
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	answer, _ := io.ReadAll(r.Body)
	for _, text := range append(shown, string(answer)) {
		if strings.Contains(text, "hunter2") || !strings.Contains(text, masked) {
			t.Errorf("want the password masked in: %s", text)
		}
	}
}

// TestCommandsAtSingleRun sends commands for clusters to a program that runs alone.
func TestCommandsAtSingleRun(t *testing.T) {
	whileServing(t, "-http 127.0.0.1:0", func(address string) {
		expect(t, "jobs -to "+address, ExitOK, sampleStats().Flow)
		for _, command := range []string{
			"nodes", "drain a", "submit count -out x", "submit -apply count -out x",
		} {
			expect(t, "-to "+address+" "+command, ExitFailure, "runs alone there (-http)")
		}
	})
}

// TestAskedNodeStops has the first node stop after it has passed a request on. The next one reports the result.
func TestAskedNodeStops(t *testing.T) {
	at := startNode(t)
	stopping := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if a, err := http.Post("http://"+at+r.URL.Path, r.Header.Get("Content-Type"), r.Body); err == nil {
			_ = a.Body.Close()
		}
		stops := connect.NewError(connect.CodeUnavailable, errors.New("node b is stopping"))
		stops.Meta().Set(apiserver.InterruptedHeader, "true")
		_ = connect.NewErrorWriter().Write(w, r, stops)
	}))
	defer stopping.Close()
	t.Chdir(t.TempDir())
	to := " -to " + stopping.Listener.Addr().String() + "," + at
	expect(t, "submit -detach -to "+at+" count -out out", ExitOK, "job count runs")
	expect(t, "rescale"+to+" count 2", ExitOK, "the parallelism is 2")
	expect(t, "stop"+to+" count", ExitOK, "flow count stopped")
}

// TestHelpOfCommand compares the command help with the flag -help.
func TestHelpOfCommand(t *testing.T) {
	for _, command := range []string{"", "why", "node", "submit", "submit count", "checkpoints", "checkpoints list"} {
		want := expect(t, command+" -help", ExitOK, "prog")
		if got := expect(t, "help "+command, ExitOK, ""); got != want {
			t.Errorf("help %s: got\n%s\nwant\n%s", command, got, want)
		}
	}
	expect(t, "help submitt", ExitUsage, "did you mean submit?")
}

// TestAnswerNeedsNoAdviceOnHTTP asks a program that answers, but cannot do what is asked for now.
func TestAnswerNeedsNoAdviceOnHTTP(t *testing.T) {
	stuck := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_ = connect.NewErrorWriter().Write(w, r, connect.NewError(connect.CodeUnavailable, errors.New("it is stuck")))
	}))
	defer stuck.Close()
	got := try(t, nil, Options{}, "state -http "+stuck.Listener.Addr().String()+" count ann")
	if !strings.HasSuffix(got.stderr, "it is stuck\n") {
		t.Errorf("got %q", got.stderr)
	}
}
