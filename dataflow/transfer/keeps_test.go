package transfer

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

func TestLostJournalIsCounted(t *testing.T) {
	s := newSending(t, UntilEnd(), Settle(0))
	write(t, s.dir, "sent", "1")
	s.start(nil)
	s.readAll()
	s.start(s.lanes)
	wantPaths(t, s.readAll())

	s.own = t.TempDir()
	write(t, s.dir, "new", "1")
	s.start(s.lanes)
	wantPaths(t, s.readAll(), "new", "sent")
	if n := s.counts.of("journals lost"); n != 1 {
		t.Errorf("%d journals count as lost, want 1", n)
	}
}

// TestNewOnlyNeedsJournal adds a file while the flow is down and its state directory is lost, and follows the remedy.
func TestNewOnlyNeedsJournal(t *testing.T) {
	s := newSending(t, UntilEnd(), Settle(0), NewOnly())
	write(t, s.dir, "old", "1")
	s.start(nil)
	s.readAll()

	s.own = t.TempDir()
	write(t, s.dir, "new", "1")
	for range 2 {
		d := source(t, s.dir, s.wakes, s.opts...)
		wantError(t, d.Check(t.Context(), operator.Trial{
			Positions: []operator.Committed{{Split: s.lanes[0].Split}}, Dir: func(string) string { return s.own },
		}), "start once without that option")
		must(t, d.Start(t.Context(), s.site()))
		d.Restored(s.lanes)
		_, err := d.Open(t.Context(), s.lanes[0].Split, s.lanes[0].Offset)
		wantError(t, err, "start once without that option")
	}
	s.opts = s.opts[:2]
	s.start(s.lanes)
	wantPaths(t, s.readAll(), "new", "old")
}

// TestLostWithStateDirectory loses the state directory and the volume between a checkpoint and its commit.
func TestLostWithStateDirectory(t *testing.T) {
	r := newReceiving(t)
	_, err := r.persist(version("a", 1, "first")...)
	must(t, err)
	volume := filepath.Join(t.TempDir(), "volume")
	must(t, os.Rename(r.dir, volume))
	r.own = t.TempDir()
	wantError(t, r.receive(version("b", 2, "second")...), filepath.Join(r.dir, "a"), "mount the volume")

	must(t, os.Rename(volume, r.dir))
	must(t, r.receive(version("b", 2, "second")...))
	r.wantFiles(map[string]string{"a": "first", "b": "second"})

	must(t, os.RemoveAll(r.dir))
	r.own = t.TempDir()
	hidden := filepath.Join(r.dir, hiddenDir, "state-files")
	wantError(t, r.receive(version("b", 3, "second")...), "make the directory", hidden)
	must(t, os.MkdirAll(hidden, 0o777))
	must(t, r.receive(version("b", 3, "second")...))
	r.wantFiles(map[string]string{"b": "second"})
}

// TestEndedIsNoLoss commits again after the end: without the state directory, and without the files.
func TestEndedIsNoLoss(t *testing.T) {
	r := newReceiving(t)
	s, err := r.persist(version("a", 1, "first")...)
	must(t, err)
	must(t, errors.Join(s.Commit(t.Context(), r.token), s.Forget(t.Context(), operator.Recovery{})))
	must(t, os.Rename(filepath.Join(r.dir, "a"), filepath.Join(r.dir, "read")))
	must(t, s.Commit(t.Context(), r.token))

	must(t, os.Rename(filepath.Join(r.dir, "read"), filepath.Join(r.dir, "a")))
	r.own = t.TempDir()
	_, err = r.start()
	must(t, err)
}
