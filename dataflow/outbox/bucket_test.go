package outbox_test

import (
	"errors"
	"net/url"
	"path/filepath"
	"testing"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/blob"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// TestSpillToBucket fails in the middle of a commit of 12 MiB. Each run has a new directory.
func TestSpillToBucket(t *testing.T) {
	long.Gate(t)
	const n = 3000
	dir := t.TempDir()
	store, err := blob.OpenDir(&url.URL{Scheme: "file", Path: filepath.ToSlash(dir)})
	if err != nil {
		t.Fatal(err)
	}
	s := &service{after: func(_ uint64, stored int) error {
		if stored == n/2 {
			return operator.Permanent(errors.New("stop"))
		}
		return nil
	}}
	run := func() (objects []string, err error) {
		cfg := actors.Config{Dir: t.TempDir(), CheckpointInterval: -1, Bucket: &actors.Bucket{Store: store, URL: dir}}
		err = start(t, cfg, func(g *dataflow.Graph) { dataflow.Write(numbers(g, n, 4<<10), "out", s.sink("")) }).wait()
		objects, _ = filepath.Glob(filepath.Join(dir, "spill/*"))
		return objects, err
	}
	if objects, err := run(); err == nil || len(objects) < 4 {
		t.Fatalf("got %v and the objects %q, want an error and 4 MiB or more", err, objects)
	}
	s.after = nil
	for range 2 {
		if objects, err := run(); err != nil || s.repeats != n/2 || len(objects) > 0 {
			t.Errorf("got %v, %d repeats and the objects %q", err, s.repeats, objects)
		}
	}
	wantNumbers(t, s, n)
}
