//go:build system

package stack

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/test/draw"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/simnet"
)

var sizes = flag.String("nodes", "10", "the `sizes` of the clusters of TestScale, in ascending order: 10,30,100")

// scaleScript gives each node two tasks of each step. A task has a split, eight key groups, eight keys and ten records
// a second.
func scaleScript(nodes int) string {
	tasks := 2 * nodes
	return fmt.Sprintf(`cluster nodes=%d servers=5 zones=3 copies=1 udp scale
thresholds actors.excerpt-bytes=1
job x parallelism=%d interval=1000
	read a seed=1 splits=%[2]d keys=%d records=%d active=4095 sticky
	s1 = Upsert a large
	write s1 memory
	set groups=%[3]d
`, nodes, tasks, 8*tasks, 100*tasks)
}

// keyedSink is the step of that job that runs in the task with the state of a key.
const keyedSink = "out1"

// A figure is a row of the table of TestScale.
type figure struct {
	Name     string
	Value    float64
	IsLinear bool // it must not grow faster than the number of other nodes
}

// TestScale runs a job on large clusters through the loss of a node and of a zone, and prints what a node pays.
func TestScale(t *testing.T) {
	long.Only(t)
	t.Parallel()
	var before []figure
	var nodesBefore int
	table := []string{"| nodes |", "|---|"}
	for size := range strings.SplitSeq(*sizes, ",") {
		nodes, _ := strconv.Atoi(size)
		s, err := parseStory(scaleScript(nodes))
		if err != nil {
			t.Fatalf("-nodes %s: %v", size, err)
		}
		v := playHere(t, s)
		keepHistory(t, "-"+size+".log", v.history)
		if v.failed() {
			t.Fatalf("%d nodes break the rule %q: %s\n%s", nodes, v.Rule, v.Why, lastLines(v.history, 100))
		}
		t.Logf("%d nodes have taken %v of CPU", nodes, v.cpu.Round(time.Second))

		table[0], table[1] = table[0]+" "+size+" |", table[1]+"--:|"
		const noise = 1.2
		for i, f := range v.Figures {
			if before == nil {
				table = append(table, "| "+f.Name+" |")
			} else if was := before[i].Value; f.IsLinear && f.Value/float64(nodes-1) > noise*was/float64(nodesBefore-1) {
				t.Errorf("%s: %.1f at %d nodes, and %.1f at %d", f.Name, was, nodesBefore, f.Value, nodes)
			}
			table[2+i] += " " + strings.TrimSuffix(fmt.Sprintf("%.1f", f.Value), ".0") + " |"
		}
		before, nodesBefore = v.Figures, nodes
	}
	t.Log("\n" + strings.Join(table, "\n"))
}

// window is a time in which nearly every key has a record.
const window = 3 * time.Second

// playScale takes the place of the faults in a story with the word scale. Lost nodes return without their disks.
func (w *world) playScale() {
	w.calm()
	w.demandProgress("scale", patience, nil, never)
	w.measureTraffic("running, each second", window.Seconds(), w.feedWindow)
	w.measureMemory()

	workers := w.machines[w.cluster.number("servers"):]
	i := slices.IndexFunc(workers, func(m *machine) bool { return m.zone != w.leader().zone })
	w.lose("a node", crash{wipes: true}, workers[i])
	w.lose("the leader's zone", crash{wipes: true, isDark: true}, w.choose("zone", nil, nil)...)

	began := time.Now()
	w.calm()
	w.note(figure{Name: "seconds until the job has all nodes back", Value: time.Since(began).Seconds()})
}

func (w *world) leader() *machine { return w.choose("lead", nil, nil)[0] }

func (w *world) feedWindow() {
	w.feed(window)
	w.sleep(window)
}

// running returns the machines that have a process.
func (w *world) running() []*machine {
	return slices.DeleteFunc(slices.Clone(w.machines), func(m *machine) bool { return m.process == nil })
}

