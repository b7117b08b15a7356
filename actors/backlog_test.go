package actors

import (
	"context"
	"io"
	"sync/atomic"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/governor"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// keepingUp is a policy that counts the periods with records, and how often the input kept up in them.
type keepingUp struct {
	governor.Policy
	all, up *atomic.Int64
}

func (k keepingUp) Step(o *governor.Observation, d *governor.Decision) {
	k.Policy.Step(o, d)
	if o.Records == 0 {
		return
	}
	k.all.Add(1)
	if d.KeepsUp {
		k.up.Add(1)
	}
}

// TestSourceKeepsUp starts sources that have a backlog for the whole run.
func TestSourceKeepsUp(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	live := func(behind time.Duration) func(*dataflow.Graph) {
		return func(g *dataflow.Graph) {
			in := dataflow.Read(g, "in", timetable{first: time.Now().Add(-behind), every: time.Millisecond, n: 3000})
			dataflow.Write(in, "out", &stopwatch{write: 16 * time.Millisecond})
		}
	}
	for name, c := range map[string]struct {
		build func(*dataflow.Graph)
		want  bool
	}{
		"a second behind": {live(time.Second), true},
		"an hour behind":  {live(time.Hour), false},
		"idle between full batches": {func(g *dataflow.Graph) {
			dataflow.Write(dataflow.Read(g, "in", slowToRead{}), "out", &stopwatch{})
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) {
				var all, up atomic.Int64
				cfg := Config{Parallelism: 1, CheckpointInterval: -1, Goals: governor.Goals{Latency: time.Second}}
				cfg.Policy = func(c governor.Config) governor.Policy { return keepingUp{governor.New(c), &all, &up} }
				runJob(t, cfg, c.build).end(false)
				if all.Load() < 20 || (up.Load() > all.Load()/2) != c.want {
					t.Errorf("kept up in %d periods of %d, want most: %v", up.Load(), all.Load(), c.want)
				}
			})
		})
	}
}

// slowToRead is a source that takes 10 ms for each of 300 full batches, and knows no times of arrival.
type slowToRead struct{ timetable }

func (slowToRead) Open(context.Context, operator.Split, []byte) (dataflow.Reader[int64], error) {
	return &slowToReadReader{}, nil
}

type slowToReadReader struct{ timetableReader }

func (r *slowToReadReader) Read(_ context.Context, in *operator.Intake[int64]) error {
	if r.next++; r.next > 300 {
		return io.EOF
	}
	time.Sleep(10 * time.Millisecond)
	for !in.Full() {
		in.Append(0, operator.MinTimestamp)
	}
	return nil
}
