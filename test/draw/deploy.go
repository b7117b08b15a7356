package draw

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/restore"
)

// isIn reports whether a release has the step or output with the words.
func (w Words) isIn(release int) bool { return !w.Has("in") || w.Int("in")>>release&1 == 1 }

// inRelease returns the script without the steps of other releases.
func (s *Script) inRelease(n int) *Script {
	one := *s
	one.Steps = slices.DeleteFunc(slices.Clone(s.Steps), func(x Step) bool { return !x.isIn(n) })
	return &one
}

func (s *Script) goesBack() bool {
	return slices.ContainsFunc(s.Events, func(o Occurrence) bool { return o.Has("From") })
}

// mayGetOrder reports whether a step may get InOrder from a step behind it. It is rebuilt when it loses the option.
func (s *Script) mayGetOrder(x Step) bool {
	needsOrder := func(y Step) bool {
		return slices.Contains(y.Inputs, x.Name) && (y.Has("InOrder") || y.Verb == "AsOf" || s.mayGetOrder(y))
	}
	return slices.Contains(derivedVerbs, x.Verb) && !x.Has("InOrder") && slices.ContainsFunc(s.Steps, needsOrder)
}

// lineage describes a step and all before it.
func (s *Script) lineage(name string) string {
	for _, x := range s.Steps {
		if x.Name == name {
			name = fmt.Sprint(x.Name, x.Verb, without(x.Words, "in"), s.mayGetOrder(x))
			for _, in := range x.Inputs {
				name += "(" + s.lineage(in) + ")"
			}
			break
		}
	}
	return name
}

// outputs yields the outputs of the running release, with their numbers.
func (r *run) outputs() iter.Seq2[int, Output] {
	return func(yield func(int, Output) bool) {
		for i, o := range r.Outputs {
			if o.isIn(r.release) && !yield(i, o) {
				return
			}
		}
	}
}

// use makes a release the one that the next process runs.
func (r *run) use(release int) (err error) {
	r.release, r.Script = release, r.releases.inRelease(release)
	r.models, err = r.evaluate(time.Hour)
	return err
}

// plan returns what a start would do, as the command plan does.
func (r *run) plan() (*actors.Resumption, error) {
	g, err := r.graph()
	if err != nil {
		return nil, err
	}
	return actors.Resume(g, r.config(&process{run: r}))
}

// deploy prepares the start of a release. The flags that it needs stay until it has taken a checkpoint.
func (r *run) deploy(w Words) error {
	if w.Has("From") {
		r.from.Store(cmp.Or(r.savepointList()...))
		r.hasGoneBack = true
	}
	if w.Has("reset") {
		r.dropsState.Store(true)
	}
	if err := r.use(w.Int("release")); err != nil {
		return err
	}
	r.disturb(5*interval + r.backfillTime())

	if _, err := r.plan(); !r.dropOutput(err) {
		return err
	}
	return nil
}

// dropOutput lets the next start drop state if a refusal is only about sinks, and reports whether it is.
func (r *run) dropOutput(err error) bool {
	isOfStep := func(x restore.Refusal) bool {
		return (!strings.HasPrefix(x.Step, "out") || x.State != "") && !strings.Contains(x.Error(), "can be rebuilt")
	}
	if refusal, ok := errors.AsType[*restore.Error](err); ok && !slices.ContainsFunc(refusal.Refusals, isOfStep) {
		r.dropsState.Store(true) // a sink appends behind a rebuild, or is removed with output in the checkpoint
		return true
	}
	return false
}

// refuse starts a flow in which the first tables have another version. If the plan refuses that, so must the start,
// and it must leave the checkpoint and the sinks as they are.
func (r *run) refuse() error {
	before, err := r.plan()
	if err != nil {
		return err
	}
	good, bad, outputs := r.Script, r.inRelease(r.release), r.readAll()
	for i, s := range bad.Steps {
		if s.Verb == "Upsert" || s.Verb == "Fold" {
			bad.Steps[i].Words = append(without(s.Words, "Version"), "Version=99")
		}
	}
	r.Script = bad
	if _, err = r.plan(); err == nil { // they are empty, or the start may drop them
		r.Script = good
		return nil
	}

	err = r.start()
	r.Script = good
	r.starts++ // aliases alternate with the starts
	if err != nil {
		return err
	}
	if !r.process.await(time.Minute) || !errors.As(r.process.err, new(*restore.Error)) {
		return errors.New("a start that the plan refuses is not refused")
	}
	r.hit("refused")
	after, err := r.plan()
	if err == nil && (after.Manifest.ID != before.Manifest.ID || !reflect.DeepEqual(r.readAll(), outputs)) {
		err = errors.New("a refused start has changed the state or the output")
	}
	return err
}

func (r *run) readAll() (all [][]Event) {
	for _, d := range r.destinations {
		events, _ := d.Read() // the comparison reports the error
		all = append(all, events)
	}
	return all
}

// inFill ends the word for an event or setting that a fill has had.
const inFill = " in a fill"

// backfillTime returns the longest time that the setting fill adds to a start.
func (r *run) backfillTime() time.Duration {
	return time.Duration(len(r.Steps)) * r.Settings.millis("fill")
}

// noteFill notes an event and the settings, if a backfill is under way.
func (r *run) noteFill(event string) {
	if r.release > 0 && r.process.Stats().Filling {
		r.hitEach("", append(Words{event}, r.Settings...), inFill)
		r.disturb(5*interval + r.backfillTime())
	}
}

// pastOf reports whether an output has had the same table since it was added, and whether the first release had it.
func (r *run) pastOf(o Output) (isSteady, isOriginal bool) {
	first := r.release
	for first > 0 && o.isIn(first-1) && r.releases.inRelease(first-1).lineage(o.From) == r.lineage(o.From) {
		first--
	}
	isSteady = first == 0 || o.Has("in") && o.Int("in")&(1<<first-1) == 0
	return isSteady && !r.hasGoneBack, first == 0
}

// renamesSplitter reports whether each start renames a step that splits hot keys. The splitter has no alias, so it is a
// new step then. Like any change, that restarts a backfill which is under way.
func (r *run) renamesSplitter() bool {
	return slices.ContainsFunc(r.Steps, func(s Step) bool { return s.Has("Alias") && s.Has("SplitHotKeys") })
}

// checkMirror checks that a mirror has had only the fills that it needs. It reports whether its rows must add up to its
// table. Those of a sink that appends do not, if it has missed some, or has got those of another table.
func (r *run) checkMirror(o Output, m mirrored) (isWhole bool, err error) {
	isSteady, isOriginal := r.pastOf(o)
	hasPreload := slices.ContainsFunc(r.releases.Steps, func(s Step) bool { return s.Verb == "Preload" })
	most := r.release + r.newSplitters
	if o.Has("appends") || isSteady && isOriginal {
		most = 0
	}
	if r.isFromSavepoint && o.Has("NeedsRows") {
		most++
	}
	if m.fills > most || most == 0 && m.untimed > 0 && !hasPreload {
		return false, fmt.Errorf("has had %d fills and %d batches of stored rows, want at most %d fills",
			m.fills, m.untimed, most)
	}
	return o.Has("NeedsRows") || isSteady && (isOriginal || o.Has("Fill")), nil
}
