package node

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"connectrpc.com/connect"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/cluster/internal/api"
	"github.com/flyball-stream/flyball/cluster/link"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/test/kit/simnet"
	"github.com/flyball-stream/flyball/test/kit/virtual"
	"github.com/flyball-stream/flyball/test/kit/wait"
)

const (
	stop   = nodev1.StopJobRequest_HOW_STOP
	drain  = nodev1.StopJobRequest_HOW_DRAIN
	cancel = nodev1.StopJobRequest_HOW_CANCEL
	forget = nodev1.StopJobRequest_HOW_FORGET
)

func TestMain(m *testing.M) {
	virtual.UseTmpfs()
	snapshot.UseSmallVolumes()
	parallel := 6
	if virtual.Race { // in real time, nodes that get too little CPU lose each other
		parallel = 3
	}
	virtual.Main(m, parallel)
}

// simulate runs a test of nodes in parallel with others and, except under the race detector, in virtual time. A test
// that measures or changes the whole process calls [virtual.TestOrLive] instead, and so runs alone.
func simulate(t *testing.T, test func(*testing.T)) {
	t.Parallel()
	virtual.TestOrLive(t, test)
}

// simulateOnly is simulate for a test that depends on durations. The race detector skips it.
func simulateOnly(t *testing.T, test func(*testing.T)) {
	t.Parallel()
	virtual.Test(t, test)
}

// simulateCase is simulate for a subtest.
func simulateCase(t *testing.T, name string, test func(*testing.T)) {
	t.Run(name, func(t *testing.T) { simulate(t, test) })
}

// testCluster has the nodes of a cluster in this process. They reach each other by their names over a network in
// memory, and each start of a node has a new port.
type testCluster struct {
	cables  simnet.Network
	network *simnet.Host
	http    *http.Client // on the network

	t     *testing.T
	dir   string
	names []string
	// parallelism of jobs; 0 is the number of nodes.
	parallelism int
	from        uint64 // checkpoint that jobs begin from, 0 for the latest
	consent     operator.Consent
	interval    time.Duration // between checkpoints

	mu        sync.Mutex
	addresses map[string]string // of the nodes that run
	nodes     map[string]*Node
	logs      map[string]*strings.Builder // of each node, across its restarts
}

// newCluster returns a cluster whose nodes have not been started.
func newCluster(t *testing.T, names ...string) *testCluster {
	tc := &testCluster{
		t: t, dir: t.TempDir(), names: names, addresses: map[string]string{}, nodes: map[string]*Node{},
		logs: map[string]*strings.Builder{}, interval: time.Second,
	}
	tc.network = tc.cables.Host("127.0.0.1")
	tc.http = &http.Client{Transport: &http.Transport{DialContext: tc.network.Dial, DisableCompression: true}}
	tc.http.Timeout = 5 * time.Minute // virtual time would pass for ever
	t.Cleanup(func() {
		defer tc.http.CloseIdleConnections()
		for name := range tc.nodes {
			tc.stop(name)
		}
	})
	return tc
}

// startCluster starts nodes with a fixed list, and waits until all are ready.
func startCluster(t *testing.T, names ...string) *testCluster {
	return startClusterWith(t, nil, names...)
}

// startClusterWith is as startCluster, and changes the configuration of each node.
func startClusterWith(t *testing.T, change func(*Config), names ...string) *testCluster {
	tc := newCluster(t, names...)
	for _, name := range names {
		tc.start(name, change)
	}
	tc.awaitReady()
	return tc
}

// joining configures a node of a cluster that others may join. Nodes a, b and c have a vote.
func joining(c *Config) {
	c.Cluster = ClusterConfig{
		Join: []string{"a:1", "b:1", "c:1"}, Address: c.Link.Name + ":1", Server: c.Link.Name < "d", Expect: 3,
		Copies: 1,
	}
}

