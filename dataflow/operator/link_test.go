package operator

import (
	"errors"
	"fmt"
	"reflect"
	"runtime"
	"strings"
	"testing"
	"unsafe"
	"weak"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/codec/column"
	"github.com/flyball-stream/flyball/dataflow/state"
)

type letter struct {
	To   string
	Text string
	N    int
}

func letters(pool *KeyedPool[string, letter]) *Keyed[string, letter] {
	b := pool.Get()
	for i := range 300 {
		key := fmt.Sprint("key-", i%7)
		b.Keys, b.Hashes = append(b.Keys, key), append(b.Hashes, uint64(i%7)*0x9e3779b97f4a7c15)
		b.Values = append(b.Values, letter{key, fmt.Sprint("text of ", i), i})
		b.Times = append(b.Times, Timestamp(i))
	}
	return b
}

func linkOf(t testing.TB, s Shape) Link {
	t.Helper()
	l, err := s.Link()
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// sent encodes b as a frame and returns the decoded batch.
func sent(t testing.TB, l Link, b Batch) Batch {
	t.Helper()
	frame, err := l.Append(nil, b)
	if err != nil {
		t.Fatal(err)
	}
	got, err := l.Decode(frame)
	if err != nil {
		t.Fatal(err)
	}
	return got
}

func TestLinkRoundTrip(t *testing.T) {
	keyed := NewKeyedPool[string, letter]()
	in := letters(keyed)
	got := sent(t, linkOf(t, keyed), in).(*Keyed[string, letter])
	if !reflect.DeepEqual(got.Keys, in.Keys) || !reflect.DeepEqual(got.Hashes, in.Hashes) ||
		!reflect.DeepEqual(got.Values, in.Values) || !reflect.DeepEqual(got.Times, in.Times) {
		t.Errorf("got %v, want %v", got, in)
	}
	if got.Bytes() != in.Bytes() {
		t.Errorf("the batch takes %d bytes, want %d", got.Bytes(), in.Bytes())
	}
	plain := NewPool[letter]()
	r := plain.Get()
	r.Append(letter{"a", "b", 1}, MinTimestamp)
	again := sent(t, linkOf(t, plain), r).(*Records[letter])
	if !reflect.DeepEqual(again.Values, r.Values) || !reflect.DeepEqual(again.Times, r.Times) {
		t.Errorf("got %v, want %v", again, r)
	}
	if empty := sent(t, linkOf(t, plain), plain.Get()); empty.Len() != 0 {
		t.Errorf("an empty batch has %d records", empty.Len())
	}
}

func TestLinkRefusesOtherFrames(t *testing.T) {
	keyed, other := NewKeyedPool[string, letter](), NewKeyedPool[int, letter]()
	l := linkOf(t, keyed)
	frame, err := l.Append(nil, letters(keyed))
	if err != nil {
		t.Fatal(err)
	}
	if linkOf(t, other).Digest() == l.Digest() {
		t.Error("links of different keys have one digest")
	}
	if _, err := linkOf(t, other).Decode(frame); !errors.Is(err, column.ErrLayout) {
		t.Errorf("another layout: got %v, want ErrLayout", err)
	}
	for n := range frame {
		if _, err := l.Decode(frame[:n]); !errors.Is(err, codec.ErrCorrupt) {
			t.Fatalf("%d bytes of %d: got %v, want ErrCorrupt", n, len(frame), err)
		}
	}
	if _, err := l.Decode(append(frame, 0)); !errors.Is(err, codec.ErrCorrupt) {
		t.Errorf("a byte too many: got %v, want ErrCorrupt", err)
	}
	short := letters(keyed)
	short.Times = short.Times[1:]
	frame = nil // Append would find the violated invariant
	for _, f := range l.(*link).fields(nil, (*UntypedRecords)(unsafe.Pointer(short))) {
		if frame, err = f.codec.Append(frame, *f.slice); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := l.Decode(frame); !errors.Is(err, codec.ErrCorrupt) {
		t.Errorf("a record without an event time: got %v, want ErrCorrupt", err)
	}
	_, err = NewPool[struct{ V any }]().Link()
	if err == nil || !strings.Contains(err.Error(), "V") {
		t.Errorf("a type that cannot be encoded: got %v, want its field", err)
	}
}

// TestCopiesOfBorrowedBatchAreBorrowed checks that batches copied from a borrowed one are
// borrowed, too.
func TestCopiesOfBorrowedBatchAreBorrowed(t *testing.T) {
	pool := NewKeyedPool[string, letter]()
	b := sent(t, linkOf(t, pool), letters(pool))
	copied, scattered := pool.Get(), []Batch{pool.Get(), pool.Get()}
	pool.Copy(copied, b, 0, 10)
	pool.Scatter(b, 0, []uint16{0, 1}, scattered)
	for i, c := range []Batch{b, b.Clone(), copied, scattered[0], scattered[1]} {
		if !c.(Borrower).Borrowed() {
			t.Errorf("batch %d is not borrowed", i)
		}
	}
	near := letters(pool)
	pool.Copy(copied, near, 0, 10)
	if near.Borrowed() || near.Clone().(Borrower).Borrowed() {
		t.Error("a batch that came from nowhere else is borrowed")
	}
	copied.Release()
	if copied.Borrowed() {
		t.Error("a released batch is borrowed")
	}
	numbers := NewPool[int]()
	n := numbers.Get()
	n.Append(1, 1)
	if sent(t, linkOf(t, numbers), n).(Borrower).Borrowed() {
		t.Error("a batch of numbers is borrowed")
	}
}

// TestOwnReleasesFrame holds back one record of a decoded batch for each of a
// few keys. Without Own, these records keep the memory of the whole frame alive.
func TestOwnReleasesFrame(t *testing.T) {
	runtime.GC()
	for _, own := range []bool{false, true} {
		pool := NewKeyedPool[string, letter]()
		l := linkOf(t, pool)
		b := state.NewBackend(state.Config{})
		rows, err := state.Open(b, state.Spec[string, letter]{Name: "rows", Hash: func(string) uint64 { return 0 }})
		if err != nil {
			t.Fatal(err)
		}
		op := Func(func(_ int, batch Batch, _ Outbox) error {
			in := batch.(*Keyed[string, letter])
			for i, key := range in.Keys {
				row, _ := rows.Update(key, in.Hashes[i])
				*row = in.Values[i]
			}
			in.Release()
			return nil
		})
		if !b.Keeps() {
			t.Error("a table of strings is said to keep no memory")
		}
		keys, values := keep(t, l, op, own)
		runtime.GC()
		if gone := keys.Value() == nil && values.Value() == nil; gone != own {
			t.Errorf("own is %v, and the memory of the frame is gone: %v", own, gone)
		}
		runtime.KeepAlive(op)
	}
}

// keep passes a batch to op and returns pointers to the memory of the batch's keys
// and values.
func keep(t *testing.T, l Link, op Operator, own bool) (keys, values weak.Pointer[byte]) {
	b := sent(t, l, letters(NewKeyedPool[string, letter]())).(*Keyed[string, letter])
	keys = weak.Make(unsafe.StringData(b.Keys[0]))
	values = weak.Make(unsafe.StringData(b.Values[0].Text))
	if own {
		if err := l.Own(b, true); err != nil || b.Borrowed() {
			t.Errorf("Own: %v, borrowed %v", err, b.Borrowed())
		}
		if want := letters(NewKeyedPool[string, letter]()); !reflect.DeepEqual(b.Values, want.Values) ||
			!reflect.DeepEqual(b.Keys, want.Keys) {
			t.Error("Own has changed the batch")
		}
	}
	if err := op.Process(0, b, nil); err != nil {
		t.Fatal(err)
	}
	return keys, values
}

// TestOwnCopiesOnlyKeys copies only the keys, as a task does for steps that
// keep numbers for each key.
func TestOwnCopiesOnlyKeys(t *testing.T) {
	pool := NewKeyedPool[string, letter]()
	l := linkOf(t, pool)
	b := sent(t, l, letters(pool)).(*Keyed[string, letter])
	text := unsafe.StringData(b.Values[0].Text)
	if err := l.Own(b, false); err != nil || !b.Borrowed() {
		t.Fatalf("%v, borrowed: %v", err, b.Borrowed())
	}
	if unsafe.StringData(b.Values[0].Text) != text {
		t.Error("values were copied")
	}
	if unsafe.StringData(b.Keys[0]) != unsafe.StringData(b.Keys[7]) {
		t.Error("a key that comes again was copied again")
	}
	if n := testing.AllocsPerRun(20, func() { _ = l.Own(b, false) }); n > 0 {
		t.Errorf("known keys take %v allocations a batch", n)
	}
}

func TestLinkAllocations(t *testing.T) {
	pool := NewKeyedPool[string, letter]()
	l, in := linkOf(t, pool), letters(pool)
	frame, err := l.Append(nil, in)
	if err != nil {
		t.Fatal(err)
	}
	if n := testing.AllocsPerRun(50, func() { frame, _ = l.Append(frame[:0], in) }); n > 0 {
		t.Errorf("Append: %v allocations a batch", n)
	}
	b := pool.Get() // the garbage collector may take batches out of the pool
	n := testing.AllocsPerRun(50, func() {
		if err := l.(*link).decodeInto(pool.pool.Records(b), frame); err != nil {
			t.Fatal(err)
		}
	})
	if n > 2 {
		t.Errorf("Decode: %v allocations a batch, want the memory of keys and of values", n)
	}
}
