package snapshot

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

// TestExcerptsSurviveEveryLoss checks that the stores with the segments of a checkpoint have its manifest, too.
func TestExcerptsSurviveEveryLoss(t *testing.T) {
	for seed := range uint64(300) {
		r, m := rand.New(rand.NewPCG(seed, 0)), &Manifest{Flow: "f"}
		hosts, segments := map[string]string{}, map[string][]Ref{}
		for i := range 8 {
			hosts[fmt.Sprint("s", i)] = fmt.Sprint("h", i)
		}
		for i := range r.IntN(6) {
			ref := Ref{Store: fmt.Sprint("s", r.IntN(8)), Sequence: uint64(i), Bytes: 10}
			segments[ref.Store] = append(segments[ref.Store], ref)
			m.Tasks = append(m.Tasks, TaskSnapshot{
				States: []StateSnapshot{{Segments: []Ref{ref}}}, Splits: []SplitOffset{{}, {Host: hosts[ref.Store]}},
			})
		}

		all, isKept := m.Excerpts(hosts, []string{"h0", "h1"}), false
		for store, host := range hosts {
			x := all[host]
			if x == nil {
				isKept = isKept || segments[store] != nil
				continue
			}
			if !slices.EqualFunc(slices.Collect(x.Refs()), segments[store], func(a *Ref, b Ref) bool { return *a == b }) ||
				len(x.Splits()) != len(segments[store]) || len(x.Stores()) != len(segments) ||
				x.RestoredBytes() != uint64(10*len(m.Tasks)) {
				t.Fatalf("seed %d: %s gets %+v of %+v", seed, host, x, m)
			}
		}
		if len(segments) == 0 && len(all) > 0 || len(segments) > 0 && (!isKept || len(all) < 5) {
			t.Fatalf("seed %d: got the excerpts %v of %v", seed, all, segments)
		}
	}
}

func TestNothingResumesFromExcerpt(t *testing.T) {
	s, err := Open(Config{Dir: t.TempDir(), Flow: "f"})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	g, err := s.Begin(t.Context(), 0)
	m := &Manifest{Info: Info{ID: 1, Generation: g}, Flow: "f"}
	m.Tasks = []TaskSnapshot{{States: []StateSnapshot{{Segments: []Ref{{Store: "other"}}}}}}
	x := m.Excerpts(map[string]string{s.ID(): "a", "other": "b"}, nil)["a"]
	err = errors.Join(err, s.Publish(x), s.Scrub(t.Context(), FullSpeed), s.firstDamage())
	if err != nil || x.Flow == m.Flow {
		t.Fatalf("an excerpt with the flow %q: %v", x.Flow, err)
	}
	if _, err := s.Load(1); !errors.Is(err, ErrExcerpt) {
		t.Errorf("Load: got %v", err)
	}
	if _, _, err := s.Latest(nil); !errors.Is(err, ErrExcerpt) {
		t.Errorf("Latest: got %v", err)
	}
	if err := s.MakeSavepoint(1, ""); !errors.Is(err, ErrExcerpt) {
		t.Errorf("MakeSavepoint: got %v", err)
	}
}
