package dataflow

import (
	"reflect"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/state"
)

// The functions of this file say how the tables of handles and timers are shown; see [state.Presenter].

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

// present shows the deadlines with the entries of the handle's table. The receiver may be nil.
func (e *expiry) present(values *state.Table) {
	if e == nil {
		return
	}
	e.table.Presenter().Hidden = true
	values.Presenter().Expires = func(entry unsafe.Pointer, hash uint64) *int64 {
		if e.keys.sub != nil {
			hash = e.keys.hash(entry)
		}
		return (*int64)(e.table.Peek(entry, hash))
	}
}

// present shows the elements of both tables as one list.
func (l *listCell) present() {
	elements := func(chunk int, values reflect.Value, yield func(state.Item)) {
		for i := range values.Len() {
			yield(state.Item{Label: reflect.ValueOf(chunk*chunkLen + i), Value: values.Index(i)})
		}
	}
	heads, chunks := l.heads.Presenter(), l.chunks.Presenter()
	heads.Items = func(_, head reflect.Value, yield func(state.Item)) {
		elements(int(head.Field(0).Int()), head.Field(1), yield)
	}
	chunks.Name, chunks.Items = l.name, func(entry, values reflect.Value, yield func(state.Item)) {
		elements(int(entry.Field(0).Int()), values, yield)
	}
	l.expiry.present(l.heads)
	if l.expiry != nil {
		chunks.Expires = func(entry unsafe.Pointer, hash uint64) *int64 {
			return heads.Expires(unsafe.Add(entry, l.chunkKeys.keyOffset), hash)
		}
	}
}

// presentTimer shows a timer as its time.
func presentTimer(entry, _ reflect.Value, yield func(state.Item)) {
	yield(state.Item{At: new(entry.Field(0).Int())})
}

// present shows each held record with its event time.
func (h *heldInput) present() {
	*h.table.Presenter() = state.Presenter{
		KeyOf: func(_, entry unsafe.Pointer) unsafe.Pointer { return unsafe.Add(entry, h.keyOffset) }, KeyInValue: true,
		Items: func(t, entry reflect.Value, yield func(state.Item)) {
			yield(state.Item{Label: t.Field(1), At: new(entry.Field(0).Int()), Value: entry.Field(2)})
		},
	}
}
