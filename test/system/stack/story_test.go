//go:build system

package stack

import (
	"flag"
	"fmt"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

var (
	seeds = flag.Uint64("seeds", 3, "play so many seeds")
	from  = flag.Uint64("from", 1, "the first `seed`")
)

// faults are what happens. Each is over when the world is calm.
var faults = []struct {
	name string
	do   func(w *world)
}{
	{"kill", func(w *world) { w.restart(w.any(), false) }},
	{"power cut", func(w *world) { w.restart(w.any(), true) }},
	{"lost disk", func(w *world) { // with a checkpoint that is just complete, and perhaps with the power of all nodes
		w.calm()
		w.slowCopies(100 * time.Millisecond)
		name, leave := w.catch(env.AfterPublish)
		name = w.either(name)
		w.kill(name, w.random.IntN(2) == 0, true)
		if w.random.IntN(2) == 0 {
			w.killAll(true)
		}
		leave()
		w.pause(3000)
		w.start(name)
	}},
	{"two at once", func(w *world) {
		w.kill(w.any(), false, false)
		w.pause(200)
		w.kill(w.any(), false, false)
		w.pause(2000)
	}},
	{"all at once", func(w *world) { w.killAll(w.random.IntN(2) == 0) }},
	{"kill at a point", func(w *world) {
		name, leave := w.catch(w.point())
		w.restart(name, false)
		leave()
	}},
	{"lost at completion", func(w *world) { // its lead, or who leads the cluster
		name, leave := w.catch(env.BeforePublish)
		leave()
		w.moment()
		w.restart(w.either(name), w.random.IntN(2) == 0)
	}},
	{"late completion", func(w *world) { // a run ends while it asks for one, and is heard when the next has begun
		first, arrives := w.catch(asking)
		w.kill(first, false, false)
		second, leave := w.catch(env.AfterRecover)
		leave()
		w.start(first)
		arrives()
		w.moment()
		w.kill(second, false, false)
	}},
	{"cut off", func(w *world) {
		w.delayAll(w.any(), held, held)
		w.pause(5000)
	}},
	{"mute", func(w *world) {
		w.delayAll(w.any(), held, 0)
		w.pause(5000)
	}},
	{"deaf", func(w *world) {
		w.delayAll(w.any(), 0, held)
		w.pause(5000)
	}},
	{"cut pair", func(w *world) {
		a, b := w.any(), w.any()
		w.delay(a, b, held)
		w.delay(b, a, held)
		w.pause(5000)
	}},
	{"slow network", func(w *world) {
		w.delayAll(w.any(), time.Duration(w.random.IntN(100))*time.Millisecond, 0)
	}},
	{"slow disk", func(w *world) {
		w.mu.Lock()
		w.slow[w.any()] = time.Duration(w.random.IntN(300)) * time.Millisecond
		w.mu.Unlock()
	}},
	{"rescale", func(w *world) {
		w.revive()
		_, leave := w.catch(w.point()) // such as one of a checkpoint
		leave()
		w.rescale()
	}},
	{"stop during start", func(w *world) {
		w.revive()
		w.rescale()
		w.moment()
		w.rescale()
	}},
	{"savepoint", func(w *world) {
		w.revive()
		w.savepoint()
	}},
	{"join", func(w *world) { w.start(w.any()) }},
	{"join during recovery", func(w *world) {
		w.kill(w.any(), false, false)
		_, leave := w.catch(env.BeforeRecover)
		w.revive()
		leave()
	}},
}

// any is the name of a node.
func (w *world) any() string { return w.names[w.random.IntN(len(w.names))] }

// point is one of a run.
func (w *world) point() string {
	all := env.Points()
	return all[w.random.IntN(len(all))]
}

// either is the name of a node or of any.
func (w *world) either(name string) string {
	if w.random.IntN(2) == 0 {
		return name
	}
	return w.any()
}

// pause lets at most so many milliseconds pass.
func (w *world) pause(most int) {
	<-time.After(time.Duration(w.random.IntN(most+1)) * time.Millisecond)
}

// moment lets as much time pass as a few messages take.
func (w *world) moment() { <-time.After(time.Duration(w.random.IntN(3000)) * time.Microsecond) }

func (w *world) delay(from, to string, d time.Duration) {
	switch {
	case from == to:
	case d == held:
		w.network.Cut(w.ip(from), w.ip(to))
	default:
		w.network.Delay(w.ip(from), w.ip(to), d)
	}
}

// delayAll delays what a node sends to all others, and what it gets from them.
func (w *world) delayAll(name string, sent, received time.Duration) {
	for _, other := range w.names {
		w.delay(name, other, sent)
		w.delay(other, name, received)
	}
}

func (w *world) killAll(silent bool) {
	for _, name := range w.names {
		w.kill(name, silent, false)
	}
}

// restart kills a node, and starts it again now or later.
func (w *world) restart(name string, silent bool) {
	w.kill(name, silent, false)
	w.pause(3000)
	if w.random.IntN(2) == 0 {
		w.start(name)
	}
}

// TestSeeds plays stories. In each a job reads to its end, whatever happens, and writes what it should.
func TestSeeds(t *testing.T) {
	t.Parallel()
	for seed := *from; seed < *from+*seeds; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			virtual.Test(t, func(t *testing.T) { play(t, seed) })
		})
	}
}

func play(t *testing.T, seed uint64) {
	w := newWorld(t, seed, 3+int(seed%3))
	defer w.end()
	w.submit(1 + w.random.IntN(4))
	next := int(seed) // so that a few seeds have all faults
	for range 1 + w.random.IntN(5) {
		w.pause(1500)
		f := faults[next%len(faults)]
		w.say("%s", f.name)
		f.do(w)
		next = w.random.IntN(len(faults))
	}
	w.calm()
	w.awaitEnd()
}

// awaitEnd waits until the job has read all its input, and judges its output.
func (w *world) awaitEnd() {
	w.await("the job ends", func() error {
		if j := w.job(); j.State != nodev1.Job_STATE_ENDED {
			return fmt.Errorf("it is %v", j)
		}
		return nil
	})
	w.judge()
	if *seeds == 1 {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.t.Log("\n" + w.log.String())
	}
}
