package watch

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"
)

// endTime is how long the stream of a job that has ended may go on.
const endTime = time.Minute

// Judge closes the audience, and checks all that its clients have seen. The history must have each commit that they may
// have seen, so the job must have ended well, or be idle.
func (a *Audience) Judge() (Hits, error) {
	a.Gather()
	err := a.awaitEnds()
	a.Close()
	if err != nil {
		return nil, err
	}
	hits, lines := maps.Clone(a.hits), a.table.timelines()
	for _, c := range a.clients {
		for _, s := range c.streams {
			if err := s.judge(lines, hits); err != nil {
				return nil, fmt.Errorf("a %s watcher of %v %w", c.name, s.scope, err)
			}
		}
	}
	return hits, nil
}

// awaitEnds waits for the streams of jobs that have ended.
func (a *Audience) awaitEnds() error {
	a.mu.Lock()
	var owed []*stream
	for _, c := range a.clients {
		if s := c.current(); s != nil && s.last != nil {
			owed = append(owed, s)
		}
	}
	a.mu.Unlock()
	for _, s := range owed {
		select {
		case <-s.ended:
		case <-time.After(endTime):
			return fmt.Errorf("the stream of %v outlasts its job", s.scope)
		}
	}
	return nil
}

// A View is the copy of a client at a commit.
type View struct {
	Scope  Scope
	Commit uint64
	Rows   Rows
	IsMark bool
}

// Views returns all that each client has seen at commits, in its order. The audience must be closed.
func (a *Audience) Views() (byClient [][]View) {
	for _, c := range a.clients {
		var all []View
		for _, s := range c.streams {
			for _, p := range s.passes() {
				all = append(all, p.views()...)
			}
		}
		byClient = append(byClient, all)
	}
	return byClient
}

// judge checks a stream, and counts its hits.
func (s *stream) judge(lines []timeline, hits Hits) error {
	if s.fault != nil {
		return fmt.Errorf("cannot read an update: %w", s.fault)
	}
	if !s.steps[0].isStart {
		return errors.New("gets an update before the start")
	}
	var latest uint64
	for i, p := range s.passes() {
		// A pass is of one attempt, and so of one timeline.
		err := p.judge(lines[0])
		if err != nil && !slices.ContainsFunc(lines[1:], func(l timeline) bool { return p.judge(l) == nil }) {
			return err
		}
		for _, v := range p.views() {
			if v.Commit < latest && (!v.IsMark || len(lines) == 1) || v.Commit == latest && !v.IsMark {
				return fmt.Errorf("gets commit %d after commit %d", v.Commit, latest)
			}
			latest = v.Commit
		}
		p.count(hits)
		if i > 0 {
			hits[Restarts]++
		}
	}

	if s.last == nil || s.hasLeft {
		return nil
	}
	if !s.isMarked || !maps.Equal(s.rows, s.last) {
		return fmt.Errorf("ends with %v after commit %d, and its job with %v", s.rows, latest, s.last)
	}
	if s.hasLateChange {
		hits[LastCommits]++
	}
	return nil
}

// A pass is the part of a stream from one start up to the next.
type pass struct {
	scope   Scope
	listing []step // up to the mark, and with it
	later   []step
}

func (s *stream) passes() (all []pass) {
	isMarked := false
	for _, x := range s.steps {
		if x.isStart || all == nil {
			all, isMarked = append(all, pass{scope: s.scope}), false
		}
		if p := &all[len(all)-1]; isMarked {
			p.later = append(p.later, x)
		} else {
			p.listing, isMarked = append(p.listing, x), x.commit != 0
		}
	}
	return all
}

// replay calls f with each step that has a commit, and with the copy behind it.
func (p pass) replay(f func(step, View)) {
	rows := Rows{}
	for i, x := range slices.Concat(p.listing, p.later) {
		for _, c := range x.changes {
			c.applyTo(rows)
		}
		if x.commit != 0 {
			f(x, View{p.scope, x.commit, maps.Clone(rows), i < len(p.listing)})
		}
	}
}

func (p pass) views() (all []View) {
	p.replay(func(_ step, v View) { all = append(all, v) })
	return all
}

// judge checks the pass against a timeline.
func (p pass) judge(line timeline) error {
	err, previous := p.judgeListing(line), 0
	p.replay(func(x step, v View) {
		i := line.find(x.commit, x.at)
		if want := p.scope.Of(line[i].rows); err == nil && !maps.Equal(v.Rows, want) {
			err = fmt.Errorf("has %v at commit %d (mark: %t), want %v of commit %d", v.Rows, v.Commit, v.IsMark, want,
				line[i].commit)
		}
		for k := previous + 1; k < i && !v.IsMark && err == nil; k++ {
			if !maps.Equal(p.scope.Of(line[k].rows), p.scope.Of(line[previous].rows)) {
				err = fmt.Errorf("gets commit %d, and has missed commit %d", v.Commit, line[k].commit)
			}
		}
		previous = i
	})
	return err
}

// judgeListing checks that the rows up to the mark are committed ones, and that none of them goes back.
func (p pass) judgeListing(line timeline) error {
	earliest := map[int64]int{} // the version that explains the latest change of each key
	for _, x := range p.listing {
		for _, c := range x.changes {
			from := earliest[c.Key]
			i := slices.IndexFunc(line[from:], func(v version) bool { return v.since <= x.at && c.isIn(v.rows) })
			if i < 0 || p.scope != Whole && c.Key != int64(p.scope) {
				return fmt.Errorf("lists %+v, which no durable commit from %d on has for it", c, line[from].commit)
			}
			earliest[c.Key] = from + i
		}
	}
	return nil
}

// count counts the hits of the pass.
func (p pass) count(hits Hits) {
	if p.listing[len(p.listing)-1].commit == 0 {
		return
	}
	hits[Marks]++
	hits[Commits] += len(p.later)
	if p.scope != Whole {
		hits[KeyCommits] += len(p.later)
		return
	}

	// A page has no deletion, and no key that an earlier one has had.
	listed, pages, isMixed := Rows{}, 0, false
	for _, x := range p.listing {
		isPage := len(x.changes) > 0
		for _, c := range x.changes {
			if _, has := listed[c.Key]; c.IsDeleted || has {
				isPage, isMixed = false, isMixed || !c.isIn(listed)
			}
			c.applyTo(listed)
		}
		if isPage {
			pages++
		}
	}
	if pages > 1 {
		hits[PagedListings]++
		if isMixed {
			hits[MixedListings]++
		}
	}
}
