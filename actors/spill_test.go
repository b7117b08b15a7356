package actors

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/state"
	"github.com/flyball-stream/flyball/governor"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// spilling returns a configuration whose tables evict all that they may.
func spilling(cfg Config) Config {
	cfg.Goals.Memory, cfg.Goals.Disk, cfg.EvictAt = 4<<30, 1<<30, 1
	return cfg
}

// An archive is a flow that visits each of its keys in some rounds, and keeps a long text for each.
type archive struct {
	t        *testing.T
	cfg      Config
	src      *scripted
	out      *ledger[visit]
	recovers bool // see archivist
}

// A visit says how often a key has come.
type visit struct{ Key, Count int }

const (
	archiveKeys, archiveRounds = 4000, 3
	archiveText                = 1000    // bytes
	archiveMemory              = 1 << 20 // bytes for state on each host
)

type page struct {
	Count int
	Text  string
}

func textOf(v visit) string {
	return strings.Repeat(fmt.Sprintf("%7d/%2d", v.Key, v.Count), archiveText/10)
}

// archivist counts the records of each key, and checks the text that it has stored with the count.
type archivist struct {
	page     dataflow.Value[page]
	recovers bool // from all panics
}

func (k *archivist) Process(c *dataflow.Context[int, visit], e ev) error {
	var p page
	func() {
		if k.recovers {
			defer func() { _ = recover() }()
		}
		p, _ = k.page.Get(c)
	}()
	if p.Count > 0 && p.Text != textOf(visit{e.Key, p.Count}) {
		return operator.Permanent(fmt.Errorf("key %d has the text %.20q", e.Key, p.Text))
	}
	v := visit{e.Key, p.Count + 1}
	c.Emit(v)
	if k.recovers {
		defer func() { _ = recover() }()
	}
	return k.page.Set(c, page{v.Count, textOf(v)})
}

// newArchive returns an archive with a disk. A round takes 400 ms, and its state is four times the memory.
func newArchive(t *testing.T, hosts int) *archive {
	a := &archive{t: t, out: newLedger[visit](), src: evenly(1, archiveKeys*archiveRounds, 0)}
	for i := range a.src.splits["0"] {
		c := &a.src.splits["0"][i]
		c.ev.Key %= archiveKeys
		if i%100 == 0 {
			c.wait = 10 * time.Millisecond
		}
	}
	a.cfg = Config{
		Dir: t.TempDir(), Hosts: hosts, Parallelism: 2, CheckpointInterval: 150 * time.Millisecond,
		StoreBytes: 16 << 20, Window: governor.Window{Batches: 8, Bytes: operator.BatchBytes},
		Goals: governor.Goals{Disk: 64 << 20},
	}
	a.setMemory(archiveMemory)
	return a
}

func (a *archive) build(g *dataflow.Graph) {
	byKey := dataflow.KeyBy(dataflow.Read(g, "in", a.src), "by-key", keyOfEv)
	dataflow.Write(dataflow.Process(byKey, "keep", func() *archivist {
		return &archivist{dataflow.NewValue[page]("page"), a.recovers}
	}), "out", a.out)
}

// setMemory sets the memory goal that leaves some bytes for state.
func (a *archive) setMemory(state int64) {
	a.cfg.Goals.Memory = goalFor(a.t, a.cfg, a.build, state)
}

func goalFor(t *testing.T, cfg Config, build func(*dataflow.Graph), state int64) int64 {
	f := dataflow.Define("test", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) { build(g) })
	g, err := f.Build(f.Params())
	if err != nil {
		t.Fatal(err)
	}
	cfg.Hosts, cfg.Goals.Memory = 1, 1<<30
	_, b, err := BoundOf(g, cfg)
	if err != nil {
		t.Fatal(err)
	}
	return b.LeastTotal() + state*4/3
}

func (a *archive) run() *running { return runJob(a.t, a.cfg, a.build, withKeyGroups(8)) }

// wantError runs the flow, which must end with an error that has some strings.
func wantError(t *testing.T, r *running, texts ...string) {
	t.Helper()
	<-r.done
	r.halt()
	for _, text := range texts {
		if r.err == nil || !strings.Contains(r.err.Error(), text) {
			t.Fatalf("got %v, want an error with %q", r.err, text)
		}
	}
}

