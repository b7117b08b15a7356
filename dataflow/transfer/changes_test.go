package transfer

import (
	"context"
	"crypto/sha256"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/test/kit/platform"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// sendRest starts an attempt from the latest positions, reads all chunks, and commits.
func (s *sending) sendRest() []Chunk {
	s.t.Helper()
	s.start(s.lanes)
	chunks := s.readAll()
	must(s.t, s.source.Committed(s.ctx, 1, s.lanes))
	return chunks
}

// TestSameSizeAndTime replaces files by others that differ only in their inode, and perhaps in content.
func TestSameSizeAndTime(t *testing.T) {
	s := newSending(t, UntilEnd(), Settle(0))
	for name, content := range map[string]string{"run/a": "bad", "redo/a": "new", "run/b": "same", "redo/b": "same"} {
		write(t, s.dir, name, content)
		must(t, os.Chtimes(filepath.Join(s.dir, name), epoch, epoch))
	}
	wantPaths(t, s.sendRest(), "redo/a", "redo/b", "run/a", "run/b")

	must(t, os.Rename(filepath.Join(s.dir, "run"), filepath.Join(t.TempDir(), "bad")))
	must(t, os.Rename(filepath.Join(s.dir, "redo"), filepath.Join(s.dir, "run")))
	if got := s.sendRest(); len(got) != 1 || got[0].Path != "run/a" || string(got[0].Data) != "new" {
		t.Errorf("sent %v, want only the new content of run/a", got)
	}
	wantPaths(t, s.sendRest())
}

// TestVersionHasOneContent replaces a file after chunks that no checkpoint has. Without transactions
// a receiver has these chunks, and must not get others of the same version.
func TestVersionHasOneContent(t *testing.T) {
	s := newSending(t, UntilEnd(), Settle(0), ChunkSize(1))
	at := write(t, s.dir, "a", "old")
	s.start(nil)
	first := s.readAll()[0]

	write(t, s.dir, ".new", "new")
	must(t, os.Chtimes(filepath.Join(s.dir, ".new"), at, at))
	must(t, os.Rename(filepath.Join(s.dir, ".new"), filepath.Join(s.dir, "a")))
	s.start(nil)
	second := s.readAll()
	if len(second) != 3 || second[0].Version <= first.Version {
		t.Errorf("after %v the source has sent %v, want a later version", first, second)
	}
}

// TestLaterFileWins has a sender that was started first, and finds a file last.
func TestLaterFileWins(t *testing.T) {
	s := newSending(t, Settle(0))
	s.start(nil)
	const seconds = 5
	for range seconds {
		s.wakes <- struct{}{}
	}
	s.wakes <- struct{}{} // now the listing after those has ended
	moveIn(t, s.dir, Chunk{Path: "a", Modified: epoch})

	other := newSending(t, UntilEnd(), Settle(0))
	write(t, other.dir, "a", "earlier")
	other.began = epoch.Add(seconds * time.Second)
	other.start(nil)
	var earlier Chunk
	for lane := range other.lanes {
		if got := other.read(lane); len(got) > 0 {
			earlier = got[0]
			if later := s.read(lane)[0]; later.Version <= earlier.Version {
				t.Errorf("%v is sent after %v", later, earlier)
			}
		}
	}
	if earlier.Path == "" {
		t.Error("the other sender has sent nothing")
	}
}

func TestWithdraw(t *testing.T) {
	platform.NeedUnix(t, "the rules for open files")
	s := newSending(t, UntilEnd(), Settle(0), ChunkSize(1), Withdraw())
	write(t, s.dir, "acquiring", "01234")
	s.start(nil)
	var chunks []Chunk
	for lane := 0; len(chunks) == 0; lane++ {
		chunks = s.read(lane)
	}
	must(t, os.Rename(filepath.Join(s.dir, "acquiring"), filepath.Join(s.dir, "sample")))
	chunks = append(chunks, s.sendRest()...)
	chunks = append(chunks, chunks[0]) // a repetition must not begin the version again

	r := newReceiving(t)
	must(t, r.receive(chunks...))
	r.wantFiles(map[string]string{"sample": "01234"})
	if left, _ := filepath.Glob(filepath.Join(r.dir, hiddenDir, "*", "*")); len(left) > 0 {
		t.Errorf("%q stay hidden", left)
	}
}

func TestResend(t *testing.T) {
	s := newSending(t, UntilEnd(), Settle(0))
	for _, name := range []string{"a.csv", "b.tif", "c.tif"} {
		write(t, s.dir, name, name)
	}
	s.sendRest()

	const future = 1 << 60
	s.opts = append(s.opts, Resend("*.csv"), ResendFiles(func(context.Context) ([]File, error) {
		return []File{{Path: "c.tif", Version: future}, {Path: "removed"}}, nil
	}))
	again := s.sendRest()
	wantPaths(t, again, "a.csv", "c.tif")
	if slices.ContainsFunc(again, func(k Chunk) bool { return k.Version <= future }) {
		t.Errorf("sent %v, want versions after %d", again, future)
	}
	if chosen, _, _ := s.source.resending.choose(s.ctx); chosen != nil {
		t.Error("the next attempt of the program would send the files once more")
	}
}

// TestUnsentFiles has a file that fails when it is read. The source must not try it without end.
func TestUnsentFiles(t *testing.T) {
	s := newSending(t, UntilEnd(), Settle(0))
	count, calls := 0, 0
	s.opts = append(s.opts, WhenUnsent(func(n int, _ []error) { count = n }), WhenSent(func() { calls++ }))
	s.start(nil)
	s.scanner().Fail("damaged", errors.New("input/output error"))
	write(t, s.dir, "damaged", "1")
	for range 2 { // a whole listing is between the two
		s.wakes <- struct{}{}
	}

	err := s.readers[0].(*sender).end()
	wantError(t, err, "input/output error", "exclude it")
	if !operator.IsPermanent(err) {
		t.Errorf("the source ends with %v, want a permanent error", err)
	}
	for lane := range lanes {
		s.source.attempt.idle.add(lane, 0)
	}
	must(t, s.source.Committed(s.ctx, 1, s.lanes))
	if count != 1 || calls != 1 {
		t.Errorf("%d files are unsent at %d calls, want 1 at 1", count, calls)
	}
	wantPaths(t, s.sendRest(), "damaged") // the next attempt tries it again
}

// TestLastHasSHA256 also restarts in the middle of the file.
func TestLastHasSHA256(t *testing.T) {
	s := newSending(t, UntilEnd(), Settle(0), ChunkSize(1), HashFirst())
	write(t, s.dir, "a", "012")
	s.start(nil)
	for lane := 0; len(s.read(lane)) == 0; lane++ {
	}
	f, isLast := s.sendRest()[0].Last()
	if want := sha256.Sum256([]byte("012")); !isLast || string(f.Hash) != string(want[:]) {
		t.Errorf("the file has the hash %x, want %x", f.Hash, want)
	}
}
