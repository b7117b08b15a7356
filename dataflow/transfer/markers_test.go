package transfer

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/transfer/internal/scan"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// manifestOf returns the versions that the latest version of a marker names, by path. It reads the documented format.
func manifestOf(t *testing.T, chunks []Chunk, marker string) map[string]uint64 {
	t.Helper()
	var latest uint64
	for _, k := range chunks {
		if k.Path == marker && k.Index == k.Count-1 {
			latest = max(latest, k.Version)
		}
	}
	if latest == 0 {
		t.Fatalf("the marker %s was not sent", marker)
	}
	named := map[string]uint64{}
	for _, k := range chunks {
		if k.Path != marker || k.Version != latest || k.Index > -2 {
			continue
		}
		for line := range strings.SplitSeq(string(k.Data), "\n") {
			if fields := strings.SplitN(line, " ", 5); line != "" {
				path, _ := strconv.Unquote(fields[4])
				named[path], _ = strconv.ParseUint(fields[0], 10, 64)
			}
		}
	}
	return named
}

// wantNamed compares the manifest of a marker with the latest whole versions of some files.
func wantNamed(t *testing.T, chunks []Chunk, marker string, files ...string) {
	t.Helper()
	dir, want := marker[:strings.LastIndex(marker, "/")+1], map[string]uint64{}
	for _, file := range files {
		want[file] = 0
		for _, k := range chunks {
			if k.Path == dir+file && k.Index == k.Count-1 {
				want[file] = max(want[file], k.Version)
			}
		}
	}
	if got := manifestOf(t, chunks, marker); !reflect.DeepEqual(got, want) {
		t.Errorf("%s names %v, want %v", marker, got, want)
	}
}

func TestManifests(t *testing.T) {
	s := newSending(t, UntilEnd(), Settle(0), Markers("*Complete.txt", ".done", "run.v2"),
		Include("*.bcl"), Exclude("thumbs"))
	for _, name := range []string{
		"run/RTAComplete.txt", "run/CopyComplete.txt", "run/L1/.done", "run/L1/a.bcl", "run/b [é].bcl",
		"run/thumbs/c.bcl", "run/d.log", "run/e.bcl.tmp", "run 2/f.bcl", "empty/.done", "run.v2/g.bcl", ".done",
	} {
		write(t, s.dir, name, "data")
	}
	s.start(nil)
	chunks := s.readAll()

	const odd = "b [é].bcl"
	wantNamed(t, chunks, "empty/.done")
	wantNamed(t, chunks, "run/L1/.done", "a.bcl")
	wantNamed(t, chunks, "run/RTAComplete.txt", "L1/.done", "L1/a.bcl", odd)
	wantNamed(t, chunks, "run/CopyComplete.txt", "L1/.done", "L1/a.bcl", odd, "RTAComplete.txt")
	if n := len(manifestOf(t, chunks, ".done")); n != 8 {
		t.Errorf("the outermost marker names %d files, want 8", n)
	}
	if slices.ContainsFunc(chunks, func(k Chunk) bool { return k.Path == "run.v2/g.bcl" && k.ManifestParts > 0 }) {
		t.Error("a file is a marker because its directory matches")
	}

	must(t, s.source.Committed(t.Context(), 1, s.lanes))
	if left, _ := filepath.Glob(filepath.Join(s.own, "manifests", "*")); len(left) > 0 {
		t.Errorf("%q stay in the state directory", left)
	}
}

// heldMarkers collects the reports of a source.
type heldMarkers struct {
	mu     sync.Mutex
	latest []Pending
}

func (h *heldMarkers) option() dataflow.ReadOption[Chunk] {
	return WhenHeld(func(_ context.Context, held []Pending) error {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.latest = held
		return nil
	})
}

func (h *heldMarkers) awaited() (paths []string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, p := range h.latest {
		paths = append(paths, p.FirstAwaited...)
	}
	return paths
}

// A steppedWatch tells the test when a listing has ended, and when it enters a directory.
type steppedWatch struct {
	*virtualWatch
	listed  chan struct{}
	entered func(dir string)
}

func (w steppedWatch) Add(dir string) { w.entered(dir) }

func (w steppedWatch) Wait(ctx context.Context, least, most time.Duration) error {
	select {
	case w.listed <- struct{}{}:
	case <-ctx.Done():
	}
	return w.virtualWatch.Wait(ctx, least, most)
}

// step starts a source and waits for its first listing. The result makes one further listing.
func (s *sending) step(entered func(dir string)) (list func()) {
	listed := make(chan struct{}, 1000)
	s.newWatch = func() scan.Watch { return steppedWatch{&virtualWatch{wakes: s.wakes, now: epoch}, listed, entered} }
	s.start(nil)
	<-listed
	return func() {
		s.wakes <- struct{}{}
		<-listed
	}
}

