package crash

import (
	"context"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"runtime/debug"
	"runtime/pprof"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/cluster/internal/place"
	"github.com/flyball-stream/flyball/test/kit/long"
)

func recurse(depth int) int {
	if depth == 0 {
		return 0
	}
	return recurse(depth-1) + 1
}

var kept []byte

// ends has the ways in which a child ends, and patterns for what its successor says: the reason, and the function.
var ends = map[string]struct {
	end              func()
	reason, function string
	isNamed          bool
}{
	"panic": {func() { panic("a fault\nin two lines") }, "^panic: a fault$", "init.func", true},
	"nil":   {func() { _ = *(*int)(nil) + 1 }, "^panic: runtime error: invalid memory", "init.func", true},
	"stack": {func() {
		debug.SetMaxStack(1 << 16)
		os.Exit(recurse(1 << 30))
	}, "stack overflow", "recurse", true},
	"fatal": {func() { log.Fatalf("no %s", "way") }, "^log.Fatal: .*no way$", "init.func", true},
	"map": {func() {
		m := map[int]int{}
		write := func() {
			for i := 0; ; i++ {
				m[i%1000] = i
			}
		}
		go write()
		write()
	}, "concurrent use of a map", "init.func", true},
	"memory": {func() { kept = make([]byte, 1<<46) }, "^out of memory", "", false},
	"timer":  {func() { time.AfterFunc(0, func() { panic("late") }) }, "^panic: late$", "init.func", false},
	"exit":   {func() { log.Print("no fault"); os.Exit(3) }, "^$", "", false},
	"kill":   {func() { signalSelf(os.Kill) }, "^$", "", false},
	"quit":   {func() { signalSelf(syscall.SIGQUIT) }, "^$", "", false},
}

func signalSelf(s os.Signal) {
	p, _ := os.FindProcess(os.Getpid())
	_ = p.Signal(s)
}

const badJob = `bad "jöb"]:`

func TestMain(m *testing.M) {
	name := os.Getenv("CRASH_END")
	if name == "" {
		os.Exit(m.Run())
	}
	r := NewRecorder(os.Getenv("CRASH_DIR"), Process{Node: "a", Started: 1})
	_, _, _ = r.Begin(time.Now())
	_, _ = r.Capture()
	for _, job := range []string{"good", badJob, "other"} {
		_, _ = r.Enter(visitOf(job), time.Now())
	}
	Do(badJob, func() { go ends[name].end() })
	time.Sleep(time.Minute)
}

func visitOf(job string) place.Visit { return place.Visit{Submission: place.Submission{Job: job}} }

func TestEndsOfProcesses(t *testing.T) {
	long.Gate(t)
	for name, want := range ends {
		t.Run(name, func(t *testing.T) {
			if runtime.GOOS != "linux" && (name == "memory" || name == "quit") {
				return // other systems lack the signal, or grant any memory
			}
			dir, child := t.TempDir(), exec.Command(os.Args[0])
			child.Env = append(os.Environ(), "CRASH_END="+name, "CRASH_DIR="+dir, "GOMAXPROCS=2")
			said, err := child.CombinedOutput()
			if err == nil {
				t.Fatalf("the child has not died: %s", said)
			}
			r := NewRecorder(dir, Process{Node: "a", Started: 2})
			r.machine = func() machine { return machine{Boot: bootID()} } // other processes may lack memory
			_, d, err := r.Begin(time.Now())
			if err != nil || d == nil || len(d.Visits) != 3 {
				t.Fatalf("death %+v, error %v", d, err)
			}
			if !regexp.MustCompile(want.reason).MatchString(d.Reason) || !strings.Contains(d.Line, want.function) ||
				d.Visits[0].Named || d.Visits[1].Named != want.isNamed || d.Visits[2].Named {
				t.Errorf("death %+v, want %+v; the child said:\n%.2000s", d, want, said)
			}
		})
	}
}

// TestJobOfStack reads the runtime's own text, which quotes only some labels.
func TestJobOfStack(t *testing.T) {
	for _, job := range []string{"plain", "with-dash", "a.b/c_1", badJob, "a, job: b"} {
		labels := pprof.Labels("flow", "a, job: other", "job", job, "subjob", "other")
		pprof.Do(t.Context(), labels, func(context.Context) {
			if stack := string(debug.Stack()); parse(stack).job != job {
				t.Errorf("got the job %q, want %q, from\n%s", parse(stack).job, job, stack)
			}
		})
	}
}

func TestLives(t *testing.T) {
	dir, now, m := t.TempDir(), time.Unix(1e9, 0), machine{Boot: "first", OOMKills: 7}
	var r *Recorder
	restart := func() (known []place.Death, own *place.Death) {
		t.Helper()
		now = now.Add(time.Minute)
		r = NewRecorder(dir, Process{Node: "a", Started: now.UnixNano()})
		r.machine = func() machine { return m }
		known, own, err := r.Begin(now)
		if err != nil {
			t.Fatal(err)
		}
		return known, own
	}
	beat := func(running ...string) {
		t.Helper()
		now = now.Add(time.Second)
		if err := r.Beat(now, func(s place.Submission) bool { return slices.Contains(running, s.Job) }); err != nil {
			t.Fatal(err)
		}
	}

	restart()
	for _, job := range []string{"runs", "has ended", "is being built"} {
		if leave, _ := r.Enter(visitOf(job), now); job != "is being built" {
			leave()
		}
	}
	beat()
	m.OOMKills++ // of another process
	beat("runs")
	beat("runs")
	_, d := restart()
	if d == nil || d.Reason != "" || len(d.Visits) != 2 || d.Visits[0].Job != "runs" ||
		d.Visits[0].Age != 3*time.Second || d.Visits[1].Job != "is being built" {
		t.Errorf("after a kill: %+v", d)
	}

	m.OOMKills++
	if _, d := restart(); d == nil || !d.IsOutOfMemory {
		t.Errorf("after the kernel's kill: %+v", d)
	}
	m = machine{Boot: "second"}
	if _, d := restart(); d != nil {
		t.Errorf("after a power cut: %+v", d)
	}
	if err := r.Close(); err != nil {
		t.Fatal(err)
	}
	if known, d := restart(); d != nil || len(known) != 2 {
		t.Errorf("after a close: %+v, and %d deaths, want 2", d, len(known))
	}

	for _, name := range []string{lifeFile, deathsFile} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte("{\x00"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if _, d, err := NewRecorder(dir, Process{}).Begin(now); d != nil || err == nil {
		t.Errorf("with damaged files: %+v, error %v", d, err)
	}
	restart() // the damage is gone
}

func TestOOMKills(t *testing.T) {
	if got := oomKills("drop_slab 3\noom_kill 12\nnuma_hit 4\n"); got != 12 {
		t.Errorf("got %d, want 12", got)
	}
}

// TestWordsOfJobAreNoLackOfMemory has a message that only looks like the runtime's.
func TestWordsOfJobAreNoLackOfMemory(t *testing.T) {
	r := parse("out of memory cards\n\ngoroutine 7 [running] {job: cards}:\nmain.deal()\n\t/src/deal.go:3 +0x1\n")
	if r.isOutOfMemory || r.job != "cards" {
		t.Errorf("got %+v, want the job", r)
	}
}
