package transfer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"math/rand/v2"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/transfer/internal/manifest"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// runs has the paths that an instrument has written, in order. The content of a file is the number of its write.
type runs []string

func (w *runs) next(r *rand.Rand) (path, content string) {
	path = []string{"", "a/", "a/b/", "c/"}[r.IntN(4)] + []string{"1", "2", "3", "4", "x.done", "y.done"}[r.IntN(6)]
	*w = append(*w, path)
	return path, fmt.Sprintf("%020d", len(*w)-1)
}

// check is the oracle: each marker in a tree has the files below it that were written before, or later contents.
func (w *runs) check(tree map[string]string) error {
	for marker, content := range tree {
		if !strings.HasSuffix(marker, ".done") {
			continue
		}
		written, _ := strconv.Atoi(content)
		dir, _ := path.Split(marker)
		for i, file := range (*w)[:written] {
			isRewrittenSibling := path.Dir(file) == path.Dir(marker) && strings.HasSuffix(file, ".done") &&
				slices.Contains((*w)[written:], file)
			if got, err := strconv.Atoi(tree[file]); strings.HasPrefix(file, dir) && !isRewrittenSibling &&
				(err != nil || got < i) {
				return fmt.Errorf("%s of write %d is there, but not %s of write %d: %q", marker, written, file, i, tree)
			}
		}
	}
	return nil
}

// cutMarker cuts a version of a marker into chunks.
func cutMarker(path string, version uint64, content string, named ...manifest.Entry) []Chunk {
	var text []byte
	for _, e := range named {
		text = manifest.Append(text, e)
	}
	chunks, parts := cut(path, version, []byte(content), 7), manifest.Parts(int64(len(text)))
	for i := range parts {
		part := chunks[0]
		part.Index, part.Offset = -2-i, int64(i*manifest.PartSize)
		part.setPart(text[i*manifest.PartSize : min(len(text), (i+1)*manifest.PartSize)])
		chunks = append(chunks, part)
	}
	for i := range chunks {
		chunks[i].ManifestParts = parts
	}
	return chunks
}

func named(path string, version uint64) manifest.Entry {
	return manifest.Entry{Path: path, Version: version}
}

// An archive calls a store with three subtasks as the engine does. With a source of randomness, it takes checkpoints at
// random, and is killed before, in and after commits.
type archive struct {
	t        *testing.T
	r        *rand.Rand // may be nil
	dir, own string
	watch    func(tree map[string]string) error // may be nil
	drops    bool

	chunks  []Chunk
	pieces  int      // that the latest checkpoint has
	tokens  [][]byte // of that checkpoint
	pending []Pending
	log     strings.Builder
}

var errKilled = errors.New("killed")

func newArchive(t *testing.T, r *rand.Rand, watch func(map[string]string) error) *archive {
	return &archive{t: t, r: r, dir: t.TempDir(), own: t.TempDir(), watch: watch}
}

// look shows the directory to the watcher, and may kill the attempt.
func (a *archive) look() error {
	if a.watch != nil {
		must(a.t, a.watch(readTree(a.t, a.dir)))
	}
	if a.r != nil && a.r.IntN(8) == 0 {
		return errKilled
	}
	return nil
}

// receive runs attempts until all chunks are committed.
func (a *archive) receive(chunks ...[]Chunk) {
	a.t.Helper()
	must(a.t, a.try(chunks...))
}

func (a *archive) try(chunks ...[]Chunk) error {
	a.chunks = append(a.chunks, slices.Concat(chunks...)...)
	pieces := dataflowtest.NewCollected[piece]()
	dataflowtest.Run(a.t, func(g *dataflow.Graph) {
		in := dataflowtest.FromSlice(g, "chunks", a.chunks)
		byPath, inOrder := dataflow.KeyBy(in, "path", func(k Chunk) string { return k.Path }), dataflow.Parallelism(1)
		dataflow.Write(dataflow.Process(byPath, "assemble", newAssembler, inOrder), "out", pieces.Sink(), inOrder)
	})
	for {
		if err := a.attempt(a.t.Context(), pieces.Values()); !errors.Is(err, errKilled) {
			return err
		}
	}
}

