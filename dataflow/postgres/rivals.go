package postgres

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/rival"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/schema"
	"github.com/flyball-stream/flyball/dataflow/remedy"
	"github.com/flyball-stream/flyball/dataflow/remote"
)

// This file refuses or reports a job's second state. Package rival finds such states.

// flowSteps returns the steps of a connector's flow, once that is built.
type flowSteps func() []*plan.Step

// outputs names the targets of the flow, as far as its sinks tell them.
func (steps flowSteps) outputs() (names []string) {
	for _, step := range steps() {
		if s, ok := operator.As[*sink](step.Sink); ok {
			names = append(names, s.target.Database.address()+" "+s.target.Table)
		} else if w, ok := operator.As[operator.ResourceWriter](step.Sink); ok {
			names = append(names, w.Resource())
		}
	}
	slices.Sort(names)
	return names
}

// follows reports whether the flow has a feed of a database.
func (steps flowSteps) follows(db Database) bool {
	return slices.ContainsFunc(steps(), func(step *plan.Step) bool {
		s, ok := operator.As[*source](step.End())
		return ok && s.db == db
	})
}

// mayRead reports whether a slot may be the flow's own. Its name does not tell, because an imported savepoint has the
// slot of the state that took it. Only the host that has checked the start knows.
func (steps flowSteps) mayRead(slot string) bool {
	return slices.ContainsFunc(steps(), func(step *plan.Step) bool {
		s, ok := operator.As[*source](step.End())
		if !ok {
			return false
		}
		checked := s.checkedSlot.Load()
		return checked == nil || *checked == slot
	})
}

func (s *source) claim(at operator.Site) rival.Claim {
	return rival.Claim{Job: at.Job, State: at.State, Step: at.Step, Outputs: s.steps.outputs()}
}

func (s *sink) claim(at operator.Site, t *schema.Table) rival.Claim {
	return rival.Claim{
		Job: at.Job, State: at.State, Step: at.Step, Schema: t.Schema, Table: t.SQL, IsExclusive: s.sweeps(),
	}
}

// checkRivals refuses the start of a new state whose job has another one. A trial that may not know its state yet, such
// as a standby's beside a leader's first start, only warns.
func checkRivals(ctx context.Context, conn *pgx.Conn, c rival.Claim, t operator.Trial) error {
	refuses := t.IsStart || t.IsOwner && t.State != ""
	if t.Restored != 0 || t.Job.Name == "" || !refuses && t.Warn == nil {
		return nil
	}
	census, err := c.Look(ctx, conn)
	if err == nil && refuses {
		census, err = awaitLeases(ctx, conn, c, census)
	}
	if err != nil {
		return err
	}
	if err = admitState(c, census); err != nil && !refuses {
		t.Warn("a start with new state would be refused: " + err.Error())
		return nil
	}
	return err
}

// awaitLeases takes a new census while only leases stand in the way of a state, until one is renewed or all have
// expired. A lease outlasts a process that is killed.
func awaitLeases(
	ctx context.Context, conn *pgx.Conn, c rival.Claim, census *rival.Census,
) (_ *rival.Census, err error) {
	first := blockers(census)
	isAlive := func(r rival.Rival) bool { return r.Renewed.IsZero() || !slices.Contains(first, r) }
	pauses := remote.Backoff{First: confirmPause, Max: confirmPause}
	for now := first; err == nil && len(now) > 0 && !slices.ContainsFunc(now, isAlive); now = blockers(census) {
		_ = pauses.Pause(ctx) // the query reports the end of ctx
		census, err = c.Look(ctx, conn)
	}
	return census, err
}

// blockers returns the rivals that keep a state without a checkpoint from starting.
func blockers(census *rival.Census) []rival.Rival {
	if census.HasOwn() {
		return nil
	}
	return slices.DeleteFunc(census.Rivals(), func(r rival.Rival) bool { return r.IsVariant || r.IsSweeper })
}

// admitState returns an error unless a state without a checkpoint may start.
func admitState(c rival.Claim, census *rival.Census) error {
	rivals := blockers(census)
	if len(rivals) == 0 {
		return nil
	}
	mark := operator.Permanent
	if !slices.ContainsFunc(rivals, func(r rival.Rival) bool { return r.Slot.Name == "" }) { // no process has that state
		mark = operator.StateLost
	}
	return mark(fmt.Errorf("%s, and this new state would repeat its output. To continue that state, "+
		"start with its -state or -copies-url; %s. To take over and write all output anew, %s",
		describeRival(c, rivals[0]), coexistRemedy(), retireRemedy(rivals)))
}

// rivalTrouble returns the finding of a state that has rivals.
func rivalTrouble(c rival.Claim, rivals []rival.Rival) (what, advice string) {
	if rivals[0].IsSweeper {
		return describeRival(c, rivals[0]) + ", and deletes the rows of others", "a table for each job, or stop one"
	}
	return describeRival(c, rivals[0]) + ", so output may be written twice",
		"one state for the job: " + coexistRemedy() + ". To keep only this state, " + retireRemedy(rivals)
}

func describeRival(c rival.Claim, r rival.Rival) string {
	text := fmt.Sprintf("another state of job %q", c.Job.Name)
	if r.IsSweeper {
		text = "another job"
	} else if r.IsVariant {
		text += ", with other parameters,"
	}
	process := fmt.Sprintf("(process %d of the server)", r.Process)
	if r.Process == 0 {
		process = "(through a pooler)"
	} else if r.Client != "" {
		process = fmt.Sprintf("(from %s, as process %d of the server)", r.Client, r.Process)
	}
	switch {
	case r.Slot.Name != "":
		return text + " has the replication slot " + r.Slot.Name
	case c.Table == "":
		return text + " follows the database " + process
	}
	return text + " writes to table " + c.Table + " " + process
}

func coexistRemedy() string {
	return "replicas, and deploys on new disks, share one state with -copies-url postgres://… -standby" +
		remedy.Say(" (Config.CopiesURL, Blobs and Standby)") + ", if the process that has it starts that way first. " +
		"If this is another job with other output, name it with -job" +
		remedy.Say(" (Config.Name)") + ", or in a cluster with -name"
}

// retireRemedy says how to end other states for good. It has the slots of one database.
func retireRemedy(rivals []rival.Rival) string {
	var database string
	var statements []string
	for _, r := range rivals {
		if r.Slot.Name != "" && (database == "" || database == r.Slot.Database) {
			database, statements = r.Slot.Database, append(statements, dropStatement(r.Slot.Name))
		}
	}
	if statements == nil {
		return "stop the other one"
	}
	return fmt.Sprintf("stop the other one for good, and in database %s run: %s", database,
		strings.Join(statements, "; "))
}
