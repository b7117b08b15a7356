package status

import (
	"testing"

	"github.com/flyball-stream/flyball/dataflow/plan"
)

func TestOwnerOf(t *testing.T) {
	here := plan.Position{Line: 1}
	positions := map[string]plan.Position{"quotas": here, "quotas/held": here, "orders": {Line: 2}, "eu/sums": here}
	for name, want := range map[string]string{
		"quotas": "", "quotas/match": "quotas", "quotas/held/key": "quotas", "quotas-once": "quotas", "quotas-old": "",
		"orders/eu": "", "eu/sums": "", "eu/sums/key": "eu/sums",
	} {
		if got := ownerOf(&plan.Step{Name: name, At: here}, positions); got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}
