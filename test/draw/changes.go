package draw

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// changeKinds are the ways in which a release differs from the one before.
var changeKinds = []string{
	"add", "add", "write", "remove", "remove", "version", "version", "version", "argument", "argument", "rewire",
	"rewire", "back", "back", "From", "reset", "reset", "reset", "AsOf",
}

// needsQuiet reports whether a change gives a step only the later records of a source. To know which these are, it
// comes when the flow has read all records so far.
func needsQuiet(kind string) bool { return kind == "reset" || kind == "AsOf" }

var (
	deployOptions = [][]string{{"", "stopped"}, mayRescale}
	fillGroups    = []string{"groups=4", "groups=12", "groups=12", "groups=24"} // each task has several to send
	fillOptions   = [][]string{{"", "fill=900", "fill=1800", "fill=1800", "fill=2400"}}
	duringFill    = []string{
		"", "deploy", "deploy", "refuse", "kill", "kill", "kill", "kill", "stop", "stop", "lose", "lose", "rescale",
		"move", "savepoint",
	}
	// derivedVerbs make tables that the engine can rebuild.
	derivedVerbs = []string{"MapRows", "Regroup", "JoinTables", "JoinBy", "Rank", "Latest"}
)

// A release is one version of a flow.
type release struct {
	steps   []Step
	outputs []int // in Script.Outputs
}

// An evolution is a drawing of a flow that changes. Its script has the steps of the release that is being drawn.
type evolution struct {
	drawing
	outputs  []int
	releases []release
	earliest int // the first release to which the flow can go back and keep its state
	named    int // steps
	versions int
}

// DrawChanges returns the run of a seed in which a flow of tables changes.
func DrawChanges(seed uint64) *Script {
	e := &evolution{drawing: drawing{r: rand.New(rand.NewPCG(seed, 4))}}
	for !e.drawFirst() {
	}
	e.drawSettings()
	e.Settings = append(e.Settings, e.choose(fillOptions)...)
	e.Settings = append(without(e.Settings, "groups"), pick(e.r, fillGroups))
	e.Settings = without(e.Settings, "behind") // a sink could be ahead of the flow
	e.Events = []Occurrence{{8 * time.Second, Line{"savepoint", nil}}}
	for phase, isQuiet := 1, true; phase <= phases; phase++ {
		before := len(e.Events)
		for tries := e.r.IntN(4); tries > 0 && len(e.Events) == before; tries-- {
			e.drawPhase(phase, isQuiet)
		}
		isQuiet = len(e.Events) == before
	}
	if e.goesBack() { // the savepoint is on the disk
		e.Events = slices.DeleteFunc(e.Events, func(o Occurrence) bool { return o.Name == "lose" })
	}
	e.merge()
	return e.Script
}

func without(w Words, names ...string) Words {
	return slices.DeleteFunc(slices.Clone(w), func(word string) bool { return slices.Contains(names, nameOf(word)) })
}

// drawFirst draws the first release, and reports whether there is one.
func (e *evolution) drawFirst() bool {
	e.Script, e.models, e.outputs = &Script{}, map[string]*model{}, nil
	if e.drawNode(aTable, 1+e.r.IntN(3), false) == "" || len(e.Sources) == 0 {
		return false
	}
	for i, l := range e.Sources { // each phase is read in its time, and all results become due
		e.Sources[i].Words = append(without(l.Words, "lag", "MaxDrift", "closes"), "closes=7")
	}
	for i, s := range e.Steps {
		if s.Verb == "Upsert" && !s.Has("Expire") && e.r.IntN(3) == 0 {
			e.Steps[i].Words = append(s.Words, "TableRows")
		}
	}
	if !e.isValid() {
		return false
	}
	for _, s := range e.Steps {
		if e.r.IntN(8) == 0 {
			e.write(s.Name, Memory)
		}
	}
	e.write(e.Steps[len(e.Steps)-1].Name, mirrors)
	e.named, e.releases = len(e.Steps), []release{{e.Steps, e.outputs}}
	if e.r.IntN(3) > 0 && e.drawRelease("add", 0) {
		e.releases = e.releases[1:]
	}
	return true
}

// isValid reports whether the steps make a flow that a fill can pass.
func (e *evolution) isValid() bool {
	holdsRows := func(s Step) bool { return s.Verb == "Latest" && !s.Has("AtBarrier") }
	return !slices.ContainsFunc(e.Steps, holdsRows) && e.isDetermined()
}

