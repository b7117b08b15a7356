package peek

import (
	"cmp"
	"reflect"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/state"
)

// A shownTable is a table whose presenter has its defaults.
type shownTable struct {
	*state.Table
	state.Presenter
	key, value reflect.Type
}

// shownTables returns the tables of a backend whose entries belong to keys.
func (k *Keys) shownTables(b *state.Backend) (all []shownTable) {
	same := func(key unsafe.Pointer) unsafe.Pointer { return key }
	for _, table := range b.Tables() {
		t := shownTable{Table: table, Presenter: *table.Presenter()}
		t.key, t.value = table.Types()
		t.Presenter.Name = cmp.Or(t.Presenter.Name, table.Name())

		items := func(_, value reflect.Value, yield func(state.Item)) { yield(state.Item{Value: value}) }
		switch stream := k.keyType.Reflect(); {
		case t.Hidden:
			continue
		case t.KeyOf != nil:
		case t.key == stream:
			t.EntryOf = same
		case t.key.Kind() == reflect.Struct && t.key.NumField() > 1 && t.key.Field(0).Type == stream:
			items = withRestOfKey
		default:
			continue
		}
		if t.KeyOf == nil {
			t.KeyOf = func(key, _ unsafe.Pointer) unsafe.Pointer { return key }
		}
		if t.Items == nil {
			t.Items = items
		}
		all = append(all, t)
	}
	return all
}

// withRestOfKey yields a value whose key is a struct that begins with the stream's key.
func withRestOfKey(key, value reflect.Value, yield func(state.Item)) {
	if key.NumField() == 2 {
		key = key.Field(1)
	}
	yield(state.Item{Label: key, Value: value})
}

// each calls f for the entries of a key.
func (t *shownTable) each(key Key, group int, f func(key, value unsafe.Pointer)) {
	if t.EntryOf == nil {
		t.Scan(group, func(entry, value unsafe.Pointer) bool { return key.is(t.KeyOf(entry, value)) }, f)
		return
	}
	entry := t.EntryOf(key.value)
	if value := t.Peek(entry, key.Hash); value != nil {
		f(entry, value)
	}
}
