package kafka

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/platform"
	"github.com/flyball-stream/flyball/test/kit/process"
)

var (
	kills     = flag.Int("kills", 12, "the most faults that TestKills causes; at most 6 without -long")
	seed      = flag.Uint64("seed", 1, "seed of TestKills")
	allCommit = flag.Bool("commits", false, "let each process of TestKills commit between checkpoints")
)

// A child is a flow in a separate process. It counts the records of each key and writes each count.
type child struct {
	Cluster     Cluster
	In, Out     string
	State       string
	Parallelism int
	Pace        time.Duration // for 100 records of a partition
	Timeout     time.Duration
	AtLeastOnce bool
	Commits     bool // between checkpoints
	Death       process.Death
	Pause       string // the fault point at which the process stops itself, the second time
}

func TestMain(m *testing.M) {
	os.Exit(process.Main(m, func(c child) (string, bool) {
		if err := c.run(); err != nil {
			return err.Error(), false
		}
		return "", true
	}))
}

func (c child) run() error {
	guarantee := dataflow.ExactlyOnce
	if c.AtLeastOnce {
		guarantee = dataflow.AtLeastOnce
	}
	flow := dataflow.Define("count", guarantee, func(g *dataflow.Graph, _ struct{}) {
		records := c.read(g)
		byKey := dataflow.KeyBy(records, "by-key", keyOf)
		counts := dataflow.Rolling(byKey, "count", agg.Count[Record]())
		options := []WriteOption{Timeout(c.Timeout), Heal(16 << 20)}
		if c.AtLeastOnce {
			options = append(options, AtLeastOnce())
		}
		WriteFunc(counts, "out", c.Cluster.Topic(c.Out), func(e dataflow.Entry[string, int64], to *Record) error {
			to.Key, to.Value = []byte(e.Key), fmt.Appendf(nil, "%s %d", e.Key, e.Value)
			return nil
		}, options...)
	})
	g, err := flow.Build(flow.Params())
	if err != nil {
		return err
	}
	cfg := actors.Config{
		Dir: c.State, Parallelism: c.Parallelism, CheckpointInterval: 100 * time.Millisecond, Faults: c.faults(),
		Restart: actors.RestartPolicy{Attempts: -1, UserAttempts: -1},
	}
	var j *actors.Job
	if c.Commits {
		cfg.CheckpointInterval, cfg.CommitGap = time.Second, 5*time.Millisecond
		cfg.Faults = onceLogging(cfg.Faults, func() bool {
			s := j.Stats() // the barrier of each checkpoint but the first may count as a commit, too
			return s.Commits.Completed > int64(s.Checkpoints.Completed)
		})
	}
	j, err = actors.New(g, cfg)
	if err != nil {
		return err
	}
	return errors.Join(j.Run(context.Background()), j.Close())
}

// read adds the source. A backlog gets no commits between checkpoints, so for those it is the reader that waits.
func (c child) read(g *dataflow.Graph) dataflow.Stream[Record] {
	wait := pace(c.Pace)
	records := ReadFunc(g, "in", c.Cluster.Topic(c.In), func(r Record, to *Record) error {
		if c.Commits {
			wait(r)
		}
		return asIs(r, to)
	}, UntilEnd[Record]())
	return dataflow.Filter(records, "pace", func(r Record) bool { return c.Commits || wait(r) })
}

// logging is printed by a child that has committed between checkpoints.
const logging = "committed through the log"

// onceLogging puts off the faults of a running flow until it uses its log. Otherwise most would meet the checkpoint
// with which the log begins.
func onceLogging(fault func(point string), hasLogged func() bool) func(point string) {
	var isLogging atomic.Bool
	return func(point string) {
		if point == env.BeforePersist && hasLogged() && !isLogging.Swap(true) {
			fmt.Fprintln(os.Stderr, logging)
		}
		if isLogging.Load() || slices.Contains(starting, point) {
			fault(point)
		}
	}
}