func (a *archive) attempt(ctx context.Context, pieces []piece) error {
	s := &store{dir: a.dir, shows: true}
	s.whenStored = func(context.Context, []File) error { return a.look() }
	s.whenPending = func(_ context.Context, pending []Pending) error {
		a.pending = pending
		return a.look()
	}
	site := operator.Site{
		State: "state", Step: "files", Restored: uint64(a.pieces), Log: slog.New(slog.NewTextHandler(&a.log, nil)),
		Dir: func() (string, error) { return a.own, nil }, Count: func(string, int64) {},
		Refuse: func(_ any, err error) error {
			if a.drops {
				return nil
			}
			return err
		},
	}
	commit := func() error { return s.CommitAll(ctx, 1, []operator.Output{{Tokens: a.tokens}}) }
	must(a.t, s.Start(ctx, site))
	if a.pieces > 0 {
		if err := commit(); err != nil {
			return err
		}
	}
	if err := s.Recover(ctx, operator.Recovery{Restored: site.Restored}); err != nil {
		return err
	}

	writers := []*storeWriter{newStoreWriter(s), newStoreWriter(s), newStoreWriter(s)}
	for _, w := range writers {
		defer w.Close()
	}
	for i := a.pieces; i < len(pieces); i++ {
		p := pieces[i]
		if _, _, err := writers[int(hashPath(p.Chunk.Path)[0])%len(writers)].write(ctx, &p); err != nil {
			return err
		}
		if i < len(pieces)-1 && (a.r == nil || a.r.IntN(10) > 0) {
			continue
		}
		if err := a.look(); err != nil {
			return err
		}
		a.pieces, a.tokens = i+1, a.persist(ctx, writers)
		if err := a.look(); err != nil {
			return err
		}
		if err := commit(); err != nil {
			return err
		}
	}
	return a.look()
}

func (a *archive) persist(ctx context.Context, writers []*storeWriter) (tokens [][]byte) {
	for _, w := range writers {
		if prepared, _ := w.Prepare(1); prepared != nil {
			token, err := prepared.Persist(ctx)
			must(a.t, err)
			tokens = append(tokens, token)
		}
	}
	return tokens
}

// want compares the paths in the directory, and the pending versions as "PATH<AWAITED…" for markers, "PATH!" for
// refused files and "PATH?" for incomplete ones.
func (a *archive) want(files, pending string) {
	a.t.Helper()
	var got []string
	for _, p := range a.pending {
		switch {
		case p.IsHeld:
			got = append(got, p.Path+"<"+strings.Join(p.FirstAwaited, ","))
		case p.IsRefused:
			got = append(got, p.Path+"!")
		default:
			got = append(got, p.Path+"?")
		}
	}
	tree := strings.Join(slices.Sorted(maps.Keys(readTree(a.t, a.dir))), " ")
	if tree != files || strings.Join(got, " ") != pending {
		a.t.Errorf("the directory has %q with %q pending, want %q with %q", tree, got, files, pending)
	}
}

// randomRuns returns the chunks of random files and markers in any order, with repetitions, and the last contents.
func randomRuns(r *rand.Rand, written *runs) (chunks []Chunk, last map[string]string) {
	last, versions := map[string]string{}, map[string]uint64{}
	for version := uint64(1); version < 40; version++ {
		file, content := written.next(r)
		next := cut(file, version, []byte(content), 7)
		if strings.HasSuffix(file, ".done") {
			var before []manifest.Entry
			dir, _ := path.Split(file)
			for _, other := range slices.Sorted(maps.Keys(versions)) {
				if below, ok := strings.CutPrefix(other, dir); ok && other != file {
					before = append(before, named(below, versions[other]))
				}
			}
			next = cutMarker(file, version, content, before...)
		}
		chunks = slices.Concat(chunks, next, next[:r.IntN(2)])
		last[file], versions[file] = content, version
	}
	r.Shuffle(len(chunks), func(i, j int) { chunks[i], chunks[j] = chunks[j], chunks[i] })
	return chunks, last
}

func TestMarkersInAnyOrder(t *testing.T) {
	long.Gate(t)
	for seed := range uint64(long.Cases(2, 6, 100)) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			r, written := rand.New(rand.NewPCG(seed, 4)), runs{}
			chunks, want := randomRuns(r, &written)
			a := newArchive(t, r, written.check)
			a.receive(chunks)
			if got := readTree(t, a.dir); !maps.Equal(got, want) || len(a.pending) > 0 {
				t.Errorf("got %q with %+v pending, want %q", got, a.pending, want)
			}
			if left, _ := filepath.Glob(filepath.Join(a.dir, hiddenDir, "*", "*")); len(left) > 0 {
				t.Errorf("%q stay hidden", left)
			}
		})
	}
}

