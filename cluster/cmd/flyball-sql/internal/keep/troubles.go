package keep

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// troubles takes the bad rows and the pacing of a running script to the status of its tables.
type troubles struct {
	mu     sync.Mutex
	latest *observation // nil unless the process leads the job
	stored *observation // nil if the database may have another
}

// An observation is the part of a job's stats that the status shows.
type observation struct {
	badRows       []stats.Hold
	amplification stats.Amplification
}

func (t *troubles) observe(s stats.Job) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.latest = nil
	if s.Phase != stats.Running {
		t.stored = nil
		return
	}
	isLoad := func(h stats.Hold) bool { return h.BadRows == 0 }
	t.latest = &observation{slices.DeleteFunc(slices.Clone(s.Holds), isLoad), s.Commits.Amplification}
}

func (t *troubles) isPaced() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.latest != nil && t.latest.amplification.Pause > 0
}

// store writes the latest observation if it has changed.
func (t *troubles) store(ctx context.Context, d *database, j *job) error {
	t.mu.Lock()
	o, stored := t.latest, t.stored
	t.mu.Unlock()
	if o == nil || reflect.DeepEqual(o, stored) {
		return nil
	}
	badRows, err := o.badRowsByStep(j.Script)
	if err != nil {
		return err
	}

	const update = `UPDATE flyball_keep.view_details SET (bad_row, bad_row_redacted, amplification) = ($2, $3, $4)
		WHERE name = $1 AND (bad_row, bad_row_redacted, amplification) <> ($2, $3, $4)`
	var b pgx.Batch
	for _, v := range j.views {
		h := badRows[v.step()]
		b.Queue(update, v.Name, h.Example, h.Cause, o.warningFor(j, v))
	}
	b.Queue("UPDATE flyball_keep.job_details SET pause = $2 WHERE job = $1 AND pause <> $2", j.Name,
		o.amplification.Pause.Round(time.Second))
	if err := d.SendBatch(ctx, &b).Close(); err != nil {
		return err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.stored = o
	return nil
}

// badRowsByStep returns for each step of a script the bad rows that hold it back.
func (o *observation) badRowsByStep(script string) (map[string]stats.Hold, error) {
	if len(o.badRows) == 0 {
		return nil, nil
	}
	g, err := compile(script)
	if err != nil {
		return nil, err
	}
	found := map[string]stats.Hold{}
	for _, h := range o.badRows {
		found[h.Step] = h
	}
	for _, s := range g.Steps { // each comes behind its inputs
		isHeld := func(in plan.Input) bool { return found[g.Steps[in.From].Name].BadRows > 0 }
		if i := slices.IndexFunc(s.Inputs, isHeld); i >= 0 && found[s.Name].BadRows == 0 {
			found[s.Name] = found[g.Steps[s.Inputs[i].From].Name]
		}
	}
	return found, nil
}

// warningFor returns what the status of a view says about pacing, or "".
func (o *observation) warningFor(j *job, v *view) string {
	a := o.amplification
	i := slices.IndexFunc(j.views, func(v *view) bool { return v.step() == a.Step })
	switch {
	case i < 0 || a.Pause == 0:
		return ""
	case j.views[i] != v:
		return fmt.Sprintf("the job commits less often, because view %s changes far more than its input; give that "+
			"a job of its own", j.views[i].Name)
	}
	flags := "-job NAME"
	if j.Publication != "" {
		flags += " -publication " + shellWord(j.Publication)
	}
	return fmt.Sprintf("view %s changes far more than its input: %v. So that other views stay fresh, give it a job of "+
		"its own, with -remove and then %s", v.Name, a, flags)
}

// A refusal is the failure of a commit because of one table, such as by a foreign key or a trigger of the user.
type refusal struct {
	table  uint32
	cause  string // without values
	script string // of the run
}

// refusalIn returns the refusal that has ended the run of a script, or nil.
func refusalIn(err error, script string) *refusal {
	var e interface {
		error
		TableOID() uint32
	}
	if !errors.As(err, &e) || isTransient(err) {
		return nil
	}
	cause, _ := operator.Redact(e)
	return &refusal{e.TableOID(), cause, script}
}

// suspend suspends the table of a refusal, which may be nil, and reports whether it has. A job with another script gets
// a new attempt, because the migration behind that script may be the cause, as when it has renamed a label.
func (r *refusal) suspend(j *job) bool {
	if r == nil || r.script != j.Script {
		return false
	}
	for _, v := range j.active() {
		if v.written().OID == r.table {
			v.IsRefused = true
			v.suspend("it has refused a change: " + r.cause + "\ndrop the constraint, unique index or trigger that " +
				"refuses it; or remove the cause, and start keep again")
			return true
		}
	}
	return false
}