// faults ends or stops the process at a point.
func (c child) faults() func(point string) {
	if c.Pause == "" {
		return c.Death.Hook()
	}
	var passed atomic.Int32
	return func(point string) {
		if point == c.Pause && passed.Add(1) == 2 {
			_ = platform.Signal(os.Getpid(), platform.Stop)
		}
	}
}

// pace makes a flow run for some seconds, so that it takes many checkpoints.
func pace(d time.Duration) func(Record) bool {
	tick := time.NewTicker(d)
	return func(r Record) bool {
		if r.Offset%100 == 0 {
			<-tick.C
		}
		return true
	}
}

func keyOf(r Record) string { return string(r.Key) }

// A siege injects faults into a flow until there were enough, and starts the flow again after each.
type siege struct {
	t      *testing.T
	r      *rand.Rand
	admin  Cluster // for the test's own requests
	child  child
	most   int
	faults map[string]int
	logged int // processes that have committed through the log
}

// settling are the points between a durable checkpoint and the end of its commit.
var settling = []string{env.AfterPublish, env.BeforeCommit}

// Further points at which a flow is killed, while it runs and while it starts.
var (
	working  = []string{env.BeforePersist, env.AfterPersist, env.BeforePublish, env.AfterCommit}
	starting = []string{env.BeforeRecommit, env.BeforeRecover, env.AfterRecover}
)

func (s *siege) point(points []string) string { return points[s.r.IntN(len(points))] }

func (s *siege) caused() (n int) {
	for _, times := range s.faults {
		n += times
	}
	return n
}

// run starts the flow with the next fault, and reports whether it has read its topic to the end.
func (s *siege) run(n int) (done bool) {
	s.child.Commits = *allCommit || n%2 == 0
	run := s.child
	run.Parallelism = []int{1, 3, 2}[n%3]
	if s.caused() >= s.most {
		return s.end(process.Start(s.t, run, 2*time.Minute), "end")
	}
	nth := 1 + s.r.IntN(3)
	switch chance := s.r.IntN(20); {
	case chance < 10:
		run.Death = process.Death{Point: s.point(settling), Nth: nth}
		return s.end(process.Start(s.t, run, 2*time.Minute), "killed between checkpoint and commit")
	case chance < 13:
		run.Death = process.Death{Point: s.point(working), Nth: nth}
		return s.end(process.Start(s.t, run, 2*time.Minute), "killed elsewhere")
	case chance < 15:
		run.Death = process.Death{Point: s.point(starting), Nth: 1}
		return s.end(process.Start(s.t, run, 2*time.Minute), "killed at the start")
	case chance < 17:
		return s.sleep(run)
	}
	return s.pause(run)
}

// end waits for the end of a process.
func (s *siege) end(p *process.Process, kind string) (done bool) {
	var failure string
	p.Wait(s.t, &failure)
	if failure != "" {
		s.t.Fatalf("after %v, %s: %s", s.faults, kind, failure)
	}
	if strings.Contains(p.Said(), logging) {
		s.logged++
	}
	if p.Killed {
		s.faults[kind]++
	}
	return !p.Killed
}

// sleep kills the flow before a commit, and waits until the broker has aborted its transactions. The next run heals
// them, and is killed meanwhile, and so is the one after it.
func (s *siege) sleep(run child) (done bool) {
	run.Timeout = 2 * time.Second
	run.Death = process.Death{Point: s.point(settling), Nth: 2}
	if s.end(process.Start(s.t, run, 2*time.Minute), "down for longer than the timeout") {
		return true
	}
	s.expire()
	run.Timeout = s.child.Timeout
	for range 2 {
		after := time.Duration(1+s.r.IntN(150)) * time.Millisecond
		run.Death = process.Death{Point: env.BeforeRecommit, Nth: 1, After: after}
		if s.end(process.Start(s.t, run, 2*time.Minute), "killed while healing") {
			return true
		}
	}
	return false
}

// expire waits until no transaction of the flow is open.
func (s *siege) expire() {
	s.t.Helper()
	poll(func() bool { return !s.writes() })
}

// writes reports whether the flow has an open transaction.
func (s *siege) writes() bool {
	s.t.Helper()
	all, err := s.admin.Transactions(s.t.Context())
	if err != nil {
		s.t.Fatal(err)
	}
	return slices.ContainsFunc(all, func(x Transaction) bool { return slices.Contains(x.Topics, s.child.Out) })
}

