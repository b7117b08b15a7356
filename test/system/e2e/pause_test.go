//go:build system

package e2e

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/cluster/timeouts"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/test/kit/platform"
)

// TestPauses stops the process that leads the cluster for most of the tolerance, and then all processes for longer than
// a silent node is waited for. The job must not restart, and must write each record once.
func TestPauses(t *testing.T) {
	t.Parallel()
	const job = "failover"
	c := startCluster(t, newLoopback(t, 3), nil, "a", "b", "c")
	in := ticks{Start: time.Now().UnixNano(), Rate: 500}
	c.submit(job, work{flow: job, arguments: []string{
		fmt.Sprint("ticks-start=", in.Start), fmt.Sprint("ticks-rate=", in.Rate), fmt.Sprint("keys=", *failoverKeys),
		"interval=500ms", "parallelism=3",
	}})
	out := committed{c: c, in: in, dir: c.outputDir(job), files: map[string]bool{}}
	c.awaitSteady(job, func(j *nodev1.Job) bool { return len(j.Nodes) == len(c.names) })
	out.await(time.Now())
	before := c.resumed()

	times := timeouts.Default()
	c.cause(fault{"stopped", slices.Index(c.names, c.leader()), times.Tolerance * 7 / 10})
	out.await(time.Now())

	for _, p := range c.nodes {
		_ = p.Signal(platform.Stop)
	}
	<-time.After(times.Loss + time.Second)
	for _, p := range c.nodes {
		_ = p.Signal(platform.Continue)
	}
	out.await(time.Now())

	if n := c.resumed() - before; n > 0 {
		t.Errorf("the job has restarted %d times%s", n, c.logs())
	}
	c.endJob(job, nodev1.StopJobRequest_HOW_STOP)
	c.stop()
	out.checkComplete()
}