func (e *evolution) write(from string, sink Sink) {
	w := e.choose(sink.Options)
	if sink.Name == mirrors.Name {
		w = append(w, e.choose(outputOptions)...)
	}
	e.outputs = append(slices.Clip(e.outputs), len(e.Outputs))
	e.Outputs = append(e.Outputs, Output{from, Line{sink.Name, w}})
}

// drawPhase draws a deployment, and an event that may come during its fill.
func (e *evolution) drawPhase(phase int, isQuiet bool) {
	start, kind := time.Duration(phase)*phaseTime, pick(e.r, changeKinds)
	at := start + time.Duration(e.r.IntN(350))*10*time.Millisecond
	if needsQuiet(kind) {
		at = start + time.Second/2
	}
	if needsQuiet(kind) && (!isQuiet || phase == phases) || !e.deploy(at, kind, phase) {
		return
	}

	at += time.Duration(10+e.r.IntN(140)) * 10 * time.Millisecond
	switch name := pick(e.r, duringFill); {
	case name == "deploy":
		if kind := pick(e.r, changeKinds); !needsQuiet(kind) {
			e.deploy(at, kind, phase)
		}
	case name != "" && (name != "lose" || hasBucket(e.Settings)):
		e.Events = append(e.Events, Occurrence{at, Line{name, e.choose(eventOptions[name])}})
	}
}

// deploy draws the next release and its event, and reports whether it has found one.
func (e *evolution) deploy(at time.Duration, kind string, phase int) bool {
	if !e.drawRelease(kind, phase) {
		return false
	}
	n := len(e.releases) - 1
	if needsQuiet(kind) || kind == "From" {
		e.earliest = n
	}
	w := append(Words{fmt.Sprint("release=", n), kind}, e.choose(deployOptions)...)
	e.Events = append(e.Events, Occurrence{at, Line{"deploy", w}})
	return true
}

// drawRelease adds a release with a change of some kind, and reports whether it has found one.
func (e *evolution) drawRelease(kind string, phase int) bool {
	last, outputs := e.releases[len(e.releases)-1], len(e.Outputs)
	losesOrder := func(s Step) bool {
		return (&Script{Steps: last.steps}).mayGetOrder(s) && !e.mayGetOrder(s) && !e.mayChange(s.Name)
	}
	for range 8 {
		e.Steps, e.outputs = slices.Clone(last.steps), last.outputs
		if e.change(kind, phase) && !slices.ContainsFunc(e.Steps, losesOrder) && e.isValid() {
			e.releases = append(e.releases, release{e.Steps, e.outputs})
			return true
		}
		e.Outputs = e.Outputs[:outputs]
	}
	return false
}

// change changes the flow at a random step, and reports whether the manual lets it resume.
func (e *evolution) change(kind string, phase int) bool {
	i := e.r.IntN(len(e.Steps))
	s, since := &e.Steps[i], fmt.Sprint("since=", phase)
	isDerived := slices.Contains(derivedVerbs, s.Verb) && e.mayChange(s.Name)
	switch kind {
	case "add":
		v := verbNamed(pick(e.r, derivedVerbs))
		e.add(v, e.pickTables(len(v.takes), e.Steps), e.choose(v.options), mirrors)
		return true
	case "AsOf":
		e.add(verbNamed("AsOf"), []string{pick(e.r, e.Sources).Name, s.Name}, Words{since}, Memory)
		return true
	case "write":
		e.write(s.Name, mirrors)
		return verbNamed(s.Verb).gives != aStream
	case "remove":
		e.remove(s.Name)
	case "version":
		e.raiseVersion(s)
	case "argument":
		s.Words = e.otherArguments(*s)
	case "rewire":
		s.Inputs = e.pickTables(len(s.Inputs), e.Steps[:i])
	case "reset":
		s.Words = append(without(s.Words, "since"), since)
		e.raiseVersion(s)
		return (s.Verb == "Upsert" || s.Verb == "Fold") && len(s.Inputs[0]) == 1 && e.mayChange(s.Name) // of a source
	default:
		to := 0
		if kind == "back" {
			to = e.earliest + e.r.IntN(len(e.releases)-e.earliest)
		}
		e.Steps, e.outputs = e.releases[to].steps, e.releases[to].outputs
		return kind == "From" || to < len(e.releases)-1
	}
	return isDerived
}

