package transfer

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/test/kit/long"
)

// upload returns the chunks of OpenMSIStream for a content with a modification time, sent from some second on.
func upload(content string, modified uint64, second int) []Chunk {
	chunks := cutClocked("a", modified, []byte(content), 2)
	for i := range chunks {
		chunks[i].Sent = epoch.Add(time.Duration(second)*time.Second + time.Duration(i)*time.Millisecond)
	}
	return chunks
}

// TestLastUploadWins uploads contents with random modification times, and delivers their chunks in any order.
func TestLastUploadWins(t *testing.T) {
	long.Gate(t)
	for seed := range uint64(long.Cases(5, 20, 300)) {
		r := rand.New(rand.NewPCG(seed, 6))
		var chunks []Chunk
		var last string
		for i, n := 0, 2+r.IntN(4); i < n; i++ {
			last = fmt.Sprintf("%0*d", 1+r.IntN(8), i)
			next := upload(last, 1+r.Uint64N(4), i)
			if i < n-1 && r.IntN(3) == 0 {
				next = next[1:]
			}
			chunks = slices.Concat(chunks, next, next[:r.IntN(len(next)+1)])
		}
		r.Shuffle(len(chunks), func(i, j int) { chunks[i], chunks[j] = chunks[j], chunks[i] })
		a := newArchive(t, r, nil)
		a.receive(chunks)
		if got := readTree(t, a.dir)["a"]; got != last || len(a.pending) > 0 {
			t.Errorf("seed %d: got %q with %+v pending, want %q", seed, got, a.pending, last)
		}
	}
}

// TestRestoredBackup brings a content back with its old time, within one checkpoint.
func TestRestoredBackup(t *testing.T) {
	a := newArchive(t, nil, nil)
	a.receive(upload("first", 10, 1), upload("second", 20, 2), upload("first", 10, 3), upload("first", 10, 4)[:1])
	if got := readTree(t, a.dir)["a"]; got != "first" {
		t.Errorf("got %q", got)
	}
	a.want("a", "")
}

// TestRestoredBackupInBacklog reads one partition after the other. OpenMSIStream's key has the number of the chunk.
func TestRestoredBackupInBacklog(t *testing.T) {
	first, second, third := upload("aaaa", 10, 1), upload("bbbb", 20, 2), upload("aaaa", 10, 3)
	for _, chunks := range [][]Chunk{
		{first[0], second[0], third[0], first[1], second[1], third[1]},
		slices.Concat(first, third, second),
		slices.Concat(first, third[:1], second, third[1:]),
	} {
		a := newArchive(t, nil, nil)
		a.receive(chunks)
		if got := readTree(t, a.dir)["a"]; got != "aaaa" || len(a.pending) > 0 {
			t.Errorf("got %q with %+v pending", got, a.pending)
		}
	}
}

// TestMissingChunk completes a file with a later upload after a touch, and gives another one up.
func TestMissingChunk(t *testing.T) {
	a := newArchive(t, nil, nil)
	a.receive(upload("content", 10, 1)[1:])
	a.want("", "a?")
	a.receive(upload("content", 11, 2)[:1])
	a.want("a", "")

	a.receive(upload("other", 12, 3)[1:])
	a.want("a", "a?")
	must(t, os.Remove(a.pending[0].Location))
	a.receive()
	a.want("a", "")
}

func TestDroppedUploadIsPending(t *testing.T) {
	a := newArchive(t, nil, nil)
	a.drops = true
	damaged := upload("content", 10, 1)
	damaged[1].Data = []byte("??")
	a.receive(damaged)
	a.want("", "a!")
	a.receive(upload("content", 10, 2))
	a.want("a", "")
}

// TestRestoredBackupInAnyOrder uploads a content, another one and the first again, and delivers the six chunks of each
// file in another order. A file that does not get the last content must be pending.
func TestRestoredBackupInAnyOrder(t *testing.T) {
	uploads := slices.Concat(upload("aaaa", 10, 1), upload("bbbb", 20, 2), upload("aaaa", 10, 3))
	const orders = 6 * 5 * 4 * 3 * 2
	var chunks []Chunk
	for order := 0; order < orders; order += long.Cases(13, 7, 1) {
		var file []Chunk
		path := ""
		for left, n := []int{0, 1, 2, 3, 4, 5}, order; len(left) > 0; {
			at := n % len(left)
			file, path, n = append(file, uploads[left[at]]), path+fmt.Sprint(left[at]), n/len(left)
			left = slices.Delete(left, at, at+1)
		}
		for _, k := range file {
			k.Path = path
			chunks = append(chunks, k)
		}
	}
	a := newArchive(t, nil, nil)
	a.receive(chunks)

	tree := readTree(t, a.dir)
	if len(tree) != len(chunks)/len(uploads) {
		t.Errorf("got %d files", len(tree))
	}
	for path, content := range tree {
		isPending := slices.ContainsFunc(a.pending, func(p Pending) bool { return p.Path == path })
		if content != "aaaa" && !isPending {
			t.Errorf("order %s: got %q, and nothing is pending", path, content)
		}
	}
	t.Logf("%d of %d files are pending", len(a.pending), len(tree))

	// The remedy is to upload the file again.
	var again []Chunk
	for _, p := range a.pending {
		for _, k := range upload("aaaa", 10, 4) {
			k.Path = p.Path
			again = append(again, k)
		}
	}
	a.receive(again)
	for path, content := range readTree(t, a.dir) {
		if content != "aaaa" || len(a.pending) > 0 {
			t.Fatalf("order %s: after another upload: got %q with %+v pending", path, content, a.pending)
		}
	}
}

// TestAlternatingUploads has more uploads and chunks, and kills. A file that does not get the last content must be
// pending or have a warning.
func TestAlternatingUploads(t *testing.T) {
	r, contents := rand.New(rand.NewPCG(1, 7)), []string{"aaaaaa", "bbbb", "c"}
	want := map[string]string{}
	var chunks []Chunk
	for file := range long.Cases(10, 30, 1500) {
		path, first := fmt.Sprint(file), len(chunks)
		for i := range 3 + r.IntN(3) {
			n := r.IntN(len(contents))
			want[path] = contents[n]
			for _, k := range upload(contents[n], uint64(10+n), i) {
				k.Path = path
				chunks = append(chunks, k)
			}
		}
		own := chunks[first:]
		r.Shuffle(len(own), func(i, j int) { own[i], own[j] = own[j], own[i] })
	}
	a := newArchive(t, r, nil)
	a.receive(chunks)
	tree := readTree(t, a.dir)
	for path, content := range want {
		isPending := slices.ContainsFunc(a.pending, func(p Pending) bool { return p.Path == path })
		if tree[path] != content && !isPending && !strings.Contains(a.log.String(), `upload it again" file=`+path+"\n") {
			t.Errorf("%s has %q without a message, want %q", path, tree[path], content)
		}
	}
}
