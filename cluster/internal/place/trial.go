package place

import (
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// A trial is a canary for a new program, and going back is its rollback.
//
// Nothing can refuse the signal that stops the last old node of an update. So a job tries the new program before that:
// as soon as more nodes run it than the old one. The update waits for the verdict ([CheckRollout]).
//
// Invariant: a job goes back only from a state in which the new program has committed nothing, or only a fill, during
// which no source reads. Its old nodes then have the whole checkpoint that it resumes from, and their program has
// written it. To keep that state for long, a job on trial takes no periodic checkpoint. The command that goes back
// names the latest checkpoint, so the cluster refuses either that command or a further checkpoint.
//
// A job that fails its trial after another checkpoint ends, and [Retrier] offers it to the old program.

const (
	refused = controlv1.Trial_STATE_REFUSED
	trying  = controlv1.Trial_STATE_TRYING
	quiet   = controlv1.Trial_STATE_QUIET
	passed  = controlv1.Trial_STATE_PASSED
	failed  = controlv1.Trial_STATE_FAILED
)

// MayTry reports whether a job moves to another program by a trial. One with files on each node does not: only the
// nodes on trial could read their input, or remove their output.
func MayTry(j *controlv1.Job, all []Node) bool {
	return j.Job.Width > 0 && !slices.ContainsFunc(all, func(n Node) bool { return n.Lost == "" && !n.Tries })
}

// IsOnTrial reports whether a job runs a program that has no verdict yet.
func IsOnTrial(j *controlv1.Job) bool {
	return j.GetJob().GetState() == nodev1.Job_STATE_RUNNING &&
		(j.Trial.GetState() == trying || j.Trial.GetState() == quiet)
}

// IsQuiet reports whether the trial of a job only waits for a record.
func IsQuiet(j *controlv1.Job) bool { return IsOnTrial(j) && j.Trial.State == quiet }

// IsUndoable reports whether a job is on trial, and has no checkpoint that keeps it from going back.
func IsUndoable(j *controlv1.Job) bool { return IsOnTrial(j) && latestOf(j) <= j.Trial.Undoable }

// canGoBack reports whether a job is undoable, and its old nodes are there.
func canGoBack(j *controlv1.Job, all []Node) bool {
	return IsUndoable(j) && len(Without(j.Trial.OldNodes, Names(withBuild(all, j.Trial.OldBuild)))) == 0
}

// WayBack returns the checkpoint from which a job resumes if that is not its latest one, because the job has gone back
// from a fill. Otherwise it returns 0.
func WayBack(j *controlv1.Job) uint64 {
	t := j.GetTrial()
	if latest := latestOf(j); t.GetState() == failed && t.Checkpoint < latest && latest <= t.Undoable {
		return t.Checkpoint
	}
	return 0
}

func latestOf(j *controlv1.Job) uint64 {
	if all := j.GetCheckpoints(); len(all) > 0 {
		return all[len(all)-1].Id
	}
	return 0
}

func hasFailed(t *controlv1.Trial, build string) bool {
	return t.GetState() == failed && t.Build == build
}

func rejects(t *controlv1.Trial) bool { return t.GetState() == failed || t.GetState() == refused }

// isRejected reports whether some nodes run a program that the trial of a job has rejected.
func isRejected(j *controlv1.Job, all []Node) bool {
	return rejects(j.Trial) && len(withBuild(all, j.Trial.Build)) > 0
}

// withBuild returns the nodes that can be reached and run a program.
func withBuild(all []Node, build string) []Node {
	return slices.DeleteFunc(slices.Clone(all), func(n Node) bool { return n.Lost != "" || n.Build != build })
}

// SetTrial returns the command that replaces the trial of a job, unless the job changes first.
func SetTrial(j *controlv1.Job, t *controlv1.Trial) *controlv1.SetTrial {
	return &controlv1.SetTrial{
		Name: j.Job.Name, ExpectRun: j.Job.Run, ExpectCheckpoint: latestOf(j), ExpectTrial: j.Trial, Trial: t,
	}
}

// Verdict returns the command that gives the trial of a job another state.
func Verdict(j *controlv1.Job, state controlv1.Trial_State, why string) *controlv1.Command {
	t := proto.CloneOf(j.Trial)
	t.State, t.Reason = state, why
	return &controlv1.Command{SetTrial: SetTrial(j, t)}
}

// NewTrial returns the trial of a program on some nodes, for a job that runs the old one up to its latest checkpoint.
func NewTrial(j *controlv1.Job, oldBuild, build string, nodes []string) *controlv1.Trial {
	return &controlv1.Trial{
		State: trying, Build: build, Nodes: nodes, OldBuild: oldBuild, OldNodes: j.Job.Nodes, Run: j.Job.Run + 1,
		Checkpoint: latestOf(j), Undoable: latestOf(j),
	}
}

// GoBack returns the command by which a job fails its trial and resumes on its old nodes, or nil if it cannot.
func GoBack(j *controlv1.Job, all []Node, why string) *controlv1.Command {
	if !canGoBack(j, all) {
		return nil
	}
	t, c := j.Trial, Verdict(j, failed, why)
	c.Decision = &controlv1.Command_StartRun{StartRun: &controlv1.StartRun{
		Name: j.Job.Name, ExpectRun: j.Job.Run, Lead: t.OldNodes[0], Nodes: t.OldNodes,
		Reason: fmt.Sprintf("rolled back from build %.6s to %.6s", t.Build, t.OldBuild),
	}}
	return c
}

// NextVerdict returns the command by which the trial of a job follows the nodes that come and go, or nil. A program
// fails if the job loses a node, because a program can end its process. The verdict is dropped when the nodes that it
// was about run other programs, or when the job's own nodes were given that one.
func NextVerdict(j *controlv1.Job, all []Node) *controlv1.Command {
	r, t := j.Job, j.Trial
	if rejects(t) {
		isReplaced := !isRejected(j, all) && len(Without(t.Nodes, Names(all))) == 0
		isForced := r.State == nodev1.Job_STATE_RUNNING && buildOf(j, all) == t.Build
		if isReplaced && WayBack(j) == 0 || isForced {
			return &controlv1.Command{SetTrial: SetTrial(j, nil)}
		}
	}
	if !IsOnTrial(j) {
		return nil
	}

	old := withBuild(all, t.OldBuild)
	switch gone := Without(r.Nodes, Names(staying(Connected(j, withBuild(all, t.Build))))); {
	case len(old) == 0:
		return Verdict(j, passed, "no node with the old program is left")
	case t.State == quiet && len(Without(t.OldNodes, Names(staying(old)))) > 0:
		return Verdict(j, passed, "no record has come before the old nodes leave")
	case len(gone) > 0:
		return GoBack(j, all, fmt.Sprintf("%s stopped or was lost during the trial", strings.Join(gone, ", ")))
	case r.Run != t.Run:
		return GoBack(j, all, r.Reason)
	}
	return nil
}

// CheckRollout returns an error if an update to a program must not go on to the next node, because of a job. With the
// program "" it asks for the whole cluster, where a rejected program no longer counts once the old one has as many
// nodes, so that a rollback can go on.
func CheckRollout(j *controlv1.Job, all []Node, build string) error {
	r, t := j.Job, j.Trial
	isRunning, old := r.State == nodev1.Job_STATE_RUNNING, len(withBuild(all, t.GetOldBuild()))
	isAsked := func(other string) bool { return build == "" || build == other }
	isHalted := isRejected(j, all) && (build == t.Build || build == "" && len(withBuild(all, t.Build)) > old)
	switch {
	case IsOnTrial(j) && t.State == trying && isAsked(t.Build),
		isHalted && (isRunning || AwaitsOldBuild(j) && old > 0):
		return fmt.Errorf("job %s: %s", r.Name, DescribeTrial(j, all))
	case !isRunning || !MayTry(j, all):
		return nil
	}
	if next := Successors(j, all); len(next) > 0 && isAsked(next[0].Build) {
		return fmt.Errorf("job %s is about to try build %.6s; keep %s running until it has", r.Name, next[0].Build,
			strings.Join(r.Nodes, ", "))
	}
	return nil
}

// AwaitsOldBuild reports whether a job has failed during its trial, and could not go back.
func AwaitsOldBuild(j *controlv1.Job) bool {
	return j.Job.State == nodev1.Job_STATE_FAILED && hasFailed(j.Trial, j.Job.Build)
}

// DescribeTrial says how the trial of a job stands and what to do, or returns "" if it no longer matters.
func DescribeTrial(j *controlv1.Job, all []Node) string {
	t := j.GetTrial()
	old := strings.Join(t.GetOldNodes(), ", ")
	switch {
	case IsQuiet(j):
		return fmt.Sprintf("build %.6s has had no record yet; you can continue the upgrade, but cannot roll back "+
			"afterwards", t.Build)
	case IsOnTrial(j):
		return fmt.Sprintf("build %.6s is on trial; keep %s running until it has committed records", t.Build, old)
	case t == nil || !isRejected(j, all):
		return ""
	}

	remedy := fmt.Sprintf("keep %s running, and give %s the old program or a corrected one", old,
		strings.Join(Names(withBuild(all, t.Build)), ", "))
	if t.State == refused {
		return fmt.Sprintf("build %.6s is refused; %s, or remove the cause: %s", t.Build, remedy, t.Reason)
	}
	return fmt.Sprintf("build %.6s has failed its trial; %s (to try the same one again, stop and submit the job): %s",
		t.Build, remedy, t.Reason)
}
