//go:build system

package released

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/flyball-stream/flyball/test/kit/authority"
	"github.com/flyball-stream/flyball/test/kit/port"
)

// TestHTTP asks programs and nodes for all routes of earlier releases, and runs the commands that ask them. Their
// metrics together must have all earlier names and labels.
func TestHTTP(t *testing.T) {
	parallel(t)
	askAll(t).keep(t, metricRows(t))
}

func metricRows(t *testing.T) []string {
	return append(table(t, "metrics.txt"), added(t, "metrics.txt")...)
}

// labelValue matches the value of a label.
var labelValue = regexp.MustCompile(`="[^"]*"`)

// add adds the metrics of an answer to /metrics.
func (m metrics) add(text string) {
	for _, s := range series.FindAllStringSubmatch(text, -1) {
		m[strings.TrimSpace(s[1]+" "+labelValue.ReplaceAllString(s[2], ""))] = true
	}
}

// askAll returns the metrics that programs and nodes serve while they are asked for their routes.
func askAll(t *testing.T) metrics {
	t.Helper()
	m := metrics{}
	askProgram(t, m)
	askNode(t, m)
	scrapeWindows(t, m)
	askTable(t, m)
	return m
}

func askProgram(t *testing.T, m metrics) {
	t.Helper()
	address := port.Reserve(t)
	p := suite("run", "-flow", "numbers", "-quiet", "-out", "http/out/x", "-state", "http/state", "-interval", "300ms",
		"-http", address).start(t)
	p.awaitCheckpoints(t, 2, "http")
	m.add(scrape(address))
	askWith(t, "-http", address, "why", "savepoint -label x", "rescale 2", "balance", "tune -mode advise")
	serves(t, "http.txt", address)
	p.succeed(t)
}

func askNode(t *testing.T, m metrics) {
	t.Helper()
	address := port.Reserve(t)
	n := suite("node", "-name", "one", "-listen", address, "-data", "node", "-log-level", "error").start(t)
	n.await(t, "the node is ready", func() bool { return succeeds(address, "/readyz") })
	out := filepath.Join(place, "job", "x")
	suite("submit", "-to", address, "-detach", "numbers", "-out", out, "-interval", "300ms").run(t)
	n.awaitCheckpoints(t, 2, "node")
	m.add(scrape(address))
	askWith(t, "-to", address, "jobs", "job numbers", "nodes", "logs numbers", "why numbers",
		"savepoint -label x numbers", "rescale numbers 2", "balance numbers", "tune -mode advise numbers")
	suite("checkpoints", "list", "-to", address, "numbers").run(t)
	serves(t, "node.txt", address)
	servesMethods(t, address)
	askWith(t, "-to", address, "stop numbers", "cancel -forget numbers")
	stop(t, []*process{n})
}

// succeeds reports whether an address answers a GET request with 200.
func succeeds(address, path string) bool {
	status, _, _, err := answer("GET", address, path, "")
	return err == nil && status == http.StatusOK
}

// askWith runs commands of the program suite with a flag that has an address.
func askWith(t *testing.T, flag, address string, commands ...string) {
	t.Helper()
	for _, command := range commands {
		suite(slices.Insert(strings.Fields(command), 1, flag, address)...).run(t)
	}
}

// scrapeWindows adds the metrics that only flows with event times and late records have, and nodes with a certificate.
func scrapeWindows(t *testing.T, m metrics) {
	t.Helper()
	alone, node, ca := port.Reserve(t), port.Reserve(t), authority.New(t)
	cert, key := ca.Issue(t, "one")
	n := second("node", "-name", "one", "-listen", node, "-data", "secure", "-ca", ca.Path, "-cert", cert, "-key", key,
		"-token", "word").start(t)
	endless := func(out string, args ...string) program {
		return second(append(args, "-n", "1000000000", "-rate", "3000", "-out", out)...)
	}
	running := map[string]*process{
		"user:word@" + node: n,
		alone:               endless("late/a", "-flow", "windows", "-http", alone).start(t),
	}
	n.await(t, "the node is ready", func() bool { return succeeds(node, "/readyz") })
	endless("late/b", "submit", "-to", node, "-token", "word", "-detach", "windows").run(t)

	for address, p := range running {
		p.await(t, "metrics of late records and watermarks", func() bool {
			text := scrape(address)
			m.add(text)
			return strings.Contains(text, `event="late"`) && strings.Contains(text, "flyball_task_watermark")
		})
		p.signal(t, syscall.SIGKILL)
	}
}

// askTable reads and watches a row of a served table; [TestWithheld] watches a whole one. Its flow has a disk and a
// bucket, which have metrics of their own.
func askTable(t *testing.T, m metrics) {
	t.Helper()
	address, dir := port.Reserve(t), t.TempDir()
	p := third("-flow", "trades", "-n", "1000000000", "-rate", "100", "-out", filepath.Join(dir, "out", "x"),
		"-state", filepath.Join(dir, "state"), "-interval", "300ms", "-http", address,
		"-memory", "4GiB", "-disk", "1GiB", "-copies-url", "file://"+t.TempDir()).start(t)
	for _, path := range []string{
		"/readyz", "/tables/price/1", "/jobs/trades/tables/price/1",
		"/tables/price?key=1", "/jobs/trades/tables/price?key=1",
		"/watch/price/1?once", "/jobs/trades/watch/price/1?once",
	} {
		p.await(t, path, func() bool { return succeeds(address, path) })
	}
	p.await(t, "a verdict", func() bool { return strings.Contains(scrape(address), "flyball_job_verdict") })
	p.awaitCheckpoints(t, 2, dir)
	m.add(scrape(address))
	p.signal(t, syscall.SIGKILL)
}

// serves asks an address for all routes of a table. A row has a method, a path, the beginning of status and content
// type, and perhaps a body. The rows of the first release come last, because they stop a program.
func serves(t *testing.T, routes, address string) {
	t.Helper()
	for _, row := range append(added(t, routes), table(t, routes)...) {
		row, fields, _ := strings.Cut(row, " {")
		f := strings.Fields(row)
		method, path, want, body := f[0], f[1], strings.Join(f[2:], " "), ""
		if strings.HasPrefix(path, "/node") {
			body = "{" + strings.TrimSuffix(fields, "}") + "}"
		}
		status, kind, text, err := answer(method, address, path, body)
		if got := fmt.Sprint(status, " ", kind); err != nil || !strings.HasPrefix(got, want) {
			t.Errorf("%s %s: got %s, want %s: %v\n%s", method, path, got, want, err, head(text))
		}
	}
}

// method matches a method of the node API in a stored list of schemas, and whether it returns a stream.
var method = regexp.MustCompile(`(?m)^rpc (node\.v1\.\w+)\.(\w+) .* (true|false)$`)

// servesMethods calls each method of the node API for a name that no job and no node has. A node that serves the
// method answers with JSON, or refuses the content type if the answer would be a stream.
func servesMethods(t *testing.T, address string) {
	t.Helper()
	for _, file := range glob(t, "testdata/api/*.proto.txt") {
		list, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range method.FindAllStringSubmatch(string(list), -1) {
			path := "/" + m[1] + "/" + m[2]
			status, kind, text, err := answer("POST", address, path, `{"name": "no-such-name"}`)
			if m[3] == "true" && status == http.StatusUnsupportedMediaType {
				continue
			}
			if err != nil || kind != "application/json" || strings.Contains(text, `"unimplemented"`) {
				t.Errorf("POST %s is no longer served: %d %s: %v\n%s", path, status, kind, err, head(text))
			}
		}
	}
}