// oneServer configures a node of a cluster in which only node a has a vote.
func oneServer(c *Config) {
	c.Cluster = ClusterConfig{Join: []string{"a:1"}, Address: c.Link.Name + ":1"}
	if c.Link.Name == "a" {
		c.Cluster.Server, c.Cluster.Expect = true, 1
	}
}

// config returns the configuration of a node with a fixed list.
func (tc *testCluster) config(name string) Config {
	log := slog.New(slog.NewTextHandler(logWriter{tc, name}, nil))
	c := Config{Dir: filepath.Join(tc.dir, name), BuildFlow: tc.buildFlow, Log: log}
	c.Link = link.Config{
		Name: name, Address: "127.0.0.1:0",
		Dial: tc.dial, Listen: tc.network.Listen, ListenPacket: tc.network.ListenPacket,
	}
	c.Cluster.Copies = 1
	for _, other := range tc.names {
		if other != name {
			c.Cluster.Peers = append(c.Cluster.Peers, other+":1")
		}
	}
	return c
}

// start starts a node, as if in a new process.
func (tc *testCluster) start(name string, change func(*Config)) *Node {
	tc.t.Helper()
	c := tc.config(name)
	if change != nil {
		change(&c)
	}
	n, err := New(c)
	if err != nil {
		tc.t.Fatal(err)
	}
	tc.mu.Lock()
	defer tc.mu.Unlock()
	tc.nodes[name], tc.addresses[name] = n, n.Addr().String()
	return n
}

// stop closes a node, if it runs.
func (tc *testCluster) stop(name string) {
	tc.t.Helper()
	tc.mu.Lock()
	n := tc.nodes[name]
	delete(tc.nodes, name)
	delete(tc.addresses, name)
	tc.mu.Unlock()
	if n == nil {
		return
	}
	if err := n.Close(); err != nil {
		tc.t.Errorf("close node %s: %v", name, err)
	}
}

// deleteDisk deletes the directory of a node that does not run.
func (tc *testCluster) deleteDisk(name string) {
	tc.t.Helper()
	if err := os.RemoveAll(filepath.Join(tc.dir, name)); err != nil {
		tc.t.Fatal(err)
	}
}

// replaceDisk starts a node again with an empty directory.
func (tc *testCluster) replaceDisk(name string) {
	tc.t.Helper()
	tc.stop(name)
	tc.deleteDisk(name)
	tc.start(name, nil)
}

func (tc *testCluster) address(name string) string {
	tc.mu.Lock()
	defer tc.mu.Unlock()
	return tc.addresses[name]
}

// dial connects to a node that is called by its name and any port.
func (tc *testCluster) dial(ctx context.Context, network, address string) (net.Conn, error) {
	name, _, _ := net.SplitHostPort(address)
	to := tc.address(name)
	if to == "" {
		return nil, syscall.ECONNREFUSED
	}
	return tc.network.Dial(ctx, network, to)
}

// logWriter keeps the log of a node.
type logWriter struct {
	cluster *testCluster
	name    string
}

func (w logWriter) Write(b []byte) (int, error) {
	w.cluster.mu.Lock()
	defer w.cluster.mu.Unlock()
	if w.cluster.logs[w.name] == nil {
		w.cluster.logs[w.name] = &strings.Builder{}
	}
	return w.cluster.logs[w.name].Write(b)
}

// logOf returns everything that a node has logged.
func (tc *testCluster) logOf(name string) string {
	tc.mu.Lock()
	defer tc.mu.Unlock()
	if b := tc.logs[name]; b != nil {
		return b.String()
	}
	return ""
}

// awaitLog waits until a node has logged a string a number of times.
func (tc *testCluster) awaitLog(name, text string, times int) {
	tc.t.Helper()
	tc.await("node "+name+" logs: "+text, func() (bool, any) {
		return strings.Count(tc.logOf(name), text) >= times, nil
	})
}

// client returns the API of a node, as a program uses it.
func (tc *testCluster) client(name string) api.Client {
	url, c := "http://"+tc.address(name), tc.http
	plain := connect.WithAcceptCompression("gzip", nil, nil) // gzip would take more time than the answers
	return api.NewClient(c, url, plain)
}

