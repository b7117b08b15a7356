package process

import (
	"reflect"
	"strings"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// entryKeys makes and encodes the keys of the tables of a handle or of timers. An entry belongs
// to a key of the stream. If that key has several entries, such as timers or the entries of a
// map, each has a subkey, too.
//
// The key of an entry is a struct of the subkey and the one field of [key] that the stream uses,
// which needs less memory than all of it. Without a subkey it is only that field.
type entryKeys struct {
	*raw.Type
	stream    *keySpace
	sub       *subkeys       // nil if a key of the stream has one entry
	keyOffset uintptr        // of the stream's key in the key of an entry
	probe     unsafe.Pointer // the last result of of
	copied    raw.Box        // the last result of box; saves an allocation
	tables    []*state.Table // the results of open
}

// subkeys describes the subkeys of entries.
type subkeys struct {
	*raw.Type
	codec  *codec.Untyped
	schema codec.Schema
	hash   func(sub unsafe.Pointer) uint64
	own    func(sub unsafe.Pointer) // see state.Owner
}

func newSubkeys(t reflect.Type, hash func(sub unsafe.Pointer) uint64) (s *subkeys, err error) {
	s = &subkeys{Type: raw.TypeOf(t), hash: hash}
	if s.codec, err = codec.OfType(t); err != nil {
		return nil, err
	}
	// A copy: if the stream's keys had the same schema, the stored text would name it by a label.
	if s.schema, err = codec.ParseSchema(s.codec.Schema().String()); err != nil {
		return nil, err
	}
	s.own, err = state.Owner(t)
	return s, err
}

// newEntryKeys returns the keys of entries with subkeys, or of one entry for each key if sub is
// nil.
func newEntryKeys(stream *keySpace, sub *subkeys) *entryKeys {
	t := fieldTypes[stream.form]
	if sub == nil {
		return &entryKeys{Type: raw.TypeOf(t), stream: stream}
	}
	t = reflect.StructOf([]reflect.StructField{{Name: "Sub", Type: sub.Reflect()}, {Name: "Key", Type: t}})
	e := &entryKeys{Type: raw.TypeOf(t), stream: stream, sub: sub, keyOffset: t.Field(1).Offset}
	e.probe = e.New()
	return e
}

// numberedKeys returns the keys of entries whose subkey is a number, which is its own hash.
func numberedKeys[N ~int | ~int64](stream *keySpace) (*entryKeys, error) {
	sub, err := newSubkeys(reflect.TypeFor[N](), func(p unsafe.Pointer) uint64 { return uint64(*(*N)(p)) })
	if err != nil {
		return nil, err
	}
	return newEntryKeys(stream, sub), nil
}

// of returns the key of the entry that k has for a subkey. It is valid until the next call.
func (e *entryKeys) of(k *key, sub unsafe.Pointer) unsafe.Pointer {
	e.sub.Copy(e.probe, sub)
	switch to := unsafe.Add(e.probe, e.keyOffset); e.stream.form {
	case wordForm:
		*(*uint64)(to) = k.lo
	case pairForm:
		*(*pair)(to) = k.pair
	default:
		*(*string)(to) = k.text
	}
	return e.probe
}

// streamKey returns the key of the stream that an entry belongs to.
func (e *entryKeys) streamKey(entry unsafe.Pointer) (k key) {
	switch from := unsafe.Add(entry, e.keyOffset); e.stream.form {
	case wordForm:
		k.lo = *(*uint64)(from)
	case pairForm:
		k.pair = *(*pair)(from)
	default:
		k.text = *(*string)(from)
	}
	return k
}

// hash returns the hash of an entry, which is in the key group of its key of the stream.
func (e *entryKeys) hash(entry unsafe.Pointer) uint64 {
	var hash uint64
	if e.stream.isDirect() {
		hash = e.stream.hashOf(unsafe.Add(entry, e.keyOffset))
	} else {
		hash = e.stream.hash(e.streamKey(entry))
	}
	if e.sub == nil {
		return hash
	}
	return state.SubHash(hash, e.sub.hash(entry))
}

// own replaces the key of an entry by a copy that shares no memory with it.
func (e *entryKeys) own(entry unsafe.Pointer) {
	if e.stream.form == textForm {
		text := (*string)(unsafe.Add(entry, e.keyOffset))
		*text = strings.Clone(*text)
	}
	if e.sub != nil && e.sub.own != nil {
		e.sub.own(entry)
	}
}

// box returns a copy of the key of an entry that shares no memory with it.
func (e *entryKeys) box(entry unsafe.Pointer) raw.Box {
	e.copied = raw.Box{}
	e.Copy(e.In(&e.copied), entry)
	e.own(e.In(&e.copied))
	return e.copied
}

// spec describes a table with these keys.
func (e *entryKeys) spec(t tableSpec, value reflect.Type) state.TableSpec {
	spec := state.TableSpec{
		Name: t.name, Key: e.Reflect(), Value: value, KeyCodec: e, Hash: e.hash,
		Meaning: t.meaning, Group: t.group, PutOnly: t.putOnly, Due: t.due,
	}
	if e.HasPointers() {
		spec.Own = e.own
	}
	return spec
}

// open opens a table with these keys.
func (e *entryKeys) open(b *state.Backend, t tableSpec, value reflect.Type) (*state.Table, error) {
	table, err := state.OpenTable(b, e.spec(t, value))
	if err == nil {
		e.present(table.Presenter())
		e.tables = append(e.tables, table)
	}
	return table, err
}

// Schema returns the schema of the keys: a struct of two fields, or only the stream's key if
// there is no subkey.
func (e *entryKeys) Schema() codec.Schema {
	if e.sub == nil {
		return e.stream.codec.Schema()
	}
	return codec.StructOf("part",
		codec.Part{Name: "Key", Schema: e.stream.codec.Schema()},
		codec.Part{Name: "Of", Schema: e.sub.schema})
}

// Append implements [state.KeyCodec].
func (e *entryKeys) Append(dst []byte, entry unsafe.Pointer) ([]byte, error) {
	dst, err := e.stream.encode(dst, unsafe.Add(entry, e.keyOffset))
	if err != nil || e.sub == nil {
		return dst, err
	}
	return e.sub.codec.Append(dst, entry)
}

// Decode implements [state.KeyCodec].
func (e *entryKeys) Decode(src []byte, entry unsafe.Pointer) ([]byte, error) {
	e.Zero(entry) // a key may be smaller than its field
	rest, err := e.stream.decode(src, unsafe.Add(entry, e.keyOffset))
	if err != nil || e.sub == nil {
		return rest, err
	}
	return e.sub.codec.Decode(rest, entry)
}

// present shows a table with these keys by the keys of the stream. Subkeys are the labels.
func (e *entryKeys) present(p *state.Presenter) {
	var typed unsafe.Pointer // the scratch of the key space belongs to the step
	p.KeyOf = func(entry, _ unsafe.Pointer) unsafe.Pointer {
		if typed == nil {
			typed = e.stream.New()
		}
		_ = e.stream.restore(typed, e.streamKey(entry)) // erase or decode has made the key
		return typed
	}
	if e.sub != nil {
		p.Items = func(entry, value reflect.Value, yield func(state.Item)) {
			yield(state.Item{Label: entry.Field(0), Value: value})
		}
		return
	}
	p.EntryOf = func(typed unsafe.Pointer) unsafe.Pointer {
		k := new(key)
		_, _ = e.stream.erase(k, typed, nil) // a key that cannot be encoded has no entry
		return e.stream.field(k)
	}
}
