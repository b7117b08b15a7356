package overview

import (
	"testing"

	"github.com/flyball-stream/flyball/actors/stats"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

func TestTitlesOfCommits(t *testing.T) {
	for _, c := range []struct {
		cause      stats.Cause
		step, want string
	}{
		{stats.CauseOutside, "", "the bucket is unavailable"},
		{stats.CauseOutside, "totals", `the service of "totals" holds checkpoints up`},
		{stats.CauseSink, "", "a sink holds checkpoints up"},
	} {
		if got := checkpointTitle(&nodev1.Findings_Hop{Cause: string(c.cause), Step: c.step}, nil); got != c.want {
			t.Errorf("%s of %q: got %q, want %q", c.cause, c.step, got, c.want)
		}
	}
}
