package transfer

import (
	"bytes"
	"crypto/sha256"
	"crypto/sha512"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/test/kit/long"
)

var modified = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

// cut cuts a version of a file into chunks.
func cut(path string, version uint64, content []byte, size int) (chunks []Chunk) {
	count := max(1, (len(content)+size-1)/size)
	for i := range count {
		data := content[i*size : min(len(content), (i+1)*size)]
		sum := sha256.Sum256(content[:i*size+len(data)])
		chunks = append(chunks, Chunk{
			Path: path, Version: version, Size: int64(len(content)), Modified: modified, Index: i, Count: count,
			Offset: int64(i * size), Hash: sum[:], Data: data,
		})
	}
	return chunks
}

// cutClocked cuts a version as a sender does that numbers versions by a clock.
func cutClocked(path string, version uint64, content []byte, size int) []Chunk {
	whole := sha512.Sum512(content)
	chunks := cut(path, version, content, size)
	for i := range chunks {
		k := &chunks[i]
		sum := sha512.Sum512(k.Data)
		k.Hash, k.FileHash, k.Size = sum[:], whole[:], -1
	}
	return chunks
}

// readTree returns the visible files below a directory.
func readTree(t testing.TB, dir string) map[string]string {
	files := map[string]string{}
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() && d.Name() == hiddenDir {
			return cmpOr(err, fs.SkipDir)
		}
		if d.IsDir() {
			return nil
		}
		b, err := os.ReadFile(path)
		name, _ := filepath.Rel(dir, path)
		files[filepath.ToSlash(name)] = string(b)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

func cmpOr(err, other error) error {
	if err != nil {
		return err
	}
	return other
}

// history makes random versions of files. It returns their chunks, with repetitions, in an order that
// a broker may deliver, and the last version of each file.
func history(r *rand.Rand, inOrder bool) (chunks []Chunk, last map[string]string) {
	last = map[string]string{}
	for file := range 30 {
		path := fmt.Sprintf("run %d/%d.tif", file%4, file)
		var of []Chunk
		for version := range 1 + r.IntN(4) {
			content := make([]byte, r.IntN(4000)*r.IntN(2))
			for i := range content {
				content[i] = byte(r.Uint32())
			}
			split := cut
			if !inOrder {
				split = cutClocked
			}
			next := split(path, uint64(version)*7+1, content, 1+r.IntN(2000))
			if version%3 == 1 && len(next) > 1 {
				next = next[:len(next)/2] // the file changed while it was sent
			} else {
				last[path] = string(content)
			}
			of = append(of, next...)
			if r.IntN(3) == 0 {
				of = append(of, of[r.IntN(len(of)):]...)
			}
		}
		if !inOrder {
			r.Shuffle(len(of), func(i, j int) { of[i], of[j] = of[j], of[i] })
		}
		chunks = append(chunks, of...)
	}
	return chunks, last
}

// TestWriteDirectory writes random versions of files, with a failure in between.
func TestWriteDirectory(t *testing.T) {
	long.Gate(t)
	for seed := range uint64(12) {
		inOrder := seed%2 == 0
		t.Run(fmt.Sprintf("seed %d, in order %t", seed, inOrder), func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 1))
			chunks, want := history(r, inOrder)
			dir := t.TempDir()
			dataflowtest.Run(t, func(g *dataflow.Graph) {
				in := dataflowtest.FromSlice(g, "chunks", chunks, dataflowtest.FailAt[Chunk](r.IntN(len(chunks))))
				WriteDirectory(in, "files", dir)
			})

			if got := readTree(t, dir); !maps.Equal(got, want) {
				t.Errorf("got %d files %q, want %d %q", len(got), slices.Sorted(maps.Keys(got)), len(want),
					slices.Sorted(maps.Keys(want)))
			}
			info, err := os.Stat(filepath.Join(dir, "run 1", "1.tif"))
			if want["run 1/1.tif"] != "" && (err != nil || !info.ModTime().Equal(modified)) {
				t.Errorf("got time %v, %v; want %v", info, err, modified)
			}
		})
	}
}

