package node

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"connectrpc.com/connect"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/gen"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// serving serves the latest number with each last digit.
var serving = dataflow.Define("serve", dataflow.ExactlyOnce, func(g *dataflow.Graph, p struct{ Limit int64 }) {
	numbers := gen.Sequence(g, "numbers", p.Limit, gen.Rate[int64](rate), gen.Splits[int64](1))
	byDigit := dataflow.KeyBy(numbers, "by-digit", func(n int64) int64 { return n % 10 })
	dataflow.Serve(dataflow.Upsert(byDigit, "rows", func(n int64) (int64, bool) { return n, true }), "latest")
})

// digitReader reads the table of the flow serving, and fails the test if a row is wrong or goes back.
type digitReader struct {
	*testCluster
	latest [10]int
}

// read reads all rows through a node, and reports whether all have risen. Only the status 503 may replace a row that
// has been there.
func (d *digitReader) read(through string) (haveRisen bool, state any) {
	haveRisen = true
	for digit, before := range d.latest {
		code, text := call(d.t, d.http, fmt.Sprintf("GET http://%s/tables/latest/%d", d.address(through), digit), "")
		if code == http.StatusServiceUnavailable || code == http.StatusNotFound && before == 0 {
			return false, text
		}
		n, err := strconv.Atoi(strings.TrimSpace(text))
		if code != http.StatusOK || err != nil || n%10 != digit || n < before {
			d.t.Fatalf("digit %d through %s: got %d %s after %d", digit, through, code, text, before)
		}
		d.latest[digit], haveRisen = n, haveRisen && n > before
	}
	return haveRisen, d.latest
}

func (d *digitReader) awaitRise(through string) {
	d.t.Helper()
	d.await("all rows have risen", func() (bool, any) { return d.read(through) })
}

func TestTableThroughAnyNode(t *testing.T) {
	long.Gate(t)
	simulate(t, testTableThroughAnyNode)
}

func testTableThroughAnyNode(t *testing.T) {
	names := []string{"a", "b", "c"}
	d := &digitReader{testCluster: startCluster(t, names...)}
	d.interval = 500 * time.Millisecond
	job, err := d.trySubmit("a", "x", "serve", -1)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		d.awaitRise(name)
	}

	others := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return name == job.Lead })
	d.stop(job.Lead)
	d.awaitRise(others[0])
	d.awaitRise(others[1])
}

func TestTableRequests(t *testing.T) {
	long.Gate(t)
	simulate(t, testTableRequests)
}

func testTableRequests(t *testing.T) {
	tc := startCluster(t, "a", "b")
	submit := func(name string) {
		if _, err := tc.trySubmit("a", name, "serve", -1); err != nil {
			t.Fatal(err)
		}
	}
	check := func(path string, want int, words string) {
		t.Helper()
		for _, name := range tc.names {
			tc.await("GET "+path, func() (bool, any) {
				code, text := call(t, tc.http, "GET http://"+tc.address(name)+path, "")
				return code == want && strings.Contains(text, words), []any{code, text}
			})
		}
	}
	tc.submit("a", "other", -1)
	submit("x")
	check("/tables/latest/7", 200, "7\n")
	check("/tables/latest/10", 404, `no row for the key "10"`)
	check("/tables/latest/seven", 400, "is no key of type int64")
	check("/tables/latest/%ff", 400, "not UTF-8")
	check("/tables/rows/7", 404, `no running job serves a table "rows"`)
	check("/jobs/x/tables/rows/7", 404, "serves latest")
	check("/jobs/z/tables/latest/7", 404, `no job "z"`)

	a, err := tc.client("b").GetRow(t.Context(), &nodev1.GetRowRequest{Table: "latest", Key: "3"})
	if err != nil || !a.Found || !strings.HasSuffix(a.Json, "3") || a.Checkpoint == 0 {
		t.Errorf("got %v, error %v", a, err)
	}
	checkRefused(t, errOf(tc.client("b").GetRow(t.Context(), &nodev1.GetRowRequest{Name: "other", Table: "latest"})),
		connect.CodeNotFound, "add dataflow.Serve")

	submit("y")
	check("/tables/latest/7", 400, "the jobs x, y serve")
	check("/jobs/y/tables/latest/7", 200, "7\n")
	tc.mustEnd("a", "y", nodev1.StopJobRequest_HOW_UNSPECIFIED)
	check("/jobs/y/tables/latest/7", 503, "does not run")
	check("/tables/latest/7", 200, "7\n")
}

// TestTableOfFinishedJob follows the remedy.
func TestTableOfFinishedJob(t *testing.T) {
	simulate(t, func(t *testing.T) {
		d := &digitReader{testCluster: startCluster(t, "a")}
		d.interval = 500 * time.Millisecond
		if _, err := d.trySubmit("a", "x", "serve", 10); err != nil {
			t.Fatal(err)
		}
		d.awaitState("a", "x", nodev1.Job_STATE_ENDED)
		code, text := call(t, d.http, "GET http://"+d.address("a")+"/tables/latest/7", "")
		if code != http.StatusServiceUnavailable || !strings.Contains(text, "submit it under another name") {
			t.Fatalf("got %d %s", code, text)
		}
		if _, err := d.trySubmit("a", "y", "serve", -1); err != nil {
			t.Fatal(err)
		}
		d.awaitRise("a")
	})
}

func TestTableOfStoppedJobIsUnavailable(t *testing.T) {
	long.Gate(t)
	simulate(t, testTableOfStoppedJobIsUnavailable)
}

func testTableOfStoppedJobIsUnavailable(t *testing.T) {
	d := &digitReader{testCluster: startCluster(t, "a", "b", "c")}
	d.interval = 500 * time.Millisecond
	check := func(through, table string, want int) {
		t.Helper()
		for _, route := range []string{"/tables/", "/jobs/x/tables/"} {
			if code, text := call(t, d.http, "GET http://"+d.address(through)+route+table+"/7", ""); code != want {
				t.Errorf("%s%s through %s: got %d %s, want %d", route, table, through, code, text, want)
			}
		}
	}
	runAndStop := func() {
		if _, err := d.trySubmit("a", "x", "serve", -1); err != nil {
			t.Fatal(err)
		}
		for _, name := range d.names {
			d.awaitRise(name)
		}
		d.mustEnd("a", "x", nodev1.StopJobRequest_HOW_STOP)
		for _, name := range d.names {
			check(name, "latest", http.StatusServiceUnavailable)
			check(name, "other", http.StatusNotFound)
		}
	}
	runAndStop()

	for _, name := range d.names { // in the end, no process has run the job
		d.stop(name)
		d.start(name, nil)
		check(name, "latest", http.StatusServiceUnavailable)
	}
	d.awaitReady()
	runAndStop()
}
