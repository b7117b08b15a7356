package control

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// MaxFormat is the latest version of the rules of commands that this program knows.
const MaxFormat = 5

// maxCheckpoints is the number of checkpoints that the state has of a job.
const maxCheckpoints = 3

// ErrStale says that a command is refused because something has been committed that its caller did not know of.
var ErrStale = errors.New("out of date")

// formatOf returns the version of the rules that a command needs. It is the lowest possible one, so that nodes with an
// older program understand as many commands as they can.
func formatOf(c *controlv1.Command) uint32 {
	switch {
	case c.GetSetTrial() != nil:
		return TrialFormat
	case c.GetChangeJob() != nil:
		return ChangeFormat
	case isImport(c.GetPutJob()):
		return 3
	case c.GetRemoveNode() != nil:
		return 2
	}
	return 1
}

// isImport reports whether a command adds a job with state that does not run.
func isImport(c *controlv1.PutJob) bool {
	return c.GetIdentity() != "" && c.Job.GetState() != nodev1.Job_STATE_RUNNING
}

// NextState returns the state after a command at a position of the log. The result depends on nothing else, so all
// nodes have the same state. A command that is refused changes only the position.
//
// Later programs read the log again, so the rules of a format never change, mistakes included. A corrected rule belongs
// to the next format, which new commands then have.
func NextState(before *controlv1.State, index uint64, c *controlv1.Command) (*controlv1.State, error) {
	s := cloneFor(before, c)
	s.Index = index
	if c.Format > 1 {
		s.Format = max(s.Format, c.Format)
	}
	switch c.Format {
	case 0, 1:
		return s, applyFormat1(s, c)
	case 2:
		return s, applyFormat2(s, c)
	case 3:
		return s, applyFormat3(s, c)
	case 4:
		return s, applyFormat4(s, c)
	case 5:
		return s, applyFormat5(s, c)
	}
	return s, fmt.Errorf("a command has format %d, and this program knows %d: upgrade this node", c.Format,
		MaxFormat)
}

// cloneFor returns a copy of a state that a command may change. It shares the jobs that the command does not name with
// the original.
func cloneFor(before *controlv1.State, c *controlv1.Command) *controlv1.State {
	s := &controlv1.State{}
	from, to := before.ProtoReflect(), s.ProtoReflect()
	from.Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		to.Set(f, v)
		return true
	})
	to.SetUnknown(from.GetUnknown())
	s.Jobs, s.RemovedNodes = maps.Clone(before.Jobs), slices.Clone(before.RemovedNodes)
	for _, name := range []string{
		c.GetPutJob().GetJob().GetName(), c.GetStartRun().GetName(), c.GetCompleteCheckpoint().GetName(),
		c.GetEndJob().GetName(), c.GetChangeJob().GetName(), c.GetSetTrial().GetName(),
	} {
		if j := before.Jobs[name]; j != nil {
			s.Jobs[name] = proto.CloneOf(j)
		}
	}
	return s
}

// applyFormat1 applies the rules of jobs and their checkpoints.
func applyFormat1(s *controlv1.State, c *controlv1.Command) error {
	switch d := c.Decision.(type) {
	case *controlv1.Command_PutJob:
		return putJob(s, d.PutJob)
	case *controlv1.Command_StartRun:
		return startRun(s, d.StartRun)
	case *controlv1.Command_CompleteCheckpoint:
		return completeCheckpoint(s, d.CompleteCheckpoint)
	case *controlv1.Command_EndJob:
		return endJob(s, d.EndJob)
	case *controlv1.Command_ForgetJob:
		return forgetJob(s, d.ForgetJob)
	}
	return errors.New("there is nothing to apply")
}

// applyFormat2 adds the removal of nodes.
func applyFormat2(s *controlv1.State, c *controlv1.Command) error {
	if r := c.GetRemoveNode(); r != nil {
		return removeNode(s, r)
	}
	return applyFormat1(s, c)
}

// applyFormat3 adds jobs that come with their state and do not run.
func applyFormat3(s *controlv1.State, c *controlv1.Command) error {
	if p := c.GetPutJob(); isImport(p) {
		return importJob(s, p)
	}
	return applyFormat2(s, c)
}

