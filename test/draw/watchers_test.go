package draw

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/test/draw/watch"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// TestWatchedRuns serves every table that a run writes, which other runs seldom do. Each fourth flow changes.
func TestWatchedRuns(t *testing.T) {
	long.Gate(t)
	if *isPlanted {
		findPlanted(t, "testdata/planted/watched")
		return
	}
	wanted := append(watch.Usual(), watch.LastCommits, "evicted")
	for _, event := range []string{"kill", "stop", "move", "rescale", "deploy"} {
		wanted = append(wanted, watch.After(event))
	}
	list := AskedSeeds()
	for seed := uint64(1); *seeds == 0 && seed <= 16; seed++ {
		list = append(list, seed)
	}
	playList(t, Sinks, list, wanted, drawWatched)
}

// drawWatched returns a run with served tables. Most have further events amid their records.
func drawWatched(seed uint64) *Script {
	if seed%4 == 0 {
		return DrawChanges(seed).Served()
	}
	d := &drawing{r: rand.New(rand.NewPCG(seed, 12))}
	for d.Script == nil || d.hasEvent("damage") { // which needs calm to heal
		d.Script = Draw(d.r.Uint64(), Sinks).Served()
	}
	if d.hasEvent("failover") { // a further kill may call for a remedy that the run cannot follow
		return d.Script
	}
	for phase := range time.Duration(phases) {
		if name := pick(d.r, []string{"", "kill", "kill", "stop", "stop", "move", "move", "rescale"}); name != "" {
			at := phase*phaseTime + 2*time.Second + time.Duration(d.r.IntN(150))*10*time.Millisecond
			d.Events = append(d.Events, Occurrence{at, Line{name, d.choose(eventOptions[name])}})
		}
	}
	slices.SortStableFunc(d.Events, byOccurrence)
	return d.Script
}
