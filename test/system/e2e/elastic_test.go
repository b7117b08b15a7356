//go:build system

package e2e

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/port"
)

var (
	elasticKeys    = flag.Int64("elastic.keys", 4000, "keys of the jobs of TestElastic; a multiple of 8")
	elasticRate    = flag.Int64("elastic.rate", 5000, "their records per second; 0 for half of what the nodes can do")
	elasticRounds  = flag.Int("elastic.rounds", 1, "how often TestElastic repeats each change")
	elasticWindows = flag.Bool("elastic.windows", true, "give each key a window besides its count")
	elasticChanges = flag.String("elastic.changes", "", "some of rescale,drain,terminate,roll; all with -long")
	elasticEvery   = flag.Duration("elastic.interval", 500*time.Millisecond, "time between checkpoints")
)

// TestElastic changes a job on three nodes without faults. No record may be written twice or get a wrong count, and the
// job may only stop for a new build. The test logs how long the changes take and how long they hold up records.
func TestElastic(t *testing.T) {
	long.Only(t)
	t.Parallel()
	c := startCluster(t, newLoopback(t, 3), nil, "a", "b", "c")
	defer c.saveLogs()
	e := &elastic{testCluster: c, rate: *elasticRate}
	if e.rate == 0 {
		e.rate = e.measureCapacity() / 2
	}

	changes := cmp.Or(*elasticChanges, []string{"drain,roll", "rescale,drain,terminate,roll"}[long.Cases(0, 0, 1)])
	for _, part := range []struct {
		name   string
		change func() (stops int)
	}{{"rescale", e.rescale}, {"drain", e.drain}, {"terminate", e.terminateAndJoin}, {"roll", e.roll}} {
		if !strings.Contains(changes, part.name) {
			continue
		}
		e.start(part.name, e.rate)
		e.reportCPUs()
		resumed := c.resumed()
		stops := part.change()
		c.endJob(e.job, nodev1.StopJobRequest_HOW_STOP)

		if twice, wrong := c.history(e.began).faults(); twice != 0 || wrong != 0 {
			t.Errorf("%s: %d records were written twice, and %d with a wrong count%s",
				e.job, twice, wrong, c.lastLogs())
		}
		if got := c.resumed() - resumed; got != stops {
			t.Errorf("%s: the job has resumed %d times, want %d%s", e.job, got, stops, c.lastLogs())
		}
		c.endJob(e.job, nodev1.StopJobRequest_HOW_FORGET)
	}
	c.stop()
}

// loopback is a network without faults, on which nodes reach each other directly. It has their addresses.
type loopback []string

func newLoopback(t *testing.T, n int) loopback { return port.Several(t, n) }

func (l loopback) listenOn(i int) (string, []string)   { return l[i], nil }
func (l loopback) setListening(int, string)            {}
func (l loopback) peerAddress(i int) string            { return l[i] }
func (l loopback) testAddress(i int) string            { return l[i] }
func (l loopback) faults() map[string]func(int) func() { return nil }

// elastic runs jobs of countedFlow and changes them.
type elastic struct {
	*testCluster
	rate  int64 // records per second
	job   string
	began time.Time // of the job
}

// start submits a job and waits until it has all its keys.
func (e *elastic) start(job string, rate int64) {
	e.job, e.began = job, time.Now()
	e.awaitReady()
	e.submit(job, work{flow: "counted", arguments: append(ticks{Rate: rate}.arguments(), "parallelism=3",
		fmt.Sprint("interval=", *elasticEvery), fmt.Sprint("keys=", *elasticKeys),
		fmt.Sprint("windows=", *elasticWindows))})
	e.awaitSteady(job, func(j *nodev1.Job) bool { return j.GetFigures().GetRecordsRead() > uint64(2**elasticKeys) })
}

// awaitCheckpoints waits for some checkpoints while the job runs on all nodes, and returns the job.
func (e *elastic) awaitCheckpoints(n int) (j *nodev1.Job) {
	for range n {
		j = e.awaitSteady(e.job, func(j *nodev1.Job) bool { return len(j.Nodes) == len(e.names) })
	}
	return j
}

// measureCapacity returns the records per second of a job without a limit, over five checkpoints.
func (e *elastic) measureCapacity() int64 {
	e.start("capacity", 0)
	began := time.Now()
	e.awaitCheckpoints(5)
	s := since(began)
	e.endJob(e.job, nodev1.StopJobRequest_HOW_FORGET)

	rate := int64(e.history(e.began).written(s) / s.length().Seconds())
	e.report("%d records a second", rate)
	return rate
}

// reportCPUs logs how busy the machine is while the job runs undisturbed. Checkpoints take their time at any
// rate, so half of the highest rate needs more than half of the CPUs.
func (e *elastic) reportCPUs() {
	idleBefore, allBefore := cpuTicks()
	e.awaitCheckpoints(3)
	if idle, all := cpuTicks(); all > allBefore {
		e.report("the CPUs are %.0f%% busy", 100-100*(idle-idleBefore)/(all-allBefore))
	}
}

// cpuTicks returns the idle time and the whole time of all CPUs, or zeros if the system is not Linux.
func cpuTicks() (idle, all float64) {
	text, _ := os.ReadFile("/proc/stat")
	var user, nice, system, waiting, interrupts, softInterrupts float64
	_, _ = fmt.Sscanf(string(text), "cpu %f %f %f %f %f %f %f",
		&user, &nice, &system, &idle, &waiting, &interrupts, &softInterrupts)
	return idle + waiting, user + nice + system + idle + waiting + interrupts + softInterrupts
}

