package snapshot

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/test/kit/long"
)

// hosts has the stores of a flow on several hosts. The first one is the leader's.
type hosts []owned

// beginAll begins the same generation in all stores. The leader's store chooses it.
func beginAll(t *testing.T, stores ...*Store) hosts {
	t.Helper()
	all := hosts{begin(t, stores[0])}
	for _, s := range stores[1:] {
		g, err := s.Begin(t.Context(), all[0].g)
		if err != nil || g != all[0].g {
			t.Fatalf("Begin(%d): got %d, %v", all[0].g, g, err)
		}
		all = append(all, owned{s, g})
	}
	return all
}

// next returns the lowest checkpoint number that no store has taken.
func (h hosts) next() (id uint64) {
	for _, s := range h {
		id = max(id, s.NextCheckpoint())
	}
	return id
}

// write stores segments of n key groups on every host and returns all refs.
func (h hosts) write(t *testing.T, id uint64, size, n int) (refs []Ref) {
	t.Helper()
	for i, s := range h {
		groups := groupsUpTo(n)
		for j := range groups {
			groups[j] += i * n
		}
		refs = append(refs, s.write(t, id, size, groups...)...)
	}
	return refs
}

// publish publishes a checkpoint in every store, in the leader's last.
func (h hosts) publish(t *testing.T, id uint64, refs []Ref) {
	t.Helper()
	for _, s := range slices.Backward(h) {
		s.publish(t, id, refs)
	}
}

// check reads all checkpoints of every store. They must have the given numbers.
func (h hosts) check(t *testing.T, ids ...uint64) {
	t.Helper()
	for _, s := range h {
		var got []uint64
		for _, e := range s.List() {
			m, err := s.Load(e.ID)
			if err != nil {
				t.Fatal(err)
			}
			checkWhole(t, s.Store, m)
			got = append(got, e.ID)
		}
		if !slices.Equal(got, ids) {
			t.Errorf("checkpoints: got %v, want %v", got, ids)
		}
	}
}

// TestSeveralStores writes a checkpoint on three hosts. Its segments differ only in their store and key group.
func TestSeveralStores(t *testing.T) {
	t.Parallel()
	h := beginAll(t, openTest(t, t.TempDir()), openTest(t, t.TempDir()), openTest(t, t.TempDir()))
	refs := h.write(t, 1, 500, 2)
	for i, r := range refs {
		if r.Store != h[i/2].ID() {
			t.Errorf("segment %d is in store %q, want %q", i, r.Store, h[i/2].ID())
		}
	}
	if refs[0].key() != refs[2].key() {
		t.Fatalf("the keys of %+v and %+v differ: the test needs equal keys in different stores", refs[0], refs[2])
	}

	h.publish(t, 1, refs)
	h.check(t, 1)
	for _, s := range h {
		if m := latest(t, s.Store); fmt.Sprint(m.Tasks[0].States[0].Segments) != fmt.Sprint(refs) {
			t.Errorf("the manifest has other segments than were published: %+v", m)
		}
		if d := s.Verify(1); len(d) > 0 {
			t.Errorf("Verify: %v", d)
		}
	}

	if _, err := h[0].Read(refs[2], nil); err == nil || !strings.Contains(err.Error(), refs[2].Store) {
		t.Errorf("Read of another store's segment: got %v, want an error that names it", err)
	}
	h.check(t, 1) // the failed read must not mark a segment as damaged

	missing := refs[4]
	missing.Sequence += 100
	id := h.next()
	if err := h[0].Publish(manifestOf(h[0].g, id, []Ref{missing})); err != nil {
		t.Errorf("Publish without another store's segment: %v", err)
	}
	if err := h[2].Publish(manifestOf(h[2].g, id, []Ref{missing})); err == nil {
		t.Error("Publish without a segment of this store: got nil")
	}
}

