package loads

import (
	"flag"
	"fmt"
	"slices"
	"testing"

	"github.com/flyball-stream/flyball/test/draw/watch"
)

var (
	seeds     = flag.Int("loads", 0, "play this many runs with loads in place of the usual number")
	allCommit = flag.Bool("loads.commits", false, "let each run with loads commit between checkpoints")
)

// Search plays the first n seeds, each with one of the queries. With ten or more, each event must have come while
// results were held back, some run must have committed between checkpoints, and watchers must have met all cases.
func Search(t *testing.T, n int, queries []Query) {
	if *seeds > 0 {
		n = *seeds
	}
	var hits []string
	played, withCommits, watchers := 0, 0, watch.Hits{}
	t.Cleanup(func() {
		t.Logf("%d of %d runs have committed between checkpoints", withCommits, played)
		if played >= 10 && !t.Failed() && withCommits == 0 {
			t.Error("no run has committed between checkpoints")
		}
		t.Logf("the watchers have had %v", watchers)
		for _, hit := range wantedOfWatchers(played) {
			if played >= 10 && !t.Failed() && watchers[hit] == 0 {
				t.Errorf("no run had a %s", hit)
			}
		}
		for _, event := range Events {
			if played >= 10 && !t.Failed() && !slices.Contains(hits, event) {
				t.Errorf("no run had the event %q while results were held back", event)
			}
		}
	})
	for seed := range n {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			c, err := Play(t, uint64(seed), queries[seed%len(queries)])
			if err != nil {
				t.Error(err)
			}
			hits, played = append(hits, c.WhileHeld...), played+1
			watchers.Add(c.Watchers)
			if c.HasCommits {
				withCommits++
			}
		})
	}
}
