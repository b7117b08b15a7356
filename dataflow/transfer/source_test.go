package transfer

import (
	"bytes"
	"crypto/sha512"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/test/kit/platform"
)

// pathsOf returns the paths of the files whose last chunks were sent, in order.
func pathsOf(chunks []Chunk) (all []string) {
	for _, c := range chunks {
		if c.Index == c.Count-1 {
			all = append(all, c.Path)
		}
	}
	slices.Sort(all)
	return all
}

func wantPaths(t *testing.T, chunks []Chunk, want ...string) {
	t.Helper()
	if got := pathsOf(chunks); !slices.Equal(got, want) {
		t.Errorf("sent %q, want %q", got, want)
	}
}

func wantError(t *testing.T, err error, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if err == nil || !strings.Contains(err.Error(), text) {
			t.Errorf("got error %v, want %q in it", err, text)
		}
	}
}

func TestInvalidOptions(t *testing.T) {
	for want, o := range map[string]dataflow.ReadOption[Chunk]{
		"option transfer.Settle: -1s is negative":           Settle(-time.Second),
		"option transfer.Poll: 0s: want more than 0":        Poll(0),
		"option transfer.ChunkSize: 0 bytes is not between": ChunkSize(0),
		"option transfer.ChunkSize: 67108865 bytes":         ChunkSize(64<<20 + 1),
		"option transfer.Include: pattern \"\" is empty":    Include("*.csv", ""),
		"option transfer.Exclude: pattern \"/raw\" begins":  Exclude("/raw"),
	} {
		wantError(t, o(&dataflow.Reading[Chunk]{Source: newDirectory("x")}), want)
		wantError(t, o(&dataflow.Reading[Chunk]{Source: "another"}), "the source is not transfer.ReadDirectory")
	}

	f := dataflow.Define("flow", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
		ReadDirectory(g, "in", "")
	})
	_, err := f.Build(f.Params())
	wantError(t, err, "in", "the directory to read is empty; pass a path")
}

func TestHashFirst(t *testing.T) {
	s := newSending(t, UntilEnd(), Settle(0), ChunkSize(4), HashFirst())
	const content = "0123456789"
	write(t, s.dir, "a", content)
	s.start(nil)
	var chunks []Chunk
	for len(chunks) < 3 {
		for lane := range s.lanes {
			if !s.lanes[lane].Done {
				chunks = append(chunks, s.read(lane)...)
			}
		}
		s.start(slices.Clone(s.lanes)) // in the middle of the file
	}

	whole := sha512.Sum512([]byte(content))
	for i, c := range chunks {
		part := sha512.Sum512([]byte(content[4*i : min(len(content), 4*i+4)]))
		if !bytes.Equal(c.Hash, part[:]) || !bytes.Equal(c.FileHash, whole[:]) {
			t.Errorf("%v has the hashes %x and %x", c, c.Hash, c.FileHash)
		}
	}
}

func TestNewOnly(t *testing.T) {
	s := newSending(t, UntilEnd(), Settle(0), NewOnly())
	write(t, s.dir, "old", "1")
	write(t, s.dir, "changed", "1")
	s.start(nil)
	wantPaths(t, s.readAll())

	write(t, s.dir, "changed", "2")
	write(t, s.dir, "new", "1")
	s.start(s.lanes)
	wantPaths(t, s.readAll(), "changed", "new")
}

func TestLinksAreLeftOutAndCounted(t *testing.T) {
	s := newSending(t, UntilEnd(), Settle(0))
	write(t, s.dir, "file", "1")
	if err := os.Symlink("file", filepath.Join(s.dir, "link")); err != nil {
		t.Skip(err)
	}
	s.start(nil)
	wantPaths(t, s.readAll(), "file")
	s.start(s.lanes)
	wantPaths(t, s.readAll())
	if n := s.counts.of("omitted"); n != 1 {
		t.Errorf("%d links are counted, want 1", n)
	}
}

// TestUnreadable has a file whose name no receiver could store.
func TestUnreadable(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux allows all bytes in names")
	}
	s := newSending(t, Settle(0))
	write(t, s.dir, "good", "1")
	write(t, s.dir, "bad\xff", "1")
	s.start(nil)
	if _, err := s.scanner().Problems(s.ctx); err != nil {
		t.Fatal(err)
	}
	splits, err := s.source.Splits(s.ctx)
	if unlisted := operator.Unlisted(nil); !errors.As(err, &unlisted) || len(splits) != lanes {
		t.Errorf("got %d splits and the error %v, want all splits with an Unlisted", len(splits), err)
	}
	wantError(t, err, "bad", "rename the file")

	bounded := source(t, s.dir, s.wakes, Settle(0), UntilEnd())
	if err := bounded.Start(s.ctx, s.site()); err != nil {
		t.Fatal(err)
	}
	_, err = bounded.Splits(s.ctx)
	wantError(t, err, "rename the file")
	if !operator.IsPermanent(err) {
		t.Errorf("error %v is not permanent", err)
	}
}

