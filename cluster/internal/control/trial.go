package control

import (
	"fmt"

	"google.golang.org/protobuf/proto"

	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
)

// TrialFormat is the version of the rules that every node must know before a job has a trial.
const TrialFormat = 5

// applyFormat5 adds trials. A command that finds its own trial may be a repetition, so it leaves it to the rules of
// its decision to tell.
func applyFormat5(s *controlv1.State, c *controlv1.Command) error {
	t := c.GetSetTrial()
	if t == nil {
		return applyFormat4(s, c)
	}
	if c.GetForgetJob() != nil {
		return fmt.Errorf("set the trial of job %s: a job that is forgotten has none", t.Name)
	}
	j := s.Jobs[t.Name]
	isExpected := j.GetJob().GetRun() == t.ExpectRun && LatestCheckpoint(j).GetId() == t.ExpectCheckpoint &&
		proto.Equal(j.GetTrial(), t.ExpectTrial)
	if j == nil || !isExpected && !proto.Equal(j.Trial, t.Trial) {
		return fmt.Errorf("set the trial of job %s: %w: the job has changed", t.Name, ErrStale)
	}
	if c.Decision != nil {
		if err := applyFormat4(s, c); err != nil {
			return err
		}
	}
	j = s.Jobs[t.Name] // the decision may have replaced it
	if isExpected && c.Decision == nil && t.Trial.GetState() == controlv1.Trial_STATE_PASSED {
		j.Job.FailedBuilds = nil // the job is well, so these may be tried again
	}
	j.Trial = proto.CloneOf(t.Trial)
	return nil
}