// mayChange reports whether all that is behind a step can be rebuilt.
func (e *evolution) mayChange(name string) bool {
	return !slices.ContainsFunc(e.Steps, func(s Step) bool {
		return slices.Contains(s.Inputs, name) && !(slices.Contains(derivedVerbs, s.Verb) && e.mayChange(s.Name))
	}) && !slices.ContainsFunc(e.outputs, func(i int) bool {
		return e.Outputs[i].From == name && e.Outputs[i].Name != mirrors.Name
	})
}

// pickTables returns the names of n of some steps. One that is no table makes the flow invalid.
func (e *evolution) pickTables(n int, from []Step) (names []string) {
	for range n {
		names = append(names, "")
		if len(from) > 0 {
			names[len(names)-1] = pick(e.r, from).Name
		}
	}
	return names
}

func (e *evolution) add(v *verb, inputs []string, w Words, sink Sink) {
	e.named++
	name := fmt.Sprint("s", e.named)
	e.Steps = append(e.Steps, Step{name, v.name, inputs, w})
	e.write(name, sink)
}

// remove removes a step with all that is behind it.
func (e *evolution) remove(name string) {
	steps := e.Steps
	e.Steps = slices.DeleteFunc(slices.Clone(steps), func(s Step) bool { return s.Name == name })
	e.outputs = slices.DeleteFunc(slices.Clone(e.outputs), func(i int) bool { return e.Outputs[i].From == name })
	for _, s := range steps {
		if slices.Contains(s.Inputs, name) {
			e.remove(s.Name)
		}
	}
}

func (e *evolution) raiseVersion(s *Step) {
	e.versions++
	s.Words = append(without(s.Words, "Version"), fmt.Sprint("Version=", e.versions))
}

// otherArguments draws the words of a step again. The engine sees such changes without a version.
func (e *evolution) otherArguments(s Step) Words {
	w := without(e.choose(verbNamed(s.Verb).options), slices.Collect(maps.Keys(aggregates))...)
	switch s.Verb {
	case "Regroup": // some others have the same name
		w = append(w, pick(e.r, []string{"Count", "Sum", "Max", "List"}))
	case "Rank":
		w = append(w, fmt.Sprint("fewer=", 1-s.Int("fewer")))
	}
	if s.Has("Version") {
		w = append(w, fmt.Sprint("Version=", s.Int("Version")))
	}
	return w
}

// merge gives the script the steps of all releases, and marks each step and output with those that have it.
func (e *evolution) merge() {
	e.Steps = nil
	steps, outputs := map[string]int{}, make([]int, len(e.Outputs))
	for n, r := range e.releases {
		for _, s := range r.steps {
			if steps[fmt.Sprint(s)] == 0 {
				e.Steps = append(e.Steps, s)
			}
			steps[fmt.Sprint(s)] |= 1 << n
		}
		for _, i := range r.outputs {
			outputs[i] |= 1 << n
		}
	}
	mark := func(w *Words, releases int) {
		if releases != 1<<len(e.releases)-1 {
			*w = append(slices.Clip(*w), fmt.Sprint("in=", releases))
		}
	}
	for i, s := range e.Steps {
		mark(&e.Steps[i].Words, steps[fmt.Sprint(s)])
	}
	for i := range e.Outputs {
		mark(&e.Outputs[i].Words, outputs[i])
	}
	slices.SortStableFunc(e.Steps, func(a, b Step) int { // each step has inputs with lower numbers
		return cmp.Or(cmp.Compare(len(a.Name), len(b.Name)), strings.Compare(a.Name, b.Name))
	})
}

// changeVocabulary returns the words that runs with changes must have.
func changeVocabulary() []string {
	all := map[string]bool{"Upsert TableRows": true, "refused": true, "evicted": true}
	all["task.fill"], all[resumed+ofBackfill], all[resumed+ofSavepoint] = true, true, true
	addWords(all, "deploy", changeKinds)
	addWords(all, "mirror", mirrors.Options[0])
	for _, verb := range derivedVerbs {
		all[verb+" Version"] = true
	}
	for _, what := range []string{"deploy", "kill", "stop", "rescale", "disk", "hosts", "micro-batches"} {
		all[what+inFill] = true
	}
	return slices.Sorted(maps.Keys(all))
}
