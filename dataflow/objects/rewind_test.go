package objects

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// checkRewind asks a new source whether it can read the input of the latest state again.
func (d *driver) checkRewind(layout string) error {
	fresh := &driver{t: d.t, bucket: d.bucket}
	fresh.start(layout)
	rewinder, _ := operator.As[operator.Rewinder](fresh.source)
	return rewinder.CheckRewind(d.t.Context(), slices.Collect(maps.Values(d.durable)))
}

// TestRewindAfterForgetting replaces an object, which can be read again, and then deletes some.
func TestRewindAfterForgetting(t *testing.T) {
	t.Parallel()
	onStores(t, func(t *testing.T, b Bucket) {
		d, all := newDriver(t, b), []string{"in/a", "in/b", "in/c"}
		putObjects(t, b, map[string]string{"in/a": "a", "in/b": "b", "in/c": "c"})
		d.start("")
		d.settle("at first", all)
		putObjects(t, b, map[string]string{"in/a": "new"})
		all = append(all, "in/a")
		d.settle("after a replacement", all)
		if err := d.checkRewind(""); err != nil || len(d.durable) != 3 {
			t.Fatalf("after a replacement: %d splits, %v", len(d.durable), err)
		}

		for _, key := range []string{"in/a", "in/b"} {
			err := library(t, b.Store).RemoveObject(t.Context(), b.Name, key, minio.RemoveObjectOptions{})
			if err != nil {
				t.Fatal(err)
			}
			for round := range 8 {
				d.round(func() bool { return round > 4 }) // the trace is slow to reach a checkpoint
				if err := d.checkRewind(""); err == nil || !strings.Contains(err.Error(), "is gone") {
					t.Fatalf("round %d without %s: got %v", round, key, err)
				}
			}
			d.start("")
		}
		d.settle("at last", all)
		if len(d.durable) != 2 {
			t.Errorf("got %d splits, want an object and the trace", len(d.durable))
		}
	})
}

func TestRewindAfterClosedPeriods(t *testing.T) {
	t.Parallel()
	onStores(t, func(t *testing.T, b Bucket) {
		const layout = "2006/01/02/"
		d := newDriver(t, b)
		d.start(layout)
		d.settle("without objects", nil)
		if err := d.checkRewind(layout); err != nil {
			t.Errorf("without objects: %v", err)
		}
		d.settle("with old objects", putDays(t, b, layout, 0, 9, "in/"))
		if err := d.checkRewind(layout); err == nil || !strings.Contains(err.Error(), "closed periods") {
			t.Errorf("with old objects: got %v", err)
		}
	})
}
