package task

import (
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"
	"unsafe"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/memory"
	"github.com/flyball-stream/flyball/actors/meter"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/state"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// TestEncodingContinues plays a task and its persister in random order. The task encodes when its own request
// arrives, and also between records or while it waits for credit. When the records end, only requests are
// left. There must always be one, or the persister must be about to send one. Otherwise the checkpoint would
// never end.
func TestEncodingContinues(t *testing.T) {
	for seed := range uint64(long.Cases(20, 200, 200)) {
		r := rand.New(rand.NewPCG(seed, 1))
		q := newBlockQueue()
		requests, records := 1, 2000
		for range 20_000 {
			switch n := r.IntN(4); {
			case n == 0 && requests > 0:
				requests--
				q.add(queuedBlock{})
				if q.continueEncoding() {
					requests++
				}
			case n == 1 && records > 0:
				records--
				if q.hasSpace() {
					q.add(queuedBlock{})
				}
			case n >= 2 && len(q.blocks) > 0:
				if _, resume, _, _ := q.remove(); resume {
					requests++
				}
			}
		}
		if requests == 0 && !(q.hasStopped && len(q.blocks) > 0) {
			t.Fatalf("seed %d: there is no request to encode, and the persister will send none", seed)
		}
	}
}

// TestBuffersAreReused returns more buffers than a task keeps, and gets one again.
func TestBuffersAreReused(t *testing.T) {
	var b buffers
	for size, bytes := range bufferBytes {
		first := make([]byte, bytes)
		for range 3 * keptBuffers[size] {
			b.put(make([]byte, bytes))
		}
		b.put(make([]byte, 3*bytes)) // of neither size
		if got := len(b.free[size]); got != keptBuffers[size] {
			t.Errorf("%d buffers of %d bytes are kept, want %d", got, bytes, keptBuffers[size])
		}
		b.get(bytes)
		b.put(first)
		if got := b.get(bytes); unsafe.SliceData(got) != unsafe.SliceData(first) || len(got) != 0 {
			t.Errorf("a returned buffer of %d bytes was not reused as an empty one", bytes)
		}
	}
}

// TestExtraBuffersFollowCheckpointSize keeps more full buffers after a large checkpoint, and drops them after
// a small one.
func TestExtraBuffersFollowCheckpointSize(t *testing.T) {
	bytes, kept := bufferBytes[fullBuffer], keptBuffers[fullBuffer]
	for _, c := range []struct{ captured, want int }{
		{0, kept}, {10 * bytes, kept + 10}, {1 << 40, kept + maxExtraBuffers},
	} {
		var b buffers
		b.resize(int64(c.captured))
		for range 2 * (kept + maxExtraBuffers) {
			b.put(make([]byte, bytes))
		}
		if got := len(b.free[fullBuffer]); got != c.want {
			t.Errorf("%d bytes captured: %d full buffers are kept, want %d", c.captured, got, c.want)
		}
		b.resize(0)
		if got := len(b.free[fullBuffer]); got != kept {
			t.Errorf("%d full buffers are kept after an empty checkpoint, want %d", got, kept)
		}
	}
}

// TestTaskWaitsForBlockLimit adds more blocks of changing entries than the memory goal allows. The task must
// continue when the persister has removed enough, when the checkpoint is aborted, and when the attempt ends.
func TestTaskWaitsForBlockLimit(t *testing.T) {
	tests := []struct {
		name    string
		release func(q *blockQueue, stop chan struct{})
		queued  int
	}{
		{"removed", func(q *blockQueue, _ chan struct{}) { _, _, _, _ = q.remove() }, 2},
		{"aborted", func(q *blockQueue, _ chan struct{}) { q.abort() }, 3},
		{"stopped", func(_ *blockQueue, stop chan struct{}) { close(stop) }, 3},
	}
	for _, c := range tests {
		t.Run(c.name, func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) {
				q, stop := newBlockQueue(), make(chan struct{})
				task := &Task{
					env:   &Environment{Clock: env.NewClock(), Memory: memory.NewState(memory.Bound{Goal: 1}, 0, 0)},
					Meter: meter.New(), stop: stop,
					assignment: &plan.Assignment{Vertices: []plan.Members{{Tasks: make([]plan.Task, 1)}}},
				}
				sink := (&checkpoints{task: task, part: &part{queue: q}}).blockSink("step")
				block := state.Block{Data: make([]byte, 0, maxBufferBytes(fullBuffer)/4)}
				added := 0
				go func() {
					for range 3 {
						sink.Block(block)
						added++
					}
				}()
				synctest.Wait()
				if added != 2 {
					t.Fatalf("the task has added %d blocks without waiting, want 2", added)
				}

				time.Sleep(time.Second)
				c.release(q, stop)
				synctest.Wait()
				if added != 3 || len(q.blocks) != c.queued {
					t.Errorf("the task has added %d blocks and %d are queued, want 3 and %d",
						added, len(q.blocks), c.queued)
				}
				if took := task.Meter.Encode.Load(); took != int64(time.Second) {
					t.Errorf("the wait counts as %d ns of encoding, want a second", took)
				}
				if c.queued == 2 {
					return
				}
				sink.Block(block)
				if len(q.blocks) != 3 {
					t.Error("a block was added after the abort")
				}
			})
		})
	}
}
