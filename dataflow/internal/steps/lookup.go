package steps

import (
	"fmt"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/internal/steps/share"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// Lookup returns an operator that loads a table when it opens. For each record v,
// it emits the first result of f(v, row, found) with the record's event time,
// unless the second result is false. If the table has no row for the key, f gets a
// zero row and false.
func Lookup[T any, K comparable, V, U any](
	out *operator.Pool[U], load func() (map[K]V, error), key func(T) K, f func(T, V, bool) (U, bool),
) operator.Operator {
	return &lookup[T, K, V, U]{to: operator.NewOutlet(out, 0), load: load, key: key, f: f}
}

// LookupIn makes an operator of [Lookup] use the copy of a shared table. It must not be opened.
func LookupIn(lookup operator.Operator, rows *share.Copy) operator.Operator {
	lookup.(loader).useRows(rows)
	return lookup
}

type lookup[T any, K comparable, V, U any] struct {
	to   operator.Outlet[U]
	load func() (map[K]V, error)
	key  func(T) K
	f    func(T, V, bool) (U, bool)

	loaded  loadedRows[K, V]
	shared  *share.Copy // in place of loaded, if it is not nil
	scratch []byte
}

// loadedRows never change, so subtasks can share them.
type loadedRows[K comparable, V any] struct {
	rows map[K]V
	// A Go map cannot find a key that contains a NaN. The rows of these keys are also in
	// nan, by the encoding of the canonical key.
	nan    map[string]V
	encode func(dst []byte, key K) []byte // nil if keys contain no floats
}

// Open loads the table.
func (l *lookup[T, K, V, U]) Open(*operator.Runtime) error {
	rows, err := l.loadRows()
	l.useRows(rows)
	return err
}

func (l *lookup[T, K, V, U]) loadRows() (_ any, err error) {
	t := new(loadedRows[K, V])
	if t.rows, err = l.load(); err == nil {
		err = indexNaN(t)
	}
	if err != nil {
		return nil, fmt.Errorf("load the table: %w", err)
	}
	return t, nil
}

// useRows sets the table: a result of loadRows, a shared one, or none.
func (l *lookup[T, K, V, U]) useRows(rows any) {
	l.loaded = loadedRows[K, V]{}
	if t, ok := rows.(*loadedRows[K, V]); ok {
		l.loaded = *t
	}
	l.shared, _ = rows.(*share.Copy)
}

// indexNaN fills t.nan. It returns an error if two keys differ only in the bits of
// a NaN.
func indexNaN[K comparable, V any](t *loadedRows[K, V]) error {
	canonical := codec.CanonicalFor[K]()
	if canonical == nil {
		return nil
	}
	c, err := codec.For[K]()
	if err != nil {
		return err
	}
	t.encode = func(dst []byte, key K) []byte {
		dst, _ = c.Append(dst, new(canonical(key)))
		return dst
	}

	t.nan = map[string]V{}
	for key, row := range t.rows {
		if key == key { // no NaN
			continue
		}
		encoded := string(t.encode(nil, key))
		if other, twice := t.nan[encoded]; twice {
			return operator.Errorf("duplicate key %s: rows %s and %s; a table has one row per key",
				operator.Quote(key), operator.Quote(other), operator.Quote(row))
		}
		t.nan[encoded] = row
	}
	return nil
}

// find returns the row of a key.
func (l *lookup[T, K, V, U]) find(key K) (row V, ok bool) {
	if l.shared != nil {
		if p := l.shared.Find(unsafe.Pointer(&key)); p != nil {
			return *(*V)(p), true
		}
		return row, false
	}
	t := &l.loaded
	if row, ok = t.rows[key]; ok || key == key || t.encode == nil {
		return row, ok
	}
	l.scratch = t.encode(l.scratch[:0], key)
	row, ok = t.nan[string(l.scratch)]
	return row, ok
}

func (l *lookup[T, K, V, U]) Process(_ int, b operator.Batch, out operator.Outbox) error {
	in := b.(*operator.Records[T])
	if err := l.apply(in, out); err != nil {
		return err
	}
	in.Release()
	return l.to.Flush(out)
}

func (l *lookup[T, K, V, U]) apply(in *operator.Records[T], out operator.Outbox) (err error) {
	i := 0
	defer operator.Guard(&err, &i, in.Values)
	for i < len(in.Values) {
		to, room, err := l.to.Next(out)
		if err != nil {
			return err
		}
		for end := min(i+room, len(in.Values)); i < end; i++ {
			row, ok := l.find(l.key(in.Values[i]))
			if u, keep := l.f(in.Values[i], row, ok); keep {
				to.Append(u, in.Times[i])
			}
		}
	}
	return nil
}
