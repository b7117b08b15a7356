package command

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/port"
)

func TestSplit(t *testing.T) {
	for address, want := range map[string]string{
		"a:1": " a:1", "a": " a:7400", "127.0.0.1": " 127.0.0.1:7400", "::1": " [::1]:7400", "[::1]": " [::1]:7400",
		"[::1]:1": " [::1]:1", ":1": " :1",
		"http://127.0.0.1:7511/": "http 127.0.0.1:7511", "https://a:7400/jobs/x/": "https a:7400",
		"https://flyball.example": "https flyball.example:443", "http://[::1]": "http [::1]:80",
		"": "", "a/b": "", "ftp://a:1": "", "http://": "", "a b": "",
	} {
		scheme, hostPort, err := parseAddress(address, nodePort)
		if got := scheme + " " + hostPort; err == nil && got != want || (err != nil) != (want == "") {
			t.Errorf("%q: got %q and %v, want %q", address, got, err, want)
		}
	}
	if _, _, err := parseAddress("localhost", ""); err == nil {
		t.Error("a program that runs alone has no usual port")
	}
}

// TestFlagPositions sets flags before and after the name of a command, with an address as nodes print it.
func TestFlagPositions(t *testing.T) {
	long.Gate(t)
	url := "http://" + startNode(t) + "/"
	o := Options{Flows: []*dataflow.Flow{countFlow}}
	t.Chdir(t.TempDir())
	for _, c := range []struct {
		args string
		code int
		want string
	}{
		{"-to " + url + " nodes", ExitOK, "connected"},
		{"-o json -to " + url + " jobs", ExitOK, "{"},
		{"-to " + url, ExitUsage, "-to is for commands that ask a cluster"},
		{"-to " + url + " -retain 5 submit -interval 1s -name a count -limit 10 -out a -detach", ExitOK, "job a runs"},
		{"job -to " + url + " a", ExitOK, "interval=1s"},
		{"job -to " + url + " a", ExitOK, "retain=5"},
		{"submit count -name b -limit 10 -out b -retain 4 -to " + url, ExitOK, "read 10 records"},
		{"-limit 10 submit -retain 5 -to " + url + " count -name c -retain 4 -out c", ExitOK, "read 10 records"},
		{"job -to " + url + " c", ExitOK, "retain=4"},
		{"submit -limit 10 count", ExitUsage, "no such flag -limit here; put it after the command: count\n" +
			`Run "prog submit -help" for the flags.`},
		{"submit count -limmit 10", ExitUsage, "did you mean -limit?\n" +
			`Run "prog submit count -help" for the flags.`},
		{"job -to " + url, ExitUsage, `Run "prog job -help" for the flags.`},
		{"stp", ExitUsage, "did you mean stop?"},
		{"checkpoints lsit", ExitUsage, "did you mean list?"},
	} {
		got := try(t, nil, o, c.args)
		if text := got.stdout + got.stderr; got.code != c.code || !strings.Contains(text, c.want) {
			t.Errorf("%s: got %d, %s; want %d, %s", c.args, got.code, text, c.code, c.want)
		}
	}
}

// TestNextNodeIsAsked sends requests to a node that breaks off its answers. A request that only reads is repeated at
// the next node, and later requests go to that node first.
func TestNextNodeIsAsked(t *testing.T) {
	var asked atomic.Int64
	broken := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/ListJobs") {
			asked.Add(1)
		}
		panic(http.ErrAbortHandler)
	}))
	defer broken.Close()
	c := &connection{To: []string{broken.URL, startNode(t)}}
	for range 3 {
		if _, err := ask(t.Context(), c, api.ListJobs, &nodev1.ListJobsRequest{}); err != nil {
			t.Fatal(err)
		}
	}
	if n := asked.Load(); n != 1 {
		t.Errorf("the broken node was asked %d times, want once", n)
	}
}

// TestFrozenNodeIsPassed lists a node whose kernel accepts connections that nothing reads, behind one that is down.
func TestFrozenNodeIsPassed(t *testing.T) {
	t.Parallel()
	frozen, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer frozen.Close()

	c := &connection{To: []string{port.Reserve(t), frozen.Addr().String(), startNode(t)}}
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	if _, err := ask(ctx, c, api.ListJobs, &nodev1.ListJobsRequest{}); err != nil {
		t.Fatal(err)
	}
}
