package main

import (
	"crypto/sha512"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/flyball-stream/flyball/test/kit/long"
)

func (l *lab) has(name string) bool {
	_, err := os.Stat(filepath.Join(l.to, name))
	return err == nil
}

// TestMarkerAfterExpiredData follows the remedies of a marker that is held at each end.
func TestMarkerAfterExpiredData(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	up := func(flags ...string) []string { return l.up(append(flags, "-marker", "done", "-prefix", "s")...) }
	l.write("run/data", "expires")
	l.run(0, up())
	l.expire()

	l.write("run/done", "")
	l.write("run/m\xfcller", "has no name in UTF-8")
	l.run(1, up(), `"s/run/done" at up`, "changing or unreadable", "-exclude")
	l.run(0, status(), `"s/run/done" at up`, "changing or unreadable", "-exclude")
	l.run(1, l.up("-prefix", "s", "-exclude", "m*ller"), `has run with -marker "done"`, "give that flag again")
	l.run(0, up("-exclude", "m*ller"))

	const held = `the marker waits for files that have not been stored: "s/run/data"`
	l.run(1, l.down(), held, "up -resend")
	l.run(1, status("-check"), held, "up -resend")
	l.wantMissing("s/run/data", "s/run/done")
	if l.has("s/run/done") {
		t.Fatal("the marker has arrived without its data")
	}

	l.run(0, up("-exclude", "m*ller", "-resend"))
	l.run(0, l.down())
	l.run(0, status("-check"))
	if !l.has("s/run/done") || !l.has("s/run/data") {
		t.Error("a file is missing")
	}
}

// TestMarkersCanBeGivenUp follows the second remedy of a sender that lacks its flag -marker.
func TestMarkersCanBeGivenUp(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	l.run(0, l.up("-marker", "done"))
	l.write("run/done", "")
	refusal := l.run(1, l.up())
	path := regexp.MustCompile(`remove "([^"]+)"`).FindStringSubmatch(refusal)
	if path == nil || os.Remove(path[1]) != nil {
		t.Fatalf("the refusal names no file that can be removed: %s", refusal)
	}

	l.run(0, l.up())
	l.run(0, l.down())
	if !l.has("run/done") {
		t.Error("the former marker has not arrived")
	}
}

func TestMarkerNeedsOurFormat(t *testing.T) {
	t.Parallel()
	newLab(t).run(1, []string{"up", "-marker", "done", "-openmsi", "-once"}, "-marker does not work with -openmsi")
}

// TestMarkersToBucket ends a single run only when nested markers have followed their files.
func TestMarkersToBucket(t *testing.T) {
	l := newLab(t)
	for _, name := range []string{"run/lane/data", "run/lane/done", "run/done"} {
		l.write(name, name)
	}
	l.run(0, l.up("-marker", "done"))
	for _, address := range stores(t) {
		to := toBucket(t, address)
		l.run(0, append([]string{"down", "-once", "-parallelism", "2"}, to.flags...))
		if got := to.hashes(); len(got) != 3 {
			t.Errorf("the bucket has %x", got)
		}
		break
	}
	l.run(0, status("-check"))
}

// TestMarkerAfterRefusedObjects drops one file at the commit, and one for its name. It then follows the remedies.
func TestMarkerAfterRefusedObjects(t *testing.T) {
	l := newLab(t)
	bucket := toBucket(t, stores(t)["minio"])
	_, err := bucket.client.PutObject(t.Context(), bucket.name, "taken/data", strings.NewReader("old"), 3,
		minio.PutObjectOptions{})
	l.must(err)
	for _, name := range []string{"good/data", "good/done", "taken/data", "taken/done", "named/a\x01", "named/done"} {
		l.write(name, name)
	}
	l.run(0, l.up("-marker", "done"))

	down := append([]string{"down", "-once", "-parallelism", "2"}, bucket.flags...)
	l.run(1, append(down, "-drop"), `have not been stored: "taken/data"`, `have not been stored: "named/a\x01"`)
	got := slices.Sorted(maps.Keys(bucket.hashes()))
	if want := []string{"good/data", "good/done", "taken/data"}; !slices.Equal(got, want) {
		t.Fatalf("the bucket has %q, want %q", got, want)
	}

	l.must(os.Rename(filepath.Join(l.from, "named/a\x01"), filepath.Join(l.from, "named/a")))
	l.run(0, l.up("-marker", "done", "-resend"))
	l.run(0, append(down, "-replace"))
	if got, want := bucket.hashes(), newTree(l.from).hashes(t); !maps.Equal(got, want) {
		t.Errorf("the bucket has %x, want %x", got, want)
	}
}

