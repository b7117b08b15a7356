//go:build system

package e2e

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/test/kit/long"
)

var (
	wideTasks  = flag.Int("wide.tasks", 24, "parallelism of TestWide")
	wideRounds = flag.Int64("wide.rounds", 20, "records for each key in TestWide and TestWideCost")
)

// TestWide overloads three nodes with a high parallelism, and kills one. It logs the time of the start, and the memory.
func TestWide(t *testing.T) {
	long.Only(t)
	t.Parallel()
	c := startCluster(t, newLoopback(t, 3), nil, "a", "b", "c")
	defer c.saveLogs()
	c.awaitReady()
	began, gate := time.Now(), filepath.Join(c.dir, "gate")
	c.submit("wide", wideWork(*wideTasks, *wideRounds, "interval=1s", "gate="+gate))
	c.awaitJob("wide", "has started", func(j *nodev1.Job) bool { return j.Opened != nil })
	t.Logf("started in %v", time.Since(began))
	c.awaitSteady("wide", nil)

	for i, name := range c.names {
		own, err := c.client(i).ListNodes(t.Context(), &nodev1.ListNodesRequest{Own: true})
		if err != nil {
			t.Fatal(err)
		}
		status := c.procFields(i, "status")
		peak, _ := strconv.ParseUint(status[slices.Index(status, "VmHWM:")+1], 10, 64)
		t.Logf("node %s has had %d MiB, with a bound of %d MiB", name, peak>>10, own.Nodes[0].UsedMemory>>20)
		if peak == 0 || peak<<10 > own.Nodes[0].UsedMemory {
			t.Errorf("node %s has exceeded its bound", name)
		}
	}

	c.cause(fault{kind: "killed", node: 2})
	if err := os.WriteFile(gate, nil, 0o666); err != nil {
		t.Fatal(err)
	}
	c.checkWide("wide", *wideRounds)
	if c.resumed() == 0 {
		t.Error("the job has not resumed from a checkpoint")
	}
	c.stop()
}

// TestWideCost logs the CPU time of three nodes for the same input at parallelism 64 and 6, in turns.
func TestWideCost(t *testing.T) {
	long.Only(t)
	c := startCluster(t, newLoopback(t, 3), nil, "a", "b", "c")
	used := func() (seconds float64) {
		for i := range c.names {
			for _, field := range c.procFields(i, "stat")[13:15] {
				ticks, _ := strconv.ParseFloat(field, 64)
				seconds += ticks / 100
			}
		}
		return seconds
	}
	cost := func(round, tasks int) float64 {
		name, before := fmt.Sprintf("wide-%d-%d", round, tasks), used()
		c.submit(name, wideWork(tasks, *wideRounds))
		c.checkWide(name, *wideRounds)
		return used() - before
	}
	c.awaitReady()
	for round := range 3 {
		few, many := cost(round, 6), cost(round, 64)
		t.Logf("%.1f s ÷ %.1f s = %.2f", many, few, many/few)
	}
	c.stop()
}

// procFields returns the words of a file that the kernel has about a node.
func (c *testCluster) procFields(node int, name string) []string {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", c.nodes[node].Pid(), name))
	if err != nil {
		c.t.Fatal(err)
	}
	return strings.Fields(string(text))
}

func wideWork(tasks int, rounds int64, more ...string) work {
	return work{flow: "wide", arguments: append(more, fmt.Sprint("parallelism=", tasks), fmt.Sprint("rounds=", rounds))}
}

// checkWide waits for the end of a job of wideFlow, and compares its output with the sums of arithmetic series.
func (c *testCluster) checkWide(name string, rounds int64) {
	c.awaitJob(name, "has finished", func(j *nodev1.Job) bool {
		<-time.After(200 * time.Millisecond) // answers cost the nodes CPU time
		return j.State == nodev1.Job_STATE_ENDED
	})
	var got, want []string
	paths, _ := filepath.Glob(filepath.Join(c.outputDir(name), "sums-*")) // the pattern is valid
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			c.t.Fatal(err)
		}
		got = slices.AppendSeq(got, strings.Lines(string(text)))
	}
	for key := range int64(wideKeys) {
		want = append(want, fmt.Sprintln(key, rounds*key+wideKeys*rounds*(rounds-1)/2))
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		c.t.Errorf("job %s has written %d lines, which are not the %d right ones", name, len(got), len(want))
	}
}
