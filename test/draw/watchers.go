package draw

import (
	"fmt"
	"maps"
	"slices"
	"sync/atomic"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/test/draw/watch"
)

// Each output with the word Serve has watchers, which package watch draws and judges.

// servedKeys is greater than the keys of all tables.
const servedKeys = 8

// watchers has the clients of the served tables of a run.
type watchers struct {
	served    map[int]*watch.Table       // by output
	audiences map[int]*watch.Audience    // likewise; nil in a fork
	watched   atomic.Pointer[actors.Job] // of the latest process
}

func servedName(output int) string { return fmt.Sprintf("out%d-served", output) }

// newServed returns a table for each output that is served in some release.
func (s *Script) newServed() map[int]*watch.Table {
	traits := watch.Traits{
		MayGoBack: s.goesBack() || s.hasEvent("failover") || s.hasEvent("lose") && s.Settings.Has("behind"),
		MayChange: slices.ContainsFunc(s.Outputs, func(o Output) bool { return o.Name == mirrors.Name }),
	}
	all := map[int]*watch.Table{}
	for i, o := range s.Outputs {
		if o.Has("Serve") {
			all[i] = watch.NewTable(s.watchSeed(i), traits)
		}
	}
	return all
}

// serve serves the table of an output, and writes it to its history.
func (w *watchers) serve(t table, output int) {
	name, value := servedName(output), func(_ int64, e Event) (int64, bool) { return e.V, true }
	dataflow.Serve(t, name, w.served[output].Options()...)
	w.served[output].Write(dataflow.MapRows(t, name+"-values", value), name+"-history")
}

// watchSeed returns the seed for the clients of an output, which have no words in a script.
func (s *Script) watchSeed(output int) uint64 { return uint64(s.Sources[0].Int("seed")<<8 + output) }

// startAudiences lets clients watch all served tables.
func (r *run) startAudiences(source func(table string) watch.Source) {
	r.audiences = map[int]*watch.Audience{}
	for i, t := range r.served {
		r.audiences[i] = watch.Start(r.watchSeed(i), t, source(servedName(i)), servedKeys)
	}
}

func (w *watchers) closeAudiences() {
	for _, a := range w.audiences {
		a.Close()
	}
}

func (w *watchers) noteForWatchers(event string) {
	for _, a := range w.audiences {
		a.Note(event)
	}
}

// checkWatchers checks that the clients have the latest commit of each table. That must be what plain loops say, if
// all results of the table's model are due.
func (r *run) checkWatchers(models map[string]*model) error {
	for i, o := range r.outputs() {
		a, m := r.audiences[i], models[o.From]
		if a == nil {
			continue
		}
		isDue := r.due(m) > closed
		if err := a.LacksLatest(); err != nil && (isDue || !r.hasSource("Advance")) { // that changes tables at any time
			return fmt.Errorf("%s: %w", o.From, err)
		}
		if err := a.Lacks(m.rowsAt(endOfTime)); err != nil && isDue {
			return fmt.Errorf("%s: %w by plain loops", o.From, err)
		}
	}
	return nil
}

// gatherWatchers checks that all clients of a calm flow reach its final tables.
func (r *run) gatherWatchers() error {
	if len(r.audiences) == 0 {
		return nil
	}
	for _, a := range r.audiences {
		a.Gather()
	}
	if err := r.waitUntil(sinceStart() + interval); err != nil {
		return err
	}
	return r.checkWatchers(r.models)
}

// expectEnd is [watch.Audience.ExpectEnd] for all tables.
func (w *watchers) expectEnd() (hasEnded func()) {
	var all []func()
	for _, a := range w.audiences {
		all = append(all, a.ExpectEnd())
	}
	return func() {
		for _, f := range all {
			f()
		}
	}
}

// expectCalmEnd calls expectEnd unless streams may be about to start again.
func (r *run) expectCalmEnd() (hasEnded func()) {
	if sinceStart() < r.calmFrom || r.process.unanswered.Load() > 0 || r.service.mustFail.Load() ||
		r.service.failedAt.Load() > 0 || r.Thresholds[watch.CommitLimit] > 0 {
		return func() {}
	}
	return r.expectEnd()
}

// judgeWatchers is [watch.Audience.Judge] for all tables. Those of a drained flow must end as plain loops say.
func (r *run) judgeWatchers(isDrained bool) (watch.Hits, error) {
	for i, o := range r.outputs() {
		if t := r.served[i]; t != nil && isDrained {
			if got, want := t.Latest(), r.models[o.From].rowsAt(endOfTime); !maps.Equal(got, want) {
				return nil, fmt.Errorf("the history of %s ends with %v, want %v", o.From, got, want)
			}
		}
	}
	all := watch.Hits{}
	for _, i := range slices.Sorted(maps.Keys(r.audiences)) {
		hits, err := r.audiences[i].Judge()
		if err != nil {
			return nil, fmt.Errorf("%s: %w", r.Outputs[i].From, err)
		}
		all.Add(hits)
	}
	return all, nil
}

// endWatchers judges the clients of a flow that has ended.
func (r *run) endWatchers() error {
	hits, err := r.judgeWatchers(r.End.Has("drain"))
	if n := hits[watch.Restarts]; n > 0 && len(r.Events) == 0 && r.Thresholds[watch.CommitLimit] == 0 {
		return fmt.Errorf("watchers have started again %d times without a reason", n)
	}
	for hit, n := range hits {
		if n > 0 {
			r.hit(hit)
		}
	}
	return err
}

// Served returns the script with the word Serve for each output of a table, or nil if there is none.
func (s *Script) Served() *Script {
	served, hasTable := *s, false
	served.Outputs = slices.Clone(s.Outputs)
	for i, o := range s.Outputs {
		makesTable := func(x Step) bool { return x.Name == o.From && verbNamed(x.Verb).gives != aStream }
		if slices.ContainsFunc(s.Steps, makesTable) {
			served.Outputs[i].Words, hasTable = append(without(o.Words, "Serve"), "Serve"), true
		}
	}
	if !hasTable {
		return nil
	}
	return &served
}
