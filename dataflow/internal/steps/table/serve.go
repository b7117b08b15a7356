package table

import (
	"reflect"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/state"
	"github.com/flyball-stream/flyball/dataflow/table"
)

// NewServer returns the [operator.Server] that keeps the rows of a table. The view is that of its input, a
// Keyed[K, Update[K, V]]. The state is named "rows".
func NewServer(in operator.View) operator.Operator {
	kind, _ := in.Value.Reflect().FieldByName("Kind")
	after, _ := in.Value.Reflect().FieldByName("After")
	return &server{in: in, row: after.Type, kindOffset: kind.Offset, afterOffset: after.Offset}
}

// A server keeps the latest rows as state, and enough of their earlier values to answer from the committed
// checkpoint.
//
// Invariant: the committed row of a key is the one in sealed, or else the one in open, or else the stored one. The
// earlier values are no state, because after a restart the stored rows are the committed ones.
type server struct {
	in                      operator.View
	row                     reflect.Type
	kindOffset, afterOffset uintptr // in an update
	keyCodec, rowCodec      *codec.Untyped
	count                   func(name string, n int)

	rows   *state.Table
	sealed earlierRows // changed between the committed checkpoint and the latest barrier
	open   earlierRows // changed since the latest barrier
	buf    []byte
}

// earlierRows has the values that rows had before their first change in some period. Keys and values are encoded.
type earlierRows struct {
	byKey map[string]row[string]
	bytes int64
}

// earlierRowBytes is the memory of an entry of earlierRows without its key and value.
const earlierRowBytes = 80

// add records the value of a key that has none yet.
func (e *earlierRows) add(key string, r row[string]) {
	if e.byKey == nil {
		e.byKey = map[string]row[string]{}
	}
	e.byKey[key] = r
	e.bytes += earlierRowBytes + int64(len(key)+len(r.Value))
}

func (s *server) OpenState(b *state.Backend) (err error) {
	if s.keyCodec, err = codec.OfType(s.in.Key.Reflect()); err != nil {
		return err
	}
	if s.rowCodec, err = codec.OfType(s.row); err != nil {
		return err
	}
	s.rows, err = state.OpenTable(b, state.TableSpec{
		Name: "rows", Key: s.in.Key.Reflect(), Value: s.row, PutOnly: true,
		Meaning: []state.Property{{Name: "kind", Value: "served rows"}},
	})
	b.Derive(state.Derivation{Memory: func() int64 { return s.sealed.bytes + s.open.bytes }})
	return err
}

func (s *server) Open(rt *operator.Runtime) error {
	s.count = rt.Count
	return s.OpenState(rt.State)
}

func (s *server) Process(_ int, b operator.Batch, _ operator.Outbox) error {
	in := s.in.Keyed(b)
	for i, hash := range in.Hashes {
		if i%state.LocateSize == 0 {
			s.rows.Fetch(in.Hashes[i:])
		}
		key, update := s.in.Key.At(in.Keys, i), s.in.Value.At(in.Values, i)
		kind, stored := *(*table.ChangeKind)(unsafe.Add(update, s.kindOffset)), s.rows.Get(key, hash)
		if stored == nil && kind != table.Inserted {
			s.count(UnknownRows, 1)
		}
		if err := s.keepEarlier(key, stored); err != nil {
			return err
		}
		if kind == table.Deleted {
			s.rows.Delete(key, hash)
		} else {
			s.rows.Put(key, hash, unsafe.Add(update, s.afterOffset))
		}
	}
	b.Release()
	return nil
}

// keepEarlier is called before a row changes. Stored is its value, or nil.
func (s *server) keepEarlier(key, stored unsafe.Pointer) (err error) {
	if s.buf, err = s.keyCodec.Append(s.buf[:0], key); err != nil {
		return err
	}
	if _, ok := s.open.byKey[string(s.buf)]; ok {
		return nil
	}
	keyLen := len(s.buf)
	if stored != nil {
		if s.buf, err = s.rowCodec.Append(s.buf, stored); err != nil {
			return err
		}
	}
	both := string(s.buf)
	s.open.add(both[:keyLen], row[string]{both[keyLen:], stored != nil})
	return nil
}

// Barrier seals the changes so far. Those of a checkpoint that has failed are still sealed, and are older.
func (s *server) Barrier(operator.Outbox) error {
	if s.sealed.byKey == nil {
		s.sealed, s.open = s.open, earlierRows{}
	}
	for key, r := range s.open.byKey {
		if _, ok := s.sealed.byKey[key]; !ok {
			s.sealed.add(key, r)
		}
	}
	s.open = earlierRows{}
	return nil
}

func (s *server) Committed() { s.sealed = earlierRows{} }

func (s *server) Row(key []byte, hash uint64) (encoded []byte, found bool, err error) {
	for _, earlier := range []*earlierRows{&s.sealed, &s.open} {
		if r, ok := earlier.byKey[string(key)]; ok {
			return []byte(r.Value), r.There, nil
		}
	}
	decoded := s.in.Key.New()
	if _, err := s.keyCodec.Decode(key, decoded); err != nil {
		return nil, false, err
	}
	stored := s.rows.Get(decoded, hash)
	if stored == nil {
		return nil, false, nil
	}
	encoded, err = s.rowCodec.Append(nil, stored)
	return encoded, true, err
}