// TestMarkersThroughKills watches the destination while both ends are killed.
func TestMarkersThroughKills(t *testing.T) {
	t.Run("directory", func(t *testing.T) { testMarkersThroughKills(t, toDirectory(t)) })
	for name, address := range stores(t) {
		t.Run(name, func(t *testing.T) {
			long.Only(t)
			testMarkersThroughKills(t, toBucket(t, address))
		})
	}
}

func testMarkersThroughKills(t *testing.T, to destination) {
	l, r := newLab(t), rand.New(rand.NewPCG(*seed, 2))
	down := append([]string{"down", "-parallelism", "3"}, to.flags...)
	ends := []*end{
		startEnd(t, func() *exec.Cmd {
			return program(t, l.home, l.topic, "up", "-dir", l.from, "-settle", "200ms", "-marker", "done")
		}),
		startEnd(t, func() *exec.Cmd { return program(t, l.home, l.topic, down...) }),
	}

	// A listing is no snapshot. A file that it lacks counts as missing only if the next listing lacks it, too.
	const files = 6
	has := func(prefix string) (found bool) {
		visible := to.hashes()
		for name := range visible {
			found = found || strings.HasPrefix(name, prefix)
			run, isMarker := strings.CutSuffix(name, "done")
			for i := 0; isMarker && i < files; i++ {
				if file := fmt.Sprint(run, "data/", i); visible[file] == (hash{}) && to.hashes()[file] == (hash{}) {
					t.Fatalf("%s is there without %s", name, file)
				}
			}
		}
		return found
	}
	runs := long.Cases(2, 2, 12)
	for run := range runs {
		for i := range files {
			l.write(fmt.Sprintf("%d/data/%d", run, i), strings.Repeat("x", r.IntN(1<<(4*i+3))))
		}
		l.write(fmt.Sprintf("%d/done", run), "")
		await(t, "file of the run", ends, func() bool { return has(fmt.Sprint(run, "/")) })
		ends[run%2].restart()
	}
	for run := range runs {
		await(t, "marker", ends, func() bool { return has(fmt.Sprint(run, "/done")) })
	}
}

// produceOpenMSI writes one of the two chunks of a file "ab" as OpenMSIStream does.
func (l *lab) produceOpenMSI(name string, number byte) {
	l.t.Helper()
	data := []byte{"ab"[number-1]}
	whole, part := sha512.Sum512([]byte("ab")), sha512.Sum512(data)
	value := append([]byte{0x99, 0xa0 + byte(len(name))}, name...) // a MessagePack array of nine fields
	value = append(append(value, 0xc4, sha512.Size), whole[:]...)
	value = append(append(value, 0xc4, sha512.Size), part[:]...)
	value = append(value, number-1, number, 2, 0xa0, 0xa0, 0xc4, 1, data[0])

	client, err := l.files().Cluster.Client()
	l.must(err)
	defer client.Close()
	record := &kgo.Record{Topic: l.topic, Value: value, Timestamp: time.Now()}
	l.must(client.ProduceSync(l.t.Context(), record).FirstErr())
}

// TestMissingChunkOfOpenMSI has a sender that reports nothing.
func TestMissingChunkOfOpenMSI(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	l.produceOpenMSI("shot", 2)
	l.run(1, l.down("-openmsi"), `"shot" at down`, "chunks are missing", "upload the file again")
	l.run(1, status("-check"), `"shot" at down`, "chunks are missing")
	l.wantMissing("shot")

	l.produceOpenMSI("shot", 1)
	l.run(0, l.down("-openmsi"))
	l.run(0, status("-check"))

	l.produceOpenMSI("unseen", 1)
	l.run(1, status("-check"), "has not processed: 1")
	out := l.run(1, l.down("-openmsi"), `"unseen" at down`)
	_, hidden, _ := strings.Cut(out, `stop the receiver and remove "`)
	hidden, _, _ = strings.Cut(hidden, `"`)
	l.must(os.Remove(hidden))
	l.run(0, l.down("-openmsi"))
	l.run(0, status("-check"))
}
