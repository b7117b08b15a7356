package objects

import (
	"testing"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

func TestFilesGoBackWithConsent(t *testing.T) {
	s, r := new(sink), operator.Recovery{Restored: 3, Kept: []uint64{3, 4}}
	wantRemedy(t, s.Claim(t.Context(), r), "start with -from 3 -allow-repeats (")
	r.Consent.Repeats = true
	if err := s.Claim(t.Context(), r); err != nil {
		t.Error(err)
	}
}
