package snapshot

import (
	"os"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/test/kit/platform"
	"github.com/flyball-stream/flyball/test/kit/writers"
)

// TestDirectoryVanishes removes the state directory while the store is open. Close must return, with an error that
// names the directory.
func TestDirectoryVanishes(t *testing.T) {
	platform.NeedUnix(t, "the rules for open files")
	t.Parallel()
	writers.Each(t, testDirectoryVanishes)
}

func testDirectoryVanishes(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s, err := Open(testConfig(t, dir))
	if err != nil {
		t.Fatal(err)
	}
	o := begin(t, s)
	o.publish(t, 1, o.write(t, 1, 50<<10, groupsUpTo(10)...))
	if err := os.RemoveAll(dir); err != nil {
		t.Fatal(err)
	}
	if err := s.Close(); err == nil || !strings.Contains(err.Error(), dir) {
		t.Errorf("got %v, want an error that names %s", err, dir)
	}
}

// TestNothingIsPublishedElsewhere moves the state directory away while the store is open. Publish must fail until the
// directory is back, although the open files can still be written.
func TestNothingIsPublishedElsewhere(t *testing.T) {
	platform.NeedUnix(t, "the rules for open files")
	t.Parallel()
	writers.Each(t, testNothingIsPublishedElsewhere)
}

func testNothingIsPublishedElsewhere(t *testing.T) {
	t.Parallel()
	dir := t.TempDir() + "/state"
	s, err := Open(testConfig(t, dir))
	if err != nil {
		t.Fatal(err)
	}
	o := begin(t, s)
	move := func(from, to string) {
		t.Helper()
		if err := os.Rename(from, to); err != nil {
			t.Fatal(err)
		}
	}

	refs := o.write(t, 1, 50<<10, groupsUpTo(10)...)
	move(dir, dir+".away")
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(dir+"/"+identityName, nil, 0o600); err != nil { // another flow starts here
		t.Fatal(err)
	}
	err = s.Publish(manifestOf(o.g, 1, refs))
	if err == nil || !strings.Contains(err.Error(), dir) {
		t.Errorf("moved away: got %v, want an error that names %s", err, dir)
	}
	if err := os.RemoveAll(dir); err != nil {
		t.Fatal(err)
	}
	err = s.Publish(manifestOf(o.g, 1, refs))
	if err == nil || !strings.Contains(err.Error(), dir) {
		t.Errorf("removed: got %v, want an error that names %s", err, dir)
	}

	move(dir+".away", dir)
	o.publish(t, 2, o.write(t, 2, 50<<10, groupsUpTo(10)...))
	if err := s.Close(); err != nil {
		t.Error(err)
	}
}
