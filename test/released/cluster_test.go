//go:build system

package released

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/flyball-stream/flyball/test/kit/long"
)

// A cluster has what the stored state of its nodes depends on.
type cluster struct {
	program func(args ...string) program
	dir     string // below the place
	port    int    // of the first node
	size    int
	peers   bool // the nodes have -peers instead of -join
}

// clusters are stored with a job in progress. They have the same directory and ports, so only one runs at a time.
// Those that wait longest come first, while other tests need the CPUs.
var clusters = []struct {
	archive, job string
	cluster
	// unaided lets the job read all its input at its stored rate, which takes a quarter of a minute. The other jobs
	// are submitted again without a rate when they have taken checkpoints of their own.
	unaided bool
}{
	{"peers-stop", "windows", cluster{flows, "cluster", 7801, 2, true}, true},
	{"cluster-stop", "kinds", cluster{flows, "cluster", 7801, 3, false}, false},
	{"cluster-kill", "joins", cluster{flows, "cluster", 7801, 3, false}, false},
	{"excerpts-kill", "kinds", cluster{flows, "cluster", 7801, 5, false}, false},
	{"logs-kill", "logged", loggedCluster, true},
}

// TestClusters starts the nodes of clusters that an earlier release has left behind with a job in
// progress. The job goes on by itself.
func TestClusters(t *testing.T) {
	parallel(t)
	for _, c := range clusters {
		for _, archive := range archives(t, c.archive) {
			t.Run(nameOf(archive), func(t *testing.T) {
				if !slices.Contains(gateClusters, nameOf(archive)) {
					long.Only(t)
				}
				occupy(t, c.dir, c.job)
				unpack(t, archive, c.dir, c.job)
				nodes := c.start(t, resumes)
				if !c.unaided {
					c.speedUp(t, nodes[0], c.job)
				}
				c.awaitEnd(t, nodes[0], c.job)
				checkOutput(t, c.job)
				stop(t, nodes)
			})
		}
	}
}

func (c cluster) address(i int) string { return fmt.Sprintf("127.0.0.1:%d", c.port+i) }

// ask returns a command that asks the first node.
func (c cluster) ask(command string, args ...string) program {
	return c.program(slices.Concat(strings.Fields(command), []string{"-to", c.address(0)}, args)...)
}

// submit returns the command that submits a flow with its parameters.
func (c cluster) submit(name string, flags ...string) program {
	return c.ask("submit", slices.Concat([]string{"-detach", name}, parameters(name), flags)...)
}

// start starts the nodes with variables in their environment.
func (c cluster) start(t *testing.T, env ...string) (nodes []*process) {
	t.Helper()
	var all []string
	for i := range c.size {
		all = append(all, c.address(i))
	}
	for i := range all {
		flags := []string{"-join", strings.Join(all, ","), "-server", "-bootstrap-expect", fmt.Sprint(c.size)}
		if c.peers {
			flags = []string{"-peers", strings.Join(slices.Delete(slices.Clone(all), i, i+1), ",")}
		}
		nodes = append(nodes, c.node(i, flags...).with(env...).start(t))
	}
	return nodes
}

// node returns the command line of node i, which counts from 0.
func (c cluster) node(i int, flags ...string) program {
	name := fmt.Sprintf("n%d", i+1)
	args := []string{"node", "-name", name, "-listen", c.address(i), "-data", filepath.Join(place, c.dir, name)}
	return c.program(append(args, flags...)...)
}

// stop ends all nodes at once.
func stop(t *testing.T, nodes []*process) {
	t.Helper()
	signalAll(t, nodes, syscall.SIGTERM)
	for _, n := range nodes {
		n.succeed(t)
	}
}

// signalAll sends all nodes a signal and waits for their ends.
func signalAll(t *testing.T, nodes []*process, s syscall.Signal) {
	t.Helper()
	for _, n := range nodes {
		if err := n.Process.Signal(s); err != nil {
			t.Fatal(err)
		}
	}
	for _, n := range nodes {
		n.code(t)
	}
}

// A job has fields of node.v1.Job.
type job struct {
	State       string
	Parallelism int
}

func (j job) isOver() bool {
	return slices.Contains([]string{"STATE_ENDED", "STATE_FAILED", "STATE_STOPPED", "STATE_CANCELED"}, j.State)
}

// job asks the node API for a job. It returns the zero value if the node does not answer.
func (c cluster) job(name string) job {
	var response struct{ Job job }
	_, _, text, _ := answer("POST", c.address(0), "/node.v1.NodeService/GetJob", fmt.Sprintf(`{"name": %q}`, name))
	_ = json.Unmarshal([]byte(text), &response)
	return response.Job
}

// awaitEnd waits until a job has read all its input.
func (c cluster) awaitEnd(t *testing.T, node *process, name string) {
	t.Helper()
	node.await(t, "the end of job "+name, func() bool { return c.job(name).isOver() })
	if state := c.job(name).State; state != "STATE_ENDED" {
		t.Fatalf("the job has %s, want STATE_ENDED:\n%s", state, c.ask("job", name).run(t))
	}
}

// speedUp waits until a job has resumed and taken checkpoints. Then it stops the job, and submits it without a rate.
func (c cluster) speedUp(t *testing.T, node *process, name string) {
	t.Helper()
	dir := filepath.Join(place, c.dir)
	goal := latestCheckpoint(dir) + 3
	node.await(t, "new checkpoints", func() bool { return latestCheckpoint(dir) >= goal || c.job(name).isOver() })
	if c.job(name).isOver() {
		return
	}
	p := c.ask("stop", name).start(t)
	p.code(t)
	switch state := c.job(name).State; state {
	case "STATE_STOPPED":
		c.submit(name, "-interval", "300ms", "-parallelism", "3").run(t)
	case "STATE_ENDED": // it was quicker than the command
	default:
		t.Fatalf("the job has %s after stop:\n%s", state, head(p.said()))
	}
}
