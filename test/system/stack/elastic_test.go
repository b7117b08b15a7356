//go:build system

package stack

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// TestElastic plays stories in which the job is rescaled and its nodes are drained while it runs. A fault begins at a
// random moment of most changes. A story takes as long as three of TestSeeds, so it plays a third of the seeds.
func TestElastic(t *testing.T) {
	t.Parallel()
	for seed := *from; seed < *from+(*seeds+2)/3; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			virtual.Test(t, func(t *testing.T) { playElastic(t, seed) })
		})
	}
}

func playElastic(t *testing.T, seed uint64) {
	w := newWorld(t, seed, 3+int(seed%2))
	defer w.end()
	w.rate = rate / 2
	w.calm()
	w.submit(1 + w.random.IntN(4))

	for range 3 {
		const latency = 5 * time.Millisecond // so that each step of a change takes time
		w.slowCopies(latency)
		var changing sync.WaitGroup
		changing.Go(w.randomChange(w.job()))
		w.pause(60 * int(latency/time.Millisecond))
		if w.random.IntN(4) > 0 {
			f := faults[w.random.IntN(len(faults))]
			w.say("%s", f.name)
			f.do(w)
		}
		w.revive()
		changing.Wait()
		w.calm()
	}
	w.awaitEnd()
}

// randomChange returns a function that asks for one change of a job, once. Faults may make the request fail.
func (w *world) randomChange(j *nodev1.Job) func() {
	name, parallelism := j.Lead, uint32(1+w.random.IntN(5))
	if w.random.IntN(3) == 0 {
		name = w.any()
	}
	rescales, p := w.random.IntN(3) == 0, w.process(name)
	return func() {
		ctx, cancel := context.WithTimeout(w.t.Context(), 10*time.Second)
		defer cancel()
		if rescales {
			w.say("rescale to %d", parallelism)
			a, err := p.RescaleJob(ctx, &nodev1.RescaleJobRequest{Name: "x", Parallelism: parallelism})
			w.say("rescaled: %v, %v", a, err)
			return
		}
		w.say("drain %s", name)
		a, err := p.DrainNode(ctx, &nodev1.DrainNodeRequest{Name: name})
		w.say("drained: %v, %v", a, err)
		_, _ = p.DrainNode(ctx, &nodev1.DrainNodeRequest{Name: name, Undo: true}) // it cannot fail
	}
}
