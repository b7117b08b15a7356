//go:build system

package stack

import (
	"flag"
	"slices"
	"strings"
	"testing"
)

var shrinkPlays = flag.Int("shrink", 40, "play up to so many shorter stories after one has failed")

// shrink returns the shortest story that it finds within some plays and that still fails, and the number of plays.
//
// A story does not fail each time that it is played, so it goes through all candidates again until a whole round has
// brought nothing, twice in a row.
func shrink(s story, limit int, fails func(story) bool) (_ story, plays int) {
	for idle := 0; idle < 2; idle++ {
		for next := 0; ; {
			candidates := s.shorter()
			if next >= len(candidates) {
				break
			}
			if plays == limit {
				return s, plays
			}
			plays++
			if fails(candidates[next]) {
				s, idle = candidates[next], -1 // the next candidate has taken its position
			} else {
				next++
			}
		}
	}
	return s, plays
}

// optionalWords can be left out of a line that has them.
var optionalWords = []string{
	"zones", "network", "udp", "bucket", "spill", "also", "at", "then", "tear", "slow", "blackout", "crash", "build",
	"encode", "acks", "latency", "idle", "saved", "sealed", "waits", "stopped", "away", "linger",
}

// shorter returns stories that lack one thing of s, the larger things first.
func (s story) shorter() (all []story) {
	add := func(change func(*story)) {
		c := story{s.cluster, s.thresholds, slices.Clone(s.jobs), slices.Clone(s.faults), s.end}
		change(&c)
		all = append(all, c)
	}
	addWithoutWords := func(line func(*story) *words) {
		for i, word := range *line(&s) {
			name, _, _ := strings.Cut(word, "=")
			if slices.Contains(optionalWords, name) {
				add(func(c *story) { *line(c) = slices.Delete(slices.Clone(*line(c)), i, i+1) })
			}
		}
	}

	for i := range slices.Backward(s.faults) {
		add(func(c *story) { c.faults = slices.Delete(c.faults, i, i+1) })
	}
	for i, j := range slices.Backward(s.jobs) {
		if len(s.jobs) > 1 {
			add(func(c *story) { c.jobs = slices.Delete(c.jobs, i, i+1) })
		}
		if plain := plainFlow(); j.flow.String() != plain.String() {
			add(func(c *story) { c.jobs[i].flow = plain })
		}
	}
	if n := len(s.thresholds); n > 0 {
		add(func(c *story) { c.thresholds = nil })
		for part := range slices.Chunk(s.thresholds, (n+3)/4) {
			isLeftOut := func(word string) bool { return slices.Contains(part, word) }
			add(func(c *story) { c.thresholds = slices.DeleteFunc(slices.Clone(c.thresholds), isLeftOut) })
		}
	}
	if s.cluster.number("nodes") > 3 {
		add(func(c *story) {
			isSize := func(word string) bool {
				return strings.HasPrefix(word, "nodes=") || strings.HasPrefix(word, "servers=")
			}
			c.cluster = append(words{"nodes=3", "servers=3"}, slices.DeleteFunc(slices.Clone(c.cluster), isSize)...)
		})
	}
	addWithoutWords(func(c *story) *words { return &c.cluster })
	for i := range s.jobs {
		addWithoutWords(func(c *story) *words { return &c.jobs[i].words })
	}
	for i := range s.faults {
		addWithoutWords(func(c *story) *words { return &c.faults[i].words })
	}
	addWithoutWords(func(c *story) *words { return &c.end })
	return all
}

func TestShrink(t *testing.T) {
	t.Parallel()
	s, err := parseStory(`cluster nodes=5 servers=5 zones=2 copies=2 udp
thresholds a.one=1 a.two=2 a.three=3
job x bucket spill
	read a seed=7 splits=1 keys=3 records=50 active=4095
	write a memory
job y spill
after 10 kill who=lead also=raft
after 20 power who=all at=published tear
after 30 join
after 40 cut who=raft how=mute for=100 at=put
end who=lead also=raft how=dead`)
	if err != nil {
		t.Fatal(err)
	}
	want, _ := parseStory(`cluster nodes=3 servers=3 copies=2
thresholds a.two=2
job x bucket
after 20 power who=all tear
after 40 cut who=raft how=mute for=100
end who=lead how=dead`)

	before, tried := s.String(), map[string]bool{}
	fails := func(c story) bool {
		text := c.String()
		isLucky := len(tried) == 1 && !tried[text] // one passes by chance
		tried[text] = true
		return !isLucky && strings.Contains(text, "bucket") && strings.Contains(text, "tear") &&
			strings.Contains(text, "mute") && strings.Contains(text, "a.two")
	}
	if got, _ := shrink(s, 1000, fails); got.String() != want.String() || s.String() != before {
		t.Errorf("got\n%v\nwant\n%v\nof\n%v", got, want, s)
	}
	if _, plays := shrink(s, 3, fails); plays != 3 {
		t.Errorf("got %d plays, want 3", plays)
	}
}
