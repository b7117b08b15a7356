package draw

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

var (
	seeds = flag.Uint64("seeds", 0, "play this many seeds in place of the fixed list")
	from  = flag.Uint64("from", 1, "the first of these seeds")
)

// AskedSeeds returns the seeds that the flags -seeds and -from name, or nil.
func AskedSeeds() (list []uint64) {
	for i := range *seeds {
		list = append(list, *from+i)
	}
	return list
}

// Search plays a fixed list of seeds, or those that the flags -seeds and -from name. The list has the first n seeds,
// and later ones with the words that these lack. The test fails if a word that is wanted has taken effect in no run,
// unless only a few seeds are asked for.
func Search(t *testing.T, sinks []Sink, n uint64, isWanted func(word string) bool) {
	wanted := slices.DeleteFunc(Vocabulary(sinks), func(word string) bool { return !isWanted(word) })
	search(t, sinks, n, wanted, func(seed uint64) *Script { return Draw(seed, sinks) })
}

func search(t *testing.T, sinks []Sink, n uint64, wanted []string, draw func(seed uint64) *Script) {
	var list []uint64
	switch {
	case *seeds > 0:
		list = AskedSeeds()
	case len(wanted) > 0:
		list = storedList(t, draw, n, wanted)
	default:
		list = fixedList(draw, n, nil)
	}
	playList(t, sinks, list, wanted, draw)
}

// playList plays some seeds, and fails if a word that is wanted has taken effect in none; see [Search].
func playList(t *testing.T, sinks []Sink, list []uint64, wanted []string, draw func(seed uint64) *Script) {
	c := &tally{Hits: map[string]int{}}
	if *seeds > batchSize && *workers > 1 {
		c.delegate(t, list)
	} else {
		for _, seed := range list {
			t.Run(fmt.Sprint(seed), func(t *testing.T) { c.play(t, draw(seed), sinks) })
		}
	}
	missing := slices.DeleteFunc(wanted, func(word string) bool { return c.Hits[word] > 0 })
	if len(missing) > 0 && c.Played == len(list) && (*seeds == 0 || *seeds >= 2000) {
		t.Errorf("no run had: %s; if the generator has changed, run the test with -new-list",
			strings.Join(missing, ", "))
	}
	if err := c.save(); err != nil {
		t.Error(err)
	}
	if testing.Verbose() {
		t.Logf("%d runs had: %v", c.Played, c.Hits)
	}
}

// play plays a script, and counts its words.
func (c *tally) play(t *testing.T, s *Script, sinks []Sink) {
	happened := Play(t, s, sinks)
	c.Played++
	for word := range s.words() {
		happened[word] = happened[word] || !mayNotHappen(word)
	}
	for word, has := range happened {
		c.Hits[word] += int(bit(has))
	}
}

// effects are what a search must have seen, although no line of a script can ask for it. Those with a dot are
// failpoints.
var effects = []string{
	"state.copy-on-write", "state.merge-runs", "state.new-base", "state.renumber", "snapshot.compact",
	"snapshot.scrub", "snapshot.evacuate", "lead.rewrite-damaged",
	"lead.commit", "lead.overlap", "lead.commit-falls-back", "snapshot.fold", resumed + ofCommit,
	"lead.overlap-savepoint", "task.step-aside", "commit to bucket",
	"remedy -allow-repeats", "remedy -allow-gaps",
	"acknowledged", "acknowledged with bucket", "acknowledged with behind", "acknowledged with hosts",
	resumed + ofCheckpoint, resumed + ofSavepoint, resumed + ofHealed, resumed + ofLatest, resumed + "bucket",
	"kill" + whenIdle, "stop" + whenIdle, "lose" + whenIdle, "savepoint" + whenIdle, "rescale" + whenIdle,
	"move" + whenIdle,
}

// mayNotHappen reports whether a word counts only if the run has seen its effect.
func mayNotHappen(word string) bool {
	return slices.Contains([]string{
		"fail", "savepoint", "rescale", "move", "outage of-sink", "outage of-bucket", "kill point", "lose point",
		"evicted", "damage", "damage flip", "damage delete", "damage stopped", "failover of-store", "failover of-target",
		inOneDatabase,
	}, word)
}