// pause stops a process before a commit. Its successor has a copy of the state, as on another node.
// The process continues when the successor has run for a while.
func (s *siege) pause(run child) (done bool) {
	run.Pause = s.point([]string{env.AfterPersist, env.BeforeCommit, env.AfterCommit})
	p := process.Start(s.t, run, 2*time.Minute)
	over := make(chan struct{})
	var failure string
	go func() {
		defer close(over)
		p.Broken(s.t, &failure)
	}()
	stopped := func() bool {
		select {
		case <-over:
			return true // it had less to do
		default:
			return state(p.Pid()) == 'T'
		}
	}
	p.Await(s.t, "the process to stop", stopped)
	select {
	case <-over:
		if failure != "" {
			s.t.Fatalf("after %v: %s", s.faults, failure)
		}
		return true
	default:
	}
	s.faults["stopped, and on again after its successor has run"]++

	s.child.State = filepath.Join(s.t.TempDir(), "state")
	if err := os.CopyFS(s.child.State, os.DirFS(run.State)); err != nil {
		s.t.Fatal(err)
	}
	next := s.child
	next.Parallelism = 2
	next.Death = process.Death{Point: env.AfterCommit, Nth: 2}
	done = s.end(process.Start(s.t, next, 2*time.Minute), "killed elsewhere")
	if err := p.Signal(platform.Continue); err != nil {
		s.t.Fatal(err)
	}
	if !done {
		next.Death.Nth = 4 // it runs at the same time as the other one
		done = s.end(process.Start(s.t, next, 2*time.Minute), "killed elsewhere")
	}
	<-over // with an error, since it has been replaced, or as it had nothing left to write
	return done
}

// state returns the state of a process as the kernel tells it: T if it is stopped.
func state(pid int) byte {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	_, after, ok := strings.Cut(string(b), ") ")
	if err != nil || !ok {
		return 0
	}
	return after[0]
}

// TestKills kills a flow around its commits, and starts it again with another parallelism, until it
// has read its topic. Processes are also stopped and continued later, and transactions time out.
// Each count must be in the output once, and the counts of a key in order. Every other start commits between
// checkpoints.
func TestKills(t *testing.T) {
	t.Parallel()
	testKills(t, brokers(t), func(c Cluster) Cluster { return c })
}

// TestKillsWithoutListing is TestKills at a service that tells neither its transactions nor its configuration.
func TestKillsWithoutListing(t *testing.T) {
	long.Only(t)
	t.Parallel()
	testKills(t, oneBroker(t), func(c Cluster) Cluster {
		c, _ = hosted(t, c, byAbsence, append(listings, kmsg.DescribeConfigs)...)
		return c
	})
}

func testKills(t *testing.T, c Cluster, through func(Cluster) Cluster) {
	const keys, each = 200, 500
	in, out := topicOf(t, c, 4), topicOf(t, c, 4)
	fill(t, c, in, keys, each)

	s := siege{t: t, admin: c, r: rand.New(rand.NewPCG(*seed, 0)), most: *kills, faults: map[string]int{}}
	if !long.All() {
		s.most = min(s.most, 6)
	}
	s.child = child{
		Cluster: through(member(t, c, in, out)), In: in, Out: out, State: t.TempDir(), Timeout: time.Minute,
		Pace: max(3, time.Duration(s.most)) * time.Millisecond,
	}
	for n := 0; !s.run(n); n++ {
	}
	for what, times := range s.faults {
		t.Logf("%3d × %s", times, what)
	}
	t.Logf("%d processes have committed through the log", s.logged)
	if s.logged == 0 {
		t.Error("no process has committed through the log")
	}
	s.expire()
	checkCounts(t, c, out, keys, each)
}

