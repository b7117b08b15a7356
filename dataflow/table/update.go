package table

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"

	"github.com/flyball-stream/flyball/dataflow/codec"
)

// A ChangeKind says how a row has changed.
type ChangeKind uint8

// The kinds of change. Checkpoints contain the numbers.
const (
	// Inserted rows are new.
	Inserted ChangeKind = iota
	// Changed rows have another value than before.
	Changed
	// Deleted rows do not exist any more.
	Deleted
)

var kinds = [...]string{"insert", "change", "delete"}

// String returns insert, change or delete.
func (k ChangeKind) String() string {
	if int(k) < len(kinds) {
		return kinds[k]
	}
	return fmt.Sprintf("ChangeKind(%d)", uint8(k))
}

// MarshalText returns the same word as String, also for JSON.
func (k ChangeKind) MarshalText() ([]byte, error) {
	if int(k) >= len(kinds) {
		return nil, fmt.Errorf("write kind of change: %v is unknown", k)
	}
	return []byte(kinds[k]), nil
}

// UnmarshalText parses the word of String.
func (k *ChangeKind) UnmarshalText(text []byte) error {
	for i, word := range kinds {
		if string(text) == word {
			*k = ChangeKind(i)
			return nil
		}
	}
	return fmt.Errorf("read kind of change: %.20q is not insert, change or delete", text)
}

// An Update is one change of the row of a key. Before is the previous value, which equals After of
// the key's previous update. It is zero if the row is inserted. After is the new value. It is zero
// if the row is deleted. A changed row has different values.
type Update[K comparable, V any] struct {
	Key    K
	Kind   ChangeKind
	Before V
	After  V
}

// MarshalJSON omits Before if the row is inserted, and After if it is deleted.
func (u Update[K, V]) MarshalJSON() ([]byte, error) {
	doc := struct {
		Key    K
		Kind   ChangeKind
		Before *V `json:",omitempty"`
		After  *V `json:",omitempty"`
	}{Key: u.Key, Kind: u.Kind}

	if u.Kind != Inserted {
		doc.Before = &u.Before
	}
	if u.Kind != Deleted {
		doc.After = &u.After
	}

	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false) // the caller's encoder escapes if it should
	err := e.Encode(doc)
	return b.Bytes(), err
}

// Conflate returns a function that merges *held and a later update of the same key into *held. The
// function returns false if no change remains. If the later update has another key, it replaces
// *held.
func (*Update[K, V]) Conflate() (func(held, later *Update[K, V]) bool, error) {
	equal, err := codec.EqualFor[V]()
	equalKeys, _ := codec.EqualFor[K]() // == tells a restored time from its original
	comparable := reflect.TypeFor[V]().Comparable()
	same := func(a, b V) bool {
		return comparable && any(a) == any(b) || equal != nil && equal(a, b)
	}
	return func(held, later *Update[K, V]) bool {
		if held.Key != later.Key && (equalKeys == nil || !equalKeys(held.Key, later.Key)) {
			*held = *later
			return true
		}
		existed, exists := held.Kind != Inserted, later.Kind != Deleted // before held, and after later
		held.After = later.After
		switch {
		case existed && exists:
			held.Kind = Changed
			return !same(held.Before, held.After)
		case existed:
			held.Kind = Deleted
		case exists:
			held.Kind = Inserted
		}

		return existed || exists
	}, err
}
