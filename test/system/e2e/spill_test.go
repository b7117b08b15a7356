//go:build system

package e2e

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/test/kit/large"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// atMark is printed by a child whose source has reached the mark of its work.
const atMark = "at the mark"

var largeFlow = large.Flow(sync.OnceValue(func() bool {
	fmt.Fprintln(os.Stderr, atMark)
	return true
})).WithKeyGroups(16)

// A spilling run is a flow with more state than memory, through all its processes.
type spilling struct {
	large.Work
	t            *testing.T
	state, spill string // directories
	goal         string
}

// newSpilling prepares ten rounds of some kinds of state. Most kinds have 4 to 12 MB. The goal leaves memory
// for a part of that.
func newSpilling(t *testing.T, memory int64, kinds ...string) *spilling {
	s := &spilling{t: t, state: t.TempDir(), spill: t.TempDir()}
	s.Work = large.Work{Kinds: kinds, Records: 40_000, Keys: 4000, Size: 1000, Span: 3, Out: t.TempDir()}
	s.goal = s.goalFor(2, memory)
	return s
}

func (s *spilling) goalFor(parallelism int, memory int64) string {
	goal, err := large.GoalFor(largeFlow, &s.Work, parallelism, memory)
	if err != nil {
		s.t.Fatal(err)
	}
	return goal
}

// inMemory returns a child without a disk for its state. Later flags replace earlier ones.
func (s *spilling) inMemory(flags ...string) child {
	return child{Args: slices.Concat([]string{
		"run", "-flow=large", "-state=" + s.state, "-memory=" + s.goal, "-parallelism=2", "-interval=200ms",
		"-stop-timeout=3m", "-restart-backoff=1ms", "-restart-attempts=100",
	}, s.Flags(), flags)}
}

func (s *spilling) onDisk(flags ...string) child {
	return s.inMemory(append([]string{"-disk=1GiB", "-spill-dir=" + s.spill}, flags...)...)
}

// crawlFrom starts a child that slows down at a record.
func (s *spilling) crawlFrom(mark int64) *running {
	return start(s.t, s.onDisk(fmt.Sprint("-mark=", mark), "-crawl=1000"))
}

// await waits for a condition. It fails the test if the flow ends before.
func (s *spilling) await(p *running, goal string, ok func() bool) {
	s.t.Helper()
	p.Await(s.t, goal, func() bool {
		<-time.After(10 * time.Millisecond) // conditions read files
		if said := p.Said(); strings.Contains(said, "flow large failed") || strings.Contains(said, "flow large ended") {
			p.wait(s.t) // for its last words
			s.t.Fatalf("the flow is over before %s:\n%s", goal, p.Said())
		}
		return ok()
	})
}

func (s *spilling) awaitText(p *running, text string) {
	s.t.Helper()
	s.await(p, fmt.Sprintf("%q", text), func() bool { return strings.Contains(p.Said(), text) })
}

func (s *spilling) awaitSpilled(p *running) {
	s.t.Helper()
	s.await(p, "evicted entries", func() bool { return large.SpilledBytes(p.Pid(), s.spill) > 1<<20 })
}

// awaitCheckpoint waits until a checkpoint is published for certain, which is so once the next one has a manifest.
func (s *spilling) awaitCheckpoint(p *running) {
	s.t.Helper()
	for range 2 {
		before := large.LatestCheckpoint(s.state)
		s.await(p, "a checkpoint", func() bool { return large.LatestCheckpoint(s.state) > before })
	}
}

// mustStop runs a child that must fail with some words, and leave a checkpoint that the next child resumes from.
func (s *spilling) mustStop(c child, words ...string) {
	s.t.Helper()
	before := large.LatestCheckpoint(s.state)
	p := run(s.t, c)
	for _, w := range words {
		if p.Err == "" || !strings.Contains(p.Said(), w) {
			s.t.Fatalf("got %q, want a failure with %q:\n%s", p.Err, w, p.Said())
		}
	}
	if large.LatestCheckpoint(s.state) <= before {
		s.t.Fatalf("the flow has stopped without a checkpoint:\n%s", p.Said())
	}
	s.t.Log(p.Said())
}

// finish resumes the flow, runs it to its end and checks the output.
func (s *spilling) finish(c child) {
	s.t.Helper()
	if p := mustEnd(s.t, c); !strings.Contains(p.Said(), "restoring checkpoint") {
		s.t.Errorf("the last run has not resumed:\n%s", p.Said())
	}
	if err := s.Check(); err != nil {
		s.t.Fatal(err)
	}
}

// killsPerRun is the number of kills after which a flow runs to its end.
const killsPerRun = 5

// TestSpillKills kills a flow with all kinds of state on the disk: at full speed, after a checkpoint, and during a
// restore. Nothing may stay in the spill directory. The last process has no disk and enough memory.
func TestSpillKills(t *testing.T) {
	t.Parallel()
	rnd := rand.New(rand.NewPCG(*seed, 2))
	for n := cmp.Or(*trials, 3); n > 0; n -= killsPerRun {
		s, kills := newSpilling(t, 16<<20, large.Kinds()...), min(n, killsPerRun)
		for i := range kills {
			s.kill(i, 10_000+int64(i)*20_000/int64(kills)+rnd.Int64N(2000), rnd)
		}
		if n/killsPerRun%2 == 0 {
			s.finish(s.inMemory("-memory=1GiB"))
		} else {
			s.finish(s.onDisk())
		}
		t.Logf("checked the output after %d kills", kills)
	}
}

