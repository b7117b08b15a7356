package file

import (
	"errors"
	"reflect"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/internal/plaintext"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// SideCSV returns a table for [dataflow.Lookup] that is read from CSV files. Each row is a record
// under the key that the function key returns. Paths, records and options are those of [ReadCSV],
// except options about time, splits and growing files.
//
// Rows of only separators are skipped. A line that is not a record and a duplicate key are errors
// that name the line. [MaxTable] limits the size of the table.
func SideCSV[K comparable, V any](
	path string, key func(V) K, opts ...dataflow.ReadOption[V],
) dataflow.Side[K, V] {
	record := reflect.TypeFor[V]()
	columns, err := plaintext.ColumnsToRead(record)
	return newSide(path, newCSV(record, columns), key, err, opts)
}

// SideJSON is [SideCSV] for files with one JSON value per line.
func SideJSON[K comparable, V any](
	path string, key func(V) K, opts ...dataflow.ReadOption[V],
) dataflow.Side[K, V] {
	return newSide(path, newJSON(reflect.TypeFor[V]()), key, nil, opts)
}

// A side is a table in files, which it reads with a source.
type side[K comparable, V any] struct {
	source  *source
	key     func(V) K
	invalid error // error in the definition
}

func newSide[K comparable, V any](
	path string, decode func(*config) decoder, key func(V) K, invalid error, opts []dataflow.ReadOption[V],
) *side[K, V] {
	src := newSource(path, decode, adderOf[V]())
	reading := &dataflow.Reading[V]{
		Source: newTypedSource[V](src), Step: &plan.Step{Source: &plan.SourceSpec{}},
		Clock: &operator.EventClock[V]{},
	}
	for _, o := range opts {
		if o == nil {
			invalid = errors.Join(invalid, errors.New("an option is nil"))
			continue
		}
		invalid = errors.Join(invalid, o(reading))
	}

	if key == nil {
		invalid = errors.Join(invalid, errors.New("the function that finds a row's key is nil"))
	}
	return &side[K, V]{src, key, errors.Join(invalid, src.validate(), checkStepOptions(src, reading.Step))}
}

// checkStepOptions returns an error if the path or an option fits a stream but not a table.
func checkStepOptions(src *source, s *plan.Step) error {
	switch {
	case src.path == standard:
		return errors.New("a table cannot be read from standard input, because every subtask " +
			"reads it; use a file")
	case src.cfg.follow || src.cfg.splitBytes != wholeFile:
		return errors.New("options file.Follow and file.Splits do not apply to tables, which are read " +
			"once, as a whole")
	case s.Source.EventTime || s.Source.Idle != 0 || s.Parallelism != 0 || s.Source.OnError != plan.Fail ||
		s.Source.Preload || s.Source.MaxBehind != nil:
		return errors.New("options of time, parallelism and errors do not apply to tables")
	}
	return nil
}

// In returns the table with a path relative to the directory of the flow.
func (s *side[K, V]) In(g *dataflow.Graph) dataflow.Side[K, V] {
	in, src := *s, *s.source
	src.path, in.source = g.Path(src.path), &src
	return &in
}

// Validate returns an error if the definition is invalid.
func (s *side[K, V]) Validate() error { return s.invalid }

// Load reads the table.
func (s *side[K, V]) Load() (map[K]V, error) {
	if s.invalid != nil {
		return nil, s.invalid
	}
	t := &table[K, V]{key: s.key, rows: map[K]V{}}
	t.equalKeys, _ = codec.EqualFor[K]() // Build has refused keys for which this fails
	pool, in := operator.NewPool[V](), operator.NewIntake(operator.EventClock[V]{}, nil)
	l := &tableLoader{in: in, table: t, begin: func() *operator.Fetch {
		fetch := &operator.Fetch{Batch: pool.Get()}
		in.Begin(fetch)
		return fetch
	}}
	if err := l.load(s.source); err != nil {
		return nil, err
	}
	return t.rows, nil
}

// A table has the rows that were read so far.
type table[K comparable, V any] struct {
	key       func(V) K
	rows      map[K]V
	nanRows   []row[K, V]       // rows with a NaN in their keys, which map lookups do not find
	equalKeys func(a, b K) bool // for keys with a NaN
}

// add adds the rows of a batch, up to the first one whose key the table has already.
func (t *table[K, V]) add(b operator.Batch) (_ *duplicate, err error) {
	i, values := 0, b.(*operator.Records[V]).Values
	defer operator.Guard(&err, &i, values)

	for ; i < len(values); i++ {
		key := t.key(values[i])
		if other, there := t.find(key); there {
			return &duplicate{i, key, other}, nil
		}
		t.rows[key] = values[i]
		if key != key {
			t.nanRows = append(t.nanRows, row[K, V]{key, values[i]})
		}
	}

	return nil, nil
}

// A row is a record of a table with its key.
type row[K comparable, V any] struct {
	key   K
	value V
}

// find returns the row with a key. A map does not find a key with a NaN, so find searches those
// rows one by one; there are few.
func (t *table[K, V]) find(key K) (V, bool) {
	v, ok := t.rows[key]
	if ok || key == key || t.equalKeys == nil {
		return v, ok
	}
	for _, r := range t.nanRows {
		if t.equalKeys(r.key, key) {
			return r.value, true
		}
	}

	return v, false
}
