// Package trouble keeps the troubles of a step by topic, so that the code which sees a problem end need not be the code
// which has reported it.
package trouble

import (
	"sync"
	"time"
)

// A Reporter is an operator.Site or an operator.Runtime.
type Reporter interface {
	Trouble(what, remedy string) (end func())
}

// Linger is how long a trouble is shown after the latest sign of it, if nothing tells of its end.
const Linger = 5 * time.Minute

// A Set has at most one trouble for each topic, which may be any comparable value. A trouble keeps its first words
// until it ends. The zero value is empty, and any goroutine may call its methods.
type Set struct {
	mu   sync.Mutex
	open map[any]*entry
}

type entry struct {
	end   func()      // nil until it is shown
	timer *time.Timer // nil unless it is to begin or end later
}

// Begin shows a trouble until its topic is ended.
func (s *Set) Begin(to Reporter, topic any, what, remedy string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	e := s.entryOf(topic)
	e.stopTimer()
	if e.end == nil {
		e.end = to.Trouble(what, remedy)
	}
}

// Renew shows a trouble until [Linger] after the latest call.
func (s *Set) Renew(to Reporter, topic any, what, remedy string) {
	s.Begin(to, topic, what, remedy)
	s.EndAfter(Linger, topic)
}

// BeginAfter shows a trouble if its topic has not been ended by d after the first call.
func (s *Set) BeginAfter(d time.Duration, to Reporter, topic any, what, remedy string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.open[topic] == nil {
		e := s.entryOf(topic)
		s.schedule(e, d, func() { e.end = to.Trouble(what, remedy) })
	}
}

// End ends the trouble of a topic, if there is one.
func (s *Set) End(topic any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.remove(topic)
}

// EndAfter is End after d, unless the trouble begins again before that.
func (s *Set) EndAfter(d time.Duration, topic any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if e := s.open[topic]; e != nil {
		s.schedule(e, d, func() { s.remove(topic) })
	}
}

// EndAll ends all troubles.
func (s *Set) EndAll() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for topic := range s.open {
		s.remove(topic)
	}
}

// entryOf returns the entry of a topic, which it adds if needed. Like the next methods, it needs the lock.
func (s *Set) entryOf(topic any) *entry {
	if s.open == nil {
		s.open = map[any]*entry{}
	}
	if s.open[topic] == nil {
		s.open[topic] = &entry{}
	}
	return s.open[topic]
}

// schedule replaces the timer of an entry by one that calls f with the lock.
func (s *Set) schedule(e *entry, d time.Duration, f func()) {
	e.stopTimer()
	var timer *time.Timer
	timer = time.AfterFunc(d, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		if e.timer == timer { // otherwise it was stopped too late
			f()
		}
	})
	e.timer = timer
}

func (s *Set) remove(topic any) {
	e := s.open[topic]
	if e == nil {
		return
	}
	delete(s.open, topic)
	e.stopTimer()
	if e.end != nil {
		e.end()
	}
}

func (e *entry) stopTimer() {
	if e.timer != nil {
		e.timer.Stop()
		e.timer = nil
	}
}
