//go:build system

package e2e

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/file"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/test/kit/long"
)

var failoverKeys = flag.Int64("failover.keys", 4000, "keys of the job of TestFailover; a multiple of 8")

// failoverFlow writes a line for each number, with the count of its key.
var failoverFlow = dataflow.Define("failover", dataflow.ExactlyOnce, func(g *dataflow.Graph, p countedParams) {
	byKey := dataflow.KeyBy(p.Ticks.read(g), "by-key", func(i int64) int64 { return i % p.Keys })
	counts := dataflow.Rolling(byKey, "count", agg.Aggregate[int64, tally, tally]{
		Name:   "tally",
		Add:    func(t tally, i int64) tally { return tally{t.Count + 1, i} },
		Result: func(t tally) tally { return t },
	})
	lines := dataflow.Map(counts, "lines", func(c counted) string { return fmt.Sprint(c.Value.Latest, c.Value.Count) })
	file.WriteLines(lines, "out", filepath.Join(p.Out, "counts"))
	dataflow.Write(counts, "probe", probe[counted]{})
})

// TestFailover kills each of three nodes in turn. Without that node, the job must commit a record that was due after
// the kill. The test logs how long that takes. Each record must be written once, with the right count.
func TestFailover(t *testing.T) {
	long.Only(t)
	t.Parallel()
	const job, interval = "failover", 500 * time.Millisecond
	c := startCluster(t, newLoopback(t, 3), nil, "a", "b", "c")
	defer c.saveLogs()
	c.awaitReady()
	in := ticks{Start: time.Now().UnixNano(), Rate: 20_000}
	c.submit(job, work{flow: job, arguments: []string{
		fmt.Sprint("ticks-start=", in.Start), fmt.Sprint("ticks-rate=", in.Rate), fmt.Sprint("keys=", *failoverKeys),
		fmt.Sprint("interval=", interval), "parallelism=3",
	}})
	out := committed{c: c, in: in, dir: c.outputDir(job), files: map[string]bool{}}
	out.await(in.dueAt(*failoverKeys))

	random, byRole := rand.New(rand.NewPCG(*seed, 0)), map[string][][]time.Duration{}
	var order []int // in a fixed order the kills would follow the lead of the job
	for i := range cmp.Or(*trials, 1) {
		order = append(order, random.Perm(len(c.names))...)
		node := order[i]
		j := c.awaitSteady(job, func(j *nodev1.Job) bool { return len(j.Nodes) == len(c.names) })
		role := roles[[2]bool{j.Nodes[0] == c.names[node], c.leader() == c.names[node]}]
		out.await(time.Now())
		<-time.After(time.Duration(random.Int64N(int64(interval))))

		killed := time.Now()
		_ = c.nodes[node].Signal(os.Kill)
		took := out.await(killed).Sub(killed)
		logged := c.recovery(fault{}, killed.Truncate(time.Millisecond), false).times // logs have milliseconds
		times := []time.Duration{logged[0], logged[len(logged)-1], took}
		byRole[role], byRole["**any**"] = append(byRole[role], times), append(byRole["**any**"], times)
		t.Logf("kill %d, of %s (%s): steps %v, output %v", i+1, c.names[node], role, logged, took)

		c.cause(fault{kind: "killed", node: node}) // starts it again
		c.awaitReady()
	}
	c.endJob(job, nodev1.StopJobRequest_HOW_STOP)
	c.stop()
	out.checkComplete()
	t.Log(failoverTable(byRole))
}

// roles describe a node by whether it leads the job, and the cluster.
var roles = map[[2]bool]string{
	{false, false}: "no leader", {true, true}: "leader of job and cluster",
	{true, false}: "leader of the job", {false, true}: "leader of the cluster",
}

// failoverTable formats the median, the least and the most of each time in Markdown.
func failoverTable(byRole map[string][][]time.Duration) string {
	text := "\n| killed node | kills | noticed, s | first record, s | new output committed, s |\n|---|---|---|---|---|"
	for _, role := range slices.Sorted(maps.Keys(byRole)) {
		kills, n := byRole[role], len(byRole[role])
		text += fmt.Sprintf("\n| %s | %d |", role, n)
		for i := range kills[0] {
			slices.SortFunc(kills, func(a, b []time.Duration) int { return cmp.Compare(a[i], b[i]) })
			median := (kills[(n-1)/2][i] + kills[n/2][i]) / 2
			text += fmt.Sprintf(" %.2f (%.2f – %.2f) |", median.Seconds(), kills[0][i].Seconds(),
				kills[n-1][i].Seconds())
		}
	}
	return text
}

// committed follows the visible files of failoverFlow.
type committed struct {
	c       *testCluster
	in      ticks
	dir     string
	files   map[string]bool // that were read
	written []bool          // by number, up to the highest
}

// await returns the time at which a record is visible that was due after a time.
func (o *committed) await(after time.Time) time.Time {
	for time.Since(after) < 3*time.Minute {
		seen := o.read()
		if o.in.dueAt(int64(len(o.written) - 1)).After(after) {
			return seen
		}
		<-time.After(10 * time.Millisecond)
	}
	o.c.t.Fatalf("there is no new output%s", o.c.lastLogs())
	return time.Time{}
}

// read checks the new files, and returns the time at which it has found them.
func (o *committed) read() time.Time {
	paths, _ := filepath.Glob(filepath.Join(o.dir, "counts-*")) // the pattern is valid
	seen := time.Now()
	for _, path := range slices.DeleteFunc(paths, func(p string) bool { return o.files[p] }) {
		text, err := os.ReadFile(path)
		if err != nil {
			o.c.t.Fatal(err)
		}
		o.files[path] = true
		for line := range strings.Lines(string(text)) {
			number, count, _ := strings.Cut(strings.TrimSpace(line), " ")
			i, err := strconv.Atoi(number)
			o.written = append(o.written, make([]bool, max(0, i+1-len(o.written)))...)
			if err != nil || o.written[i] || count != strconv.Itoa(i/int(*failoverKeys)+1) {
				o.c.t.Fatalf("%s: the line %q is wrong, or was written before", path, line)
			}
			o.written[i] = true
		}
	}
	return seen
}

// checkComplete looks for gaps in each split. The job must have stopped.
func (o *committed) checkComplete() {
	o.read()
	for i := tickSplits; i < len(o.written); i++ {
		if o.written[i] && !o.written[i-tickSplits] {
			o.c.t.Fatalf("record %d is missing", i-tickSplits)
		}
	}
}
