package steps

import (
	"cmp"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// A calc cannot tell how a row was treated when it was inserted. It may have been dropped, or an earlier release may
// have made a failure of it; and the texts of its errors may have been others. So each record that a calc emits after
// an error of its own has a ticket, which identifies it, and the next step with state keeps a list of these.
//
// Invariant: the step has applied exactly the records on that list that have a positive weight, each with the texts
// that it first came with.

// ticketTag begins the row of a record with a ticket. It reads as NULL, but no value has it.
const ticketTag row.Row = "\xc0"

func hasTicket(r row.Row) bool { return r != "" && r[0] == ticketTag[0] }

// withTicket returns a row with the ticket for an identity.
func withTicket(identity, r row.Row) row.Row {
	id := fingerprint(identity)
	return ticketTag + row.Row(id[:]) + r
}

func cutTicket(r row.Row) (ticket, rest row.Row) { return r[1 : 1+idSize], r[1+idSize:] }

// An entrance has the records with tickets of a step. Their keys are the ticket, the input and the record's key.
//
// For each row that it lets pass despite an error, a calc also emits the key of the failure that this replaces, with
// a ticket. The step does not apply that record.
type entrance struct {
	table *state.Keyed[row.Row, Change]
	// isUnchecked says that a weight may be negative.
	isUnchecked bool
}

func splitEntry(k row.Row) (port int, key row.Row) { return int(k[idSize]), k[idSize+1:] }

func hashEntry(k row.Row) uint64 {
	_, key := splitEntry(k)
	return state.SubHash(Hash(key), Hash(k))
}

func (e *entrance) open(b *state.Backend) (err error) {
	e.table, err = state.Open(b, state.Spec[row.Row, Change]{Name: "tickets", Hash: hashEntry, PutOnly: true})
	if err == nil {
		e.table.Table().Presenter().Hidden = true
	}
	return err
}

// enter adds a record with a ticket to the list, and returns the change to apply, whose weight may be 0.
func (e *entrance) enter(port int, key row.Row, in Change) Change {
	ticket, r := cutTicket(in.Row)
	k, x := ticket+row.Row(rune(port))+key, Change{own(r), 0}
	hash := hashEntry(k)
	if old := e.table.Get(k, hash); old != nil {
		x = Change{own(old.Row), old.Weight}
	}
	before := x.Weight
	if x.Weight += in.Weight; x.Weight == 0 {
		e.table.Delete(k, hash)
	} else {
		e.table.Put(k, hash, &x)
	}
	e.isUnchecked = e.isUnchecked || x.Weight < 0
	if isFailure(key) {
		return Change{}
	}
	return Change{x.Row, max(x.Weight, 0) - max(before, 0)}
}

// audit forgets the retractions of rows that have never entered. Those retract their failures, if there are any.
func (e *entrance) audit(f *failures) {
	if !e.isUnchecked {
		return
	}
	e.isUnchecked = false
	e.table.Range(func(k row.Row, x *Change) bool {
		if x.Weight > 0 {
			return true
		}
		if _, key := splitEntry(k); isFailure(key) {
			f.retract(own(key), -x.Weight)
		}
		e.table.Delete(k, hashEntry(k))
		return true
	})
}

// expel retracts all records that have entered, and returns the number of rows that have failed.
func (e *entrance) expel(pool operator.Shape, process func(port int, b *keyedBatch) error) (failed int64, err error) {
	if e.table.Len() == 0 {
		return 0, nil
	}
	var all []record
	e.table.Range(func(k row.Row, x *Change) bool {
		all = append(all, record{key: own(k), Change: Change{own(x.Row), -max(x.Weight, 0)}})
		e.table.Delete(k, hashEntry(k))
		return true
	})
	for _, r := range all {
		if port, key := splitEntry(r.key); isFailure(key) {
			failed -= r.Weight
		} else if r.Weight != 0 {
			b := pool.New().(*keyedBatch)
			appendRecord(b, key, r.Change)
			err = cmp.Or(err, process(port, b))
		}
	}
	return failed, err
}
