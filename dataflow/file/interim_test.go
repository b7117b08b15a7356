package file

import (
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/test/kit/long"
)

var interim = operator.Barrier{Interim: true}

// eachInterimRig is eachRig for an attempt that commits between checkpoints, without and with rolling.
func eachInterimRig(t *testing.T, f func(t *testing.T, r *rig)) {
	for name, opts := range map[string][]WriteOption{"plain": nil, "rolled": {Roll(30, time.Nanosecond)}} {
		t.Run(name, func(t *testing.T) {
			eachRig(t, func(t *testing.T, r *rig) {
				r.hasInterim = true
				r.start()
				f(t, r)
			}, opts...)
		})
	}
}

// TestInterimIsExact is TestRollIsExact with mostly interim barriers.
func TestInterimIsExact(t *testing.T) {
	eachRig(t, func(t *testing.T, r *rig) {
		for seed := range long.Cases(4, 16, 300) {
			t.Log("seed", seed)
			*r = rig{t: t, dir: t.TempDir(), hasFormat: r.hasFormat, hasInterim: true, partitions: seed % 2 * 3}
			r.play(rand.New(rand.NewPCG(uint64(seed), 0)))
		}
	})
}

// TestInterimMakesSameFiles compares with a sink of lines that gets only checkpoints. Their numbers gain a digit.
func TestInterimMakesSameFiles(t *testing.T) {
	eachInterimRig(t, func(t *testing.T, r *rig) {
		oracle := &rig{t: t, dir: t.TempDir(), opts: r.opts}
		oracle.start()
		for _, r.checkpoint = range []uint64{0, 1e8 - 30, 1e8, 1e12 - 30, 1e12} {
			for range 20 {
				r.write(0, 1)
				r.complete(interim)
			}
			r.want(oracle.next)
			oracle.write(0, 20)
			time.Sleep(time.Second)
			r.complete(operator.Barrier{})
			oracle.complete(operator.Barrier{})
		}
		got, gotSizes := r.visible()
		want, wantSizes := oracle.visible()
		if !slices.Equal(got, want) || !slices.Equal(gotSizes, wantSizes) || len(r.pending()) > 0 {
			t.Errorf("got %v in files of %v bytes, and %q; want %v in %v", got, gotSizes, r.pending(), want, wantSizes)
		}
	})
}

func TestInterimSyncs(t *testing.T) {
	eachInterimRig(t, func(t *testing.T, r *rig) {
		for i, records := range []int{1, 1, 0, 1} {
			before := r.durable.tokens
			r.write(0, records)
			r.barrier(interim)
			if x := r.prepared[0].(*rollTransaction); len(x.unsynced) != records || x.hasNewFiles != (i == 0) {
				t.Errorf("commit %d syncs %d files, and the directory: %v", i, len(x.unsynced), x.hasNewFiles)
			}
			r.save()
			if isSame := reflect.DeepEqual(before, r.durable.tokens); isSame != (records == 0) {
				t.Errorf("commit %d has the tokens %q after %q", i, r.durable.tokens, before)
			}
		}
		time.Sleep(time.Second)
		r.barrier(operator.Barrier{})
		r.persist()
		if open, isEmpty := r.prepared[0].(operator.Remainder).Remainder(); open != nil || isEmpty {
			t.Errorf("the checkpoint leaves %q open, or is empty", open)
		}
	})
}

func TestInterimSurvivesClose(t *testing.T) {
	eachInterimRig(t, func(t *testing.T, r *rig) {
		r.write(0, 20)
		r.complete(interim)
		r.write(0, 1)
		noError(t, r.writers[0].Close())
		r.start()
		r.want(20)
	})
}

// TestInterimGoesBack resumes from a commit whose files have been finished since, one of them with a later record.
func TestInterimGoesBack(t *testing.T) {
	eachInterimRig(t, func(t *testing.T, r *rig) {
		r.write(0, 1)
		r.write(1, 1)
		r.complete(interim)
		older := r.durable
		r.write(1, 1)
		r.complete(operator.Barrier{Last: true})
		r.durable, r.kept = older, []uint64{older.id, r.checkpoint}
		r.followRemedies()
		r.start()
		r.want(2)
	})
}