// importJob adds a job that is over.
func importJob(s *controlv1.State, c *controlv1.PutJob) error {
	name, old := c.Job.GetName(), s.Jobs[c.Job.GetName()]
	switch {
	case name == "" || !slices.Contains(c.Job.Nodes, c.Job.Lead):
		return fmt.Errorf("import job %q: it has no name, or its leader is not among its nodes", name)
	case old.GetIdentity() == c.Identity:
		return nil // it was imported before
	case old != nil:
		return fmt.Errorf("import job %s: there is another job of the name", name)
	case c.Job.Run <= s.Forgotten:
		return staleError("import", name, old, c.Job.Run)
	}
	addJob(s, c, nil)
	return nil
}

// maxRemoved is the number of removed nodes that the state has.
const maxRemoved = 100

// removeNode records that a node will not come back, or that it has come back all the same.
func removeNode(s *controlv1.State, c *controlv1.RemoveNode) error {
	if c.Name == "" {
		return errors.New("remove a node: it has no name")
	}
	s.RemovedNodes = slices.DeleteFunc(s.RemovedNodes, func(name string) bool { return name == c.Name })
	if !c.Back {
		s.RemovedNodes = append(s.RemovedNodes, c.Name)
	}
	s.RemovedNodes = s.RemovedNodes[max(0, len(s.RemovedNodes)-maxRemoved):]
	return nil
}

func isRunning(j *controlv1.Job) bool { return j.GetJob().GetState() == nodev1.Job_STATE_RUNNING }

// putJob begins the first or next epoch of a job that does not run, or takes such an epoch back.
func putJob(s *controlv1.State, c *controlv1.PutJob) error {
	name, run, old := c.Job.GetName(), c.Job.GetRun(), s.Jobs[c.Job.GetName()]
	takesBack := c.Job.GetState() != nodev1.Job_STATE_RUNNING
	switch {
	case name == "" || !slices.Contains(c.Job.Nodes, c.Job.Lead):
		return fmt.Errorf("submit job %q: it has no name, or its leader is not among its nodes", name)
	case takesBack && (old == nil || old.Job.Run != run):
		return staleError("take back", name, old, run)
	case takesBack:
	case old != nil && proto.Equal(c.Job.Submitted, old.Job.Submitted): // it was given before
		return nil
	case isRunning(old):
		return fmt.Errorf("submit job %s: it runs already", name)
	case run <= max(s.Forgotten, old.GetJob().GetRun()):
		return staleError("submit", name, old, run)
	case c.Identity != "" && old.GetIdentity() != "" && c.Identity != old.Identity:
		return fmt.Errorf("submit job %s: it has state that this node did not know of; submit it again", name)
	}
	addJob(s, c, old)
	return nil
}

// addJob sets the record of a job. The job keeps the state that it had, or has the state that comes with the command.
func addJob(s *controlv1.State, c *controlv1.PutJob, old *controlv1.Job) {
	j := &controlv1.Job{Job: proto.CloneOf(c.Job), Identity: old.GetIdentity(), Checkpoints: old.GetCheckpoints()}
	if j.Identity == "" && c.Identity != "" {
		j.Identity = c.Identity
		if c.Checkpoint != nil {
			j.Checkpoints = []*controlv1.Checkpoint{proto.CloneOf(c.Checkpoint)}
		}
	}
	if s.Jobs == nil {
		s.Jobs = map[string]*controlv1.Job{}
	}
	s.Jobs[c.Job.Name] = j
}

// startRun replaces the epoch of a running job by the next one.
func startRun(s *controlv1.State, c *controlv1.StartRun) error {
	j := s.Jobs[c.Name]
	switch {
	case !slices.Contains(c.Nodes, c.Lead):
		return fmt.Errorf("start job %s: its leader is not among its nodes", c.Name)
	case isRunning(j) && j.Job.Run == c.ExpectRun+1 && j.Job.Lead == c.Lead && slices.Equal(j.Job.Nodes, c.Nodes):
		return nil
	case !isRunning(j) || j.Job.Run != c.ExpectRun:
		return staleError("start", c.Name, j, c.ExpectRun)
	}
	if c.Refusal != nil {
		j.Refusals = append(slices.DeleteFunc(j.Refusals, func(r *controlv1.Refusal) bool {
			return r.Node == c.Refusal.Node
		}), proto.CloneOf(c.Refusal))
	} else if c.Lead != j.Job.Lead { // the leader may have been wrong
		j.Refusals = nil
	}
	j.Refusals = slices.DeleteFunc(j.Refusals, func(r *controlv1.Refusal) bool { return r.Node == c.Accepts })
	j.Job.Run++
	j.Job.Lead, j.Job.Nodes, j.Job.Reason = c.Lead, slices.Clone(c.Nodes), c.Reason
	j.Job.RestartReason = ""
	if c.Figures != nil {
		j.Job.Figures = proto.CloneOf(c.Figures)
	}
	return nil
}

