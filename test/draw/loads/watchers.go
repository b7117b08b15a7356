package loads

import (
	"fmt"
	"maps"
	"sync/atomic"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/test/draw/watch"
)

// watchers has the clients of the served table, and their oracles.
type watchers struct {
	served   *watch.Table
	audience *watch.Audience
	watched  atomic.Pointer[actors.Job] // of the latest process
	plain    observer                   // that has seen nothing
	holds    map[int]string             // as in the database
}

// wantedOfWatchers returns the hits that a search of some runs must have.
func wantedOfWatchers(runs int) []string {
	all := append(watch.Usual(), through(reread))
	if runs >= 100 { // few clients stay for as long as a bad row
		all = append(all, through(badRow))
	}
	for _, event := range []string{"kill", "stop", "deploy", "rescale", "move"} {
		all = append(all, watch.After(event))
	}
	return all
}

// through returns the hit of a client that has followed the table while results were held back for a reason.
func through(hold string) string { return "watcher through " + hold }

func (w *watchers) startWatchers(seed uint64) {
	w.served = watch.NewTable(seed, watch.Traits{MayChange: true})
	w.audience = watch.Start(seed, w.served, watch.OfJob(w.watched.Load, "served"), Keys)
}

// judgeWatchers waits until all clients have the last result, and judges what they have seen.
func (r *run) judgeWatchers() (watch.Hits, error) {
	answers := r.plain.answers[r.release]
	r.audience.Gather()
	for tries := 30; ; tries-- { // a move may be under way
		if err := r.observe(time.Second); err != nil {
			return nil, err
		}
		err := r.audience.Lacks(answers[len(answers)-1])
		if err == nil {
			break
		} else if tries == 0 {
			return nil, err
		}
	}

	hits, err := r.audience.Judge()
	for _, views := range r.audience.Views() {
		if err == nil {
			err = r.judgeViews(views, hits)
		}
	}
	return hits, err
}

// judgeViews compares the copies of one client with plain loops, over all its streams.
func (w *watchers) judgeViews(views []watch.View, hits watch.Hits) error {
	o := w.plain
	for _, v := range views {
		before := o.state
		if !o.see(func(answer Rows) bool { return maps.Equal(v.Scope.Of(answer), v.Rows) }) {
			return fmt.Errorf("a watcher of %v has %v at commit %d, which no state from %d on gives", v.Scope, v.Rows,
				v.Commit, o.state)
		}
		for state, hold := range w.holds {
			if !v.IsMark && v.Scope == watch.Whole && before < state && state <= o.state {
				hits[through(hold)]++
			}
		}
	}
	return nil
}
