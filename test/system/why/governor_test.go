//go:build system

package why

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/governor"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// A flood has a click every millisecond from its start on, and says when each has arrived.
type flood struct{ feed }

func (f flood) Open(_ context.Context, s operator.Split, _ []byte) (dataflow.Reader[click], error) {
	return &floodReader{feedReader{feed: f.feed, split: s.ID}, time.Now()}, nil
}

type floodReader struct {
	feedReader
	start time.Time
}

func (r *floodReader) Read(_ context.Context, in *operator.Intake[click]) error {
	r.n++
	at := r.start.Add(time.Duration(r.n) * time.Millisecond)
	time.Sleep(time.Until(at))
	in.Append(click{r.n, at}, operator.MinTimestamp)
	in.Arrived(at)
	return nil
}

// TestGovernorIsNamed has a step that manages half of its input, so the backlog grows by half a second each second.
func TestGovernorIsNamed(t *testing.T) {
	build := func(s scene) {
		clicks := byParity(dataflow.Read(s.Graph, "clicks", flood{feed{names: east}}))
		write(s, dataflow.Process(clicks, "slow", func() sleeper { return sleeper{} }))
	}
	const slow = `Job j is behind: the step "slow" is slow.`
	for goal, want := range map[time.Duration]string{
		0:           slow,
		time.Second: slow + " The governor limits intake for the latency goal of 1s, which is missed.",
	} {
		virtual.Test(t, func(t *testing.T) {
			cfg := newConfig(actors.Config{Goals: governor.Goals{Latency: goal}})
			s, _, _ := observe(t, cfg, 90*time.Second, false, build)
			got := s.Sentence("j", s.Judge(stats.Record{}))
			if strings.Replace(got, " ahead of a checkpoint", "", 1) != want {
				t.Errorf("got %q, want %q", got, want)
			}
		})
	}
}

// A sleeper takes two milliseconds for each click.
type sleeper struct{}

func (sleeper) Process(c *dataflow.Context[int, int], _ click) error {
	time.Sleep(2 * time.Millisecond)
	c.Emit(0)
	return nil
}
