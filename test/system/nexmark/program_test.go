//go:build system

package nexmark

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/examples/nexmark/generate"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/nexmark/model"
	"github.com/flyball-stream/flyball/test/kit/process"
	"github.com/flyball-stream/flyball/test/kit/program"
)

// few are queries that together use all kinds of state.
var few = []string{"q5", "q6", "q9", "q10", "q11", "q16", "q19", "q20"}

// someVariants returns all variants, or only the queries in few with their final rows.
func someVariants(all bool) []variant {
	return slices.DeleteFunc(variants(), func(v variant) bool {
		return !all && (!v.final || !slices.Contains(few, v.query.Name))
	})
}

// childTimeout is how long a process may run before it counts as hung.
const childTimeout = 5 * time.Minute

// TestProgram runs the queries by the program and its flags. The second run finds no new events.
func TestProgram(t *testing.T) {
	t.Parallel()
	bin, all := program.Build(t, "examples/nexmark"), someVariants(long.Cases(0, 0, 1) == 1)
	s := mixed(t, *seed, events())
	for _, v := range all {
		t.Run(v.String(), func(t *testing.T) {
			p := job{bin: bin, variant: v, dir: t.TempDir()}
			for parallelism := 2; parallelism <= 3; parallelism++ {
				end(t, p.start(t, parallelism, "-events", s.path))
				s.check(t, v, p.out())
			}
		})
	}
}

// TestProgramResumes interrupts the program after three checkpoints, resumes it with another parallelism, kills it
// after some more checkpoints, and lets it end. The rate of the stream makes each program run for more than a second.
func TestProgramResumes(t *testing.T) {
	t.Parallel()
	bin, all := program.Build(t, "examples/nexmark"), someVariants(long.Cases(0, 0, 1) == 1)
	rnd := rand.New(rand.NewPCG(*seed, 3))
	s, flags, options := paced(t)
	interrupted, killed := 0, 0
	for _, v := range all {
		t.Run(v.String(), func(t *testing.T) {
			p := job{bin: bin, variant: v, dir: t.TempDir()}
			if signalAfter(t, p.start(t, 2, flags...), 3, os.Interrupt) {
				interrupted++
			}
			if signalAfter(t, p.start(t, 3, flags...), 1+rnd.IntN(5), os.Kill) {
				killed++
			}
			end(t, p.start(t, 1+rnd.IntN(3), flags...))
			s.checkWith(t, v, options, p.out())
		})
	}
	t.Logf("of %d: %d interrupted, %d killed", len(all), interrupted, killed)
	if n := len(all); !t.Failed() && (interrupted < n/2 || killed < n/2) {
		t.Errorf("of %d programs %d were interrupted and %d killed before they had ended, "+
			"want most", n, interrupted, killed)
	}
}

// paced returns a stream that the program generates at a limited rate, the flags for it, and unusual settings.
func paced(t *testing.T) (s stream, flags []string, o model.Options) {
	t.Helper()
	const n, perSecond, parts = 1200, 1000, 5
	s = fromGenerator(t, generate.Config{Seed: *seed, Rate: perSecond, Splits: parts}, n)
	o = model.Options{
		Window: 200 * time.Millisecond, Slide: 40 * time.Millisecond, Gap: 30 * time.Millisecond,
		Modulus: 7, Category: 11, States: []string{"WA", "AZ"}, Sales: 3, Top: 4,
		Side: map[int64]string{}, SideKeys: 100,
	}
	for key := range o.SideKeys {
		o.Side[key] = fmt.Sprint(key)
	}
	return s, strings.Fields(fmt.Sprintf("-n %d -rate %d -splits %d -seed %d -interval 5ms "+
		"-window %v -slide %v -gap %v -modulus %d -category %d -states %s -sales %d -top %d "+
		"-side-keys %d -http 127.0.0.1:0", n, perSecond, parts, *seed, o.Window, o.Slide, o.Gap,
		o.Modulus, o.Category, strings.Join(o.States, ","), o.Sales, o.Top, o.SideKeys)), o
}

// A job is the built program with a query and its directories.
type job struct {
	bin string
	variant
	dir string
}

func (p job) out() string { return filepath.Join(p.dir, "out") }

// start starts the program with additional flags.
func (p job) start(t *testing.T, parallelism int, flags ...string) *process.Process {
	t.Helper()
	args := append([]string{"run", "-query", p.query.Name, "-out", p.out(),
		"-state", filepath.Join(p.dir, "state"), "-parallelism", fmt.Sprint(parallelism)}, flags...)
	if p.final {
		args = append(args, "-final")
	}
	return process.Program(t, childTimeout, p.bin, args...)
}

// end waits until a program has read its whole input.
func end(t *testing.T, p *process.Process) {
	t.Helper()
	p.End(t)
	if !strings.Contains(p.Stderr, " ended: ") {
		t.Errorf("program: got killed %v and %q, want its end", p.Killed, p.Stderr)
	}
}

// signalAfter sends a program a signal after some checkpoints. It returns false if the program ended before.
func signalAfter(t *testing.T, p *process.Process, checkpoints int, s os.Signal) bool {
	t.Helper()
	ended := func() bool { return strings.Contains(p.Said(), " ended: ") }
	p.Await(t, "checkpoints or the end", func() bool {
		return ended() || completed(p.Said()) >= checkpoints
	})
	if !ended() {
		_ = p.Signal(s) // an error means that the program has just ended
	}
	p.End(t)
	return p.Killed || strings.Contains(p.Stderr, " stopped: ")
}

var (
	statusURL = regexp.MustCompile(`http://[0-9.:]+/`)
	metric    = regexp.MustCompile(`flyball_checkpoints_total\{.*\} (\d+)`)
)

// completed asks a program for the number of its checkpoints. The address is in the output. Without an answer it
// returns 0.
func completed(output string) int {
	response, err := http.Get(statusURL.FindString(output) + "metrics")
	if err != nil {
		return 0
	}
	defer response.Body.Close()
	text, err := io.ReadAll(io.LimitReader(response.Body, 1<<20))
	found := metric.FindSubmatch(text)
	if err != nil || found == nil {
		return 0
	}
	n, err := strconv.Atoi(string(found[1]))
	if err != nil {
		return 0
	}
	return n
}
