package state

import (
	"reflect"
	"runtime"
	"slices"
	"strings"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	"github.com/flyball-stream/flyball/dataflow/invariants"
)

// A TableSpec describes a table for [OpenTable]. By default, package codec encodes and hashes the keys. It always
// encodes the values. Keys are equal if they are ==, or if [codec.EqualFor] says so. The type of the values may have
// changed since they were stored, see [codec.Reader]. The type of the keys may not, because entries are found by them.
type TableSpec struct {
	Name       string // identity of the state within its step
	Key, Value reflect.Type
	KeyCodec   KeyCodec
	Hash       func(key unsafe.Pointer) uint64
	// Own replaces a key that the table has inserted by a copy, so that callers can look up keys in memory that they
	// will reuse. The default copies keys with everything that they point at.
	Own func(key unsafe.Pointer)
	// PutOnly says that the caller never calls [Table.Update], but only [Table.Put]. The table can then keep strings
	// and slices in memory that the garbage collector does not scan. It does so if the only pointers in values are in
	// strings, times, and slices of elements without pointers.
	PutOnly bool
	// Meaning lists properties that the types of stored entries do not show, such as the length of the windows in keys.
	// Entries that were stored with another meaning are not restored.
	Meaning []Property
	// Group is a common name for tables that are useful only together, and not a key group. If one of the tables cannot
	// be restored, the others are dropped as well. The default is the part of Name before the first "/".
	Group string
	// Due, if not nil, returns when an entry is due; see [IndexSpec]. It must not call the table.
	Due func(key, value unsafe.Pointer) Due
}

// A KeyCodec encodes the keys of a table, as a [codec.Untyped] does.
type KeyCodec interface {
	Append(dst []byte, key unsafe.Pointer) ([]byte, error)
	Decode(src []byte, key unsafe.Pointer) (rest []byte, err error)
	Schema() codec.Schema
}

// A Table maps keys to values for the key groups of one subtask. Only the subtask's task calls it, one call at a time.
// The caller passes the stable hash of each key, which it has computed already.
//
// Keys and values are passed by pointer, so that the code is compiled once and not for each pair of types; [Keyed] adds
// the types. The arguments do not escape to the heap. Pointers into the table are valid until the next call that adds
// or deletes an entry, and until the next capture. If the table has a [Log], each call of the log or of the backend may
// add entries.
//
// In a backend with a [Disk], each call may move the table's entries, but never those of another table. A pointer from
// Get then stays readable unless the table is PutOnly, but no longer shows changes. Each call may panic with a
// *[ReadError].
//
// A build with invariants checks these rules; see package invariants.
type Table struct {
	b             *Backend
	name          string
	schema        Schema
	meaning       []Property
	groups        []*group // by number; nil for the groups of other subtasks, whose keys no caller may pass
	owned         []*group // the groups that are not nil, in the order of their numbers
	totalGroups   uint64   // key groups of the flow
	sharesMemory  bool     // values share memory with their copies, so that a caller of Get may change them
	schemaChanged bool     // stored entries have another schema, so that the next run must be a base
	live          int      // entries, with the evicted and the young ones
	moves         uint64   // see Moves
	putOnly       bool
	isScratch     bool     // see OpenScratch
	putSize       meanSize // of encoded entries
	deletionSize  meanSize // of encoded deletions

	// An entry is a struct of key, value and meta, in this order.
	entryType, valueType    *raw.Type
	valueOffset, metaOffset uintptr
	keyType                 *codec.KeyType
	keyWords                int // of keys that sameWords can compare, otherwise 0
	hasTextKeys             bool
	hash                    func(key unsafe.Pointer) uint64
	own                     func(key unsafe.Pointer) // see TableSpec.Own; nil if keys need no copy
	isScanned               bool                     // entries have pointers that the garbage collector follows
	keepsHashes             bool                     // groups keep the hashes of keys that take long to hash
	key, keyDecoder         KeyCodec
	value                   *codec.Untyped

	due        func(key, value unsafe.Pointer) Due // see TableSpec.Due
	keySizer   *codec.Sizer                        // nil if keys point at nothing
	keySize    meanSize                            // see KeyMemory
	keySamples int

	outside outsideMemory                         // only without shapes: arenas know their size
	warmer  func(entry unsafe.Pointer, depth int) // see Table.warm; nil if entries have no pointers

	// A table has both shapes or none. With shapes, the garbage collector does not scan entries, and the arenas of the
	// groups have the contents of their strings and slices.
	keyShape, valueShape *shape
	decodedKey           unsafe.Pointer // the last key that a restore has decoded
	decodedValue         unsafe.Pointer // value that a restore decodes before it copies it to an entry

	log     *Log // nil unless OpenLog was called
	fetched recentHashes
	retired invariants.Value[retiredSlabs] // invariant: nothing writes to them

	tableSpill
	presenter Presenter
}