// await waits for a condition. The test fails after a minute, with the state that ok has returned last.
func (tc *testCluster) await(what string, ok func() (bool, any)) {
	tc.t.Helper()
	if err := poll(ok); err != nil {
		for _, name := range tc.names {
			tc.t.Logf("node %s:\n%s", name, tc.logOf(name))
		}
		tc.t.Fatalf("waiting until %s: %v", what, err)
	}
}

// poll waits for a minute of virtual time or, in real time, while there is progress.
func poll(ok func() (bool, any)) error {
	if virtual.Race {
		return wait.Until(nil, ok)
	}
	timeout := time.After(time.Minute)
	for pause := time.Millisecond; ; pause = min(2*pause, 100*time.Millisecond) {
		done, state := ok()
		if done {
			return nil
		}
		select {
		case <-time.After(pause):
		case <-timeout:
			return fmt.Errorf("after a minute: %v", state)
		}
	}
}

// awaitReady waits until all nodes are ready: the cluster can lose any one of them.
func (tc *testCluster) awaitReady() {
	tc.t.Helper()
	tc.await("all nodes are ready", func() (bool, any) {
		var errs []error
		for _, name := range tc.names {
			errs = append(errs, tc.nodes[name].Ready())
			if known := tc.nodes[name].reachableNodes(); len(known) < len(tc.names) {
				errs = append(errs, fmt.Errorf("node %s knows only %v", name, known))
			}
		}
		err := errors.Join(errs...)
		return err == nil, err
	})
}

// rate is the records a second of all sources. It is low, because a reader wakes for each record in virtual time.
const rate = 100

// counting returns the flow of most tests: it counts numbers by their last digit, and writes each count.
func counting(name string) *dataflow.Flow {
	return dataflow.Define(name, dataflow.ExactlyOnce, func(g *dataflow.Graph, p struct{ Limit int64 }) {
		numbers := gen.Sequence(g, "numbers", p.Limit, gen.Rate[int64](rate), gen.Splits[int64](2))
		byDigit := dataflow.KeyBy(numbers, "by-digit", func(n int64) int64 { return n % 10 })
		file.WriteJSON(dataflow.Rolling(byDigit, "count", agg.Count[int64]()), "counts", "out/counts")
	})
}

// input is the file that the flow "copy" reads.
const input = "in.txt"

var flows = map[string]*dataflow.Flow{
	"copy": dataflow.Define("copy", dataflow.ExactlyOnce, func(g *dataflow.Graph, p struct{ Limit int64 }) {
		file.WriteLines(file.ReadLines(g, "lines", input), "copies", "out/copies")
		file.WriteJSON(gen.Sequence(g, "numbers", p.Limit, gen.Rate[int64](rate)), "others", "out/others")
	}),
	"count": counting("count"), "tally": counting("tally"), "serve": serving, "padded": padded, "rare": rare,
	"panic": dataflow.Define("panic", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{ Limit int64 }) {
		numbers := dataflow.Map(gen.Sequence(g, "numbers", 10), "fail", func(int64) string { panic("no") })
		file.WriteLines(numbers, "lines", "out/lines")
	}),
}

type buildFunc = func(*nodev1.Job, *slog.Logger) (*plan.Graph, actors.Config, error)

// buildFlow builds the flow of a job. The job's argument is the number of records, -1 for no end.
func (tc *testCluster) buildFlow(j *nodev1.Job, log *slog.Logger) (*plan.Graph, actors.Config, error) {
	cfg := actors.Config{
		Parallelism: tc.parallelism, CheckpointInterval: tc.interval, From: tc.from, StoreBytes: 16 << 20,
		Logger: log, Restart: actors.RestartPolicy{UserAttempts: -1}, Consent: tc.consent,
	}
	if cfg.Parallelism == 0 { // names may change in tests that set the parallelism
		cfg.Parallelism = len(tc.names)
	}
	f := flows[j.Flow]
	if f == nil {
		return nil, cfg, fmt.Errorf("no flow %q", j.Flow)
	}
	p := struct{ Limit int64 }{}
	var err error
	if p.Limit, err = strconv.ParseInt(strings.Join(j.Arguments, ""), 10, 64); err != nil {
		return nil, cfg, err
	}
	g, err := f.In(j.Directory).Build(&p)
	return g, cfg, err
}

