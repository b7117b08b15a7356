//go:build system

package stack

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/test/draw"
	"github.com/flyball-stream/flyball/test/kit/long"
)

var (
	scripts = flag.String("scripts", "testdata/*.txt", "the `pattern` of the files that TestKept plays")
	logDir  = flag.String("histories", "", "write the script and the history of each story into this `directory`")
)

// longSearch is the number of seeds from which on a search must have every hit.
const longSearch = 500

// A search plays stories, and adds up their hits. Any goroutine may call its methods.
type search struct {
	mu     sync.Mutex
	hits   map[string]int64
	played int
	cpu    time.Duration
}

// play plays a story. If it fails, so does the test, with the story as it was drawn and a shorter one.
func (x *search) play(t *testing.T, s story) {
	v := playHere(t, s)
	x.mu.Lock()
	x.played, x.cpu = x.played+1, x.cpu+v.cpu
	for hit, n := range v.Hits {
		x.hits[hit] += n
	}
	x.mu.Unlock()

	keepHistory(t, ".txt", s.String())
	keepHistory(t, ".log", v.history+"\n"+v.Why+"\n")
	if !v.failed() {
		return
	}
	t.Errorf("the rule %q is broken: %s\n\n%v", v.Rule, v.Why, s)

	short, plays := shrink(s, *shrinkPlays, func(candidate story) bool {
		again := playHere(t, candidate)
		if again.Rule == v.Rule {
			v = again
		}
		return again.Rule == v.Rule
	})
	if plays > 0 {
		t.Logf("after %d more plays, this story breaks the same rule: %s\n\n%v", plays, v.Why, short)
		keepHistory(t, ".short.txt", short.String())
	}
	if *logDir == "" {
		t.Logf("the history ends with:\n%s", lastLines(v.history, 300))
	}
}

// keepHistory writes a file of a test into the directory that -histories names.
func keepHistory(t *testing.T, suffix, text string) {
	t.Helper()
	if *logDir == "" {
		return
	}
	if err := os.WriteFile(filepath.Join(*logDir, filepath.Base(t.Name())+suffix), []byte(text), 0o666); err != nil {
		t.Error(err)
	}
}

func lastLines(text string, n int) string {
	lines := strings.Split(text, "\n")
	return strings.Join(lines[max(0, len(lines)-n):], "\n")
}

// conclude logs the hits, and fails the test unless the wanted ones have been.
func (x *search) conclude(t *testing.T, wanted []string) {
	var b strings.Builder
	for _, hit := range slices.Sorted(maps.Keys(x.hits)) {
		fmt.Fprintf(&b, "%10d %s\n", x.hits[hit], hit)
	}
	t.Logf("%d stories have taken %v of CPU, and have had these hits:\n%s", x.played, x.cpu.Round(time.Second), &b)
	if none := missing(wanted, x.hits); len(none) > 0 && x.played > 0 {
		t.Errorf("no story has had: %s\nmend the fault or the trap, draw what leads to the point, or list it in "+
			"unreached with the reason", strings.Join(none, ", "))
	}
}

// TestSeeds plays the seeds that -seeds and -from name, or the short search.
func TestSeeds(t *testing.T) {
	if *isPlayer {
		runPlayer(t)
		return
	}
	t.Parallel()
	if *isPlanted {
		findPlanted(t)
		return
	}
	x, seeds := &search{hits: map[string]int64{}}, draw.AskedSeeds()
	if seeds == nil {
		x.playShort(t)
		return
	}
	t.Cleanup(func() {
		if x.played < longSearch {
			x.conclude(t, nil)
			t.Logf("a long search would miss: %s", strings.Join(missing(longWants(), x.hits), ", "))
		} else {
			x.conclude(t, longWants())
		}
	})
	for _, seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			x.play(t, drawStory(seed))
		})
	}
}

// playShort plays few seeds that together have every kind of fault. It takes the seed next that promises most of the
// hits that are still missing, for each of its jobs. So a fault that misses its moment costs one more seed, and only
// one that misses it again and again fails the test. The search begins with the first seeds, which find most planted
// bugs. Without -long it ends two seeds later.
func (x *search) playShort(t *testing.T) {
	const first, candidates, most = 4, 200, 40
	stories := make([]story, candidates)
	for i := range stories {
		stories[i] = drawStory(uint64(i + 1))
	}
	wanted := shortWants()
	for round := range most {
		if round == first+2 && !long.All() {
			return
		}
		none, best, bestScore := missing(wanted, x.hits), -1, 0
		for i, s := range stories {
			if score := 6 * s.promises(none) / max(len(s.jobs), 1); s.jobs != nil && score > bestScore {
				best, bestScore = i, score
			}
		}
		if round < first {
			best = round
		} else if best < 0 {
			break
		}
		before := x.played
		if !t.Run(fmt.Sprint(best+1), func(t *testing.T) { x.play(t, stories[best]) }) || x.played == before {
			return // it has failed, or has not been played
		}
		stories[best] = story{}
	}
	x.conclude(t, wanted)
}

// TestKept plays stories that have found a fault, or that have what few seeds do.
func TestKept(t *testing.T) {
	t.Parallel()
	paths, err := filepath.Glob(*scripts)
	if err != nil || len(paths) == 0 {
		t.Fatalf("no script matches %s: %v", *scripts, err)
	}
	for _, path := range paths {
		t.Run(strings.TrimSuffix(filepath.Base(path), ".txt"), func(t *testing.T) {
			t.Parallel()
			text, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			s, err := parseStory(string(text))
			if err != nil {
				t.Fatal(err)
			}
			(&search{hits: map[string]int64{}}).play(t, s)
		})
	}
}
