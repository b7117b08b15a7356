package postgres

import (
	"bytes"
	"fmt"
	"slices"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/position"
)

// refuse handles a change that does not fit its fields.
func (r *reader) refuse(b *binding, op Op, key [][]byte, commit uint64, err error) {
	r.refused = operator.Origin{Place: b.table.SQL, Offset: int64(commit), Raw: bytes.Join(key, []byte(", "))}
	format, add := "table %s, key (%s): %w", b.progress.Bad.Add
	if b.isBag {
		format, add = "table %s, row (%.200s): %w", b.progress.Bad.AddCopy
	}
	err = operator.Errorf(format, b.table.SQL, operator.Private(r.refused.Raw), err)
	err = operator.ConcealInput(err, b.change, nil)

	switch {
	case !b.keepsRows && op != Snapshot && r.spec.OnError == plan.Fail:
		err = fmt.Errorf("%w; correcting the row leaves this change in the WAL, so the flow must accept or skip it", err)
	case !b.keepsRows:
	case b.isBag && op == Delete: // the row was refused before
		return
	case r.spec.OnError != plan.Fail:
		defer r.deleteReplaced(b, op, key)
	case !b.isOnlyPublished():
		err = fmt.Errorf("%w; if you correct the row instead, %s", err, b.rereadRemedy())
	case op == Delete: // the key does not fit, so the flow has never had the row
		return
	case add(badKey(key), err):
		r.noteBadRows()
		return
	default:
		err = fmt.Errorf("%w; %d other rows do not fit either; if you correct them instead, %s",
			err, position.MaxBadRows, b.rereadRemedy())
	}
	r.in.Refuse(err)
}

// deleteReplaced deletes the row that a skipped update has replaced, in a table of SQL. There a dropped row is left out
// of all results.
func (r *reader) deleteReplaced(b *binding, op Op, key [][]byte) {
	if op != Update || b.keyFields[0].Dynamic == nil {
		return
	}
	change, _ := r.newChange(b, Delete)
	if decodeAll(b.key, key, unsafe.Add(change, b.keyOffset)) == nil {
		r.emit(b, change, key, 0, nil)
	}
}

// correct takes note of a change that may correct or delete a bad row. It reports whether the flow can apply it.
func (r *reader) correct(b *binding, change *changeHead, key [][]byte) bool {
	if change.op == sweep || !b.progress.Bad.Has(badKey(key)) {
		return true
	}
	defer r.noteBadRows()
	if change.op != Delete && len(change.unchanged) > 0 {
		r.restart(b.followed, r.stream.commit+1, "the correction of a bad row leaves out its large values")
		return false
	}
	b.progress.Bad.Remove(badKey(key))
	return true
}

// badKey joins the columns of a key with a byte that no text of the server has.
func badKey(key [][]byte) string { return string(bytes.Join(key, []byte{0})) }

// noteBadRows updates the position and the example after a change of the bad rows.
func (r *reader) noteBadRows() {
	r.at.Changed()
	for _, b := range r.bindings {
		if err := b.progress.Bad.Example(); err != nil {
			r.badRow.Store(&err)
			return
		}
	}
}

// isOnlyPublished reports whether the rows of a table have no effect outside the flow while results are held back.
// Otherwise a sink would miss the update of a bad row, or a stream would look up its earlier value.
func (t *followed) isOnlyPublished() bool {
	steps := t.steps()
	passes := make([]bool, len(steps))
	isReached := func(in plan.Input) bool { return passes[in.From] }
	for i, s := range steps {
		if slices.ContainsFunc(s.Inputs[len(s.DependentInputs()):], isReached) {
			return false
		}
		passes[i] = s.Name == t.step || !s.Publishes && slices.ContainsFunc(s.Inputs, isReached)
		if passes[i] && s.Sink != nil {
			return false
		}
	}
	return true
}
