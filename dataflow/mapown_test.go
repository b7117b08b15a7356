package dataflow

import (
	"reflect"
	"strings"
	"testing"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// TestMapKeysAreOwned checks that a map state does not keep a whole line in memory
// because a word of the line is a map key. This applies to the table and to the
// index.
func TestMapKeysAreOwned(t *testing.T) {
	line := strings.Repeat("x", 1000)
	word := line[10:15]
	words := newTypedMap[string]()
	m, s, b := words.cell, &scope{}, state.NewBackend(state.Config{Step: "step"})
	k, err := newKeySpace(reflect.TypeFor[string](), func(unsafe.Pointer) uint64 { return 1 })
	if err != nil {
		t.Fatal(err)
	}
	s.setKeys(k)
	s.key = key{text: "key"}
	if err := m.bind(s, b); err != nil {
		t.Fatal(err)
	}
	m.keyIndex(s)
	if err := words.Put(s, word, 0); err != nil {
		t.Fatal(err)
	}
	check := func(where, kept string) {
		if kept != word || unsafe.StringData(kept) == unsafe.StringData(word) {
			t.Errorf("the %s keeps %q with the memory of the line", where, kept)
		}
	}
	m.table.Range(func(entry, _ unsafe.Pointer) bool {
		check("table", *(*string)(entry))
		return true
	})
	check("index", raw.Typed[string](m.index.sets[s.key].added)[0])
}