// check checks that each key has come once with each count.
func (a *archive) check() {
	a.t.Helper()
	seen, all := map[visit]bool{}, a.out.all()
	for _, v := range all {
		if seen[v] || v.Count > archiveRounds {
			a.t.Fatalf("%+v has come once too often", v)
		}
		seen[v] = true
	}
	if len(all) != archiveKeys*archiveRounds {
		a.t.Errorf("got %d results, want %d", len(all), archiveKeys*archiveRounds)
	}
}

// wantNoLeak checks that the spill files of an idle job have only extents of its tasks.
func wantNoLeak(t *testing.T, j *Job) {
	t.Helper()
	s := j.Stats()
	if disk := s.Total().DiskBytes; disk == 0 || disk != s.Spill.Used {
		t.Errorf("the tables have %d bytes on disk, and the files %+v", disk, s.Spill)
	}
}

// TestStateSpills runs a flow whose state is four times its memory through a stop and a restore with more tasks.
func TestStateSpills(t *testing.T) {
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		a := newArchive(t, 1)
		r := a.run()
		time.Sleep(600 * time.Millisecond)
		wantNoSpillFile(t, a.cfg.Dir, 1)
		r.end(true)

		a.cfg.Parallelism = 3
		a.setMemory(archiveMemory)
		r = a.run()
		r.watch(10*time.Millisecond, func(s *stats.Job) {
			if got := s.Total().StateBytes; got > r.Bound().State*9/8 {
				t.Errorf("the state takes %d bytes of memory, the limit is %d", got, r.Bound().State)
			}
		})
		r.end(false)
		a.check()
		wantNoSpillFile(t, a.cfg.Dir, 0)

		s := r.Stats()
		got := s.StateBySteps()[0].States[0]
		if got.Entries != archiveKeys || got.Evicted < archiveKeys/2 || got.Misses < archiveKeys/2 || got.Index == 0 ||
			got.Disk < got.Evicted*archiveText || got.Written < got.Disk/2 || s.Attempt != 1 {
			t.Errorf("attempt %d: got %+v", s.Attempt, got)
		}
	})
}

// wantNoSpillFile checks that the process has at most n descriptors of files without a name in a directory.
func wantNoSpillFile(t *testing.T, dir string, n int) {
	t.Helper()
	var open []string
	links, _ := filepath.Glob("/proc/self/fd/*")
	for _, link := range links {
		name, _ := os.Readlink(link)
		if filepath.Dir(name) == dir && strings.HasSuffix(name, "(deleted)") {
			open = append(open, name)
		}
	}
	if len(open) > n {
		t.Errorf("%q are open, want at most %d", open, n)
	}
}

// TestFailedReadsRestart fails reads of the spill file, also under a processor that recovers from all panics. Each
// failure ends the attempt, and is no fault of user code.
func TestFailedReadsRestart(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	for _, recovers := range []bool{false, true} {
		virtual.Test(t, func(t *testing.T) {
			a := newArchive(t, 1)
			var reads, restarts atomic.Int64
			a.recovers, a.cfg.Restart = recovers, RestartPolicy{Attempts: 100, UserAttempts: -1}
			a.cfg.Faults = func(point string) {
				if point == env.BeforeSpillRead && restarts.Load() < 4 && reads.Add(1)%701 == 0 {
					env.Fail(syscall.EIO)
				}
			}
			a.cfg.Events.Restarting = func(_ int, _ time.Duration, err error) {
				restarts.Add(1)
				if message.KindOf(err, message.Internal) != message.State || !errors.Is(err, syscall.EIO) ||
					strings.Contains(err.Error(), "panicked") || !strings.Contains(err.Error(), `step "keep"`) {
					t.Errorf("restart after %v", err)
				}
			}
			a.run().end(false)
			a.check()
			if restarts.Load() != 4 {
				t.Errorf("%d restarts, want 4", restarts.Load())
			}
		})
	}
}

// unreadable is an operator that drops its records. One of its methods fails to read state once.
type unreadable struct{ bomb *atomic.Pointer[string] }

func (u unreadable) at(method string) operator.Timestamp {
	if m := u.bomb.Load(); m != nil && *m == method {
		u.bomb.Store(nil)
		panic(&state.ReadError{Step: "read", State: "n", Err: syscall.EIO})
	}
	return operator.MaxTimestamp
}

func (u unreadable) Process(_ int, b operator.Batch, _ operator.Outbox) error {
	b.Release()
	return nil
}

