package postgres

import (
	"errors"
	"reflect"
	"time"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/internal/changes"
	"github.com/flyball-stream/flyball/dataflow/internal/process"
)

// A Change is a change of a row, or a row of a snapshot. An update that changes the key is a [Delete] and an [Insert].
type Change[K comparable, V any] struct {
	Op Op
	// Commit is the place of the transaction's commit in the WAL. It is the same for all its changes, and higher for
	// later transactions. Time is the time of the commit. Both are zero in a snapshot.
	Commit uint64
	Time   time.Time
	// Unchanged names the columns whose fields in Row are zero, because the server has left out a large value that has
	// not changed. With REPLICA IDENTITY FULL there are none. Before a table is read again, it also names the columns
	// that an old change lacks, or whose old values do not fit.
	Unchanged []string
	// Before is the old row of an update or a deletion if the table has REPLICA IDENTITY FULL, and otherwise nil.
	Before *V
	Key    K
	// Row is the new row. It is zero for a deletion, a truncation and a gap.
	Row V
}

// changeHead is the part of a Change whose layout is the same for all types.
type changeHead struct {
	op        Op
	commit    uint64
	time      time.Time
	unchanged []string
	before    unsafe.Pointer
}

// An Op is the kind of a [Change].
type Op string

// The kinds of changes.
const (
	Snapshot Op = "snapshot" // the row was there when the table was read
	Insert   Op = "insert"
	Update   Op = "update"
	Delete   Op = "delete"
	Truncate Op = "truncate" // all rows are gone; the change has no key
	// Gap says that changes are lost. It has no key. Each row that exists follows, in a change or in a snapshot unless
	// the table has [NoSnapshot] or [AcceptGap]. After a restore of the database, the first changes may repeat
	// earlier ones.
	Gap Op = "gap"

	// These go only to the step with the rows, and have a mark in place of their commit; see [markOf].
	seen  Op = "seen" // it is ignored if it is partial and the row is missing, because the row or its deletion follows
	sweep Op = "sweep"
)

// A TableOption adjusts how a table of a [Feed] is read.
type TableOption func(*followed)

// FixedKeys declares that no update changes a key. [ReadTable] then needs no REPLICA IDENTITY FULL for a table with
// large values. If an update changes a key all the same, and leaves out such a value, the flow stops.
func FixedKeys() TableOption { return func(t *followed) { t.hasFixedKeys = true } }

// NoSnapshot makes [ReadChanges] or [ReadEvents] begin with the changes after the flow's first start. A table without a
// key can then be read, with the key type struct{}.
func NoSnapshot() TableOption { return func(t *followed) { t.skipsSnapshot = true } }

// Reread reads all rows of the table again, once for each new label, such as "2027-03 with discounts". That is needed
// after a column has got another type. The flow keeps its state, and changes go on meanwhile.
// [ReadTable] then deletes the rows that are gone. Until it has done so, results are held back; only raw updates may be
// out of date or go back in time.
//
// The flag -reread, the command reread and the option [AutoReread] do the same without a new label.
func Reread(label string) TableOption { return func(t *followed) { t.label = label } }

// Alias declares a name that the step of the table had in an earlier version of the flow; see dataflow.Alias.
func Alias(old string) TableOption { return func(t *followed) { t.aliases = append(t.aliases, old) } }

// ReadTable keeps a table of the database as a table of the flow. V is a struct with a field for each column of
// interest. K is a struct with a field for each column of the primary key. For a single column it may be the type of
// the column. If the table has an index as its replica identity, the key is that index.
//
// The step that stores the rows has the given name followed by /rows.
func ReadTable[K comparable, V any](f *Feed, name, table string, opts ...TableOption) dataflow.Table[K, V] {
	t := &followed{step: name, name: table, keepsRows: true}
	return tableOf(changesOf[K, V](f, t, opts), t, func(unchanged []string, row, stored *V) {
		t.complete(unchanged, unsafe.Pointer(row), unsafe.Pointer(stored))
	})
}

func tableOf[K comparable, V any](
	s dataflow.Stream[Change[K, V]], t *followed, complete func(unchanged []string, row, stored *V),
) dataflow.Table[K, V] {
	g, name := s.Graph(), t.step
	byKey := dataflow.KeyBy(s, name+"/key", func(c Change[K, V]) K { return c.Key },
		dataflow.Parallelism(1), changes.Route(g, markOf))
	rows := changes.Table(g, byKey, name, changes.Rules[Change[K, V], V]{
		Mark: markOf,
		Row: func(c *Change[K, V]) (*V, bool) {
			if c.Op == Delete {
				return nil, false
			}
			return &c.Row, len(c.Unchanged) > 0
		},
		Complete: func(c *Change[K, V], stored *V, _ func(string, int, string)) error {
			if stored == nil {
				return t.missingRow((*changeHead)(unsafe.Pointer(c)))
			}
			complete(c.Unchanged, &c.Row, stored)
			return nil
		},
	}, t.aliases...)
	steps := t.steps()
	steps[len(steps)-1].Reloads = true
	return rows
}

// ReadChanges returns the rows that a table has at first, and then its changes in the order of their commits. The flow
// stores no rows. K and V are as for [ReadTable].
//
// A reread repeats all rows. It is refused if they would reach an aggregate, or a processor or an appending sink that
// cannot see a [Gap]; see [AllowRepeats]. Changed columns then apply only to later changes. To sum insertions, use
// [ReadEvents].
//
// A sink, or a processor without InOrder, is taken to see a Gap if its records have an [Op]. Otherwise its records must
// not be of type V, and each step before it must pass every record on, as Map and KeyBy do. A processor may also follow
// FlatMap, and a sink must have a string or bool in its records. Such a processor gets a Gap before each reread.
//
// Only an Op behind steps that pass every record on is certain. In the other cases a reread raises a finding, unless
// [AllowRepeats] names the step.
//
// The stream has one task. To keep the changes of a row in order, call KeyBy with dataflow.Parallelism(1).
func ReadChanges[K comparable, V any](f *Feed, name, table string, opts ...TableOption) dataflow.Stream[Change[K, V]] {
	return changesOf[K, V](f, &followed{step: name, name: table}, opts)
}

func changesOf[K comparable, V any](f *Feed, t *followed, opts []TableOption) dataflow.Stream[Change[K, V]] {
	index := f.add(t, reflect.TypeFor[Change[K, V]](), opts)
	return dataflow.FilterMap(f.events, t.step, func(e Event) (c Change[K, V], ok bool) {
		if e.table != index {
			return c, false
		}
		return *(*Change[K, V])(e.change), true
	}, t.adjust)
}

// add adds a table to the source, and returns its index.
//
//go:noinline
func (f *Feed) add(t *followed, change reflect.Type, opts []TableOption) int {
	g := f.events.Graph()
	t.steps = process.BuilderOf(g).Steps
	for _, o := range opts {
		if g.Need(t.step, "option", o) {
			o(t)
		}
	}
	if err := errors.Join(t.setType(change), checkTableName(f.source.db, t.name)); err != nil {
		g.Fail(t.step, err)
	}
	warnOfOmitted(g, t.step, nil, t.row)
	f.source.tables = append(f.source.tables, t)
	return len(f.source.tables) - 1
}
