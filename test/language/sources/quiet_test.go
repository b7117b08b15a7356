//go:build system

package sources

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/file"
)

// TestAdvanceOfFollowedFiles sorts records of the present. Each waits for a watermark that only the clock can bring.
// The second is in a new file, and the first ends in a part of a line.
func TestAdvanceOfFollowedFiles(t *testing.T) {
	t.Parallel()
	dir, seen := t.TempDir(), make(chan string)
	r := start(t, actors.Config{Parallelism: 3, CheckpointInterval: time.Hour}, func(g *dataflow.Graph) {
		in := file.ReadJSON(g, "in", dir, file.Follow[event](), dataflow.EventTime(timeOf, 0),
			dataflow.Advance[event](time.Second))
		see := func(e event) bool { seen <- e.Key; return false }
		write(dataflow.Filter(dataflow.Sort(byKey(in, "by-key"), "sort"), "see", see), "out", newLines())
	})
	defer r.kill()
	for _, key := range []string{"a", "b"} {
		line, _ := json.Marshal(event{Key: key, At: int(time.Now().Unix())})
		if err := os.WriteFile(filepath.Join(dir, key), slices.Concat(line, []byte("\n{")), 0o600); err != nil {
			t.Fatal(err)
		}
		select {
		case got := <-seen:
			if got != key {
				t.Errorf("got %s, want %s", got, key)
			}
		case <-r.done:
			t.Fatal(r.err)
		}
	}
}

// TestAdvanceWaitsForNewFiles writes a record to a new file, and then a later one to a file that is being read.
func TestAdvanceWaitsForNewFiles(t *testing.T) {
	t.Parallel()
	dir, seen := t.TempDir(), make(chan int64, 2)
	add := func(name string) int64 {
		at := time.Now().UnixNano()
		f, err := os.OpenFile(filepath.Join(dir, name), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
		if err == nil {
			_, err = fmt.Fprintln(f, at)
		}
		if err != nil || f.Close() != nil {
			t.Fatal(err)
		}
		return at
	}
	want := []int64{add("a")}
	r := start(t, actors.Config{Parallelism: 2, CheckpointInterval: time.Hour}, func(g *dataflow.Graph) {
		in := file.ReadJSON(g, "in", dir, file.Follow[int64](), dataflow.Advance[int64](time.Hour),
			dataflow.EventTime(func(at int64) time.Time { return time.Unix(0, at) }, 0))
		all := dataflow.Sort(dataflow.KeyBy(in, "one", func(int64) int { return 0 }), "sort")
		dataflow.Filter(all, "see", func(at int64) bool { seen <- at; return false })
	})
	defer r.kill()
	await := func() {
		t.Helper()
		select {
		case got := <-seen:
			if got != want[0] {
				t.Fatalf("got the record %d, want %d", got, want)
			}
			want = want[1:]
		case <-r.done:
			t.Fatal(r.err)
		}
	}
	second := add("a")
	await() // the file is being read

	want = append(want, second, add("b"), add("a"))
	add("a")
	add("b")
	for len(want) > 0 {
		await()
	}
}

func TestMistakesWithAdvance(t *testing.T) {
	at := func(n int64) time.Time { return time.Unix(n, 0) }
	wantRefused(t, "does not say when a split is at its end", func(g *dataflow.Graph) {
		dataflow.Read(g, "in", &journal{}, dataflow.EventTime(at, 0), dataflow.Advance[int64](0))
	})
	wantRefused(t, "add dataflow.EventTime", func(g *dataflow.Graph) {
		file.ReadJSON(g, "in", "in", file.Follow[int64](), dataflow.Advance[int64](0))
	})
	wantRefused(t, "want 0 or more", func(g *dataflow.Graph) {
		file.ReadJSON(g, "in", "in", dataflow.EventTime(at, 0), dataflow.Advance[int64](-1))
	})
}
