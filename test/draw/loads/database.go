package loads

import (
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"strconv"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// Rows are the rows of a table.
type Rows = map[int64]int64

// The tables of a database have keys below Keys and values below 1000. Results must have such keys, too.
const Keys = 16

// Poison is a value that is in a table only for a while. A query may fail for it.
const Poison = 1000

// A change sets a row of one of two tables, or deletes it if Value is 0.
type change struct{ Table, Key, Value int64 }

// An entry is a change in the log of a database, with the status of the tables behind it.
type entry struct {
	change
	at     time.Time
	status operator.TableStatus
}

// A database has a log, of which only some prefixes are states that its tables have had.
type database struct {
	r      *rand.Rand
	log    []entry
	states [][2]Rows
	holds  map[int]string // what the states with these numbers end: a reread or a bad row
	tables [2]Rows        // behind the log
	now    time.Time
}

// The reasons for which results are held back after the first load.
const (
	reread = "a reread"
	badRow = "a bad row"
)

// drawDatabase draws a first load and what follows. A topic has only single changes after that.
func drawDatabase(r *rand.Rand, isTopic bool) *database {
	d := &database{r: r, tables: [2]Rows{{}, {}}, holds: map[int]string{}, now: time.Now()}
	d.load(60)
	for range 30 {
		d.now = d.now.Add(time.Duration(r.IntN(600)) * time.Millisecond)
		switch kind := r.IntN(12); {
		case kind == 0:
			d.poison(operator.TableStatus{})
		case kind == 1 && !isTopic:
			d.poison(operator.TableStatus{BadRows: operator.BadRows{Count: 1, Example: errors.New("a row does not fit")}})
			d.holds[len(d.states)-1] = badRow
		case kind == 2 && !isTopic:
			d.load(r.IntN(60))
			d.holds[len(d.states)-1] = reread
		default:
			d.add(d.drawChange(), operator.TableStatus{})
		}
	}
	return d
}

func (d *database) drawChange() change {
	return change{d.r.Int64N(2), d.r.Int64N(Keys), max(0, d.r.Int64N(1200)-200)}
}

// load adds changes that make a state only together. One of them is poison, which the last one replaces.
func (d *database) load(n int) {
	last := d.drawChange()
	d.add(change{last.Table, last.Key, Poison}, operator.TableStatus{IsLoading: true})
	for range n {
		d.add(d.drawChange(), operator.TableStatus{IsLoading: true})
	}
	d.add(last, operator.TableStatus{})
}

// poison adds a row with poison, some other changes, and the correction.
func (d *database) poison(status operator.TableStatus) {
	last := d.drawChange()
	d.add(change{last.Table, last.Key, Poison}, status)
	for range 8 {
		d.now = d.now.Add(300 * time.Millisecond)
		d.add(d.drawChange(), status)
	}
	d.add(last, operator.TableStatus{})
}

func (d *database) add(c change, status operator.TableStatus) {
	d.tables[c.Table][c.Key] = c.Value
	if c.Value == 0 {
		delete(d.tables[c.Table], c.Key)
	}
	d.now = d.now.Add(readTime)
	d.log = append(d.log, entry{c, d.now, status})
	if status == (operator.TableStatus{}) {
		d.states = append(d.states, [2]Rows{maps.Clone(d.tables[0]), maps.Clone(d.tables[1])})
	}
}

// readTime is the time for one change, so that a load spans checkpoints and events.
const readTime = 60 * time.Millisecond

// A topic is the source of a database that only knows when it has caught up.
type topic struct{ log []entry }

func (topic) Grows() bool      { return true }
func (topic) Replayable() bool { return true }
func (topic) CatchesUp() bool  { return true }

func (topic) Splits(context.Context) ([]operator.Split, error) {
	return []operator.Split{{ID: "log"}}, nil
}

func (t topic) Open(_ context.Context, _ operator.Split, offset []byte) (dataflow.Reader[change], error) {
	return &reader{topic: t, next: positionOf(offset)}, nil
}

func (t topic) statusAt(next int) operator.TableStatus {
	if next == 0 {
		return operator.TableStatus{IsLoading: true}
	}
	return t.log[next-1].status
}

func positionOf(offset []byte) int {
	n, _ := strconv.Atoi(string(offset)) // 0 for nil
	return n
}

// A feed is the source of a database that knows its status at each offset.
type feed struct{ topic }

func (f feed) TablesAt(offset []byte) operator.TableStatus { return f.statusAt(positionOf(offset)) }

type reader struct {
	topic
	next     int
	hasBegun bool
}

func (r *reader) Offset() []byte { return []byte(strconv.Itoa(r.next)) }
func (r *reader) Close() error   { return nil }

func (r *reader) Read(ctx context.Context, in *operator.Intake[change]) error {
	if in.Loading() && !r.statusAt(r.next).IsLoading {
		in.CatchUp()
		return nil
	}
	if !r.hasBegun {
		r.hasBegun = true
		return nil
	}
	var due <-chan time.Time
	if r.next < len(r.log) {
		due = time.After(max(readTime, time.Until(r.log[r.next].at)))
	}
	select {
	case <-due:
		in.Append(r.log[r.next].change, operator.MinTimestamp)
		r.next++
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
