package transfer

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/test/kit/platform"
)

// A receiving calls a store as the engine does, with an attempt for each checkpoint.
type receiving struct {
	t               *testing.T
	dir, own        string
	replaces, drops bool
	log             io.Writer

	chunks []Chunk // that durable checkpoints have
	pieces int     // that the assembler has made of them
	token  []byte  // of the latest checkpoint
	stored map[string]uint64
}

func newReceiving(t *testing.T) *receiving {
	return &receiving{t: t, dir: t.TempDir(), own: t.TempDir(), log: io.Discard, stored: map[string]uint64{}}
}

// start begins an attempt.
func (r *receiving) start() (*store, error) {
	s := &store{dir: r.dir, shows: true, replaces: r.replaces}
	s.whenStored = func(_ context.Context, files []File) error {
		for _, f := range files {
			r.stored[f.Path] = f.Version
		}
		return nil
	}
	site := operator.Site{
		State: "state", Step: "files", Restored: uint64(len(r.chunks)), Log: slog.New(slog.NewTextHandler(r.log, nil)),
		Dir: func() (string, error) { return r.own, nil },
		Refuse: func(_ any, err error) error {
			if r.drops {
				return nil
			}
			return err
		},
	}
	err := s.Start(r.t.Context(), site)
	if err == nil && r.token != nil {
		err = s.Commit(r.t.Context(), r.token)
	}
	if err == nil {
		err = s.Recover(r.t.Context(), operator.Recovery{Restored: site.Restored})
	}
	return s, err
}

// persist begins an attempt, writes chunks, and takes a checkpoint.
func (r *receiving) persist(chunks ...Chunk) (*store, error) {
	all, pieces := slices.Concat(r.chunks, chunks), dataflowtest.NewCollected[piece]()
	dataflowtest.Run(r.t, func(g *dataflow.Graph) {
		in := dataflowtest.FromSlice(g, "chunks", all)
		byPath, inOrder := dataflow.KeyBy(in, "path", func(k Chunk) string { return k.Path }), dataflow.Parallelism(1)
		dataflow.Write(dataflow.Process(byPath, "assemble", newAssembler, inOrder), "out", pieces.Sink(), inOrder)
	})

	s, err := r.start()
	if err != nil {
		return nil, err
	}
	w, err := s.Open(r.t.Context(), operator.Place{})
	must(r.t, err)
	defer w.Close()
	batch := operator.NewPool[piece]().Get()
	for _, p := range pieces.Values()[r.pieces:] {
		batch.Append(p, operator.MinTimestamp)
	}
	if err := w.Write(r.t.Context(), batch); err != nil {
		return nil, err
	}
	r.chunks, r.pieces = all, len(pieces.Values())
	if prepared, _ := w.Prepare(1); prepared != nil {
		r.token, err = prepared.Persist(r.t.Context())
	}
	return s, err
}

// receive is persist with a commit.
func (r *receiving) receive(chunks ...Chunk) error {
	s, err := r.persist(chunks...)
	if err != nil {
		return err
	}
	return s.Commit(r.t.Context(), r.token)
}

func (r *receiving) wantFiles(want map[string]string) {
	r.t.Helper()
	if got := readTree(r.t, r.dir); !maps.Equal(got, want) {
		r.t.Errorf("the directory has %q, want %q", got, want)
	}
}

func (r *receiving) wantStored(want map[string]uint64) {
	r.t.Helper()
	if !maps.Equal(r.stored, want) {
		r.t.Errorf("%v are reported as stored, want %v", r.stored, want)
	}
}

func version(path string, n uint64, content string) []Chunk { return cut(path, n, []byte(content), 2) }

// TestNotMounted takes the volume away between a checkpoint and its commit.
func TestNotMounted(t *testing.T) {
	r := newReceiving(t)
	s, err := r.persist(version("a", 1, "first")...)
	must(t, err)
	volume := filepath.Join(t.TempDir(), "volume")
	must(t, errors.Join(os.Rename(r.dir, volume), os.Mkdir(r.dir, 0o777)))
	for _, err := range []error{s.Commit(t.Context(), r.token), r.receive(version("b", 2, "second")...)} {
		wantError(t, err, "mount its volume")
		if !operator.IsUnavailable(err) {
			t.Errorf("the flow does not wait after %v", err)
		}
	}
	r.wantStored(map[string]uint64{})

	must(t, errors.Join(os.Remove(r.dir), os.Rename(volume, r.dir))) // Remove fails if something was written
	must(t, r.receive(version("b", 2, "second")...))
	r.wantFiles(map[string]string{"a": "first", "b": "second"})
}

