package actors

import (
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// A laggard takes 200 µs for each record, and keeps a string for its key.
type laggard struct{ page dataflow.Value[page] }

func (k *laggard) Process(c *dataflow.Context[int, int], e ev) error {
	if e.Key%100 == 0 {
		<-time.After(20 * time.Millisecond)
	}
	return k.page.Set(c, page{1, textOf(visit{e.Key, 1})})
}

// TestCheckpointBehindSlowRecords has a task whose input always waits. A checkpoint has dozens of slices, and ten times
// as many blocks as may wait for the disk. It must take no more than a few batches, also if the step does its work at
// watermarks.
func TestCheckpointBehindSlowRecords(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	checkpointBehindSlowRecords(t)
	checkpointBehindSlowRecords(t, dataflow.InOrder())
}

func checkpointBehindSlowRecords(t *testing.T, options ...dataflow.Option) {
	virtual.Test(t, func(t *testing.T) {
		r := runJob(t, Config{Parallelism: 1, Hosts: 1, CheckpointInterval: 2 * time.Second}, func(g *dataflow.Graph) {
			in := dataflow.Read(g, "in", evenly(1, 30_000, 0), dataflow.EventTime(evTime, 0))
			byKey := dataflow.KeyBy(in, "by-key", keyOfEv)
			dataflow.Write(dataflow.Process(byKey, "keep", func() *laggard {
				return &laggard{dataflow.NewValue[page]("page")}
			}, options...), "out", newLedger[int]())
		})
		var dirty int64
		var longest time.Duration
		r.watch(100*time.Millisecond, func(s *stats.Job) {
			for i := range s.Tasks {
				longest = max(longest, s.Tasks[i].Governed.Last.Persist)
			}
			dirty = max(dirty, s.Checkpoints.Last.Bytes)
		})
		r.end(false)
		if dirty < 8<<20 || longest > 500*time.Millisecond {
			t.Errorf("a checkpoint of %d bytes took up to %v, want 8 MiB in half a second", dirty, longest)
		}
	})
}