func TestMissingDirectory(t *testing.T) {
	s := newSending(t, UntilEnd(), Settle(0))
	missing := source(t, filepath.Join(s.dir, "missing"), nil)
	wantError(t, missing.Start(t.Context(), s.site()), "missing", "create it, or correct the path")
	write(t, s.dir, "file", "1")
	file := source(t, filepath.Join(s.dir, "file"), nil)
	wantError(t, file.Start(t.Context(), s.site()), "it is a file; pass the directory")
}

// TestDirectoryIsUnavailable takes the directory away while a version is queued.
func TestDirectoryIsUnavailable(t *testing.T) {
	s := newSending(t, UntilEnd(), Settle(0))
	write(t, s.dir, "file", "1")
	s.start(nil)
	if _, err := s.scanner().Problems(s.ctx); err != nil {
		t.Fatal(err)
	}

	away := s.dir + "-away"
	if err := os.Rename(s.dir, away); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(away) })
	s.onWait = func(what string) {
		if !strings.Contains(what, s.dir) {
			t.Errorf("the source waits for %q, want the directory", what)
		}
		if err := os.Rename(away, s.dir); err != nil {
			t.Error(err)
		}
	}
	s.start(s.lanes)
	wantPaths(t, s.readAll(), "file")
	if s.counts.of("vanished") != 0 {
		t.Error("the file counts as vanished")
	}
}

func TestVersionsGrowWithoutJournal(t *testing.T) {
	platform.NeedUnix(t, "the rules for open files")
	s := newSending(t, UntilEnd(), Settle(0))
	write(t, s.dir, "file", "1")
	s.start(nil)
	first := s.readAll()

	if err := os.Remove(filepath.Join(s.own, "journal")); err != nil {
		t.Fatal(err)
	}
	s.start(s.lanes) // at the same time by the clock
	second := s.readAll()
	if len(second) != 1 || second[0].Version <= first[0].Version {
		t.Errorf("sent %v and then %v, want a later version", first, second)
	}
}

func TestResumes(t *testing.T) {
	s := newSending(t, UntilEnd(), Settle(0))
	s.start(nil)
	s.readAll()
	moved := source(t, t.TempDir(), nil, UntilEnd())
	wantError(t, moved.Resumes(s.lanes), s.dir, "restore the directory, or give the step another name")
	growing := source(t, s.dir, nil)
	wantError(t, growing.Resumes(s.lanes), "transfer.UntilEnd", "add the option again")
	damaged := []operator.Committed{{Split: operator.Split{ID: "1", Payload: []byte("{}")}}}
	wantError(t, growing.Resumes(damaged), "no such lane")
}

func TestStateInDirectory(t *testing.T) {
	s := newSending(t)
	s.dir = filepath.Dir(s.own)
	wantError(t, source(t, s.dir, nil).Start(t.Context(), s.site()), "choose another state directory, or exclude it")
	excluded := source(t, s.dir, nil, Exclude(filepath.Base(s.own)))
	if err := excluded.Start(t.Context(), s.site()); err != nil {
		t.Error(err)
	}
}

func TestReads(t *testing.T) {
	dir := t.TempDir()
	d := newDirectory(dir)
	real, err := filepath.EvalSymlinks(dir)
	if err != nil {
		t.Fatal(err)
	}
	for resource, want := range map[string]bool{
		filepath.Join(real, "out"): true, real: true, real + "-other": false, filepath.Dir(real): false,
	} {
		if d.Reads(resource) != want {
			t.Errorf("Reads(%q) is %v", resource, !want)
		}
	}
}

// TestVanishedFile removes a file between its listing and its first chunk.
func TestVanishedFile(t *testing.T) {
	s := newSending(t, UntilEnd(), Settle(0))
	write(t, s.dir, "file", "1")
	s.start(nil)
	if _, err := s.scanner().Problems(s.ctx); err != nil {
		t.Fatal(err)
	}
	if err := os.Remove(filepath.Join(s.dir, "file")); err != nil && !errors.Is(err, fs.ErrNotExist) {
		t.Fatal(err)
	}
	wantPaths(t, s.readAll())
	if n := s.counts.of("vanished"); n != 1 {
		t.Errorf("%d files are counted as vanished, want 1", n)
	}
}

// TestAllSentIsReportedOnce checks that a flow that stops does not get a second call from its final
// checkpoint.
func TestAllSentIsReportedOnce(t *testing.T) {
	idle := idleLanes{versions: map[int]uint64{}}
	var positions []operator.Committed
	for i := range lanes {
		positions = append(positions, operator.Committed{
			Split:  operator.Split{Payload: fmt.Appendf(nil, `{"lane":%d,"lanes":%d}`, i, lanes)},
			Offset: fmt.Appendf(nil, `{"done":%d}`, i),
		})
		if idle.match(positions) {
			t.Errorf("all is sent after %d lanes", i)
		}
		idle.add(i, uint64(i))
	}
	if !idle.match(positions) || idle.match(positions) {
		t.Error("want true once")
	}

	idle.remove(3)
	if idle.match(positions) {
		t.Error("a file is being sent")
	}
	idle.add(3, 99)
	if idle.match(positions) {
		t.Error("the checkpoint lacks the latest file")
	}
	positions[3].Offset = []byte(`{"done":99}`)
	if !idle.match(positions) {
		t.Error("the latest file is not reported")
	}
}
