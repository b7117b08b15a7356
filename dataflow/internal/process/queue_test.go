package process

import (
	"reflect"
	"testing"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// opened returns a scope with timers and a backend.
func opened(t *testing.T) (*Scope, *state.Backend) {
	t.Helper()
	hash, err := codec.HashFor[int]()
	if err != nil {
		t.Fatal(err)
	}
	k, err := newKeySpace(reflect.TypeFor[int](), raw.ByPointer(hash))
	if err != nil {
		t.Fatal(err)
	}
	b := state.NewBackend(state.Config{Step: "step"})
	s := &Scope{step: "step", watermark: operator.MinTimestamp}
	s.setKeys(k)
	if err := s.eventClock.timers.open(s, b, "timers/event", false); err != nil {
		t.Fatal(err)
	}
	seven := 7
	_, err = k.erase(&s.key, unsafe.Pointer(&seven), nil)
	s.hash = hash(seven)
	if err != nil {
		t.Fatal(err)
	}
	return s, b
}

// TestDerivedQueuesStaySmall adds and deletes many entries. The queues and indexes
// that are derived from a table must not become much larger than the table.
func TestDerivedQueuesStaySmall(t *testing.T) {
	const rounds = 10_000
	t.Run("timers", func(t *testing.T) {
		s, _ := opened(t)
		x := &s.eventClock.timers
		for i := range operator.Timestamp(rounds) {
			x.set(s, i, 0)
			x.delete(s, i-10)
		}
		if n, live := timersIn(x.queue).Len(), x.table.Len(); live != 10 || n > 2*live+slack+1 {
			t.Errorf("a queue of %d for %d timers", n, live)
		}
	})
	t.Run("expiry", func(t *testing.T) {
		s, b := opened(t)
		v := &ValueCell{Handle: NewHandle("v", (*int)(nil), WithTTL(1, false))}
		if err := v.bind(s, b); err != nil {
			t.Fatal(err)
		}
		for i := range operator.Timestamp(rounds) {
			s.EventNow, s.previousWatermark = i, i-i%2 // every other write is a TTL ahead
			v.store(s.entry, s.hash, unsafe.Pointer(new(int)))
			v.expiry.clear(s.entry, s.hash)
		}
		if n := max(deadlinesIn(v.expiry.queue).Len(), deadlinesIn(v.expiry.later.starts).Len()); n > slack+3 {
			t.Errorf("a queue of %d for no deadline", n)
		}
	})
	t.Run("index", func(t *testing.T) {
		m, s := openedMap[int](t)
		if err := m.Put(s, -1, 0); err != nil {
			t.Fatal(err)
		}
		if _, err := m.cell.Len(s); err != nil { // builds the index
			t.Fatal(err)
		}
		for i := range rounds {
			if err := m.Put(s, i, 0); err != nil {
				t.Fatal(err)
			}
			if err := m.Delete(s, i); err != nil {
				t.Fatal(err)
			}
		}
		if n := m.cell.index.sets[s.key].listed; n > 2*2+slack {
			t.Errorf("an index of %d for one entry", n)
		}
	})
}