// TestEmptiedForGood loses the first chunks of a file with the directory.
func TestEmptiedForGood(t *testing.T) {
	r, chunks := newReceiving(t), version("a", 1, "first")
	must(t, r.receive(chunks[0]))
	must(t, os.RemoveAll(r.dir))
	hidden := filepath.Join(r.dir, hiddenDir, "state-files")
	wantError(t, r.receive(chunks[1:]...), "make the directory", hidden)

	must(t, os.MkdirAll(hidden, 0o777))
	wantError(t, r.receive(chunks[1:]...), "first chunks are no longer", "send it again")
	r.drops = true
	must(t, r.receive(slices.Concat(chunks[1:], version("b", 2, "second"))...))
	r.wantFiles(map[string]string{"b": "second"})
	must(t, r.receive(version("a", 3, "first")...))
	r.wantFiles(map[string]string{"a": "first", "b": "second"})
}

// TestFilesOfOthersStay drops the first versions of two files, one of them only at the commit.
func TestFilesOfOthersStay(t *testing.T) {
	r := newReceiving(t)
	r.drops = true
	write(t, r.dir, "a", "theirs")
	s, err := r.persist(slices.Concat(version("a", 1, "ours"), version("b", 2, "ours"))...)
	must(t, err)
	write(t, r.dir, "b", "theirs")
	must(t, s.Commit(t.Context(), r.token))
	must(t, r.receive(slices.Concat(version("a", 3, "ours"), version("b", 4, "ours"))...))
	r.wantFiles(map[string]string{"a": "theirs", "b": "theirs"})
	r.wantStored(map[string]uint64{})

	r.drops = false
	wantError(t, r.receive(slices.Concat(version("a", 5, "ours"), version("b", 6, "ours"))...),
		"move it away", "Replace")
	must(t, os.Remove(filepath.Join(r.dir, "a")))
	r.replaces = true
	_, err = r.start()
	must(t, err)
	r.replaces = false
	must(t, r.receive(slices.Concat(version("a", 7, "later"), version("b", 8, "later"))...))
	r.wantFiles(map[string]string{"a": "later", "b": "later"})
}

// TestTwoPathsOfOneFile has two paths that the volume does not distinguish in one checkpoint.
func TestTwoPathsOfOneFile(t *testing.T) {
	platform.NeedUnix(t, "the symbolic links")
	r := newReceiving(t)
	must(t, errors.Join(os.Mkdir(filepath.Join(r.dir, "run"), 0o777), os.Symlink("run", filepath.Join(r.dir, "alias"))))
	wantError(t, r.receive(slices.Concat(version("run/a", 1, "first"), version("alias/a", 2, "second"))...),
		"another file is already")
	r.drops = true
	for range 2 { // the second time, both hidden files are gone
		_, err := r.start()
		must(t, err)
	}
	r.wantStored(map[string]uint64{"run/a": 1})
	if got := readTree(t, filepath.Join(r.dir, "run")); got["a"] != "first" {
		t.Errorf("got %q, want the first file", got)
	}
}

// TestSpellings has links in place of a volume that ignores case, and the listing of such a volume.
func TestSpellings(t *testing.T) {
	dir := t.TempDir() + string(filepath.Separator)
	write(t, dir, "Sample", "1")
	for _, name := range []string{"sAMPLE", "sample", "SAMPLE"} {
		if err := os.Link(dir+"Sample", dir+name); !errors.Is(err, os.ErrExist) {
			must(t, err)
		}
	}
	known := spellings{dir: {"SAMPLE": "Sample"}}
	must(t, errors.Join(known.check(dir+"Sample"), known.check(dir+"other")))
	wantError(t, known.check(dir+"sample"), "Sample", "rename one of the files at the sender")
}

// TestPathIsImpossible has a link to a volume that is not there.
func TestPathIsImpossible(t *testing.T) {
	platform.NeedUnix(t, "the symbolic links")
	r := newReceiving(t)
	must(t, os.Symlink(filepath.Join(t.TempDir(), "missing"), filepath.Join(r.dir, "movies")))
	wantError(t, r.receive(slices.Concat(version("movies/a", 1, "1"), version("b", 2, "2"))...),
		"make the directory take")
	r.drops = true
	must(t, r.receive(version("c", 3, "3")...))
	r.wantStored(map[string]uint64{"b": 2, "c": 3})
}

// TestInTheWay turns a file into a directory, and back.
func TestInTheWay(t *testing.T) {
	r := newReceiving(t)
	must(t, r.receive(version("run", 1, "file")...))
	wantError(t, r.receive(version("run/a", 2, "below")...), "rename it with the option transfer.Replace")
	r.replaces = true
	must(t, r.receive(version("run/a", 2, "below")...))
	must(t, r.receive(version("run", 3, "again")...))
	r.wantFiles(map[string]string{"run.before-2": "file", "run.before-3/a": "below", "run": "again"})
}

func TestOutdatedVersionIsLogged(t *testing.T) {
	var log strings.Builder
	r := newReceiving(t)
	r.log = &log
	ahead := version("a.csv", 9, "ahead")
	must(t, r.receive(slices.Concat(ahead, ahead, version("a.csv", 1, "behind"))...))
	r.wantFiles(map[string]string{"a.csv": "ahead"})
	if strings.Count(log.String(), "file=a.csv") != 1 {
		t.Errorf("the log has %q, want the file once", &log)
	}
}