func (u unreadable) Open(*operator.Runtime) error {
	u.at("Open")
	return nil
}
func (u unreadable) Holds() operator.Timestamp                    { return u.at("Holds") }
func (u unreadable) Next() operator.Timestamp                     { return u.at("Next") }
func (unreadable) Wake(operator.Timestamp, operator.Outbox) error { return nil }

// TestFailedReadsOutsideRecords fails a read in the calls of an operator that process no record.
func TestFailedReadsOutsideRecords(t *testing.T) {
	t.Parallel()
	for _, method := range []string{"Open", "Holds", "Next"} {
		virtual.Test(t, func(t *testing.T) {
			var failure error
			cfg := Config{Restart: RestartPolicy{UserAttempts: -1}}
			cfg.Events.Restarting = func(_ int, _ time.Duration, err error) { failure = err }
			j := newJob(t, cfg, func(g *dataflow.Graph) {
				in := dataflow.Read(g, "in", evenly(1, 3, time.Second), dataflow.EventTime(evTime, 0))
				dataflow.Write(dataflow.Map(in, "read", keyOfEv), "out", newLedger[int]())
			})
			op := unreadable{new(atomic.Pointer[string])}
			op.bomb.Store(&method)
			j.graph.Step("read").New = func() operator.Operator { return op }
			err := errors.Join(j.Run(t.Context()), j.Close())
			if e, ok := errors.AsType[*message.TaskError](failure); err != nil || !ok || e.Kind != message.State ||
				e.Step != "read" || e.Stack() != nil {
				t.Errorf("%s: restart after %v, end with %v", method, failure, err)
			}
		})
	}
}

// TestRemediesForState follows the errors of a flow whose state has no more room, from a memory goal to the end.
func TestRemediesForState(t *testing.T) {
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		a := newArchive(t, 1)
		a.cfg.Goals.Disk = 0
		wantError(t, a.run(), "stopped because its keyed state takes", "its state is saved", "-disk 1GiB")

		a.cfg.Goals.Disk, a.cfg.SpillDir = 2<<20, filepath.Join(t.TempDir(), "mount")
		wantError(t, a.run(), a.cfg.SpillDir, "create the directory")
		if err := os.Mkdir(a.cfg.SpillDir, 0o700); err != nil {
			t.Fatal(err)
		}
		wantError(t, a.run(), "its state is saved", a.cfg.SpillDir, "the limit of 2.0 MiB", "-disk 1GiB")
		saved := len(a.out.all())

		a.cfg.Goals.Disk = 1 << 20
		r := a.run()
		wantError(t, r, `step "keep"`, "the limit of 1.0 MiB", "-disk 1GiB")
		if !operator.IsPermanent(r.err) || message.KindOf(r.err, message.User) != message.Memory {
			t.Errorf("%v: want a permanent error of the kind Memory", r.err)
		}
		a.cfg.Goals.Disk = 0
		wantError(t, a.run(), "restore checkpoint", "-memory", "-disk 1GiB")

		var isBroken atomic.Bool
		a.cfg.Goals.Disk, a.cfg.Faults = 1<<30, func(point string) {
			if point == env.BeforeSpillWrite && isBroken.Load() {
				env.Fail(syscall.ENOSPC)
			}
		}
		r = a.run()
		time.Sleep(200 * time.Millisecond)
		isBroken.Store(true)
		wantError(t, r, "its state is saved", "free some space")
		if n := len(a.out.all()); saved < archiveKeys/4 || n <= saved {
			t.Errorf("%d and then %d results were committed", saved, n)
		}

		a.cfg.Goals.Disk = 0
		a.setMemory(16 * archiveMemory)
		a.run().end(false)
		a.check()
	})
}

// TestSpilledStateMoves moves key groups that are mostly on disk within and between hosts.
func TestSpilledStateMoves(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	for _, hosts := range []int{1, 2} {
		virtual.Test(t, func(t *testing.T) {
			a := newArchive(t, hosts)
			a.src.endless, a.src.grows = true, true
			r := a.run()
			time.Sleep(400 * time.Millisecond)
			for _, c := range []Change{giveAllTo(0), giveAllTo(1), {Parallelism: 1}} {
				if err := r.Move(t.Context(), c); err != nil {
					t.Error(err)
				}
				time.Sleep(100 * time.Millisecond)
			}
			time.Sleep(2 * time.Second)
			wantNoLeak(t, r.Job)
			if s := r.Stats(); s.Attempt != 1 || s.Total().StateBytes > r.Bound().State {
				t.Errorf("attempt %d has %+v; failure: %s", s.Attempt, s.Total(), s.Failure)
			}
			r.end(true)
			a.check()
		})
	}
}