// kill starts the ith process of a flow and kills it before or soon after a record.
func (s *spilling) kill(i int, mark int64, rnd *rand.Rand) {
	p := s.crawlFrom(mark)
	if i%3 == 1 {
		s.awaitText(p, "restoring checkpoint")
	} else {
		s.awaitText(p, atMark)
	}
	s.awaitSpilled(p)
	if i%3 == 0 {
		s.awaitCheckpoint(p)
	}
	<-time.After(time.Duration(rnd.Int64N(int64(50 * time.Millisecond))))
	_ = p.Signal(os.Kill)
	if !p.wait(s.t).Killed {
		s.t.Fatalf("the flow has ended before it was killed:\n%s", p.Said())
	}
	if left, err := os.ReadDir(s.spill); err != nil || len(left) > 0 {
		s.t.Errorf("after a kill the spill directory has %v, error %v", left, err)
	}
}

// TestSpillFailedReads cuts off or overwrites the spill file of a running flow. Each time the flow must restart, and
// never take an entry for missing.
func TestSpillFailedReads(t *testing.T) {
	long.Only(t)
	t.Parallel()
	const perRun = 4
	failedReads := func(p *running) int { // the log does not repeat an error
		said := p.Said()
		return strings.Count(said, "back from the disk") + strings.Count(said, "failed again in the same way")
	}
	for n := cmp.Or(*trials*2/5, 2); n > 0; n -= perRun {
		s := newSpilling(t, 8<<20, "value", "list", "ttl", "sessions", "join")
		s.Records = 60_000
		p := s.crawlFrom(10_000)
		s.awaitText(p, atMark)
		for i := range min(n, perRun) {
			s.awaitCheckpoint(p)
			s.awaitSpilled(p)
			before := failedReads(p)
			s.damage(p, i%2 == 0)
			s.await(p, "a failed read", func() bool { return failedReads(p) > before })
		}
		s.awaitCheckpoint(p)
		_ = p.Signal(os.Interrupt)
		if p.wait(t).Err != "" {
			t.Fatalf("%s:\n%s", p.Err, p.Said())
		}
		s.finish(s.onDisk())
		t.Logf("checked the output after %d failed reads", min(n, perRun))
	}
}

// damage cuts off or overwrites all that a child has evicted.
func (s *spilling) damage(p *running, cut bool) {
	for _, path := range large.SpillFiles(p.Pid(), s.spill) {
		f, err := os.OpenFile(path, os.O_WRONLY, 0)
		if err != nil {
			s.t.Fatal(err)
		}
		if cut {
			err = f.Truncate(0)
		} else {
			_, err = f.Write(slices.Repeat([]byte{0x55}, int(large.SpilledBytes(p.Pid(), s.spill))))
		}
		if err = cmp.Or(err, f.Close()); err != nil {
			s.t.Fatal(err)
		}
	}
}

// TestSpillDiskFull runs a flow until its entries fill a file system. After that was enlarged, the flow resumes.
func TestSpillDiskFull(t *testing.T) {
	t.Parallel()
	s := newSpilling(t, 16<<20, "value", "map")
	s.Keys, s.Records, s.spill = 12_000, 48_000, mountSmall(t, 4<<10)
	s.mustStop(s.onDisk(), "no space left", "-spill-dir")
	enlarge(t, s.spill)
	s.finish(s.onDisk())
}

// TestSpillRemedies follows the errors as a new user would: from the limit of -memory to -disk, and from the limit of
// that to a higher one.
func TestSpillRemedies(t *testing.T) {
	t.Parallel()
	s := newSpilling(t, 16<<20, "value")
	s.Keys, s.Records = 100_000, 120_000
	s.mustStop(s.inMemory(), "keyed state takes", "-disk")
	s.mustStop(s.inMemory("-disk=32MiB"), "-disk")
	s.finish(s.inMemory("-disk=1GiB"))
}

// TestSpillMoves drains the nodes of a job with its state on their disks, and takes them back.
func TestSpillMoves(t *testing.T) {
	t.Parallel()
	if *trials == 0 {
		t.Skip("this takes minutes: set -trials")
	}
	c := startCluster(t, newProxies(t, 3), nil, "a", "b", "c")
	defer c.saveLogs()
	s := newSpilling(t, 16<<20, "value", "map", "ttl", "timers", "sliding", "sessions", "join")
	s.Records, s.Keys, s.Mark, s.Crawl, s.Out = -1, 20_000, 55_000, 1000, c.outputDir("large")
	flags := append(s.Flags(), "memory="+s.goalFor(3, 24<<20), "parallelism=3", "interval=1s",
		"flyball.disk=4GiB")
	for i := range flags {
		flags[i] = strings.TrimPrefix(flags[i], "-")
	}
	c.submit("large", work{flow: "large", arguments: flags})
	c.awaitJob("large", "is at its mark", func(*nodev1.Job) bool { return strings.Contains(c.logs(), atMark) })

	m := &mover{testCluster: c, Rand: rand.New(rand.NewPCG(*seed, 3))}
	for i := range max(1, *trials/5) {
		c.awaitReady()
		c.awaitSteady("large", nil)
		spilled := int64(0)
		for _, p := range c.nodes {
			spilled += large.SpilledBytes(p.Pid(), c.dir)
		}
		returns := i%2 == 1
		before := m.passages(env.AfterSwitch)
		m.carryOut(draining(c.names[i/2%len(c.names)], returns), returns, ambush{})
		if spilled == 0 || m.passages(env.AfterSwitch) == before {
			t.Fatalf("change %d: %d bytes were on the disks, or nothing has moved%s", i, spilled, c.lastLogs())
		}
		t.Logf("move %d with %d MiB on the disks", i+1, spilled>>20)
	}
	c.awaitSteady("large", nil)
	c.endJob("large", nodev1.StopJobRequest_HOW_DRAIN)
	if err := s.Check(); err != nil {
		t.Error(err)
	}
	c.stop()
}