// report logs a result with the load of the machine.
func (e *elastic) report(format string, args ...any) {
	e.t.Helper()
	text, _ := os.ReadFile("/proc/loadavg")
	load, _, _ := strings.Cut(string(text), " ")
	e.t.Logf("%s: %s (load %s)", e.job, fmt.Sprintf(format, args...), load)
}

// rescale goes from three subtasks to four and back, which moves a quarter of the keys each time.
func (e *elastic) rescale() (stops int) {
	var moves, calm []span
	for i := range 2 * *elasticRounds {
		began := time.Now()
		e.mustChange(i%3, rescaling(e.job, 4-i%2))
		moves = append(moves, since(began))
		e.awaitCheckpoints(1)
		began = time.Now()
		e.awaitCheckpoints(1)
		calm = append(calm, since(began))
	}

	h := e.history(e.began)
	e.reportMoves(h, "a quarter of the keys", moves)
	e.reportPauses(h, "ordinary checkpoints", env.BeforeInject, env.AfterPublish, calm)
	return 0
}

// drain drains the leader of the job and another node in turn.
func (e *elastic) drain() (stops int) {
	return e.leaveAndJoin(func(i int) { e.mustChange((i+1)%3, draining(e.names[i], false)) },
		func(i int) { e.mustChange(i, draining(e.names[i], true)) })
}

// terminateAndJoin sends SIGTERM to the leader of the job and to another node in turn.
func (e *elastic) terminateAndJoin() (stops int) { return e.leaveAndJoin(e.terminate, e.restart) }

func (e *elastic) leaveAndJoin(leave, join func(node int)) (stops int) {
	var left [2][]span // by the place of the node in the job, which has its leader first
	for i := range 2 * *elasticRounds {
		e.awaitReady()
		name := e.awaitCheckpoints(1).Nodes[i%2]
		node, began := slices.Index(e.names, name), time.Now()
		leave(node)
		left[i%2] = append(left[i%2], since(began))

		if nodes := e.awaitSteady(e.job, nil).Nodes; slices.Contains(nodes, name) {
			e.t.Errorf("%s: the job runs on %v after %s has left", e.job, nodes, name)
		}
		join(node)
	}
	e.awaitCheckpoints(1)

	h := e.history(e.began)
	e.reportMoves(h, "the leader of the job", left[0])
	e.reportMoves(h, "another node", left[1])
	return 0
}

// roll replaces one node after the other by a node of another build.
func (e *elastic) roll() (stops int) {
	var silences, delays []time.Duration
	for range *elasticRounds {
		e.program = newBuild(e.t)
		old, began := e.awaitCheckpoints(1).Build, time.Now()
		for i := range e.names {
			e.terminate(i)
			e.restart(i)
			e.awaitReady()
		}
		if e.awaitCheckpoints(1).Build == old {
			e.t.Errorf("the job still runs on build %s", old)
		}

		h, s := e.history(e.began), since(began)
		_, delay := h.during(s)
		silences, delays = append(silences, h.silence(s)), append(delays, delay)
	}
	e.report("%d builds; no record is written for %s; delay of records %s",
		len(delays), spread(silences), spread(delays))
	return *elasticRounds
}

// newBuild returns the path of a copy of the test binary with another hash.
func newBuild(t *testing.T) string {
	program, err := os.ReadFile(os.Args[0])
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "node")
	if err := os.WriteFile(path, append(program, path...), 0o700); err != nil {
		t.Fatal(err)
	}
	return path
}

// reportMoves logs the duration of moves, the throughput during them as a share of the rate, and their pauses.
func (e *elastic) reportMoves(h history, what string, moves []span) {
	e.t.Helper()
	var took []time.Duration
	var shares []float64
	for _, s := range moves {
		took = append(took, s.length())
		shares = append(shares, h.written(s)/s.length().Seconds()/float64(e.rate))
	}
	slices.Sort(shares)
	e.report("%s, %d times: takes %s; throughput median %.2f, least %.2f of %d records a second",
		what, len(moves), spread(took), shares[len(shares)/2], shares[0], e.rate)
	e.reportPauses(h, "switches", env.BeforeSwitch, env.AfterSwitch, moves)
}

// reportPauses logs the longest pause of Write, and the longest delay of a record, from one fault point to another.
func (e *elastic) reportPauses(h history, what, first, last string, within []span) {
	e.t.Helper()
	var pauses, delays []time.Duration
	for _, outer := range within {
		for _, s := range h.spans(first, last, outer) {
			pause, delay := h.during(s)
			pauses, delays = append(pauses, pause), append(delays, delay)
		}
	}
	if len(pauses) == 0 {
		e.t.Errorf("%s: there were no %s", e.job, what)
		return
	}
	e.report("  %d %s: pause of Write %s; delay of records %s", len(pauses), what, spread(pauses), spread(delays))
}

// spread describes some durations. With fewer than 100 of them, the 99th percentile is the longest.
func spread(all []time.Duration) string {
	slices.Sort(all)
	at := func(percent int) time.Duration { return all[(len(all)*percent+99)/100-1].Round(time.Millisecond) }
	return fmt.Sprintf("median %v, p99 %v, longest %v", at(50), at(99), at(100))
}
