package process

import (
	"math"
	"math/rand/v2"
	"reflect"
	"strconv"
	"testing"
	"time"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// full is a checkpoint of all entries of a backend.
type full struct {
	schemas []state.Schema
	blocks  []state.Block
}

func (f *full) Buffer(int) []byte { return nil }

func (f *full) Block(b state.Block) { f.blocks = append(f.blocks, b) }

func (f *full) Schema(name string) (s state.Schema, ok bool) {
	for _, s := range f.schemas {
		if s.State == name {
			return s, true
		}
	}
	return s, false
}

func (f *full) Each(name string, load func(state.Stored) error) error {
	for _, b := range f.blocks {
		if b.State != name {
			continue
		}
		if err := load(state.Stored{Group: b.Group, Data: b.Data}); err != nil {
			return err
		}
	}
	return nil
}

func captureAll(t *testing.T, b *state.Backend) *full {
	t.Helper()
	f := &full{schemas: b.Schemas()}
	if err := b.Capture(f, true); err != nil {
		t.Fatal(err)
	}
	for done := false; !done; {
		var err error
		if done, err = b.Encode(100); err != nil {
			t.Fatal(err)
		}
	}
	b.Complete()
	return f
}

// keyTables are the tables of a processor whose keys have type K.
type keyTables[K comparable] struct {
	t         *testing.T
	keys      *keySpace
	canonical func(K) K // as KeyBy does before a processor gets a key; may be nil
	b         *state.Backend
	one, many *state.Table
	parts     *entryKeys // of many
}

func (k *keyTables[K]) open(from state.Restore) {
	k.t.Helper()
	k.b = state.NewBackend(state.Config{Step: "step", Restore: from})
	s, value := &Scope{}, reflect.TypeFor[int]()
	s.setKeys(k.keys)
	var err error
	if k.one, err = s.whole.open(k.b, tableSpec{name: "one"}, value); err != nil {
		k.t.Fatal(err)
	}
	if k.parts, err = numberedKeys[int](k.keys); err != nil {
		k.t.Fatal(err)
	}
	if k.many, err = k.parts.open(k.b, tableSpec{name: "many"}, value); err != nil {
		k.t.Fatal(err)
	}
}

// at returns the table, the key and the hash of the entry for a part of a key; see entryOf.
func (k *keyTables[K]) at(typed K, part int) (*state.Table, unsafe.Pointer, uint64) {
	if k.canonical != nil {
		typed = k.canonical(typed)
	}
	var untyped key
	if _, err := k.keys.erase(&untyped, unsafe.Pointer(&typed), nil); err != nil {
		k.t.Fatal(err)
	}
	hash := k.keys.hashOf(unsafe.Pointer(&typed))
	if part < 0 {
		return k.one, k.keys.field(&untyped), hash
	}
	return k.many, k.parts.of(&untyped, unsafe.Pointer(&part)), state.SubHash(hash, uint64(part))
}

// entryOf names an entry in the model of the tables: the number of a key, and a part of the
// key or -1 for the key's only entry.
type entryOf struct{ key, part int }

// change changes a random entry of the key with number i in the tables and in the model.
func (k *keyTables[K]) change(rng *rand.Rand, typed K, i int, model map[entryOf]int) {
	e, v := entryOf{i, rng.IntN(4) - 1}, rng.Int()
	table, entry, hash := k.at(typed, e.part)
	if rng.IntN(3) == 0 {
		table.Delete(entry, hash)
		delete(model, e)
		return
	}
	table.Put(entry, hash, unsafe.Pointer(&v))
	model[e] = v
}

// check compares the tables with the model.
func (k *keyTables[K]) check(keys [][]K, model map[entryOf]int) {
	k.t.Helper()
	if n := k.one.Len() + k.many.Len(); n != len(model) {
		k.t.Fatalf("the tables have %d entries, want %d", n, len(model))
	}
	for e, want := range model {
		for _, typed := range keys[e.key] {
			table, entry, hash := k.at(typed, e.part)
			got := (*int)(table.Get(entry, hash))
			if got == nil || *got != want {
				k.t.Fatalf("key %v, part %d: got %v, want %d", typed, e.part, got, want)
			}
		}
	}
}

// checkTyped opens the stored table of single entries as one with keys of type K.
func (k *keyTables[K]) checkTyped(stored *full, keys [][]K, model map[entryOf]int) {
	k.t.Helper()
	b := state.NewBackend(state.Config{Step: "step", Restore: stored})
	typed, err := state.Open(b, state.Spec[K, int]{Name: "one"})
	if err != nil {
		k.t.Fatal(err)
	}
	n := 0
	for e, want := range model {
		if e.part >= 0 {
			continue
		}
		n++
		key := keys[e.key][0]
		if got := typed.Get(key, k.keys.hashOf(unsafe.Pointer(&key))); got == nil || *got != want {
			k.t.Fatalf("typed table, key %v: got %v, want %d", key, got, want)
		}
	}
	if typed.Len() != n {
		k.t.Fatalf("the typed table has %d entries, want %d", typed.Len(), n)
	}
}

// testKeyTables changes tables at random, restores them now and then, and compares them with a
// Go map. Each element of keys has the forms of one key.
func testKeyTables[K comparable](t *testing.T, form keyForm, keys [][]K) {
	t.Helper()
	hash, err := codec.HashFor[K]()
	if err != nil {
		t.Fatal(err)
	}
	typed, err := newKeySpace(reflect.TypeFor[K](), raw.ByPointer(hash))
	if err != nil {
		t.Fatal(err)
	}
	if typed.form != form {
		t.Errorf("%T: keys have form %d, want %d", keys[0][0], typed.form, form)
	}

	k := &keyTables[K]{t: t, keys: typed, canonical: codec.CanonicalFor[K]()}
	k.open(nil)
	rng, model := rand.New(rand.NewPCG(1, 2)), map[entryOf]int{}
	for range 20 {
		for range 100 {
			i := rng.IntN(len(keys))
			k.change(rng, keys[i][rng.IntN(len(keys[i]))], i, model)
		}
		k.check(keys, model)
		stored := captureAll(t, k.b)
		k.checkTyped(stored, keys, model)
		k.open(stored)
		k.check(keys, model)
	}
}

// numbered returns n keys with one form each.
func numbered[K comparable](n int, key func(i int) K) (keys [][]K) {
	for i := range n {
		keys = append(keys, []K{key(i)})
	}
	return keys
}

// selfCoded encodes only a part of itself.
type selfCoded struct{ N, Ignored int32 }

func (s selfCoded) MarshalBinary() ([]byte, error) { return []byte{byte(s.N)}, nil }

func (s *selfCoded) UnmarshalBinary(b []byte) error {
	*s = selfCoded{N: int32(b[0])}
	return nil
}

// TestKeysInTables stores keys of all kinds. Equal keys must find the same entry, before and
// after a restore, and stored tables must look as if they had the original keys.
func TestKeysInTables(t *testing.T) {
	type two struct{ A, B int64 }
	type padded struct {
		A int32
		B int64
	}
	type large struct{ A, B, C int64 }
	type blank struct {
		_ struct{} `flyball:"gone=Old"`
		A int32
	}
	testKeyTables(t, textForm, numbered(50, func(i int) string { return strconv.Itoa(i * i) }))
	testKeyTables(t, wordForm, numbered(50, func(i int) int64 { return int64(i-25) << 40 }))
	testKeyTables(t, wordForm, numbered(50, func(i int) int16 { return int16(i - 25) }))
	testKeyTables(t, wordForm, numbered(2, func(i int) bool { return i == 1 }))
	testKeyTables(t, wordForm, numbered(50, func(i int) [3]byte { return [3]byte{byte(i), 1, byte(-i)} }))
	testKeyTables(t, pairForm, numbered(50, func(i int) two { return two{int64(i % 7), int64(-i)} }))
	testKeyTables(t, pairForm, numbered(50, func(i int) [11]byte { return [11]byte{10: byte(i)} }))
	testKeyTables(t, textForm, numbered(50, func(i int) padded { return padded{int32(i % 7), int64(-i)} }))
	testKeyTables(t, textForm, numbered(50, func(i int) large { return large{1, int64(i % 7), int64(-i)} }))
	testKeyTables(t, textForm, numbered(50, func(i int) blank { return blank{A: int32(i)} }))

	zero, otherNaN := 0.0, math.Float64frombits(math.Float64bits(math.NaN())+5)
	testKeyTables(t, wordForm, [][]float64{{zero, math.Copysign(0, -1)}, {math.NaN(), otherNaN}, {1.5}})
	testKeyTables(t, wordForm, [][]float32{
		{0, float32(math.Copysign(0, -1))}, {float32(math.NaN()), math.Float32frombits(0x7fc00005)}, {1.5},
	})
	testKeyTables(t, textForm, [][]selfCoded{{{1, 0}, {1, 5}}, {{2, 0}}, {{3, 0}}})
}

// TestTimesAreNoKeys checks that times, which have several forms in memory, get into no table.
func TestTimesAreNoKeys(t *testing.T) {
	if _, err := codec.HashFor[time.Time](); err == nil {
		t.Error("a time has a hash")
	}
}
