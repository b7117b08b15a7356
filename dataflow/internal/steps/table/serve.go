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
// earlier values are no state, because after a restart the stored rows are the committed ones, or else
// the task does not answer.
type server struct {
	in                      operator.View
	row                     reflect.Type
	kindOffset, afterOffset uintptr // in an update
	keyCodec, rowCodec      *codec.Untyped
	hasher                  *codec.Hasher
	count                   func(name string, n int)

	backend *state.Backend
	rows    *state.Table
	// These have the values that rows had before their first change in some period, each a row[string] of its encoding.
	sealed *state.Table // between the committed checkpoint and the latest barrier
	open   *state.Table // since the latest barrier
	buf    []byte
	// isPartial says that there are no committed rows before the next barrier, and so no earlier values.
	isPartial bool
}

func (s *server) OpenState(b *state.Backend) (err error) {
	if s.keyCodec, err = codec.OfType(s.in.Key.Reflect()); err != nil {
		return err
	}
	if s.rowCodec, err = codec.OfType(s.row); err != nil {
		return err
	}
	if s.hasher, err = codec.HasherOf(s.in.Key.Reflect()); err != nil {
		return err
	}
	s.rows, err = state.OpenTable(b, state.TableSpec{
		Name: "rows", Key: s.in.Key.Reflect(), Value: s.row, PutOnly: true,
		Meaning: []state.Property{{Name: "kind", Value: "served rows"}},
	})
	return err
}

// openEarlier opens a table of earlier values. The two take turns at being sealed.
func (s *server) openEarlier(b *state.Backend, name string) (*state.Table, error) {
	return state.OpenScratch(b, state.TableSpec{
		Name: name, Key: s.in.Key.Reflect(), Value: reflect.TypeFor[row[string]](), PutOnly: true,
	})
}

func (s *server) Open(rt *operator.Runtime) (err error) {
	s.backend, s.count, s.isPartial = rt.State, rt.Count, rt.IsPartial
	if err = s.OpenState(rt.State); err != nil {
		return err
	}
	if s.sealed, err = s.openEarlier(rt.State, "rows/earlier-1"); err != nil {
		return err
	}
	s.open, err = s.openEarlier(rt.State, "rows/earlier-2")
	return err
}

func (s *server) Process(_ int, b operator.Batch, _ operator.Outbox) error {
	in := s.in.Keyed(b)
	for i, hash := range in.Hashes {
		if i%state.LocateSize == 0 {
			s.rows.Fetch(in.Hashes[i:])
			s.open.Fetch(in.Hashes[i:])
		}
		key, update := s.in.Key.At(in.Keys, i), s.in.Value.At(in.Values, i)
		kind, stored := *(*table.ChangeKind)(unsafe.Add(update, s.kindOffset)), s.rows.Get(key, hash)
		if stored == nil && kind != table.Inserted {
			s.count(UnknownRows, 1)
		}
		if err := s.keepEarlier(key, hash, stored); err != nil {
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
func (s *server) keepEarlier(key unsafe.Pointer, hash uint64, stored unsafe.Pointer) (err error) {
	if s.isPartial || s.open.Get(key, hash) != nil {
		return nil
	}
	var earlier row[string]
	if stored != nil {
		if s.buf, err = s.rowCodec.Append(s.buf[:0], stored); err != nil {
			return err
		}
		earlier = row[string]{string(s.buf), true}
	}
	s.open.Put(key, hash, unsafe.Pointer(&earlier))
	return nil
}

// Barrier seals the changes so far. Those of a checkpoint that has failed are still sealed, and are older.
func (s *server) Barrier(operator.Outbox) error {
	s.isPartial = false
	if s.sealed.Len() == 0 {
		s.sealed, s.open = s.open, s.sealed
		return nil
	}
	s.open.Range(func(key, earlier unsafe.Pointer) bool {
		if hash := s.hasher.Hash(key); s.sealed.Get(key, hash) == nil {
			s.sealed.Put(key, hash, earlier)
		}
		return true
	})
	s.open.Clear()
	return nil
}

func (s *server) Committed() {
	if s.sealed != nil { // nil until a task that joins has its key groups
		s.sealed.Clear()
	}
}

func (s *server) Row(key []byte, hash uint64) (encoded []byte, found bool, err error) {
	decoded := s.in.Key.New()
	if _, err := s.keyCodec.Decode(key, decoded); err != nil {
		return nil, false, err
	}
	for _, earlier := range []*state.Table{s.sealed, s.open} {
		if r := (*row[string])(earlier.Get(decoded, hash)); r != nil {
			return []byte(r.Value), r.There, nil
		}
	}
	stored := s.rows.Get(decoded, hash)
	if stored == nil {
		return nil, false, nil
	}
	encoded, err = s.rowCodec.Append(nil, stored)
	return encoded, true, err
}