// addWords adds the words of a line: its subject, and each option with the subject. Aggregates stand alone, because
// there are too many pairs.
func addWords(to map[string]bool, subject string, w Words) {
	to[subject] = true
	for _, word := range w {
		if _, ok := aggregates[word]; ok {
			to["agg "+word] = true
		} else {
			to[subject+" "+nameOf(word)] = true
		}
	}
}

// addSink adds a sink and its options, each with each setting.
func addSink(to map[string]bool, l Line, settings Words) {
	addWords(to, l.Name, l.Words)
	for _, setting := range settings {
		to[l.Name+" with "+nameOf(setting)] = true
		for _, word := range l.Words {
			if word != "Serve" && hasBucket(Words{setting}) {
				to[l.Name+" "+nameOf(word)+" with "+setting] = true
			}
		}
	}
}

// words returns all that a script has of the [Vocabulary].
func (s *Script) words() map[string]bool {
	all := map[string]bool{"evicted": s.Settings.Has("disk"), inOneDatabase: s.isInOneDatabase()}
	for _, l := range s.Sources {
		addWords(all, "Read", l.Words)
		if l.Has("Idle") && len(s.Sources) > 1 {
			addWords(all, "Idle", slices.Concat(l.Words, s.Settings))
			for _, x := range s.Steps {
				if slices.Contains(x.Inputs, l.Name) {
					all["Idle before "+x.Verb] = true
				}
			}
		}
	}
	for _, x := range s.Steps {
		addWords(all, x.Verb, x.Words)
	}
	for _, o := range s.Outputs {
		addSink(all, o.Line, s.Settings)
		all["Serve"] = all["Serve"] || o.Has("Serve")
	}
	for _, e := range s.Events {
		addWords(all, e.Name, e.Words)
	}
	// The fixed list must not rely on events that can hardly take effect.
	sink := s.Outputs[len(s.Outputs)-1].Name
	all["outage of-sink"] = all["outage of-sink"] && sink != Memory.Name && sink != files.Name
	all["kill point"] = slices.ContainsFunc(s.Events, func(o Occurrence) bool {
		return o.Name == "kill" && o.Has("point") && o.At%phaseTime < phaseTime/4
	})
	addWords(all, "set", s.Settings)
	addWords(all, "end", s.End)
	maps.DeleteFunc(all, func(_ string, has bool) bool { return !has })
	return all
}

// Vocabulary returns all that runs can have: each verb, sink and event, alone and with each of its options, each
// sink with each setting, an idle source with each option and setting, and the rare paths of the engine.
func Vocabulary(sinks []Sink) []string {
	flatten := func(choices [][]string) Words { return strings.Fields(strings.Join(slices.Concat(choices...), " ")) }
	all := map[string]bool{"Serve": true, "evicted": true, inOneDatabase: true}
	addWords(all, "Read", flatten(slices.Concat(sourceOptions, queueOptions)))
	addWords(all, "Idle", without(flatten(slices.Concat(idleOptions, settingOptions)), "files", "lag"))
	for verb := range idleWeights {
		all["Idle before "+verb] = true
	}
	for _, word := range effects {
		all[word] = true
	}
	addWords(all, "damage", flatten(damageOptions))
	addWords(all, "set", append(flatten(workOptions), "database", "apart"))
	addWords(all, "failover", flatten(failoverOptions))
	for _, v := range verbs {
		addWords(all, v.name, flatten(v.options))
	}
	for _, s := range sinks {
		addSink(all, Line{s.Name, flatten(s.Options)}, flatten(settingOptions))
	}
	for name, choices := range eventOptions {
		addWords(all, name, flatten(choices))
	}
	addWords(all, "set", flatten(settingOptions))
	addWords(all, "end", flatten(endOptions))
	return slices.Sorted(maps.Keys(all))
}

// PlayFiles plays the scripts that match a pattern.
func PlayFiles(t *testing.T, pattern string, sinks []Sink) {
	paths, err := filepath.Glob(pattern)
	if err != nil || len(paths) == 0 {
		t.Fatalf("no script matches %s: %v", pattern, err)
	}
	for _, path := range paths {
		t.Run(filepath.Base(path), func(t *testing.T) {
			text, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			s, err := Parse(string(text))
			if err != nil {
				t.Fatal(err)
			}
			Play(t, s, sinks)
		})
	}
}
