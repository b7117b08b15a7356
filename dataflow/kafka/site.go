package kafka

import (
	"log/slog"
	"slices"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A site is an operator.Site whose functions may be missing, as in tests without an engine.
type site struct{ operator.Site }

// awaitReplicas shows that the step waits for the replicas of a partition until done is called.
func (s site) awaitReplicas(what string) (done func()) {
	return s.WaitFor(what, "start the brokers that have its replicas; if it has a leader, a lower "+
		"min.insync.replicas helps, too")
}

// idle shows a wait that is not a problem.
func (s site) idle(what string) (done func()) {
	if s.Idle == nil {
		return func() {}
	}
	return s.Idle(what)
}

// gauge publishes a value of the step.
func (s site) gauge(name string, value func() float64) {
	if s.Gauge != nil {
		s.Gauge(name, value)
	}
}

// count adds to a counter of the step.
func (s site) count(name string, n int64) {
	if s.Count != nil {
		s.Count(name, n)
	}
}

// log returns the logger of the step.
func (s site) log() *slog.Logger {
	if s.Log == nil {
		return slog.New(slog.DiscardHandler)
	}
	return s.Log
}

// A waitSet shows a changing set of reasons for which a step waits.
type waitSet struct {
	begin func(what string) (done func())
	shown map[string]func()
}

// report shows these reasons and no others.
func (w *waitSet) report(all []string) {
	for what, done := range w.shown {
		if !slices.Contains(all, what) {
			done()
			delete(w.shown, what)
		}
	}
	for _, what := range all {
		if w.shown == nil {
			w.shown = map[string]func(){}
		}
		if w.shown[what] == nil {
			w.shown[what] = w.begin(what)
		}
	}
}
