package tiers

import (
	"bytes"
	"compress/flate"
	"context"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/oklog/ulid/v2"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// filesIn returns the contents of all files and directories below a directory.
func filesIn(t *testing.T, dir string) map[string]string {
	t.Helper()
	all := map[string]string{}
	err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		var content []byte
		if err == nil && !e.IsDir() {
			content, err = os.ReadFile(path)
		}
		all[path] = string(content)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// withState returns a directory with the checkpoint of a flow, and a function that checks that it has not changed.
func withState(t *testing.T) (dir string, checkUnchanged func()) {
	t.Helper()
	dir = t.TempDir()
	err := withSaver(t.Context(), dir, func(s *saver) error { return errOf(s.save(t.Context(), 1000)) })
	if err != nil {
		t.Fatal(err)
	}
	before := filesIn(t, dir)
	return dir, func() {
		t.Helper()
		if after := filesIn(t, dir); !maps.Equal(before, after) {
			t.Fatalf("the files were %q, and are now %q or have changed", slices.Sorted(maps.Keys(before)),
				slices.Sorted(maps.Keys(after)))
		}
	}
}

func errOf[T any](_ T, err error) error { return err }

// placesIn returns a place of each kind in a directory.
func placesIn(dir string) []Place {
	return []Place{
		Dir{Path: dir, TableBytes: 700_000}, Shared{Name: "shared", Path: dir, Local: dir},
		Bucket{URL: "file", Path: dir, Local: dir},
	}
}

// TestMeasure measures all kinds of places in the state directory of a flow.
func TestMeasure(t *testing.T) {
	long.Gate(t)
	dir, checkUnchanged := withState(t)
	places, open, steps := placesIn(dir), 0, 0
	r := Measure(t.Context(), Survey{Places: places, Bytes: MinBytes, Begin: func(string) func() {
		open, steps = open+1, steps+1
		return func() { open-- }
	}})
	checkUnchanged()
	if r.Err() != nil || len(r.Tiers) != len(places) || open != 0 || steps != 2*len(places)+1 {
		t.Fatalf("%d steps, %d not ended, and the report %+v", steps, open, r)
	}

	for i, tier := range r.Tiers {
		if len(tier.Checkpoints) != 2 || (tier.Misses != nil) != (i == 0) || tier.Survives == "" {
			t.Fatalf("got %+v, want two checkpoints, and misses only of the directory", tier)
		}
		for j, c := range tier.Checkpoints {
			want := []int64{tinyBytes, MinBytes}[j]
			if c.Bytes < want*95/100 || c.Bytes > want*105/100 || c.Entries*textBytes > c.Bytes ||
				c.Write.Seconds <= 0 || c.Restore.Seconds <= 0 {
				t.Errorf("%s: got %+v, want about %d bytes and their times", tier.Name, c, want)
			}
		}
	}
	if m := r.Tiers[0].Misses; m.Alone.Seconds <= 0 || m.Together.Seconds <= 0 {
		t.Errorf("misses take no time: %+v", m)
	}
}

// A fuse is a context that ends when it has been asked a number of times.
type fuse struct {
	context.Context
	cancel context.CancelFunc
	left   atomic.Int64
}

func (f *fuse) Err() error {
	if f.left.Add(-1) == 0 {
		f.cancel()
	}
	return f.Context.Err()
}

// TestInterruptLeavesNothing ends the context at earlier and later points, until a measurement gets to its end.
func TestInterruptLeavesNothing(t *testing.T) {
	long.Gate(t)
	dir, checkUnchanged := withState(t)
	for _, p := range placesIn(dir)[:2] { // a bucket derives a context, which does not ask the fuse
		for n := int64(1); ; n += 1 + n/2 {
			ctx := &fuse{}
			ctx.Context, ctx.cancel = context.WithCancel(t.Context())
			ctx.left.Store(n)
			_, err := p.Checkpoint(ctx, tinyBytes)
			interrupted := ctx.Context.Err() != nil
			ctx.cancel()
			checkUnchanged()
			if !interrupted && (err != nil || n < 10) {
				t.Fatalf("%s: the measurement has ended after %d looks at its context: %v", p.Describe().Name, n, err)
			}
			if !interrupted {
				break
			}
		}
	}
}

// TestErrorOfOnePlace checks that a place without space writes nothing, and that its error does not end the survey.
func TestErrorOfOnePlace(t *testing.T) {
	long.Gate(t)
	dir, checkUnchanged := withState(t)
	for _, p := range placesIn(dir) {
		if _, err := p.Checkpoint(t.Context(), 1<<62); err == nil || !strings.Contains(err.Error(), "lower -size") {
			t.Errorf("%s: got %v, want advice to lower the size", p.Describe().Name, err)
		}
	}
	missing := filepath.Join(dir, "missing")
	r := Measure(t.Context(), Survey{Bytes: MinBytes, Places: []Place{Dir{Path: missing}, placesIn(dir)[1]}})
	checkUnchanged()
	if err := r.Err(); err == nil || !strings.Contains(err.Error(), "name a directory that exists") ||
		len(r.Tiers[1].Checkpoints) != 2 {
		t.Errorf("got %+v, want an error of the first tier and checkpoints of the second", r)
	}
}

func TestRemoveAbandoned(t *testing.T) {
	dir := t.TempDir()
	scratchAt := func(d time.Duration) string {
		return "." + scratchPrefix + ulid.MustNewDefault(time.Now().Add(d)).String()
	}
	abandoned, locked := scratchAt(-time.Hour), scratchAt(-time.Hour)
	kept := []string{locked, scratchAt(time.Hour), scratchAt(-time.Hour)[1:], "." + scratchPrefix + "mine"}
	for _, name := range append(kept, abandoned) {
		if err := os.MkdirAll(filepath.Join(dir, name, "state"), 0o777); err != nil {
			t.Fatal(err)
		}
	}
	lock, err := snapshot.LockDir(filepath.Join(dir, locked))
	if err != nil {
		t.Fatal(err)
	}
	defer lock.Unlock()

	if _, err := (Dir{Path: dir}).Checkpoint(t.Context(), tinyBytes); err != nil {
		t.Fatal(err)
	}
	got, err := fs.Glob(os.DirFS(dir), "*")
	slices.Sort(kept)
	if err != nil || !slices.Equal(got, kept) {
		t.Errorf("got %q, %v; want %q", got, err, kept)
	}
}

// TestStateIsIncompressible guards against figures that a compressing file system would flatter.
func TestStateIsIncompressible(t *testing.T) {
	var archive, compressed bytes.Buffer
	err := withSaver(t.Context(), t.TempDir(), func(s *saver) error {
		if _, err := s.save(t.Context(), MinBytes); err != nil {
			return err
		}
		return s.store.Export(t.Context(), 1, &archive)
	})
	if err != nil {
		t.Fatal(err)
	}
	w, _ := flate.NewWriter(&compressed, flate.BestSpeed)
	if _, err := w.Write(archive.Bytes()); err != nil || w.Close() != nil || compressed.Len() < MinBytes*9/10 {
		t.Errorf("%d bytes are compressed to %d: %v", archive.Len(), compressed.Len(), err)
	}
}

func TestSizes(t *testing.T) {
	for bytes, want := range map[int64][]int64{
		2e6: {1e4, 2e6}, 1e7: {1e4, 1e7}, 3e8: {1e4, 1e7, 1e8, 3e8}, 1e9: {1e4, 1e7, 1e8, 1e9},
	} {
		if got := (Survey{Bytes: bytes}).sizes(); !slices.Equal(got, want) {
			t.Errorf("up to %d: got %v, want %v", bytes, got, want)
		}
	}
}