// lose destroys some machines. The job must go on, with the keys of the others where they were.
func (w *world) lose(what string, c crash, lost ...*machine) {
	w.await("scale", "all state has its replicas", func() error {
		for _, m := range w.running() {
			a, err := m.node().ListNodes(context.Background(), &nodev1.ListNodesRequest{Own: true})
			if err != nil || a.Nodes[0].MissingReplicas > 0 {
				return errors.Join(err, fmt.Errorf("%s lacks some", m.name))
			}
		}
		return nil
	})
	before, began := w.owners.take(), time.Now()
	w.restart(c, forever, lost...)
	w.measureTraffic("loss of "+what, 1, func() { w.demandProgress("scale", w.recoveryTime(), lost, never) })
	w.note(figure{Name: "loss of " + what + ": seconds until new output", Value: time.Since(began).Seconds()})
	w.feedWindow()

	stayed, heirs := 0, map[*machine]bool{}
	for key, now := range w.owners.all() {
		if was := before[key]; slices.Contains(lost, was) {
			heirs[now] = true
		} else if was != nil {
			w.judge.demand(now == was, "sticky keys", "key %d has moved from %s to %s", key, was.name, now.name)
			stayed++
		}
	}
	w.judge.demand(stayed > len(before)/3 && len(heirs) > 1, "sticky keys",
		"%d of %d keys have been seen to stay, and %d nodes have taken the others", stayed, len(before), len(heirs))
	w.note(figure{Name: "loss of " + what + ": nodes that take its keys", Value: float64(len(heirs))})
}

// measure notes a figure of the leader of the job, and the highest of the nodes that lead neither the job nor Raft.
func (w *world) measure(name string, isLinear bool, of func(*machine) float64) {
	var highest float64
	for _, m := range w.running() {
		if m != w.leader() && m.name != w.judge.leader() {
			highest = max(highest, of(m))
		}
	}
	w.note(figure{name + ", node", highest, isLinear})
	w.note(figure{name + ", leader", of(w.leader()), false})
}

// measureTraffic notes the traffic during f, divided by per.
func (w *world) measureTraffic(name string, per float64, f func()) {
	for _, m := range w.running() {
		m.process.host.TakeTraffic()
	}
	f()
	traffic := map[*machine]simnet.Traffic{}
	for _, m := range w.running() {
		traffic[m] = m.process.host.TakeTraffic()
	}
	isSteady := per > 1 // a recovery takes a time of its own
	w.measure(name+": messages", isSteady, func(m *machine) float64 { return float64(traffic[m].Messages) / per })
	w.measure(name+": kB", isSteady, func(m *machine) float64 { return float64(traffic[m].Bytes) / 1e3 / per })
}

// measureMemory notes what nodes hold. They share a heap, so only the mean of that is known.
func (w *world) measureMemory() {
	w.measure("connections", true, func(m *machine) float64 { return float64(m.process.host.Connections()) })
	w.measure("memory bound in MiB", true, func(m *machine) float64 {
		return float64(m.node().Uses()[0].Bound.Total >> 20)
	})
	var s runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&s)
	nodes := float64(len(w.machines))
	w.note(figure{"heap and stacks in MiB, mean", float64(s.HeapAlloc+s.StackInuse) / (1 << 20) / nodes, true})
	w.note(figure{"goroutines, mean", float64(runtime.NumGoroutine()) / nodes, true})
}

// owners has the machine that has last written each key to keyedSink. Any goroutine may call its methods.
type owners struct {
	mu    sync.Mutex
	byKey map[int64]*machine
}

func (o *owners) add(m *machine, written []draw.Event) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, e := range written {
		o.byKey[e.Key] = m
	}
}

func (o *owners) all() map[int64]*machine {
	o.mu.Lock()
	defer o.mu.Unlock()
	return maps.Clone(o.byKey)
}

// take is all, and forgets them.
func (o *owners) take() (all map[int64]*machine) {
	o.mu.Lock()
	defer o.mu.Unlock()
	all, o.byKey = o.byKey, map[int64]*machine{}
	return all
}
