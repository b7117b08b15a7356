package steps

import (
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remedy"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// A row that fails in a relation with retractions may be taken back: by the other side of a join, by the rest of a
// load, or by a correction in its source. So a calc emits the failure with the weight of the row, and the next step
// with state adds these weights up. A failure counts if it is still there at a complete barrier. Most errors first go
// on in flawed rows, and become failures only if a result needs them; see flaw.go.

// failureTag begins the key and the row of a record that is a failure. It reads as NULL, but no value has it.
const failureTag row.Row = "\xe0"

func isFailure(r row.Row) bool { return r != "" && r[0] == failureTag[0] }

// A failure is the error of a calc for one row.
type failure struct {
	Place   string // in the script, with a colon, or ""
	Cause   string
	Columns string // of the row, with their values
	Weight  int64
}

// encode returns the row of the record for a failure with a key.
func (f failure) encode(key row.Row) row.Row {
	return failureTag + row.Of(row.Value{Kind: row.Bytea, S: string(key)}, row.TextOf(f.Place), row.TextOf(f.Cause),
		row.TextOf(f.Columns))
}

func keyOfFailure(r row.Row) row.Row { return row.Row(r[1:].At(0).S) }

func decodeFailure(c Change) failure {
	v := c.Row[1:].Values()
	return failure{Place: v[1].S, Cause: v[2].S, Columns: v[3].S, Weight: c.Weight}
}

func (f failure) err() error {
	return operator.Permanent(operator.Errorf("%s%s; the row has %s; exclude such rows with WHERE or CASE%s", f.Place,
		operator.Private(f.Cause), operator.Private(f.Columns),
		remedy.Say(", or count and drop them with SET on_error = 'drop'")))
}

// failures are the rows that have failed before a step, and have not been retracted.
type failures struct {
	table *state.Keyed[row.Row, failure]
	// isUnchecked says that a weight may be negative. It then retracts a row that has been dropped.
	isUnchecked bool
}

func (f *failures) open(b *state.Backend) (err error) {
	f.table, err = state.Open(b, state.Spec[row.Row, failure]{Name: "failures", Hash: Hash, PutOnly: true})
	if err == nil {
		f.table.Table().Presenter().Hidden = true
	}
	return err
}

func (f *failures) add(key row.Row, hash uint64, x failure) {
	if old := f.table.Get(key, hash); old != nil {
		x.Weight += old.Weight
	}
	if x.Weight == 0 {
		f.table.Delete(key, hash)
		return
	}
	f.table.Put(key, hash, &x)
	f.isUnchecked = f.isUnchecked || x.Weight < 0
}

// retract takes a weight from a failure, if there is one.
func (f *failures) retract(key row.Row, weight int64) {
	if old := f.table.Get(key, Hash(key)); old != nil {
		x := *old
		x.Weight = -weight
		f.add(key, Hash(key), x)
	}
}

// audit returns the rows that fail. With drops it forgets them instead, and returns their number.
func (f *failures) audit(drops bool) (bad operator.BadRows, dropped int64) {
	if f.table.Len() == 0 {
		return bad, 0
	}
	f.table.Range(func(key row.Row, x *failure) bool {
		if x.Weight < 0 || drops {
			dropped += max(x.Weight, 0)
			f.table.Delete(key, Hash(key))
		} else if bad.Example == nil {
			bad.Example = x.err()
		}
		return f.isUnchecked || drops
	})
	f.isUnchecked, bad.Count = false, f.table.Len()
	return bad, dropped
}