// completeCheckpoint adds a checkpoint, from which the next epoch resumes.
func completeCheckpoint(s *controlv1.State, c *controlv1.CompleteCheckpoint) error {
	j := s.Jobs[c.Name]
	last := LatestCheckpoint(j)
	switch {
	case last != nil && last.Id == c.Checkpoint && last.Run == c.Run:
		return nil
	case !isRunning(j) || j.Job.Run != c.Run:
		return staleError(fmt.Sprintf("complete checkpoint %d of", c.Checkpoint), c.Name, j, c.Run)
	case c.Checkpoint <= last.GetId():
		return fmt.Errorf("complete checkpoint %d of job %s: %w: checkpoint %d is complete", c.Checkpoint, c.Name,
			ErrStale, last.GetId())
	}
	j.Checkpoints = append(j.Checkpoints, &controlv1.Checkpoint{
		Id: c.Checkpoint, Run: c.Run, Holders: slices.Clone(c.Holders),
	})
	j.Checkpoints = j.Checkpoints[max(0, len(j.Checkpoints)-maxCheckpoints):]
	if c.Figures != nil {
		j.Job.Figures = proto.CloneOf(c.Figures)
	}
	return nil
}

// LatestCheckpoint returns the latest complete checkpoint of a job, nil if there is none.
func LatestCheckpoint(j *controlv1.Job) *controlv1.Checkpoint {
	if n := len(j.GetCheckpoints()); n > 0 {
		return j.Checkpoints[n-1]
	}
	return nil
}

// endJob records the outcome of a job.
func endJob(s *controlv1.State, c *controlv1.EndJob) error {
	j := s.Jobs[c.Name]
	switch {
	case c.State < nodev1.Job_STATE_ENDED || c.State > nodev1.Job_STATE_FAILED:
		return fmt.Errorf("end job %s: %v is no end", c.Name, c.State)
	case j.GetJob().GetRun() == c.Run && j.GetJob().GetState() == c.State:
		return nil
	case !isRunning(j) || j.Job.Run != c.Run:
		return staleError("end", c.Name, j, c.Run)
	}
	j.Job.State, j.Job.Reason, j.Job.Summary = c.State, c.Reason, c.Summary
	j.Job.Failure, j.Job.RestartReason = proto.CloneOf(c.Failure), ""
	j.Job.Ended = proto.CloneOf(c.Ended)
	if c.Figures != nil {
		j.Job.Figures = proto.CloneOf(c.Figures)
	}
	if c.Build != "" {
		j.Job.Build = c.Build
	}
	return nil
}

// forgetJob deletes a job that is over.
func forgetJob(s *controlv1.State, c *controlv1.ForgetJob) error {
	j := s.Jobs[c.Name]
	if j == nil {
		return nil
	}
	if isRunning(j) || j.Job.Run != c.Run {
		return staleError("forget", c.Name, j, c.Run)
	}
	s.Forgotten = max(s.Forgotten, j.Job.Run)
	delete(s.Jobs, c.Name)
	return nil
}

// staleError returns the error of a command for an epoch that is over, or is not the current one. The command's
// action is for the text.
func staleError(action, name string, j *controlv1.Job, run uint64) error {
	if j == nil {
		return fmt.Errorf("%s job %s, epoch %d: %w: there is no such job", action, name, run, ErrStale)
	}
	state := strings.ToLower(strings.TrimPrefix(j.Job.State.String(), "STATE_"))
	return fmt.Errorf("%s job %s, epoch %d: %w: epoch %d is %s", action, name, run, ErrStale, j.Job.Run, state)
}
