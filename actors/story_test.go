package actors

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/host"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

var rewrite = flag.Bool("rewrite", false, "write what the stories print into them")

// TestStories plays the scripts in testdata/hosts. Each runs a flow on three hosts, which are disconnected, killed
// and restarted. Each paragraph has one event a line, "----", and the observations. Commit a rewritten script only
// if you can explain the difference.
func TestStories(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	files, err := filepath.Glob("testdata/hosts/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatalf("no stories: %v", err)
	}
	for _, f := range files {
		t.Run(strings.TrimSuffix(filepath.Base(f), ".txt"), func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) { tell(t, f) })
		})
	}
}

func tell(t *testing.T, name string) {
	data, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	s := newStory(t)
	var out strings.Builder
	for _, part := range strings.Split(strings.TrimSpace(string(data)), "\n\n") {
		input, _, found := strings.Cut(part, "\n----")
		if !found {
			fmt.Fprintf(&out, "%s\n\n", part) // a comment
			continue
		}
		fmt.Fprintf(&out, "%s\n----\n", input)
		for _, line := range strings.Split(input, "\n") {
			if seen := s.play(strings.Fields(line)); seen != "" {
				fmt.Fprintln(&out, seen)
			}
		}
		fmt.Fprintln(&out)
	}
	s.halt()
	switch got := strings.TrimSpace(out.String()) + "\n"; {
	case got == string(data):
	case *rewrite:
		if err := os.WriteFile(name, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	default:
		t.Errorf("%s: got\n%s\nwant\n%s", name, got, data)
	}
}

// story is a flow on several hosts to which a script does things.
type story struct {
	*running
	records int
	attempt int // the latest one that the script has seen
	out     *ledger[dataflow.Entry[int, int64]]
	cfg     Config
	graph   func(*dataflow.Graph)
}

// newStory counts numbers. Each split has one number every millisecond.
func newStory(t *testing.T) *story {
	s := &story{records: 6000, attempt: 1, out: newLedger[dataflow.Entry[int, int64]]()}
	src := &scripted{splits: map[string][]cue{}}
	for i := range s.records {
		id := fmt.Sprint("split ", i%3)
		if i < 3 {
			src.order = append(src.order, id)
		}
		src.splits[id] = append(src.splits[id], cue{time.Millisecond, ev{Key: i}})
	}
	s.graph = func(g *dataflow.Graph) {
		byKey := dataflow.KeyBy(dataflow.Read(g, "in", src), "by-key", func(e ev) int { return e.Key % 100 })
		counts := dataflow.Rolling(byKey, "count", agg.Count[ev]())
		dataflow.Write(counts, "out", s.out)
	}
	s.cfg = Config{Hosts: 3, Parallelism: 3, CheckpointInterval: 100 * time.Millisecond, Linger: time.Millisecond}
	s.running = runJob(t, s.cfg, s.graph)
	return s
}

// until waits until the job is in a state.
func (s *story) until(is func(*stats.Job) bool) stats.Job {
	for {
		j := s.Stats()
		select {
		case <-s.done:
			return s.Stats()
		case <-time.After(time.Millisecond):
		}
		if is(&j) {
			return j
		}
	}
}

// play executes an event and returns the observations.
func (s *story) play(words []string) string {
	f := s.net()
	switch args := words[1:]; words[0] {
	case "checkpoints": // until so many more are complete
		var n int64
		fmt.Sscan(args[0], &n)
		n += s.Stats().Checkpoints.Completed
		s.until(func(j *stats.Job) bool { return j.Checkpoints.Completed >= n })
	case "hold", "release":
		f.Hold(args[0], args[1], words[0] == "hold")
	case "cut":
		f.Cut(args[0], args[1], errors.New(strings.Join(args[2:], " ")))
	case "join":
		f.Join(args[0], args[1])
	case "kill":
		f.Kill(args[0], errors.New("killed"))
		i := slices.IndexFunc(s.others.hosts, func(h *host.Host) bool { return h.Name == args[0] })
		if err := s.others.hosts[i].Close(); err != nil {
			return err.Error()
		}
		s.others.hosts = slices.Delete(s.others.hosts, i, i+1)
	case "revive":
		c := s.Job.cfg
		c.Others = args
		g := s.Plan().Graph
		if err := s.others.Open(g, c); err != nil {
			return err.Error()
		}
	case "pause":
		d, err := time.ParseDuration(args[0])
		if err != nil {
			return err.Error()
		}
		<-time.After(d)
	case "wait": // until the job is in a phase
		j := s.until(func(j *stats.Job) bool { return string(j.Phase) == args[0] })
		return fmt.Sprintf("%s: %s", j.Phase, j.Failure)
	case "attempt": // until there is another, which may have started already
		j := s.until(func(j *stats.Job) bool { return j.Attempt > s.attempt && j.Phase == stats.Running })
		if j.Phase != stats.Running {
			return fmt.Sprintf("%s in attempt %d", j.Phase, j.Attempt)
		}
		s.attempt = j.Attempt
		return fmt.Sprint("attempt ", j.Attempt)
	case "end":
		<-s.done
		got, different := s.out.all(), map[dataflow.Entry[int, int64]]bool{}
		for _, e := range got {
			different[e] = true
		}
		return fmt.Sprintf("%d counts, %d of them different: %v", len(got), len(different), s.err)
	default:
		return "no such event: " + words[0]
	}
	return ""
}
