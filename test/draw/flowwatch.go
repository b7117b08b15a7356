package draw

import (
	"fmt"

	"github.com/flyball-stream/flyball/test/draw/watch"
)

// Watch lets clients watch the tables that the flow serves in any release. Source returns the streams of a table. Call
// it before other goroutines use the flow, and end the clients with [Flow.JudgeWatchers].
func (f *Flow) Watch(source func(table string) watch.Source) { f.run.startAudiences(source) }

// IsWatched reports whether the flow has clients.
func (f *Flow) IsWatched() bool { return len(f.run.audiences) > 0 }

// NoteEvent is [watch.Audience.Note] for all tables.
func (f *Flow) NoteEvent(event string) { f.run.noteForWatchers(event) }

// ExpectEnd is [watch.Audience.ExpectEnd] for all tables.
func (f *Flow) ExpectEnd() (hasEnded func()) { return f.run.expectEnd() }

// GatherWatchers lets all clients stay, and returns an error while one lacks the latest commit of its table.
func (f *Flow) GatherWatchers() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	for i, o := range f.run.outputs() {
		if a := f.run.audiences[i]; a != nil {
			a.Gather()
			if err := a.LacksLatest(); err != nil {
				return fmt.Errorf("%s: %w", o.From, err)
			}
		}
	}
	return nil
}

// JudgeWatchers is [watch.Audience.Judge] for all tables of a flow that has been drained after all its input.
func (f *Flow) JudgeWatchers() (watch.Hits, error) { return f.run.judgeWatchers(true) }
