package timeouts

import (
	"slices"
	"strings"
	"testing"
	"time"
)

// TestOrder checks the relations on which the users of the table rely.
func TestOrder(t *testing.T) {
	roundTrips := map[string]time.Duration{"": 50 * time.Millisecond, "lan": 300 * time.Millisecond,
		"wan": 500 * time.Millisecond}
	for profile, roundTrip := range roundTrips {
		x, err := For(profile)
		if err != nil {
			t.Fatal(err)
		}
		const toResume = 7 // round trips: two connections with TLS, and the first acknowledgment
		for _, rising := range [][]time.Duration{
			{x.Election, x.Answer, x.Claim, x.Tolerance, x.Loss, x.Disk, x.Patience},
			{x.Tolerance + toResume*roundTrip + time.Second, x.Loss, Abandoned},
			{roundTrip, x.Probe / 2, x.Election},
		} {
			if !slices.IsSorted(rising) || len(slices.Compact(slices.Clone(rising))) < len(rising) {
				t.Errorf("profile %q: %v do not rise", profile, rising)
			}
		}
	}
	if x := Default(); x.Patience+2*x.Election+x.Claim > 30*time.Second {
		t.Errorf("%+v leaves jobs no time to be back within 30 s", x)
	}
}

func TestUnknownProfile(t *testing.T) {
	if _, err := For("fast"); err == nil || !strings.Contains(err.Error(), "use lan or wan") {
		t.Errorf("got %v, want the profiles that there are", err)
	}
}
