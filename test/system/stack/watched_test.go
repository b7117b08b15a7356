//go:build system

package stack

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/test/draw"
	"github.com/flyball-stream/flyball/test/draw/watch"
)

// TestWatchedStories serves every table of a job on three nodes, which other stories seldom do.
func TestWatchedStories(t *testing.T) {
	t.Parallel()
	wanted := append(watch.Usual(), watch.LastCommits, byService+atOtherNodes, byEvents+atOtherNodes)
	for _, name := range watchedFaults {
		wanted = append(wanted, watch.After(name))
	}
	seeds := draw.AskedSeeds()
	if seeds == nil {
		seeds = []uint64{1, 2, 3, 4}
	}
	x := &search{hits: map[string]int64{}}
	t.Cleanup(func() {
		if x.played < max(4, len(seeds)) || t.Failed() {
			wanted = nil
		}
		x.conclude(t, wanted)
	})
	for _, seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			x.play(t, drawWatchedStory(seed))
		})
	}
}

// watchedFaults are those that each such story has. They kill a node, move key groups, and backfill tables.
var watchedFaults = []string{"kill", "rescale", "drain", "deploy"}

// drawWatchedStory returns a story whose faults are far enough apart for watchers to recover from most of them.
func drawWatchedStory(seed uint64) story {
	s, r := drawStory(seed), newStream(seed, watchStream)
	s.cluster = append(words{"nodes=3", "servers=3", "copies=1"}, r.choose(clusterChoices[4:])...)
	if !s.thresholds.has(watch.PageLimit) {
		s.thresholds = append(s.thresholds, watch.PageLimit+"=1")
	}
	s.jobs, s.faults = s.jobs[:1], nil
	s.jobs[0].flow = draw.DrawReleases(r.Uint64()).Served()

	other := pick(r, []string{"power", "cut", "reset", "pause", "term", "resubmit"})
	names := append(slices.Clone(watchedFaults), other)
	r.Shuffle(len(names), func(i, k int) { names[i], names[k] = names[k], names[i] })
	for _, name := range names {
		after := time.Duration(1500+r.IntN(3000)) * time.Millisecond
		s.faults = append(s.faults, fault{after, name, r.choose(kindNamed(name).choices)})
	}
	return s
}
