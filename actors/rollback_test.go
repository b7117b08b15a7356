package actors

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/blob/blobtest"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// uncommitting is a sink whose commits fail.
type uncommitting struct{ dataflow.Sink[string] }

func (uncommitting) Commit(context.Context, []byte) error {
	return operator.Permanent(errors.New("no commit"))
}

// countedBy counts in step "s". More may add steps behind it.
func countedBy(more func(dataflow.Stream[string]), opts ...dataflow.Option) version {
	return around(func(s dataflow.Stream[int]) dataflow.Stream[string] {
		counts := printed(dataflow.Fold(byTens(s), "s", agg.Count[int](), opts...).Updates())
		if more != nil {
			more(counts)
		}
		return counts
	})
}

// TestRemovedSink removes a sink that has output in the last checkpoint.
func TestRemovedSink(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		hosts                      int
		bucket, newDisk            bool
		crashes, ofTable           bool
		renames, declares, refuses bool
	}{
		"directory":              {},
		"two hosts":              {hosts: 2},
		"bucket":                 {bucket: true},
		"new disk":               {bucket: true, newDisk: true},
		"crash":                  {crashes: true, refuses: true},
		"crash with Removed":     {crashes: true, declares: true},
		"crash of table":         {crashes: true, ofTable: true},
		"crash of renamed table": {crashes: true, ofTable: true, renames: true, refuses: true},
	} {
		t.Run(name, func(t *testing.T) {
			cfg, out := Config{Dir: t.TempDir(), Hosts: c.hosts}, newLedger[string]()
			if c.bucket {
				cfg.Bucket = &Bucket{Store: blobtest.NewMemory(), URL: "mem://flow"}
			}
			var added dataflow.Sink[string] = newLedger[string]()
			if c.crashes {
				added = uncommitting{added}
			}
			kind := func(s *plan.Step) { s.NeedsRows = c.ofTable }
			was := countedBy(func(s dataflow.Stream[string]) { dataflow.Write(s, "added", added, kind) })
			if err := runVersion(t, was, out, true, cfg); (err != nil) != c.crashes {
				t.Fatal("the first run has ended with", err)
			}

			if c.newDisk {
				cfg.Dir = t.TempDir()
			}
			err := runVersion(t, countedBy(func(s dataflow.Stream[string]) {
				if c.declares {
					dataflow.Removed(s.Graph(), "added")
				}
				if c.renames {
					dataflow.Write(s, "renamed", added, kind)
				}
			}), out, false, cfg)
			if c.refuses {
				if !strings.Contains(fmt.Sprint(err), "output that may be uncommitted") {
					t.Errorf("got %v, want a refusal", err)
				}
				return
			}
			got := slices.Sorted(slices.Values(out.all()))
			if err != nil || !slices.Equal(got, whole(t, countedBy(nil))) {
				t.Errorf("got %d results and %v, want those of a run without a stop", len(got), err)
			}
		})
	}
}

// TestDiscardsInCode checks that Reset and Removed allow one loss, and no other.
func TestDiscardsInCode(t *testing.T) {
	t.Parallel()
	reset := countedBy(nil, dataflow.Reset(1))
	second := func(s dataflow.Stream[string]) {
		dataflow.Rolling(dataflow.KeyBy(s, "by-length", func(s string) int { return len(s) }), "t", agg.Count[string]())
	}
	without := func(step string) version {
		return countedBy(func(s dataflow.Stream[string]) { dataflow.Removed(s.Graph(), step) })
	}
	listed := around(func(s dataflow.Stream[int]) dataflow.Stream[string] {
		return printed(dataflow.Fold(byTens(s), "s", agg.List[int](), dataflow.Reset(1)).Updates())
	})
	for _, e := range []evolution{
		{name: "Reset stays", was: reset, is: reset},
		{name: "a later change", was: reset, is: listed, refused: []string{`step "s"`}},
		{name: "a rollback", was: countedBy(nil, dataflow.Reset(2)), is: reset, refused: []string{"from 2 to 1"}},
		{name: "Reset of another", was: countedBy(second), is: reset, refused: []string{`step "t"`}},
		{name: "Removed", was: countedBy(second), is: without("t")},
		{name: "Removed stays", was: without("t"), is: without("t")},
		{name: "Removed of another", was: countedBy(second), is: without("u"), refused: []string{`step "t"`}},
	} {
		t.Run(e.name, e.test)
	}

	cfg, out := Config{Dir: t.TempDir()}, newLedger[string]()
	err := errors.Join(runVersion(t, countedBy(nil), out, true, cfg), runVersion(t, reset, out, false, cfg))
	if n := strings.Count(fmt.Sprint(out.all()), "Kind:insert"); err != nil || n != 20 {
		t.Errorf("got %d insertions and %v, want each of ten keys before and after the reset", n, err)
	}
}

// TestFromLabel starts replicas that all have From, on one disk and on new ones.
func TestFromLabel(t *testing.T) {
	t.Parallel()
	for _, hasBucket := range []bool{false, true} {
		cfg, out := Config{Dir: t.TempDir(), Retain: 10}, newLedger[string]()
		if hasBucket {
			cfg.Bucket = &Bucket{Store: blobtest.NewMemory(), URL: "mem://flow"}
		}
		var restored, planned []uint64
		cfg.Events.Restored = func(id uint64, _ time.Time) { restored = append(restored, id) }
		g, err := dataflow.Define("test", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
			countedBy(nil)(g, &seconds{}, out)
		}).Build(new(struct{}))
		if err != nil {
			t.Fatal(err)
		}
		for _, label := range []string{"", "", "a", "a", "", "a", "b", "b"} {
			cfg.From, cfg.FromLabel = uint64(len(label)), label
			if hasBucket {
				cfg.Dir = t.TempDir()
			}
			r, err := Resume(g, cfg)
			if err = errors.Join(err, runVersion(t, countedBy(nil), out, true, cfg)); err != nil {
				t.Fatal(err)
			}
			planned = append(planned, r.Checkpoint)
		}
		var wentBack []bool
		for _, id := range restored[1:] {
			wentBack = append(wentBack, id == 1)
		}
		want := []bool{true, false, false, false, true, false}
		if !slices.Equal(wentBack, want) || !slices.Equal(planned[1:], restored) {
			t.Errorf("bucket %v: restored %d, and planned %d", hasBucket, restored, planned)
		}
	}
}