// TestBrokerCrash kills a broker and starts it again while a flow writes. The flow waits for the broker and does not
// restart. Then the flow is killed before a commit, and resumes.
func TestBrokerCrash(t *testing.T) {
	long.Only(t)
	t.Parallel()
	const keys, each = 100, 500
	b := startBrokers(t, len(brokers(t).Brokers))
	in, out := topicOf(t, b.Cluster, 4), topicOf(t, b.Cluster, 4)
	fill(t, b.Cluster, in, keys, each)

	s := siege{t: t, admin: b.Cluster, faults: map[string]int{}, child: child{
		Cluster: b.Cluster, In: in, Out: out, State: t.TempDir(), Timeout: time.Minute, Parallelism: 2,
	}}
	run := s.child
	run.Pace, run.Death = 20*time.Millisecond, process.Death{Point: env.BeforeCommit, Nth: 20}
	p := process.Start(t, run, 5*time.Minute)
	p.Await(t, "an open transaction", s.writes)
	b.crash(1)
	s.end(p, "killed between checkpoint and commit")

	s.child.Pace = time.Millisecond
	s.run(0)
	s.expire()
	checkCounts(t, b.Cluster, out, keys, each)
}

// TestKillsAtLeastOnce kills a flow with a sink that writes without transactions. No count may be missing.
func TestKillsAtLeastOnce(t *testing.T) {
	t.Parallel()
	const keys, each = 100, 300
	c := brokers(t)
	in, out := topicOf(t, c, 4), topicOf(t, c, 4)
	fill(t, c, in, keys, each)
	r := rand.New(rand.NewPCG(*seed, 0))
	run := child{
		Cluster: member(t, c, in, out), In: in, Out: out, State: t.TempDir(), Timeout: time.Minute,
		Pace: 3 * time.Millisecond, AtLeastOnce: true,
	}
	killed := 0
	for done := false; !done; {
		run.Parallelism = 1 + r.IntN(3)
		run.Death = process.Death{}
		if killed < 6 {
			points := slices.Concat(working, settling)
			run.Death = process.Death{
				Point: points[r.IntN(len(points))], Nth: 1 + r.IntN(2),
				After: time.Duration(r.IntN(50)) * time.Millisecond,
			}
		}
		p := process.Start(t, run, 2*time.Minute)
		var failure string
		p.Wait(t, &failure)
		if failure != "" {
			t.Fatalf("after %d kills: %s", killed, failure)
		}
		done = !p.Killed
		if p.Killed {
			killed++
		}
	}

	values, err := visible(t, c, out)
	if err != nil {
		t.Fatal(err)
	}
	total := len(values)
	slices.Sort(values)
	values = slices.Compact(values)
	t.Logf("killed %d times; %d of %d counts were written again", killed, total-len(values), len(values))
	if len(values) != keys*each {
		t.Errorf("%d different counts, want %d", len(values), keys*each)
	}
}

// fill writes a number of records for each key.
func fill(t *testing.T, c Cluster, topic string, keys, each int) {
	t.Helper()
	options, err := c.options()
	if err != nil {
		t.Fatal(err)
	}
	producer, err := kgo.NewClient(options...)
	if err != nil {
		t.Fatal(err)
	}
	defer producer.Close()
	var records []*kgo.Record
	for range each {
		for k := range keys {
			records = append(records, &kgo.Record{Topic: topic, Key: fmt.Appendf(nil, "key%d", k)})
		}
	}
	if err := producer.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
		t.Fatal(err)
	}
}

func checkCounts(t *testing.T, c Cluster, topic string, keys, each int) {
	t.Helper()
	values, err := visible(t, c, topic)
	if err != nil {
		t.Fatal(err)
	}
	last := map[string]int{}
	wrong := 0
	for _, v := range values {
		key, count, _ := strings.Cut(v, " ")
		n, err := strconv.Atoi(count)
		if err != nil {
			t.Fatalf("value %q is no count", v)
		}
		if n != last[key]+1 {
			wrong++
			if wrong <= 5 {
				t.Errorf("%s: count %d follows %d", key, n, last[key])
			}
		}
		last[key] = n
	}
	if len(values) != keys*each || wrong > 0 {
		t.Errorf("%d counts, %d of them out of order; want %d in order", len(values), wrong, keys*each)
	}
}