// TestMarkerWaitsForChangingFiles keeps writing after the marker: first to a file before it, then to new files.
func TestMarkerWaitsForChangingFiles(t *testing.T) {
	var held heldMarkers
	s := newSending(t, Settle(2*time.Second), Markers("done"), held.option())
	write(t, s.dir, "run/done", "")
	write(t, s.dir, "run/data.writing", "0")
	list := s.step(func(string) {})
	for i := range 5 {
		write(t, s.dir, "run/data.writing", fmt.Sprint(i))
		list()
	}
	if got := held.awaited(); !slices.Equal(got, []string{"run/data.writing"}) {
		t.Fatalf("the marker waits for %q", got)
	}

	must(t, os.Rename(filepath.Join(s.dir, "run/data.writing"), filepath.Join(s.dir, "run/data")))
	list()
	if got := held.awaited(); !slices.Equal(got, []string{"run/data"}) {
		t.Fatalf("after the rename, the marker waits for %q", got)
	}
	for i := range 3 {
		write(t, s.dir, fmt.Sprint("run/later", i), "")
		list()
	}
	if got := held.awaited(); len(got) > 0 {
		t.Errorf("the marker waits for %q, which came after it", got)
	}
}

// TestMarkerIsFoundFirst adds data to a directory that the listing with the marker has passed.
func TestMarkerIsFoundFirst(t *testing.T) {
	s := newSending(t, UntilEnd(), Settle(0), Markers("done"))
	write(t, s.dir, "run/done", "")
	write(t, s.dir, "run/a/first", "1")
	write(t, s.dir, "run/b/second", "2")
	var once sync.Once
	s.step(func(dir string) {
		if filepath.Base(dir) == "b" {
			once.Do(func() { write(t, s.dir, "run/a/missed", "3") })
		}
	})
	wantNamed(t, s.readAll(), "run/done", "a/first", "a/missed", "b/second")
}

// TestMarkerAfterOptionChanges finds markers and data in the journals of runs with other options.
func TestMarkerAfterOptionChanges(t *testing.T) {
	s := newSending(t, UntilEnd(), Settle(0), NewOnly())
	write(t, s.dir, "old", "left out")
	s.start(nil)
	write(t, s.dir, "new", "sent")
	write(t, s.dir, "done", "")
	s.start(nil) // the journal has both, and no checkpoint does

	s.opts = append(s.opts, Markers("done"))
	s.start(nil)
	chunks := s.sendRest()
	wantNamed(t, chunks, "done", "new")
	if slices.ContainsFunc(chunks, func(k Chunk) bool { return k.Path == "done" && k.ManifestParts == 0 }) {
		t.Error("the marker was sent without a manifest")
	}
}

func TestMarkersNeedOurFormat(t *testing.T) {
	for _, opts := range [][]dataflow.ReadOption[Chunk]{{Markers("a"), HashFirst()}, {HashFirst(), Markers("a")}} {
		r := &dataflow.Reading[Chunk]{Source: newDirectory(".")}
		wantError(t, errors.Join(opts[0](r), opts[1](r)), "OpenMSIStream")
	}
}

// TestMarkersAndRestarts writes files and markers while the source restarts from its latest checkpoint, and delivers
// the chunks in any order. A watcher of the archive must never see a marker without the files before it.
func TestMarkersAndRestarts(t *testing.T) {
	long.Gate(t)
	for seed := range uint64(long.Cases(2, 5, 60)) {
		r := rand.New(rand.NewPCG(seed, 3))
		s := newSending(t, UntilEnd(), Withdraw(), Markers("*.done"), ChunkSize(1+r.IntN(20)),
			Settle(time.Duration(r.IntN(3))*time.Second))
		var chunks []Chunk
		var checkpoint []operator.Committed
		written := runs{}
		s.start(nil)
		for range 80 {
			switch lane := r.IntN(lanes); {
			case r.IntN(3) == 0:
				path, content := written.next(r)
				write(t, s.dir, ".new", content)
				must(t, os.MkdirAll(filepath.Dir(filepath.Join(s.dir, path)), 0o777))
				must(t, os.Rename(filepath.Join(s.dir, ".new"), filepath.Join(s.dir, path)))
			case r.IntN(8) == 0:
				s.start(checkpoint)
			case !s.lanes[lane].Done:
				chunks = append(chunks, s.read(lane)...)
				if r.IntN(2) == 0 {
					checkpoint = slices.Clone(s.lanes)
					must(t, s.source.Committed(t.Context(), 1, checkpoint))
				}
			}
		}
		s.start(checkpoint)
		chunks = append(chunks, s.readAll()...)

		r.Shuffle(len(chunks), func(i, j int) { chunks[i], chunks[j] = chunks[j], chunks[i] })
		a := newArchive(t, r, written.check)
		a.receive(chunks)
		if got, want := readTree(t, a.dir), filesIn(t, s.dir); !reflect.DeepEqual(got, want) {
			t.Errorf("seed %d: the archive has %q, want %q; pending: %+v", seed, got, want, a.pending)
		}
	}
}

// TestMarkerIsSentWithOlderTime rewrites a marker with an earlier modification time than all files, as cp -p may.
func TestMarkerIsSentWithOlderTime(t *testing.T) {
	s := newSending(t, UntilEnd(), Settle(0), Markers("*.done"))
	write(t, s.dir, "a.done", "first")
	write(t, s.dir, "b.done", "")
	s.start(nil)
	chunks := s.readAll()

	write(t, s.dir, "data", "data")
	write(t, s.dir, "a.done", "second")
	must(t, os.Chtimes(filepath.Join(s.dir, "a.done"), time.Time{}, time.Unix(1e8, 0)))
	s.start(s.lanes)
	wantNamed(t, append(chunks, s.readAll()...), "a.done", "b.done", "data")
}
