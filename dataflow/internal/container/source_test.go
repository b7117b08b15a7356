package container

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A countingStore has one file, and counts its listings.
type countingStore struct {
	Store
	listings int
}

func (s *countingStore) List(context.Context) (Listing, error) {
	s.listings++
	return Listing{Files: []File{{Name: "stays"}}}, nil
}

// TestShortAttemptForgets runs a source that lists once an hour for half an hour.
func TestShortAttemptForgets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for name, want := range map[string][]string{"stays": nil, "gone": {"gone@"}} {
			store := &countingStore{}
			s := &Source{Store: store, Format: &Format{Extension: ".txt"}, Every: time.Hour}
			read := payload{File: File{Name: name}, Extension: ".txt"}
			s.Restored([]operator.Committed{{Split: read.split(), Done: true}})
			var got []string
			for range 30 {
				splits, err := s.Splits(t.Context())
				if err != nil {
					t.Fatal(err)
				}
				got = append(got, s.Forgotten()...)
				for _, trace := range splits[1:] {
					_ = s.Committed(t.Context(), 1, []operator.Committed{{Split: trace}}) // it returns no error
				}
				time.Sleep(time.Minute)
			}
			if !slices.Equal(got, want) || store.listings != 1+2*len(want) {
				t.Errorf("%s: %d listings have forgotten %q, want %q", name, store.listings, got, want)
			}
		}
	})
}
