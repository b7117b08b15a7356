package window

import (
	"reflect"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// keys describes the keys of an operator's input, which it handles by pointer.
type keys struct {
	*codec.KeyType
	hash func(key unsafe.Pointer) uint64
}

func newKeys(t reflect.Type, hash func(key unsafe.Pointer) uint64) *keys {
	k, err := codec.KeyTypeOf(t)
	if err != nil {
		panic(err) // a flow with keys that cannot be encoded is never built
	}
	return &keys{k, hash}
}

// slot is the key of the state that a key has for one pane.
type slot[K comparable] struct {
	Key   K
	Start operator.Timestamp
}

// numbered is the key of a session, or of a record of a join, in the state.
type numbered[K comparable] struct {
	Key    K
	Number uint64
}

// A table is state with several entries for each key of the input. Its own keys are [slot] or [numbered] values: a key
// and a word, here called part. All entries of a key are in the key's group.
//
// Its values are structs of two fields or more. It returns pointers to them, which must not be used after the next call
// of the table: even get may evict other entries.
type table struct {
	entries    *state.Table
	keys       *keys
	probe      unsafe.Pointer // key of the entry that is looked up
	partOffset uintptr        // in the keys of entries
	lastOffset uintptr        // of the last field of values
	needed     []uint64       // hashes of the entries to fetch; see willNeed
}

// open opens the table. It sets spec.Hash.
func (t *table) open(b *state.Backend, k *keys, spec state.TableSpec, p state.Presenter) (err error) {
	t.keys, t.probe = k, raw.TypeOf(spec.Key).New()
	t.partOffset, t.lastOffset = spec.Key.Field(1).Offset, spec.Value.Field(spec.Value.NumField()-1).Offset
	spec.Hash = func(key unsafe.Pointer) uint64 { return state.SubHash(k.hash(key), *t.part(key)) }
	if t.entries, err = state.OpenTable(b, spec); err == nil {
		*t.entries.Presenter() = p
	}
	return err
}

// part returns the part in the key of an entry.
func (t *table) part(key unsafe.Pointer) *uint64 { return (*uint64)(unsafe.Add(key, t.partOffset)) }

// lastField returns the last field of a value.
func (t *table) lastField(value unsafe.Pointer) unsafe.Pointer {
	return unsafe.Add(value, t.lastOffset)
}

// keyOf returns the key of the entry for a part of a key. It is valid until the next call.
func (t *table) keyOf(key unsafe.Pointer, part uint64) unsafe.Pointer {
	t.keys.Copy(t.probe, key)
	*t.part(t.probe) = part
	return t.probe
}

// get returns the value of a part of a key, or nil; see [state.Table.Get]. Hash is that of the key.
func (t *table) get(key unsafe.Pointer, hash, part uint64) unsafe.Pointer {
	return t.entries.Get(t.keyOf(key, part), state.SubHash(hash, part))
}

// update returns the value of a part of a key for change; see [state.Table.Update].
func (t *table) update(key unsafe.Pointer, hash, part uint64) (value unsafe.Pointer, created bool) {
	return t.entries.Update(t.keyOf(key, part), state.SubHash(hash, part))
}

func (t *table) delete(key unsafe.Pointer, hash, part uint64) {
	t.entries.Delete(t.keyOf(key, part), state.SubHash(hash, part))
}

// each calls f for the entries of some key groups. The pointers are valid during the call, and f must not call the
// table.
func (t *table) each(groups []int, f func(key unsafe.Pointer, part uint64, value unsafe.Pointer)) {
	t.entries.RangeGroups(groups, func(key, value unsafe.Pointer) bool {
		f(key, *t.part(key), value)
		return true
	})
}

// A listing has the entries of one key group without their values, so that they can be sorted. Operators derive their
// structures group by group, because a listing of all groups may need several times as much memory as the result.
type listing struct {
	keys    raw.Slice
	entries []listed
}

// listed is an entry of a [listing].
type listed struct {
	key, port        int32 // key is an index in the keys of the listing
	hash, part, word uint64
}

// add adds the entries of a key group, each with the word at an offset of its value.
func (l *listing) add(t *table, group, port int, offset uintptr) {
	t.each([]int{group}, func(key unsafe.Pointer, part uint64, value unsafe.Pointer) {
		word := *(*uint64)(unsafe.Add(value, offset))
		l.entries = append(l.entries, listed{int32(l.keys.Len), int32(port), t.keys.hash(key), part, word})
		t.keys.Append(&l.keys, key)
	})
}

// reset removes all entries.
func (l *listing) reset() { l.keys.Len, l.entries = 0, l.entries[:0] }