// TestMarkersInFlow runs the engine with several subtasks and a failure.
func TestMarkersInFlow(t *testing.T) {
	r, written, dir := rand.New(rand.NewPCG(1, 5)), runs{}, t.TempDir()
	chunks, want := randomRuns(r, &written)
	dataflowtest.Run(t, func(g *dataflow.Graph) {
		in := dataflowtest.FromSlice(g, "chunks", chunks, dataflowtest.FailAt[Chunk](len(chunks)/2))
		WriteDirectory(in, "files", dir, WhenStored(func(context.Context, []File) error {
			return operator.Permanent(written.check(readTree(t, dir)))
		}))
	}, func(c *actors.Config) { c.Parallelism = 3 })
	if got := readTree(t, dir); !maps.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestMarkerAfterLostFile(t *testing.T) {
	a := newArchive(t, nil, nil)
	a.receive(version("r/a", 1, "aaaa"), version("r/b", 2, "bbbb")[1:],
		cutMarker("r/done", 4, "", named("a", 1), named("b", 2), named("c", 3)))
	a.want("r/a", "r/b? r/done<r/b,r/c")

	must(t, os.Remove(filepath.Join(a.dir, "r/a"))) // a pipeline takes it away
	a.receive(version("r/b", 5, "later"))
	a.want("r/b", "r/done<r/c")
	a.receive(cutMarker("r/done", 6, "", named("a", 1), named("b", 5)))
	a.want("r/b r/done", "")
}

// TestMarkerAfterResentSibling has an older marker that the source has given up and sent again. Its version is then the
// later one, and each marker names the other.
func TestMarkerAfterResentSibling(t *testing.T) {
	a := newArchive(t, nil, func(tree map[string]string) error {
		if tree["young.done"] != "" && tree["old.done"] == "" {
			return fmt.Errorf("the younger marker has come first: %q", tree)
		}
		return nil
	})
	young := cutMarker("young.done", 2, "young", named("old.done", 1))
	for i := range young {
		young[i].Modified = modified.Add(time.Second)
	}
	a.receive(young, cutMarker("old.done", 4, "old", named("young.done", 2), named("data", 3)))
	a.receive(cut("data", 3, []byte("data"), 7))
	if tree := readTree(t, a.dir); len(tree) != 3 {
		t.Errorf("the archive has %q, want both markers and the data", tree)
	}
}

func TestMarkerAfterRefusedFile(t *testing.T) {
	a := newArchive(t, nil, nil)
	write(t, a.dir, "r/a", "foreign")
	must(t, os.Chtimes(filepath.Join(a.dir, "r/a"), modified, modified))
	a.drops = true
	a.receive(cutMarker("r/done", 2, "", manifest.Entry{Path: "a", Version: 1, Size: 7, Modified: modified}),
		version("r/a", 1, "genuine"))
	a.want("r/a", "r/done<r/a")
}

// TestCommitFailsBeforeMarker stops a commit at a file that follows the marker in the token.
func TestCommitFailsBeforeMarker(t *testing.T) {
	a := newArchive(t, nil, nil)
	wantError(t, a.try(cutMarker("done", 3, "", named("x", 1), named("x/y", 2)), version("x", 1, "file"),
		version("x/y", 2, "below")), "the same name")
	if exists(filepath.Join(a.dir, "done")) {
		t.Error("the marker is there")
	}
}

func TestMarkerAfterFilesInTheArchive(t *testing.T) {
	a := newArchive(t, nil, nil)
	entry := func(path string) manifest.Entry {
		return manifest.Entry{Path: path, Version: 1, Size: 4, Modified: write(t, a.dir, path, "data")}
	}
	same, coarse, older, shorter := entry("same"), entry("coarse"), entry("older"), entry("shorter")
	coarse.Modified, older.Modified = coarse.Modified.Add(time.Millisecond), older.Modified.Add(time.Second)
	shorter.Size++
	a.receive(cutMarker("done", 2, "", same, coarse, older, shorter))
	a.want("coarse older same shorter", "done<older,shorter")
}

// TestRewrittenMarkerKeepsForeignFile replaces a held marker after another program has taken its path.
func TestRewrittenMarkerKeepsForeignFile(t *testing.T) {
	a := newArchive(t, nil, nil)
	a.receive(cutMarker("done", 2, "first", named("a", 1)))
	write(t, a.dir, "done", "foreign")
	wantError(t, a.try(cutMarker("done", 3, "second")), "another file is already")
}

func TestInvalidManifests(t *testing.T) {
	for want, damage := range map[string]func(*Chunk){
		"has changed":      func(k *Chunk) { k.Data = []byte("2 0 0 0 \"a\"\n") },
		"names no file":    func(k *Chunk) { k.setPart([]byte("1 0 0 0 \"../a\"\n")) },
		"cannot belong":    func(k *Chunk) { k.Offset = 1 << 50 },
		"cannot have a ma": func(k *Chunk) { k.ManifestParts = 1 << 40 },
	} {
		chunks := cutMarker("done", 2, "", named("a", 1))
		damage(&chunks[1])
		wantError(t, newArchive(t, nil, nil).try(chunks), want)
	}
}

// TestLargeManifest sends a marker for many files to a receiver that selects one of them.
func TestLargeManifest(t *testing.T) {
	var all []manifest.Entry
	for i := range long.Cases(20_000, 20_000, 500_000) {
		all = append(all, named(fmt.Sprintf("lane/%d.bcl", i), 1))
	}
	chunks := slices.Concat(cutMarker("r/done", 2, "", all...), version("r/lane/19999.bcl", 1, "data"))
	slices.Reverse(chunks)
	for include, want := range map[string]int{"19999.bcl": 2, "1999[89].bcl": 1} {
		dir := t.TempDir()
		dataflowtest.Run(t, func(g *dataflow.Graph) {
			in := dataflowtest.FromSlice(g, "chunks", chunks)
			WriteDirectory(Select(in, "selected", []string{"done", include}, nil), "files", dir)
		})
		if got := readTree(t, dir); len(got) != want {
			t.Errorf("with %s, got %q, want %d files", include, got, want)
		}
	}
}

// TestFilesEmitsMarkersLater hands nested markers to a step while the flow runs.
func TestFilesEmitsMarkersLater(t *testing.T) {
	long.Gate(t)
	chunks := slices.Concat(cutMarker("done", 3, "outer", named("a/1", 1), named("a/done", 2)),
		cutMarker("a/done", 2, "inner", named("1", 1)), version("a/1", 1, "data"))
	var mu sync.Mutex
	var got []string
	ended := make(chan struct{})
	dataflowtest.Run(t, func(g *dataflow.Graph) {
		open := dataflow.Read(g, "open", openUntil(ended))
		in := dataflow.Union(dataflowtest.FromSlice(g, "chunks", chunks), "all", open)
		dataflowtest.Collect(dataflow.Map(Files(in, "files", t.TempDir()), "read", func(f File) string {
			mu.Lock()
			defer mu.Unlock()
			content, _ := os.ReadFile(f.Location)
			got = append(got, string(content))
			if f.Path == "done" {
				close(ended)
			}
			return f.Path
		}), "paths")
	}, func(c *actors.Config) { c.Parallelism, c.CheckpointInterval = 3, 50*time.Millisecond })
	if !slices.Equal(got, []string{"data", "inner", "outer"}) {
		t.Errorf("got %q", got)
	}
}

// openUntil is a source without records that ends when a channel is closed.
type openUntil chan struct{}

func (openUntil) Splits(context.Context) ([]operator.Split, error) {
	return []operator.Split{{ID: "one"}}, nil
}
func (openUntil) Grows() bool      { return false }
func (openUntil) Replayable() bool { return true }
func (openUntil) Offset() []byte   { return nil }
func (openUntil) Close() error     { return nil }

func (o openUntil) Open(context.Context, operator.Split, []byte) (dataflow.Reader[Chunk], error) {
	return o, nil
}

func (o openUntil) Read(ctx context.Context, in *operator.Intake[Chunk]) error {
	if err := in.Wait(func() error { return waitFor(ctx, o) }); err != nil {
		return err
	}
	return io.EOF
}

// TestMarkerWithOlderTime rewrites a marker with an earlier modification time than its sibling's, as cp -p may.
func TestMarkerWithOlderTime(t *testing.T) {
	a := newArchive(t, nil, nil)
	a.receive(cutMarker("a.done", 1, "first"), cutMarker("b.done", 2, "", named("a.done", 1)))
	rewritten := cutMarker("a.done", 4, "second", named("b.done", 2), named("data", 3))
	for i := range rewritten {
		rewritten[i].Modified = modified.Add(-time.Hour)
	}
	a.receive(rewritten)
	a.want("a.done b.done", "a.done<data")
	if got := readTree(t, a.dir)["a.done"]; got != "first" {
		t.Errorf("before its data, the marker has %q", got)
	}

	a.receive(version("data", 3, "data"))
	a.want("a.done b.done data", "")
	if got := readTree(t, a.dir)["a.done"]; got != "second" {
		t.Errorf("after its data, the marker has %q", got)
	}
}
