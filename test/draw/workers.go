package draw

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
)

// Thresholds and failpoints belong to the process, so it plays one run at a time. A long search therefore hands
// batches of seeds to copies of the test's program.
const batchSize = 50

var (
	workers   = flag.Int("workers", runtime.GOMAXPROCS(0), "processes that share the -seeds; 1 for only this one")
	tallyFile = flag.String("draw.tally", "", "the file to which a worker writes its counts")
)

// A tally counts the runs of a search.
type tally struct {
	Played int
	Hits   map[string]int // the runs in which each word has taken effect
}

// save hands the tally of a worker to its parent.
func (c *tally) save() error {
	if *tallyFile == "" {
		return nil
	}
	text, _ := json.Marshal(c) // only strings and numbers
	return os.WriteFile(*tallyFile, text, 0o600)
}

// delegate lets workers play consecutive seeds.
func (c *tally) delegate(t *testing.T, list []uint64) {
	var mu sync.Mutex
	var all sync.WaitGroup
	dir, slots := t.TempDir(), make(chan struct{}, *workers)
	for batch := range slices.Chunk(list, batchSize) {
		slots <- struct{}{}
		all.Go(func() {
			defer func() { <-slots }()
			part := runWorker(t, batch, filepath.Join(dir, fmt.Sprint(batch[0])))
			mu.Lock()
			defer mu.Unlock()
			c.Played += part.Played
			for word, n := range part.Hits {
				c.Hits[word] += n
			}
		})
	}
	all.Wait()
}

func runWorker(t *testing.T, batch []uint64, path string) (c tally) {
	if out, err := playIn(t, os.Args[0], batch, "-draw.tally", path); err != nil {
		t.Errorf("-from %d -seeds %d: %v\n%s", batch[0], len(batch), err, out)
	}
	text, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(text, &c)
	}
	if err != nil {
		t.Errorf("-from %d: the worker has not finished: %v", batch[0], err)
	}
	return c
}

// playIn lets a program run the test of t, or that of its parent, with consecutive seeds. It returns the output.
func playIn(t *testing.T, program string, list []uint64, flags ...string) ([]byte, error) {
	test, _, _ := strings.Cut(t.Name(), "/")
	flags = append(flags, "-test.run=^"+test+"$", "-test.timeout=30m", "-workers=1",
		fmt.Sprint("-from=", list[0]), fmt.Sprint("-seeds=", len(list)))
	return exec.CommandContext(t.Context(), program, append(flags, CoverFlags()...)...).CombinedOutput()
}

// CoverFlags returns the flags with which a copy of the test's program adds to its coverage profile.
func CoverFlags() []string {
	if dir := flag.Lookup("test.gocoverdir").Value.String(); dir != "" {
		return []string{"-test.gocoverdir", dir}
	}
	return nil
}