// request returns a request to submit a job. Its output goes to a directory of its name.
func (tc *testCluster) request(name, flow string, limit int) *nodev1.SubmitJobRequest {
	return &nodev1.SubmitJobRequest{Job: &nodev1.Job{
		Name: name, Flow: flow, Arguments: []string{strconv.Itoa(limit)}, Directory: tc.output(name),
	}}
}

// output returns the directory of a job's output.
func (tc *testCluster) output(name string) string {
	return filepath.Join(tc.dir, "of "+url.PathEscape(name))
}

// trySubmit submits a job through a node.
func (tc *testCluster) trySubmit(through, name, flow string, limit int) (*nodev1.Job, error) {
	r, err := tc.client(through).SubmitJob(tc.t.Context(), tc.request(name, flow, limit))
	return r.GetJob(), err
}

// submit submits a job with the flow "count", which must be accepted.
func (tc *testCluster) submit(through, name string, limit int) *nodev1.Job {
	tc.t.Helper()
	j, err := tc.trySubmit(through, name, "count", limit)
	if err != nil {
		tc.t.Fatalf("submit %s: %v", name, err)
	}
	return j
}

// run submits a job that reads without end, and waits until it has written counts and has a savepoint.
func (tc *testCluster) run(through, name string) *nodev1.Job {
	tc.t.Helper()
	j := tc.submit(through, name, -1)
	tc.awaitOutput(name)
	tc.savepoint(through, name)
	return j
}

// savepoint waits until a job has taken a savepoint with the label "x", and returns its number.
func (tc *testCluster) savepoint(through, name string) (id uint64) {
	tc.t.Helper()
	tc.await("job "+name+" has a savepoint", func() (bool, any) {
		q := &nodev1.TakeSavepointRequest{Name: name, Label: "x"}
		r, err := tc.client(through).TakeSavepoint(tc.t.Context(), q)
		id = r.GetCheckpoint()
		return id > 0, err
	})
	return id
}

// getJob asks a node for a job.
func (tc *testCluster) getJob(through, name string) (*nodev1.Job, error) {
	r, err := tc.client(through).GetJob(tc.t.Context(), &nodev1.GetJobRequest{Name: name})
	return r.GetJob(), err
}

// awaitJob waits until a node says that a condition of a job holds.
func (tc *testCluster) awaitJob(through, name, what string, ok func(*nodev1.Job) bool) (j *nodev1.Job) {
	tc.t.Helper()
	tc.await("job "+name+" "+what, func() (bool, any) {
		var err error
		j, err = tc.getJob(through, name)
		return err == nil && ok(j), []any{j, err}
	})
	return j
}

// awaitState waits until a job is in a state. The test fails if the job ends in another one.
func (tc *testCluster) awaitState(through, name string, state nodev1.Job_State) *nodev1.Job {
	tc.t.Helper()
	return tc.awaitJob(through, name, fmt.Sprint("is ", state), func(j *nodev1.Job) bool {
		if j.State > state && isOver(j) {
			tc.t.Fatalf("waiting until job %s is %v: it is %v", name, state, j)
		}
		return j.State == state
	})
}

// end ends a job through a node.
func (tc *testCluster) end(through, name string, how nodev1.StopJobRequest_How) (*nodev1.Job, error) {
	r, err := tc.client(through).StopJob(tc.t.Context(), &nodev1.StopJobRequest{Name: name, How: how})
	return r.GetJob(), err
}

