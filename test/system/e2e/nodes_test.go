//go:build system

package e2e

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"connectrpc.com/connect"

	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/proto/node/v1/nodev1connect"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/platform"
	"github.com/flyball-stream/flyball/test/kit/process"
)

var nodesKind = flag.String("nodes.faults", "", "regular expression for kinds of faults, such as killed")

// TestCluster kills, stops, wipes and cuts off nodes while jobs run on them. The output of the jobs must be right. The
// first job runs on all nodes, the second on two of them.
func TestCluster(t *testing.T) {
	t.Parallel()
	c := startCluster(t, newProxies(t, 4), nil, "a", "b", "c", "d")
	wide := flights(t, 100_000, 1, 25_000)
	narrow := wide
	narrow.arguments = append(slices.Clone(wide.arguments), "parallelism=2") // the last value counts

	r := newTrial(c, time.Second)
	faults := cmp.Or(*trials, long.Cases(2, 2, 6))
	r.run([]work{wide}, (faults+1)/2)
	r.run([]work{narrow}, faults/2)
	t.Logf("%d times a job resumed from a checkpoint", c.resumed())
	c.stop()
}

// A testCluster is a set of nodes on a network that can fail. The first three nodes are servers, so the cluster
// survives the loss of any node.
type testCluster struct {
	t            *testing.T
	dir          string
	names        []string
	network      network
	nodes        []*process.Process
	earlier      []string      // what the earlier processes of each node logged
	certificates *certificates // nil without TLS
	program      string        // that nodes start from now on; "" for the test binary
}

const servers = 3

func startCluster(t *testing.T, network network, certificates *certificates, names ...string) *testCluster {
	c := &testCluster{
		t: t, dir: t.TempDir(), names: names, network: network, certificates: certificates,
		nodes: make([]*process.Process, len(names)), earlier: make([]string, len(names)),
	}
	for i := range c.names {
		c.startNode(i)
	}
	return c
}

// listens matches what a node logs about its address.
var listens = regexp.MustCompile(`at https?://([0-9.:]+)/`)

// startNode starts a node for the first time or again, and waits until it listens.
func (c *testCluster) startNode(i int) {
	c.t.Helper()
	address, command := c.network.listenOn(i)
	args := []string{"node", "-name", c.names[i], "-data", c.dataDir(i), "-listen", address,
		"-advertise", c.network.peerAddress(i), "-drain-timeout", "2m"} // on a busy machine the default may be short
	if i < servers {
		args = append(args, "-server", "-bootstrap-expect", strconv.Itoa(servers))
	}
	for j := range c.names {
		args = append(args, "-join", c.network.peerAddress(j))
	}
	args = append(args, c.certificates.flags(c.t, c.names[i])...)

	if c.program != "" {
		command = append(command, "sh", "-c", `exec "$0"`, c.program) // ignores the test binary, which follows
	}

	p := process.StartUnder(c.t, child{Args: args, Trap: c.trap()}, 3*time.Hour, command...)
	c.nodes[i] = p
	began := time.Now()
	p.Await(c.t, "the node's address", func() bool {
		// A trap may kill a node just after it has logged its address, and the log takes a moment to arrive.
		if time.Since(began) > time.Minute && p.Ended() {
			c.t.Fatalf("node %s has ended at its start:\n%s", c.names[i], p.Said())
		}
		found := listens.FindStringSubmatch(p.Said())
		if found != nil {
			c.network.setListening(i, found[1])
		}
		return found != nil
	})
}

func (c *testCluster) dataDir(i int) string { return filepath.Join(c.dir, c.names[i]) }

func (c *testCluster) trap() trap { return trap(c.dir) }

// client returns a client for the API of a node.
func (c *testCluster) client(i int) nodev1connect.NodeServiceClient {
	return nodev1connect.NewNodeServiceClient(c.certificates.client(), c.certificates.scheme()+c.network.testAddress(i))
}

// A fault harms a node for some time.
type fault struct {
	kind  string
	node  int
	lasts time.Duration
}

func (f fault) String() string { return fmt.Sprintf("%s for %v", f.kind, f.lasts) }

// wiped is the kind of a fault that kills a node and removes its data.
const wiped = "wiped"

// kinds returns the kinds of faults that can happen to a node.
func (c *testCluster) kinds() []string {
	return append([]string{"killed", "stopped", wiped}, slices.Sorted(maps.Keys(c.network.faults()))...)
}