// TestMoveNeedsDisk asks to move all state to a host whose disk is too small, and then to one whose disk fails.
func TestMoveNeedsDisk(t *testing.T) {
	t.Parallel()
	for want, disk := range map[string]int64{"-disk 1GiB": 5 << 19, "free some space": 64 << 20} {
		virtual.Test(t, func(t *testing.T) {
			a := newArchive(t, 2)
			a.src.endless, a.src.splits["0"] = true, a.src.splits["0"][:archiveKeys]
			a.cfg.Assign = plan.Assign // with -scatter, one host may outgrow its disk before the move
			var isLoading atomic.Bool
			a.cfg.Goals.Disk, a.cfg.Faults = disk, func(point string) {
				if point == env.BeforeLoad {
					isLoading.Store(true)
				}
				if point == env.BeforeSpillWrite && isLoading.CompareAndSwap(true, false) {
					env.Fail(syscall.ENOSPC)
				}
			}
			r := a.run()
			time.Sleep(time.Second)
			if err := r.Move(t.Context(), giveAllTo(1)); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want a refusal with %q", err, want)
			}
			time.Sleep(time.Second)
			wantNoLeak(t, r.Job)
			if s := r.Stats(); s.Attempt != 1 || s.Phase != stats.Running {
				t.Errorf("attempt %d is %s, want that the first one goes on", s.Attempt, s.Phase)
			}
			r.end(true)
		})
	}
}

// sleeper sets a processing-time timer for each key. Their queue stays in memory.
type sleeper struct{}

func (sleeper) Process(c *dataflow.Context[int, int], _ ev) error {
	c.SetProcessingTimer(c.Now().Add(time.Hour))
	return nil
}

func (sleeper) OnProcessingTimer(c *dataflow.Context[int, int], _ time.Time) error {
	c.Emit(c.Key())
	return nil
}

// TestDerivedMemory runs a flow whose tables fit its memory goal, but not with the queue that it derives from them.
// Without a disk it warns once and goes on. With one it stops when the queue leaves the tables no room.
func TestDerivedMemory(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	const n = 20_000
	virtual.Test(t, func(t *testing.T) {
		src, out := evenly(1, n, 0), newLedger[int]()
		for i := 0; i < n; i += 500 {
			src.splits["0"][i].wait = 50 * time.Millisecond
		}
		src.splits["0"][n-1].wait = time.Second
		build := func(g *dataflow.Graph) {
			byKey := dataflow.KeyBy(dataflow.Read(g, "in", src), "by-key", keyOfEv)
			dataflow.Write(dataflow.Process(byKey, "sleep", func() *sleeper { return &sleeper{} }), "out", out)
		}
		var log bytes.Buffer
		cfg := Config{
			StoreBytes: 16 << 20, Window: governor.Window{Batches: 8, Bytes: operator.BatchBytes}, Hosts: 1,
			Logger: slog.New(slog.NewTextHandler(&log, nil)),
		}
		var tables, derived int64
		r := runJob(t, cfg, build)
		r.watch(100*time.Millisecond, func(s *stats.Job) {
			for _, step := range s.StateBySteps() {
				tables, derived = max(tables, s.Total().StateBytes-step.Derived), max(derived, step.Derived)
			}
		})
		r.end(false)
		if derived < 16*n {
			t.Fatalf("%d bytes are derived from %d timers", derived, n)
		}

		out, cfg.Goals.Memory = newLedger[int](), goalFor(t, cfg, build, tables+derived/4)
		runJob(t, cfg, build).end(false)
		wantNumbers(t, out.all(), func(int) int { return 1 }, n)
		if strings.Count(log.String(), "-disk 1GiB") != 1 {
			t.Errorf("want one warning with the remedy:\n%s", &log)
		}

		out, cfg.Dir, cfg.Goals.Disk = newLedger[int](), t.TempDir(), 1<<30
		cfg.Goals.Memory = goalFor(t, cfg, build, derived)
		wantError(t, runJob(t, cfg, build), "cannot go to the disk", `step "sleep"`, "is saved: set a higher goal")
		cfg.Goals.Memory = goalFor(t, cfg, build, 3*derived)
		runJob(t, cfg, build).end(false)
		wantNumbers(t, out.all(), func(int) int { return 1 }, n)
	})
}