// TestFiles hands whole files to a function.
func TestFiles(t *testing.T) {
	for seed := range uint64(4) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 2))
			chunks, _ := history(r, true)
			want := map[string]int{}
			for _, k := range chunks {
				if k.Index == k.Count-1 {
					want[fmt.Sprintf("%s %d %x", k.Path, k.Version, k.Hash)] = 1
				}
			}

			dir := t.TempDir()
			sums := dataflowtest.NewCollected[string]()
			dataflowtest.Run(t, func(g *dataflow.Graph) {
				in := dataflowtest.FromSlice(g, "chunks", chunks, dataflowtest.FailAt[Chunk](r.IntN(len(chunks))))
				files := Files(in, "files", dir)
				dataflow.Write(dataflow.Map(files, "sum", func(f File) string {
					b, err := os.ReadFile(f.Location)
					return fmt.Sprintf("%s %d %x%s", f.Path, f.Version, sha256.Sum256(b), errorText(err))
				}), "sums", sums.Sink())
			})

			got := map[string]int{}
			for _, line := range sums.Values() {
				got[line]++
			}
			if !maps.Equal(got, want) {
				t.Errorf("got %v, want %v", got, want)
			}
			if left, _ := filepath.Glob(filepath.Join(dir, hiddenDir, "*", "*")); len(left) > 0 {
				t.Errorf("%d files are left", len(left))
			}
		})
	}
}

func errorText(err error) string {
	if err == nil {
		return ""
	}
	return " " + err.Error()
}

// TestStore checks the sink alone, through crashes between any two steps.
func TestStore(t *testing.T) {
	record := func(i int) piece {
		content := fmt.Appendf(nil, "content of %d", i)
		k := cut(fmt.Sprintf("%06d.txt", i), 1, content, 100)[0]
		return piece{Chunk: k, IsFirst: true, IsWhole: true, IsNew: true}
	}
	newOutput := func(t *testing.T) dataflowtest.Output[piece] {
		dir := t.TempDir()
		return dataflowtest.Output[piece]{
			Sink: func() dataflow.Sink[piece] { return &store{dir: dir, shows: true} },
			Visible: func() (all []piece, err error) {
				for name, content := range readTree(t, dir) {
					var i int
					if _, err := fmt.Sscanf(name, "%d.txt", &i); err != nil {
						return nil, err
					}
					if !bytes.Equal(record(i).Chunk.Data, []byte(content)) {
						return nil, fmt.Errorf("%s has %q", name, content)
					}
					all = append(all, record(i))
				}
				slices.SortFunc(all, func(a, b piece) int { return strings.Compare(a.Chunk.Path, b.Chunk.Path) })
				return all, nil
			},
			Refused: []piece{{Chunk: Chunk{Path: "../up"}, Refused: "the path leaves the directory"}},
		}
	}
	dataflowtest.TestSink(t, newOutput, record)
	dataflowtest.TestRewind(t, newOutput, record)
}

// TestLoopIsRefused copies a directory into itself, which would never end.
func TestLoopIsRefused(t *testing.T) {
	dir := t.TempDir()
	if link := filepath.Join(t.TempDir(), "link"); os.Symlink(dir, link) == nil {
		dir = link // as /var and /tmp are on macOS
	}
	flow := dataflow.Define("loop", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
		WriteDirectory(ReadDirectory(g, "files", dir), "copies", filepath.Join(dir, "copies"))
	})
	if _, err := flow.Build(flow.Params()); err == nil || !strings.Contains(err.Error(), "copies") {
		t.Errorf("got %v", err)
	}
}

// TestFileBecomesDirectory sends a file, and then another one below a directory of the same name.
func TestFileBecomesDirectory(t *testing.T) {
	dir := t.TempDir()
	chunks := slices.Concat(cut("run", 1, []byte("file"), 9), cut("run/a", 2, []byte("below"), 9), cut("b", 3, nil, 9))
	dataflowtest.Run(t, func(g *dataflow.Graph) {
		in := dataflowtest.FromSlice(g, "chunks", chunks)
		WriteDirectory(in, "files", dir, dataflow.OnRefused(dataflow.Drop))
	})
	got := readTree(t, dir)
	if _, ok := got["b"]; !ok || len(got) != 2 {
		t.Errorf("got %q, want b and one of the others", got)
	}
}