// newTable returns an empty table.
func newTable(b *Backend, spec TableSpec) (t *Table, err error) {
	t = &Table{b: b, name: spec.Name, meaning: spec.Meaning, putOnly: spec.PutOnly, due: spec.Due}
	if err := t.setKeys(spec); err != nil {
		return nil, err
	}
	if t.value, err = codec.OfType(spec.Value); err != nil {
		return nil, err
	}
	entry := reflect.StructOf([]reflect.StructField{
		{Name: "Key", Type: spec.Key}, {Name: "Value", Type: spec.Value}, {Name: "Meta", Type: reflect.TypeFor[meta]()},
	})
	t.entryType, t.valueType = raw.TypeOf(entry), raw.TypeOf(spec.Value)
	t.valueOffset, t.metaOffset = entry.Field(1).Offset, entry.Field(2).Offset
	t.schema = Schema{spec.Name, t.key.Schema().String(), t.value.Schema().String(), meaningText(spec.Meaning)}
	t.totalGroups = uint64(b.cfg.Groups)
	t.sharesMemory = codec.HasReferences(spec.Value)
	t.warmer = codec.WarmerOf(entry)

	if spec.PutOnly || !t.valueType.HasPointers() {
		t.setShapes(spec.Key, spec.Value)
	}
	if t.valueShape == nil {
		t.isScanned = t.entryType.HasPointers()
		t.outside.sizer = codec.SizerOf(entry)
		b.hasPointers = b.hasPointers || codec.SizerOf(spec.Value) != nil
	}

	if b.cfg.Disk != nil {
		t.prepareSpilling()
	}

	t.groups = make([]*group, b.cfg.Groups)
	for _, number := range b.cfg.Owned {
		t.addGroup(t.newGroup(number))
	}
	return t, nil
}

// setKeys sets the functions for keys, to those of spec or to their defaults.
func (t *Table) setKeys(spec TableSpec) (err error) {
	t.key, t.hash, t.own = spec.KeyCodec, spec.Hash, spec.Own
	if t.key == nil {
		if t.key, err = codec.OfType(spec.Key); err != nil {
			return err
		}
	}
	if t.hash == nil {
		h, err := codec.HasherOf(spec.Key)
		if err != nil {
			return err
		}
		t.hash = h.Hash
	}
	if t.keyType, err = codec.KeyTypeOf(spec.Key); err != nil {
		return err
	}
	if t.own == nil {
		t.own = owner(t.keyType, t.key)
	}

	if n := t.keyType.Words(); n <= maxKeyWords {
		t.keyWords = n
	}
	t.hasTextKeys = spec.Key == reflect.TypeFor[string]()
	t.keyDecoder, t.decodedKey = t.key, t.keyType.New()
	t.keySizer = codec.SizerOf(spec.Key)
	t.keepsHashes = t.keySizer != nil
	return nil
}

// newGroup returns an empty group.
func (t *Table) newGroup(number int) *group {
	return &group{number: number, rows: t.newRows()}
}

// setShapes sets the shapes if the types have them. Entries are then in memory that the garbage collector does not
// scan. So callers must not change values in place, unless values have no pointers: a pointer that they wrote there
// would not keep its target alive.
func (t *Table) setShapes(key, value reflect.Type) {
	if !hasPointers(key) && !hasPointers(value) {
		return // the GC does not scan such entries anyway
	}
	keyShape, valueShape := shapeOf(key), shapeOf(value)
	if keyShape == nil || valueShape == nil {
		return
	}
	t.keyShape, t.valueShape = keyShape, valueShape
	t.own = nil // insert copies keys to the arena
	if u, ok := t.key.(*codec.Untyped); ok {
		t.keyDecoder = u.Sharing()
	}
}

// addGroup adds a group to the table.
func (t *Table) addGroup(g *group) {
	g.isOwned.Set(true)
	t.groups[g.number] = g
	t.owned = append(t.owned, g)
}

// group returns the group of a key, given the key's hash.
func (t *Table) group(hash uint64) *group {
	if invariants.Enabled {
		t.checkCall(hash)
	}
	return t.groups[GroupOf(hash, t.totalGroups)]
}

