package main

import (
	"crypto/sha256"
	"encoding/csv"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/flyball-stream/flyball/test/kit/platform"
	"github.com/flyball-stream/flyball/test/kit/proxy"
)

var (
	kills     = flag.Int("kills", 5, "number of faults that TestKills causes")
	megabytes = flag.Int("megabytes", 100, "size of the files in TestKills")
	files     = flag.Int("files", 100, "number of files in TestKills")
	seed      = flag.Uint64("seed", 1, "seed of TestKills")
)

type hash = [sha256.Size]byte

// An instrument writes files and knows the hash of each content that they had at rest.
type instrument struct {
	dir   string
	r     *rand.ChaCha8
	mu    sync.Mutex
	known map[string]map[hash]int // the number of each content of a path, from 1
	seen  map[string]int          // the number of the content that was last visible
}

func (i *instrument) write(t testing.TB, file, size int) {
	path := fmt.Sprintf("run %d/%05d.raw", file%7, file)
	content := make([]byte, size)
	_, _ = i.r.Read(content)
	full := filepath.Join(i.dir, path)
	i.mu.Lock()
	if i.known[path] == nil {
		i.known[path] = map[hash]int{}
	}
	i.known[path][sha256.Sum256(content)] = len(i.known[path]) + 1
	i.mu.Unlock()
	if err := os.MkdirAll(filepath.Dir(full), 0o777); err != nil {
		t.Fatal(err)
	}
	// On a busy machine, a slow write could look like a finished file.
	part := filepath.Join(i.dir, ".part")
	if err := os.WriteFile(part, content, 0o666); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(part, full); err != nil {
		t.Fatal(err)
	}
}

// A tree hashes the visible files of a directory, each once.
type tree struct {
	dir   string
	known map[string]hash // by path and state
}

func newTree(dir string) *tree { return &tree{dir, map[string]hash{}} }

func (f *tree) hashes(t testing.TB) map[string]hash {
	t.Helper()
	all, dir := map[string]hash{}, f.dir
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && strings.HasPrefix(d.Name(), ".") {
			return fs.SkipDir
		}
		if d.IsDir() {
			return nil
		}
		info, err := d.Info()
		if errors.Is(err, fs.ErrNotExist) {
			return nil // it has just been replaced
		} else if err != nil {
			return err
		}
		name, _ := filepath.Rel(dir, path)
		state := fmt.Sprint(name, info.Size(), info.ModTime(), platform.Inode(info))
		if _, ok := f.known[state]; !ok {
			b, err := os.ReadFile(path)
			if err != nil {
				return err
			}
			f.known[state] = sha256.Sum256(b)
		}
		all[filepath.ToSlash(name)] = f.known[state]
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// check fails if a visible file has a content that its original never had at rest, or an older one
// than before.
func (i *instrument) check(t testing.TB, got map[string]hash) {
	i.mu.Lock()
	defer i.mu.Unlock()
	for path, h := range got {
		n := i.known[path][h]
		if n == 0 {
			t.Errorf("%s is visible with a content that the instrument never finished", path)
		} else if n < i.seen[path] {
			t.Errorf("%s is visible with content %d after content %d", path, n, i.seen[path])
		}
		i.seen[path] = n
	}
}

// A destination is a place where files arrive.
type destination struct {
	flags  []string // of "down"
	hashes func() map[string]hash

	client *minio.Client // nil for a directory
	name   string        // of the bucket
}

func toDirectory(t testing.TB) destination {
	files := newTree(t.TempDir())
	return destination{flags: []string{"-dir", files.dir}, hashes: func() map[string]hash { return files.hashes(t) }}
}

// TestKills kills both ends and cuts off the broker while an instrument writes and replaces files.
//
// A larger trial: go test -run TestKills/directory -kills 50 -files 10000 -megabytes 10000 -timeout 0
func TestKills(t *testing.T) {
	if testing.Short() {
		*kills, *files, *megabytes = min(*kills, 2), 30, 30
	}
	t.Run("directory", func(t *testing.T) { testKills(t, toDirectory(t)) })

	// Buckets get a smaller trial, because all of this runs in each build.
	*kills, *files, *megabytes = max(2, *kills/2), max(20, *files/4), max(20, *megabytes/4)
	for name, address := range stores(t) {
		t.Run(name, func(t *testing.T) { testKills(t, toBucket(t, address)) })
	}
}

func testKills(t *testing.T, to destination) {
	home, r := t.TempDir(), rand.New(rand.NewPCG(*seed, 1))
	broker := proxy.Kafka(t, os.Getenv("KAFKA_BROKERS"))
	t.Setenv("KAFKA_BROKERS", broker.Address)
	topic := newTopic(t, home)
	from := &instrument{
		dir: t.TempDir(), r: rand.NewChaCha8([32]byte{byte(*seed)}),
		known: map[string]map[hash]int{}, seen: map[string]int{},
	}
	ends := []*end{
		startEnd(t, func() *exec.Cmd { return program(t, home, topic, "up", "-dir", from.dir, "-settle", "200ms") }),
		startEnd(t, func() *exec.Cmd { return program(t, home, topic, append([]string{"down"}, to.flags...)...) }),
	}

	written, mean := 0, *megabytes<<20 / *files
	for fault := 0; fault <= *kills; fault++ {
		for ; written < *files*(fault+1)/(*kills+1); written++ {
			from.write(t, written, r.IntN(2*mean))
			if r.IntN(4) == 0 {
				from.write(t, r.IntN(written+1), r.IntN(2*mean))
			}
		}
		seen := len(to.hashes())
		await(t, "new file", ends, func() bool {
			visible := to.hashes()
			from.check(t, visible)
			return len(visible) > seen
		})
		switch {
		case fault == *kills:
		case fault%5 == 2:
			broker.Stop()
			<-time.After(2 * time.Second)
			broker.Start()
		default:
			ends[r.IntN(2)].restart()
		}
	}

	want := newTree(from.dir).hashes(t)
	await(t, "equal files", ends, func() bool { return maps.Equal(to.hashes(), want) })
	await(t, "report of each file", ends, func() bool {
		list, err := program(t, home, topic, "status", "-check", "-csv", "-").Output()
		return err == nil && strings.Count(string(list), "\n") > 2*len(want)
	})
	for _, e := range ends {
		e.stop(syscall.SIGTERM)
	}
	from.check(t, to.hashes())

	// The receipts of a bucket's last commit wait for the next one.
	left, _ := filepath.Glob(filepath.Join(to.flags[1], ".flyball", "*", "*"))
	left = slices.DeleteFunc(left, func(path string) bool { return filepath.Base(path) == "receipts" })
	if len(left) > 0 {
		t.Errorf("%q stay hidden", left)
	}
	list := output(t, program(t, home, topic, "status", "-csv", "-"))
	rows, err := csv.NewReader(strings.NewReader(list)).ReadAll()
	if err != nil || len(rows) != 1+2*len(want) {
		t.Errorf("the list has %d rows, want a header and %d; %v", len(rows), 2*len(want), err)
	}
	t.Logf("%d files, %d faults; sender %v, receiver %v of processor time; %d and %d MB of memory", len(want), *kills,
		ends[0].used, ends[1].used, ends[0].rss>>20, ends[1].rss>>20)
}