// cause causes a fault and returns after its end.
func (c *testCluster) cause(f fault) {
	switch f.kind {
	case "killed", wiped:
		_ = c.nodes[f.node].Signal(os.Kill)
		c.nodes[f.node].Wait(c.t, nil)
		c.earlier[f.node] += c.nodes[f.node].Said()
		if f.kind == wiped {
			if err := os.RemoveAll(c.dataDir(f.node)); err != nil {
				c.t.Fatal(err)
			}
		}
		<-time.After(f.lasts)
		c.startNode(f.node)
	case "stopped":
		_ = c.nodes[f.node].Signal(platform.Stop)
		<-time.After(f.lasts)
		_ = c.nodes[f.node].Signal(platform.Continue)
	default:
		end := c.network.faults()[f.kind](f.node)
		<-time.After(f.lasts)
		end()
	}
}

// awaitJob asks one node after another for a job until ok accepts the answer.
func (c *testCluster) awaitJob(name, goal string, ok func(*nodev1.Job) bool) *nodev1.Job {
	c.t.Helper()
	timeout, cancel := context.WithTimeout(c.t.Context(), 3*time.Minute)
	defer cancel()
	for i := 0; ; i++ {
		ctx, cancel := context.WithTimeout(timeout, 2*time.Second)
		r, err := c.client(i%len(c.names)).GetJob(ctx, &nodev1.GetJobRequest{Name: name})
		cancel()
		if err == nil && ok(r.Job) {
			return r.Job
		}
		if timeout.Err() != nil {
			c.t.Fatalf("waited too long until job %s %s: the last answer was %v, %v%s", name, goal, r, err, c.logs())
		}
		<-time.After(50 * time.Millisecond)
	}
}

// logs returns what all nodes have logged.
func (c *testCluster) logs() string {
	var b strings.Builder
	for i := range c.nodes {
		fmt.Fprintf(&b, "\n%s:\n%s", c.names[i], c.log(i))
	}
	return b.String()
}

// log returns what all processes of a node have logged.
func (c *testCluster) log(i int) string { return c.earlier[i] + c.nodes[i].Said() }

// resumed returns how often jobs have resumed from a checkpoint.
func (c *testCluster) resumed() (n int) {
	for i := range c.nodes {
		n += strings.Count(c.log(i), "msg=resuming")
	}
	return n
}

// awaitReady waits until each node reports that the cluster can lose another node, or that it is drained.
func (c *testCluster) awaitReady() {
	c.t.Helper()
	deadline := time.Now().Add(3 * time.Minute)
	for i := 0; i < len(c.names); {
		answer := "no answer"
		r, err := c.certificates.client().Get(c.certificates.scheme() + c.network.testAddress(i) + "/readyz")
		if err == nil {
			b, _ := io.ReadAll(r.Body)
			_ = r.Body.Close()
			answer = string(b)
			if r.StatusCode == http.StatusOK || strings.Contains(answer, "drain -undo") {
				i++
				continue
			}
		}
		if time.Now().After(deadline) {
			c.t.Fatalf("node %s is not ready: %s%s", c.names[i], answer, c.logs())
		}
		<-time.After(20 * time.Millisecond)
	}
}

// submit submits a job when all nodes are ready. It tries again if a node was unavailable.
func (c *testCluster) submit(name string, w work) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), 3*time.Minute)
	defer cancel()
	for {
		c.awaitReady()
		_, err := c.client(0).SubmitJob(ctx, &nodev1.SubmitJobRequest{Job: &nodev1.Job{
			Name: name, Flow: w.flow, Arguments: append(w.arguments, "out="+c.outputDir(name)), Directory: c.dir,
		}})
		switch code := connect.CodeOf(err); {
		case err == nil || code == connect.CodeAlreadyExists: // an earlier call may have succeeded after its timeout
			return
		case code != connect.CodeUnavailable && code != connect.CodeDeadlineExceeded || ctx.Err() != nil:
			c.t.Fatal(err)
		}
		<-time.After(100 * time.Millisecond)
	}
}

func (c *testCluster) outputDir(job string) string { return filepath.Join(c.dir, "output of "+job) }

// stop interrupts all nodes and waits for their ends.
func (c *testCluster) stop() {
	for _, p := range c.nodes {
		_ = p.Signal(os.Interrupt)
	}
	for _, p := range c.nodes {
		p.Wait(c.t, &report{})
	}
}
