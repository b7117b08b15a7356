package draw

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/test/kit/threshold"
)

var settingOptions = [][]string{
	{"parallelism=1", "parallelism=2", "parallelism=2", "parallelism=3"},
	{"", "", "", "micro-batches"}, {"", "", "disk"}, {"", "", "bucket", "behind"}, {"", "", "", "", "hosts=2"},
}

// workOptions are further settings; see timing.go. With few key groups, keys share a group and runs are cheap.
var workOptions = [][]string{
	append(slices.Repeat([]string{"groups=3", "groups=4", "groups=7"}, 4), "groups=12", ""),
	{"", "encode=60", "encode=200", "encode=200", "paced", "paced encode=60"},
}

// idleWeights favors, behind idle sources, the verbs that delay or hold back event time in a source's own task.
var idleWeights = map[string]int{"Retime": 16, "Call": 4, "CallBatch": 2}

var (
	mayRescale = []string{"", "parallelism=1", "parallelism=2", "parallelism=3"}
	mayPause   = []string{"", "down=1"}
	anyLength  = []string{"for=2", "for=7"}
)

// eventOptions has the choices of each event.
var eventOptions = map[string][][]string{
	"stop":      {mayRescale, mayPause},
	"kill":      {mayRescale, mayPause, {"", "point=*"}},
	"lose":      {mayRescale, mayPause, {"", "point=*", "stopped"}}, // the disk, after a kill or a stop
	"fail":      nil,                                                // a read
	"savepoint": nil,
	"rescale":   {mayRescale[1:]},
	"move":      {{"seed=*"}},
	"outage":    {anyLength, {"of-source", "of-sink", "of-bucket"}},
}

var (
	outputOptions = [][]string{{"", "", "", "Serve"}}
	endOptions    = [][]string{{"stop", "stop again", "drain"}}
)

// A drawing is a script that is being drawn, with the models of its streams and tables.
type drawing struct {
	*Script
	r      *rand.Rand
	models map[string]*model

	sourceOptions [][]string     // nil for the usual ones
	weights       map[string]int // of the verbs that do not have their own
}

// Draw returns the run of a seed. Its last output goes to one of the sinks.
func Draw(seed uint64, sinks []Sink) *Script {
	d := &drawing{r: rand.New(rand.NewPCG(seed, 0))}
	sources := 1
	if d.r.IntN(3) == 0 { // idle sources that meet others
		d.sourceOptions, d.weights, sources = idleOptions, idleWeights, 2
	}
	for !d.drawFlow() || len(d.Sources) < sources {
	}
	d.drawSettings()
	d.drawOutputs(pick(d.r, sinks))
	d.drawEvents()
	d.drawQueues()
	d.drawFailovers()
	return d.Script
}

// drawSettings draws the settings, the thresholds and the end. Some runs keep the thresholds that users have.
func (d *drawing) drawSettings() {
	d.Settings, d.End = d.choose(slices.Concat(settingOptions, workOptions)), d.choose(endOptions)
	d.drawCommits()
	d.Thresholds = threshold.Values{}
	if d.r.IntN(6) > 0 {
		d.Thresholds = threshold.Draw(d.r)
	}
	if d.r.IntN(2) == 0 { // each new volume is expensive
		delete(d.Thresholds, "snapshot.volume-batches")
	}
}

func (d *drawing) drawEvents() {
	for range d.r.IntN(5) {
		name := pick(d.r, slices.Sorted(maps.Keys(eventOptions)))
		if d.r.IntN(3) == 0 && hasBucket(d.Settings) {
			name = "lose"
		}
		e := Occurrence{d.drawTime(), Line{name, d.choose(eventOptions[name])}}
		if hasBucket(d.Settings) || name != "lose" && !e.Has("of-bucket") {
			d.Events = append(d.Events, e)
		}
	}
	if d.r.IntN(6) == 0 {
		d.Events = append(d.Events, Occurrence{d.drawTime(), Line{Name: "savepoint"}})
	} else if d.r.IntN(5) == 0 {
		d.drawDamage()
	}
	slices.SortStableFunc(d.Events, byOccurrence)
}

func byOccurrence(a, b Occurrence) int { return cmp.Compare(a.At, b.At) }

// drawTime returns the time of an event: among the records of a phase, at its end when the job is idle, or anywhere.
func (d *drawing) drawTime() time.Duration {
	at := time.Duration(d.r.Int64N(int64(phaseTime)))
	at = pick(d.r, []time.Duration{2*time.Second + at/4, 2*time.Second + at/4, phaseTime*3/4 + at/4, at})
	return (at + time.Duration(d.r.IntN(phases))*phaseTime).Truncate(10 * time.Millisecond)
}

