package actors

import (
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/meter"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/governor"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// turning is the fixed policy with time slices of some length.
type slicing struct{ timeSlice time.Duration }

func (p slicing) Step(o *governor.Observation, d *governor.Decision) {
	governor.Fixed(governor.DefaultWindow).Step(o, d)
	d.TimeSlice = p.timeSlice
}

// TestTimeSlices counts how often another goroutine gets the only CPU while a task works through a long queue of
// batches. Each batch takes longer than a time slice, so this should happen after most of them. Without time slices
// the runtime interrupts the task only every few milliseconds. Time in which the task does not work does not count.
func TestTimeSlices(t *testing.T) {
	long.Gate(t)
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	const n = 300_000
	var done atomic.Int64
	r := runJob(t, Config{
		Parallelism: 1, Policy: func(governor.Config) governor.Policy { return slicing{200 * time.Microsecond} },
	}, func(g *dataflow.Graph) {
		in := dataflow.Rebalance(dataflow.Read(g, "in", &numbers{n: n, splits: 1}))
		work := dataflow.Map(in, "work", func(i int) int {
			done.Add(1)
			return spin(i)
		})
		dataflow.Write(work, "out", newLedger[int]())
	})
	times := 0
	for before := int64(0); before < n; runtime.Gosched() {
		if now := done.Load(); now != before {
			before = now
			times++
		}
	}
	r.end(false)
	if batches := n / operator.BatchSize; times < batches/2 {
		t.Errorf("the task was interrupted %d times in %d batches", times, batches)
	}
}

// spin works on a record for about two microseconds.
func spin(i int) int {
	x := uint64(i)
	for range 2000 {
		x = x*6364136223846793005 + 1442695040888963407
	}
	return int(x >> 33)
}

func TestCPUTime(t *testing.T) {
	before := meter.CPUTime()
	if before == 0 {
		t.Skip("this system does not tell")
	}
	sum := 0
	for i := 0; meter.CPUTime()-before < 20*time.Millisecond; i++ {
		sum += spin(i)
		if i == 5_000_000 {
			t.Fatalf("ten seconds of work, to %d, took no time of a CPU", sum)
		}
	}
}