// mustEnd ends a job, which must succeed.
func (tc *testCluster) mustEnd(through, name string, how nodev1.StopJobRequest_How) *nodev1.Job {
	tc.t.Helper()
	j, err := tc.end(through, name, how)
	if err != nil {
		tc.t.Fatalf("end job %s: %v", name, err)
	}
	return j
}

// finish drains a job once it has written counts, and checks its output.
func (tc *testCluster) finish(through, name string) {
	tc.t.Helper()
	tc.await("job "+name+" has output", func() (bool, any) { return len(tc.outputFiles(name)) > 0, "no file" })
	tc.mustEnd(through, name, drain)
	if tc.countOutput(name) == 0 {
		tc.t.Error("nothing was written")
	}
}

// outputFiles returns the paths of the committed files of counts that a job has written.
func (tc *testCluster) outputFiles(name string) []string {
	tc.t.Helper()
	paths, err := filepath.Glob(filepath.Join(tc.output(name), "out", "counts-*"))
	if err != nil {
		tc.t.Fatal(err)
	}
	return paths
}

// awaitOutput waits until a job has committed another file of counts. A savepoint does not ensure that, because its
// barrier may precede the first record.
func (tc *testCluster) awaitOutput(name string) {
	tc.t.Helper()
	before := len(tc.outputFiles(name))
	tc.await("job "+name+" has more output", func() (bool, any) {
		n := len(tc.outputFiles(name))
		return n > before, fmt.Sprint(n, " files")
	})
}

// countOutput checks that a job has written each count once and without a gap, and returns how many there are.
func (tc *testCluster) countOutput(name string) int {
	tc.t.Helper()
	seen, highest := map[dataflow.Entry[int64, int64]]bool{}, map[int64]int64{}
	for _, path := range tc.outputFiles(name) {
		f, err := os.Open(path)
		if err != nil {
			tc.t.Fatal(err)
		}
		defer f.Close()
		for in := bufio.NewScanner(f); in.Scan(); {
			var e dataflow.Entry[int64, int64]
			if err := json.Unmarshal(in.Bytes(), &e); err != nil || seen[e] {
				tc.t.Errorf("%s: %s is there twice, or wrong: %v", path, in.Text(), err)
			}
			seen[e], highest[e.Key] = true, max(highest[e.Key], e.Value)
		}
	}
	want := 0
	for _, n := range highest {
		want += int(n)
	}
	if len(seen) != want {
		tc.t.Errorf("job %s has written %d counts, want %d: %v", name, len(seen), want, highest)
	}
	return len(seen)
}

// writeInput replaces the file that a job with the flow "copy" reads.
func (tc *testCluster) writeInput(job, text string) {
	tc.t.Helper()
	err := os.MkdirAll(tc.output(job), 0o777)
	if err == nil {
		err = os.WriteFile(filepath.Join(tc.output(job), input), []byte(text), 0o666)
	}
	if err != nil {
		tc.t.Fatal(err)
	}
}

// awaitDeleted waits until no node has files of a job, and none knows it.
func (tc *testCluster) awaitDeleted(job string) {
	tc.t.Helper()
	for name, n := range tc.nodes {
		tc.await("node "+name+" has nothing of job "+job, func() (bool, any) {
			_, err := os.Stat(n.jobDir(job))
			_, unknown := tc.getJob(name, job)
			gone := os.IsNotExist(err) && n.job(job).currentStore() == nil
			return gone && connect.CodeOf(unknown) == connect.CodeNotFound, []any{err, unknown}
		})
	}
}

// checkRefused checks that a request was refused for a reason.
func checkRefused(t *testing.T, err error, code connect.Code, words ...string) {
	t.Helper()
	if connect.CodeOf(err) != code {
		t.Errorf("got %v, want code %v", err, code)
	}
	for _, word := range words {
		if err != nil && !strings.Contains(err.Error(), word) {
			t.Errorf("got %q, want %q in it", err, word)
		}
	}
}

func errOf[A any](_ A, err error) error { return err }

func sorted(names []string) []string { return slices.Sorted(slices.Values(names)) }