func hasBucket(settings Words) bool { return settings.Has("bucket") || settings.Has("behind") }

func pick[T any](r *rand.Rand, from []T) T { return from[r.IntN(len(from))] }

// choose draws one alternative of each choice.
func (d *drawing) choose(choices [][]string) (w Words) {
	for _, alternatives := range choices {
		w = append(w, strings.Fields(strings.ReplaceAll(pick(d.r, alternatives), "*", fmt.Sprint(d.r.IntN(4096))))...)
	}
	return w
}

// drawFlow draws sources and steps, and reports whether they make a flow.
func (d *drawing) drawFlow() bool {
	d.Script, d.models = &Script{}, map[string]*model{}
	want := pick(d.r, []shape{aStream, aStream, aStream, aTable})
	if d.drawNode(want, 2+d.r.IntN(5), true) == "" || len(d.Steps) < 2 || len(d.Sources) == 0 {
		return false
	}
	return d.isDetermined()
}

// isDetermined reports whether the steps are allowed, and have only one right result after each phase.
func (s *Script) isDetermined() bool {
	for phase := range phases + 1 { // a part of the input may have ties that all of it has not
		if _, err := s.evaluate(time.Duration(phase+1)*phaseTime - 1); err != nil {
			return false
		}
	}
	return true
}

// drawNode draws a stream or table of up to some steps, and returns its name, or "" if it finds none.
func (d *drawing) drawNode(want shape, steps int, isLast bool) string {
	if steps == 0 {
		return d.drawLeaf(want)
	}
	var candidates []*verb
	for i, v := range verbs {
		if (v.gives == aStream) == (want == aStream) && (want != aConstantTable || len(v.takes) == 0) {
			weight := cmp.Or(d.weights[v.name], v.weight, 1)
			candidates = append(candidates, slices.Repeat([]*verb{&verbs[i]}, weight)...)
		}
	}
	for range 4 {
		script, models := *d.Script, maps.Clone(d.models)
		if name := d.drawStep(pick(d.r, candidates), want, steps, isLast); name != "" {
			return name
		}
		*d.Script, d.models = script, models
	}
	return ""
}

func (d *drawing) drawStep(v *verb, want shape, steps int, isLast bool) string {
	s := Step{Verb: v.name}
	steps--
	for i, takes := range slices.Backward(v.takes) { // tables are last, and need a step
		share, before := steps, len(d.Steps)
		if i > 0 {
			share = min(steps, d.r.IntN(steps+1)+int(bit(takes != aStream)))
		}
		if takes == aTable && want == aTimedTable {
			takes = want
		}
		name := d.drawNode(takes, share, false)
		if name == "" {
			return ""
		}
		s.Inputs, steps = slices.Insert(s.Inputs, 0, name), steps-(len(d.Steps)-before)
	}

	s.Name = fmt.Sprint("s", len(d.Steps)+1)
	for range 6 {
		s.Words = d.choose(v.options)
		if m := s.apply(d.models); m != nil && (isLast || want.fits(m)) && len(m.events)+len(m.changes) > 0 {
			d.Steps, d.models[s.Name] = append(d.Steps, s), m
			return s.Name
		}
	}
	return ""
}

// drawLeaf returns a new source, or a stream or table that the flow has already.
func (d *drawing) drawLeaf(want shape) string {
	names := slices.Sorted(maps.Keys(d.models))
	names = slices.DeleteFunc(names, func(name string) bool { return !want.fits(d.models[name]) })
	if want == aStream && len(d.Sources) < 3 && (len(names) == 0 || d.r.IntN(4) > 0) {
		options := sourceOptions
		if d.sourceOptions != nil {
			options = d.sourceOptions
		}
		l := Line{string(rune('a' + len(d.Sources))), d.choose(options)}
		d.Sources = append(d.Sources, l)
		newInput(l).addModels(d.models, time.Hour)
		return l.Name
	}
	if len(names) == 0 {
		return ""
	}
	return pick(d.r, names)
}

// drawOutputs writes the last step to a sink, and some other streams and tables to memory.
func (d *drawing) drawOutputs(sink Sink) {
	add := func(from string, sink Sink) {
		w := d.choose(sink.Options)
		if d.models[from].isTable {
			w = append(w, d.choose(outputOptions)...)
		}
		d.Outputs = append(d.Outputs, Output{from, Line{sink.Name, w}})
	}
	for _, l := range d.Sources {
		if aside := newInput(l).aside(); aside != "" {
			add(aside, Memory)
		}
	}
	last := len(d.Steps) - 1
	for _, s := range d.Steps[:last] {
		if d.r.IntN(5) == 0 {
			add(s.Name, Memory)
		}
	}
	add(d.Steps[last].Name, sink)
}
