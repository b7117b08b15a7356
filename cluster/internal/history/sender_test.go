package history

import (
	"context"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"testing"
	"time"

	historyv1alpha "github.com/flyball-stream/flyball/proto/history/v1alpha"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// A countingKeeper counts requests and their data, and may lose its answers.
type countingKeeper struct {
	*Store
	requests, bytes int
	err             error
}

func (k *countingKeeper) UpdateCopy(
	ctx context.Context, q *historyv1alpha.UpdateCopyRequest,
) (*historyv1alpha.UpdateCopyResponse, error) {
	k.requests++
	for _, p := range q.Pieces {
		k.bytes += len(p.Data)
	}
	a, err := k.Store.UpdateCopy(ctx, q)
	return a, errors.Join(err, k.err)
}

func framesIn(t *testing.T, dir string) map[string]string {
	paths, _ := filepath.Glob(filepath.Join(dir, "*.frames"))
	all := map[string]string{}
	for _, path := range paths {
		b, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		all[filepath.Base(path)] = string(b)
	}
	return all
}

func TestSender(t *testing.T) { virtual.Test(t, testSender) }

func testSender(t *testing.T) {
	dir, k := filepath.Join(t.TempDir(), "a"), &countingKeeper{Store: Open(Config{Dir: t.TempDir()})}
	var f feed
	var s *Sender
	restart := func() {
		f = newFeed(Config{Dir: dir, Node: "a/b"})
		s = &Sender{Store: f.store, Keepers: func() map[string]Keeper { return map[string]Keeper{"k": k} }}
	}
	// update adds samples, compares the copy with the original, and returns the number of bytes sent.
	update := func(what string, from, to int64) int {
		t.Helper()
		for at := from; at < to; at++ {
			f.sample(midnight+at*second, what, 1)
		}
		k.requests, k.bytes = 0, 0
		s.Update(t.Context())
		for _, c := range k.Copies() {
			if c.Origin == f.store.Origin() && c.Node == "a/b" && maps.Equal(framesIn(t, c.dir), framesIn(t, dir)) {
				return k.bytes
			}
		}
		t.Fatalf("%s: no copy has the same files", what)
		return 0
	}
	restart()
	all := update("first", 0, 100)
	if more := update("more", 100, 105); more == 0 || more > all/10 {
		t.Errorf("5 samples took %d bytes, and 100 took %d", more, all)
	}
	update("idle", 0, 0)
	if k.requests > 0 {
		t.Errorf("%d requests without a change", k.requests)
	}
	update("old files are deleted", 3000, 3010)

	k.err = errors.New("no answer")
	update("lost answer", 3010, 3015)
	f.sample(midnight+3015*second, "pause", 1)
	s.Update(t.Context())
	if k.requests != 1 {
		t.Errorf("%d requests to a node that has failed", k.requests)
	}
	k.err = nil
	time.Sleep(copyPause)
	if again := update("again", 0, 0); again > all/10 {
		t.Errorf("%d bytes after a failure", again)
	}

	f.kill()
	if err := os.Truncate(onlyFile(t, dir, "1s-*"), 200); err != nil {
		t.Fatal(err)
	}
	restart()
	update("power cut", 3020, 3060)

	for i := range int64(maxCopies) {
		f.kill()
		if err := os.RemoveAll(dir); err != nil {
			t.Fatal(err)
		}
		restart()
		update("lost disk", 3100+i, 3101+i)
		if len(k.Copies()) != min(int(i)+2, maxCopies) {
			t.Errorf("%d copies after %d lost disks", len(k.Copies()), i+1)
		}
	}
	f.kill()

	q := &historyv1alpha.UpdateCopyRequest{Origin: f.store.Origin(), Removed: []string{originFile}}
	if _, err := k.UpdateCopy(t.Context(), q); !errors.Is(err, ErrRequest) {
		t.Errorf("a request for a file that is no segment: %v", err)
	}
}