func TestBeginAt(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := openTest(t, dir)
	if g, err := s.Begin(t.Context(), 7); g != 7 || err != nil {
		t.Fatalf("Begin(7): got %d, %v", g, err)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	s = openTest(t, dir)
	for _, g := range []Generation{1, 7} {
		if _, err := s.Begin(t.Context(), g); !errors.Is(err, ErrFenced) || !strings.Contains(err.Error(), "now 7") {
			t.Errorf("Begin(%d) after 7: got %v, want ErrFenced and the current generation", g, err)
		}
	}
	if o := begin(t, s); o.g != 8 {
		t.Errorf("the next generation: got %d, want 8", o.g)
	}
}

// TestRetain makes a store retain the same checkpoints as the leader's, which keeps a savepoint and later deletes it.
func TestRetain(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	h := beginAll(t, openTest(t, t.TempDir()), openTest(t, t.TempDir()))
	lead, other := h[0], h[1]
	for id := uint64(1); id <= 8; id++ {
		h.publish(t, id, h.write(t, id, 50<<10, 20))
		if id == 1 {
			for _, s := range h {
				if err := s.MakeSavepoint(1, "before"); err != nil {
					t.Fatal(err)
				}
			}
		}
		if id == 7 {
			if err := lead.Delete(1, true); err != nil {
				t.Fatal(err)
			}
		}

		if err := lead.Collect(t.Context()); err != nil {
			t.Fatal(err)
		}
		retained := []uint64{1000} // a checkpoint that the other store has never seen
		for _, e := range lead.List() {
			retained = append(retained, e.ID)
		}
		if err := other.Retain(t.Context(), retained); err != nil {
			t.Fatal(err)
		}
		h.check(t, retained[1:]...)
	}

	if u := usageOf(other.Store); u.live != 3*20*50<<10 || u.disk > 4*u.live {
		t.Errorf("the other store has %d bytes live and %d on disk, want three checkpoints and little more",
			u.live, u.disk)
	}
}

// TestHalfPublished ends an attempt when another store than the leader's has the manifest of checkpoint 2, and the next
// attempt when only a third store has taken number 5. The stores must agree again after the next checkpoint.
func TestHalfPublished(t *testing.T) {
	t.Parallel()
	stores := []*Store{openTest(t, t.TempDir()), openTest(t, t.TempDir()), openTest(t, t.TempDir())}
	h := beginAll(t, stores...)
	first := h.write(t, 1, 30<<10, 10)
	h.publish(t, 1, first)
	second := append(h.write(t, 2, 30<<10, 5), first...)
	h[1].publish(t, 2, second)

	h = beginAll(t, stores...)
	h[2].write(t, 5, 10, 1)

	h = beginAll(t, stores...)
	id := h.next()
	if id != 6 {
		t.Errorf("the next checkpoint: got %d, want 6", id)
	}
	h.publish(t, id, append(h.write(t, id, 30<<10, 5), first...))
	for _, s := range h {
		if err := s.Retain(t.Context(), []uint64{1, id}); err != nil {
			t.Fatal(err)
		}
	}
	h.check(t, 1, id)
}

// TestRecordIsCompact encodes a manifest whose segments have long names in common. The record must stay short.
func TestRecordIsCompact(t *testing.T) {
	t.Parallel()
	refs := make([]Ref, 3000)
	for i := range refs {
		refs[i] = Ref{
			Segment: Segment{"a step with a long name", "a state with a long name", uint16(i % 128), Base, 100, 0},
			Store:   "01MA4TV5HVRS38X5EPKTGF35MQ", Generation: 3, Checkpoint: 7, Sequence: uint64(i), Bytes: 60_000,
			CRC: uint32(i) * 1e6,
		}
	}
	refs[9].Store = "01MA4TV5HVRS38X5EPKTGF35MZ"
	want := manifestOf(3, 7, refs)
	b, err := want.MarshalBinary()
	if err != nil || len(b) > 30*len(refs) {
		t.Errorf("%d segments take %d bytes, error %v", len(refs), len(b), err)
	}
	var got Manifest
	if err := got.UnmarshalBinary(b); err != nil || !reflect.DeepEqual(&got, want) {
		t.Errorf("the decoded manifest differs, error %v", err)
	}
}
