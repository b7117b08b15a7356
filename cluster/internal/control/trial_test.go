package control

import (
	"cmp"
	"errors"
	"math/rand/v2"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/flyball-stream/flyball/cluster/internal/place"
	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// withRandomTrial returns a command that also sets the trial of its job, or only does that.
func withRandomTrial(r *rand.Rand, s *controlv1.State, c *controlv1.Command) *controlv1.Command {
	name, _, _ := epochOf(c)
	j := s.Jobs[cmp.Or(name, c.GetPutJob().GetJob().GetName())]
	if j == nil {
		return c
	}
	c = proto.CloneOf(c)
	if put := c.GetPutJob(); put != nil {
		put.Job.FailedBuilds = []string{"old"}
	} else if r.IntN(2) == 0 {
		c.Decision = nil
	}
	c.SetTrial = place.SetTrial(j, &controlv1.Trial{State: controlv1.Trial_State(1 + r.IntN(5))})
	c.SetTrial.ExpectCheckpoint += r.Uint64N(4) / 3
	return c
}

// TestWayBackOrCheckpoint lets a job go back while its epoch on trial completes a checkpoint. Only the first counts.
func TestWayBackOrCheckpoint(t *testing.T) {
	apply := func(s *controlv1.State, c *controlv1.Command) (*controlv1.State, error) {
		c.Format = formatOf(c)
		return NextState(s, s.Index+1, c)
	}
	s, _ := apply(&controlv1.State{}, put("x", "id", 1, 1, "c"))
	s, _ = apply(s, complete("x", 1, 7))
	if s.Format > 1 {
		t.Errorf("a job without a trial needs format %d", s.Format)
	}
	begin := start("x", 1, "a", "b")
	begin.SetTrial = place.SetTrial(s.Jobs["x"], place.NewTrial(s.Jobs["x"], "old", "new", []string{"a", "b"}))
	s, _ = apply(s, begin)
	back := place.GoBack(s.Jobs["x"], []place.Node{{Name: "c", Build: "old"}}, "it panics")

	for _, order := range [][2]*controlv1.Command{{back, complete("x", 2, 8)}, {complete("x", 2, 8), back}} {
		after, err := apply(s, order[0])
		again, errAgain := apply(after, order[0])
		last, errLast := apply(after, order[1])
		if err != nil || errAgain != nil || !errors.Is(errLast, ErrStale) ||
			!proto.Equal(again.Jobs["x"], after.Jobs["x"]) || !proto.Equal(last.Jobs["x"], after.Jobs["x"]) {
			t.Errorf("%v: %v, %v, %v; %v has become %v", order, err, errAgain, errLast, after, last)
		}
	}
}

// TestFailedBuildsStay checks that the programs under which a job has failed count until it passes a trial.
func TestFailedBuildsStay(t *testing.T) {
	s, _ := NextState(&controlv1.State{}, 1, put("x", "id", 1, 1, "a"))
	s, _ = NextState(s, 2, end("x", 1, nodev1.Job_STATE_FAILED))
	retry := put("x", "", 2, 2, "a")
	retry.GetPutJob().Job.FailedBuilds = []string{"old"}
	for i, c := range []*controlv1.Command{retry, {}} {
		c.Format = TrialFormat
		c.SetTrial = place.SetTrial(s.Jobs["x"], &controlv1.Trial{State: controlv1.Trial_STATE_PASSED})
		var err error
		if s, err = NextState(s, s.Index+1, c); err != nil || len(s.Jobs["x"].Job.FailedBuilds) != 1-i {
			t.Errorf("after %v: %v, %v", c, s, err)
		}
	}
}