// markAdded records that the entry at pos is new.
func (t *Table) markAdded(g *group, pos int) {
	*g.meta(pos) = meta{t.b.epoch, (t.b.epoch - 1) | flagLive} // saved may be any earlier epoch
	g.markDirty(pos, t.b.captured)
}

// markChanged records that the entry at pos is about to change. If a capture still needs the entry, it is encoded
// first.
func (t *Table) markChanged(g *group, pos int) {
	if invariants.Enabled {
		t.checkCaptured(&g.rows)
	}
	if g.frozen {
		t.copyOnWrite(g, pos)
	}
	p := g.meta(pos)
	g.outdate(p.changed)
	isListed := p.changed > t.b.captured && !t.isScratch // no commit empties the lists of a scratch table
	p.changed = t.b.epoch
	if isListed {
		g.again = append(g.again, uint32(pos))
	} else {
		g.markDirty(pos, t.b.captured)
	}
}

// prepareRead is called before a step gets a value to read. It encodes the entry if a capture still needs it and a copy
// of the value would share memory with it. The step may change that memory, such as the elements of a slice, through
// its copy before it calls Update.
func (t *Table) prepareRead(g *group, pos int) {
	if t.sharesMemory && g.frozen {
		t.copyOnWrite(g, pos)
	}
}

// prepareDelete is called before the entry at pos is deleted. If a stored run has the key, later runs must record that
// it was deleted.
func (t *Table) prepareDelete(g *group, pos int) {
	if g.frozen {
		t.copyOnWrite(g, pos)
	}
	if p := g.meta(pos); p.saved&flagStored != 0 {
		t.addDeletion(g, t.keepError(t.key.Append(g.deleted.keys, g.entry(pos))), p.changed)
	}
}

// setValue replaces the value at to, in an entry of the group, by a copy of the value at from.
func (t *Table) setValue(g *group, to, from unsafe.Pointer) {
	if t.valueShape == nil {
		t.valueType.Copy(to, from)
	} else {
		t.store(g, to, from)
	}
}

// store replaces the value at to, in an entry of the group, by a copy of the value at from. The table must have shapes.
func (t *Table) store(g *group, to, from unsafe.Pointer) {
	before := g.arena.size + g.arena.largeSize
	g.arena.assign(t.valueShape, to, from)
	runtime.KeepAlive(from)
	t.b.spill.credit -= int64(g.arena.size + g.arena.largeSize - before)
	if g.arena.isSparse() {
		t.compact(g)
	}
}

// release tells the arena that the entry at pos will be deleted. The table must have shapes.
func (t *Table) release(g *group, pos int) {
	g.arena.release(t.keyShape, g.entry(pos))
	g.arena.release(t.valueShape, g.value(pos))
}

// Owner returns a function that replaces a key of type t by a copy of it and of everything that it points at. It
// returns nil if keys point at nothing. The function is the default of [TableSpec.Own], and is for one goroutine.
func Owner(t reflect.Type) (func(key unsafe.Pointer), error) {
	c, err := codec.OfType(t)
	if err != nil {
		return nil, err
	}
	k, err := codec.KeyTypeOf(t)
	if err != nil {
		return nil, err
	}
	return owner(k, c), nil
}

// owner implements [Owner]. It copies a key with other pointers than strings by encoding and decoding it. The copy
// matters because a key is often a part of a line, and lines share memory: without a copy, a word of five bytes would
// keep kilobytes in memory.
func owner(t *codec.KeyType, c KeyCodec) func(key unsafe.Pointer) {
	isNoString := func(p part) bool { return p.kind != reflect.String }
	switch s := shapeOf(t.Reflect()); {
	case codec.SizerOf(t.Reflect()) == nil:
		return nil
	case t.Reflect().Kind() == reflect.String || s != nil && !slices.ContainsFunc(s.parts, isNoString):
		return func(key unsafe.Pointer) {
			for _, offset := range t.Pointers() {
				text := (*string)(unsafe.Add(key, offset))
				*text = strings.Clone(*text)
			}
		}
	}

	var buf []byte
	own := t.New()
	return func(key unsafe.Pointer) {
		var err error
		if buf, err = c.Append(buf[:0], key); err == nil {
			_, err = c.Decode(buf, own)
		}
		if err == nil && t.Equal(own, key) { // otherwise the key cannot be encoded, which the next capture reports
			t.Copy(key, own)
		}
		t.Zero(own)
	}
}
