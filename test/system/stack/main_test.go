//go:build system

package stack

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime/pprof"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/failpoint"
	"github.com/flyball-stream/flyball/test/draw"
	"github.com/flyball-stream/flyball/test/kit/threshold"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// Each story is played by a process of its own. So the counts of hits are those of one story, a panic or a deadlock is
// a verdict like any other, and the process can be a build with a planted bug.

var isPlayer = flag.Bool("player", false, "play the script on the standard input, and print history and verdict")

func TestMain(m *testing.M) {
	virtual.UseTmpfs()
	m.Run()
}

// A verdict is the result of a story.
type verdict struct {
	Rule, Why string // that was broken; both are "" if none was
	Hits      map[string]int64
	Figures   []figure

	history string
	cpu     time.Duration
}

func (v verdict) failed() bool { return v.Rule != "" }

// verdictMark begins the last line of a player.
const verdictMark = "\nverdict "

// playWith lets a test binary play a story.
func playWith(t *testing.T, program string, s story) (v verdict) {
	t.Helper()
	dir, err := os.MkdirTemp("", "stack-") // not the test's, which would stay for all stories
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(dir)
	player := exec.CommandContext(t.Context(), program, "-test.run=^TestSeeds$", "-player")
	player.Args = append(player.Args, draw.CoverFlags()...)
	player.Stdin = strings.NewReader(s.String())
	// With one thread, goroutines mostly run in the order in which they become ready.
	player.Env = append(os.Environ(), "TMPDIR="+dir, "GOMAXPROCS=1", "GOGC=400")
	if s.cluster.has("scale") {
		player.Env = append(player.Env, "GOGC=100")
	}
	out, err := player.CombinedOutput()
	if player.ProcessState == nil {
		t.Fatal(err)
	}

	history, text, _ := bytes.Cut(out, []byte(verdictMark))
	text, _, _ = bytes.Cut(text, []byte("\n"))
	if err != nil || json.Unmarshal(text, &v) != nil {
		_, cause, _ := strings.Cut(string(history), "\npanic: ")
		cause, _, _ = strings.Cut(cause, "\n")
		v = verdict{Rule: "no crash", Why: fmt.Sprintf("the process has ended with %v: %s", err, cause)}
	}
	v.history, v.cpu = string(history), player.ProcessState.UserTime()+player.ProcessState.SystemTime()
	return v
}

// playHere lets this binary play a story.
func playHere(t *testing.T, s story) verdict {
	t.Helper()
	virtual.SkipUnderRace(t)
	program, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	return playWith(t, program, s)
}

func runPlayer(t *testing.T) {
	text, err := io.ReadAll(os.Stdin)
	if err != nil {
		t.Fatal(err)
	}
	s, err := parseStory(string(text))
	if err != nil {
		t.Fatal(err)
	}
	values := threshold.Values{}
	for _, word := range s.thresholds {
		name, _, _ := strings.Cut(word, "=")
		values[name] = int64(s.thresholds.number(name))
	}
	if _, err := threshold.Set(values); err != nil { // until the process ends
		t.Fatal(err)
	}
	snapshot.UseSmallVolumes() // a volume reserves its space, which is slow in memory
	r := &report{hits: map[string]int64{}}
	if s.cluster.has("scale") { // a step of a hundred nodes may take minutes
		go r.watch(900)
	} else {
		go r.watch(60)
	}
	run := func() {
		virtual.Test(t, func(t *testing.T) {
			r.began = time.Now()
			play(t, s, r)
		})
	}
	if testing.CoverMode() == "" {
		run()
		return
	}
	r.finished = make(chan struct{})
	go run()
	<-r.finished
}

// A report takes the history and the hits of a story. Any goroutine may call its methods.
type report struct {
	began     time.Time
	steps     atomic.Int64 // of the world
	hasSynced atomic.Bool
	// finished is nil unless coverage is measured, which is written only if the test returns.
	finished chan struct{}

	mu      sync.Mutex
	hits    map[string]int64
	figures []figure
}

// say adds a line to the history.
func (r *report) say(format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	fmt.Printf("%8.3f %s\n", time.Since(r.began).Seconds(), fmt.Sprintf(format, args...))
}

// count counts a hit.
func (r *report) count(what string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.hits[what]++
}

// note adds a figure to the verdict.
func (r *report) note(f figure) {
	r.say("%s: %.1f", f.Name, f.Value)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.figures = append(r.figures, f)
}

// countSetting counts a word of a line, if a search wants it.
func (r *report) countSetting(line, word string) {
	if hit := settingOf(line, word); hit != "" {
		r.count(hit)
	}
}

// pauseHits leaves out the points that are passed until resume is called, which are the judge's own work.
func (r *report) pauseHits() (resume func()) {
	add := func(sign int64) {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.addPoints(sign)
	}
	add(1)
	return func() { add(-1) }
}

// addPoints adds the hits of all points so far, or subtracts them. The caller holds the mutex.
func (r *report) addPoints(sign int64) {
	for point, n := range failpoint.Hits() {
		r.hits[point] += sign * n
	}
}

// must ends the story if the simulator itself has failed at something.
func (r *report) must(what string, err error) {
	if err != nil {
		r.fail("simulator", "%s: %v", what, err)
	}
}

// fail ends the story because a rule is broken.
func (r *report) fail(rule, format string, args ...any) { r.finish(rule, fmt.Sprintf(format, args...)) }

// finish prints the verdict and ends the process.
func (r *report) finish(rule, why string) {
	r.mu.Lock()
	r.addPoints(1)
	text, _ := json.Marshal(verdict{Rule: rule, Why: why, Hits: r.hits, Figures: r.figures}) // strings and numbers
	pprof.StopCPUProfile()
	fmt.Printf("%s%s\n", verdictMark, text)
	if r.finished != nil {
		close(r.finished)
		r.mu.Lock() // for ever, which stops virtual time
	}
	os.Exit(0)
}

// watch fails the story if virtual time stands still. It runs in real time, and counts that in parts, so that a machine
// that has been suspended fails nothing. A second with syncs counts a tenth, because the simulated disk copies the
// whole file for each.
func (r *report) watch(seconds int) {
	for idle, last := 0.0, int64(-1); idle < float64(seconds); {
		time.Sleep(time.Second)
		if r.hasSynced.Swap(false) {
			idle += 0.1
		} else {
			idle++
		}
		if steps := r.steps.Load(); steps != last {
			idle, last = 0, steps
		}
	}
	_ = pprof.Lookup("goroutine").WriteTo(os.Stdout, 1)
	r.fail("time passes", "virtual time stands still: a goroutine spins, or waits for a mutex that is held for long")
}
