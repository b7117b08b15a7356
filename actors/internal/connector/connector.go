// Package connector starts the sources and sinks of a flow on one host, and observes them during an attempt.
//
//   - [Start] gives each connector an [operator.Site], before any other function of the connector is called.
//   - A [Set] has the counters and gauges of the connectors, their troubles, and the services for which they wait.
//   - [TryReaders] lets sources without a check show that they can resume.
//   - [Expiry] limits the time between checkpoints for sinks whose transactions expire.
//
// The package belongs to the engine: programs do not import it.
package connector

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/flyball-stream/flyball/actors/internal/probe"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/meter"
	"github.com/flyball-stream/flyball/actors/restore"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/peek"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// Config configures a [Set].
type Config struct {
	Graph    *plan.Graph
	Site     operator.Site      // the fields that are the same for all connectors
	Restored *snapshot.Manifest // nil for none
	Buffers  map[string]int64   // the result of [Buffers]
	Dir      string             // state directory of the host
	Log      *slog.Logger
	Tracer   func(step string) operator.Tracer // may be nil
	Now      func() time.Time
	Fail     func(*message.TaskError) // ends the attempt
}

// maxLogged is the number of dropped records that an attempt logs. All of them are counted.
const maxLogged = 10

// A Set has the sources and sinks of an attempt on one host. Any goroutine may call its methods.
type Set struct {
	Counters *meter.Counters // of the connectors and operators
	Drops    *probe.Drops    // the same
	troubles *troubles
	cfg      Config
	ctx      context.Context // of the connectors
	cancel   context.CancelFunc
	dropped  atomic.Int64

	mu     sync.Mutex
	gauges map[stats.CounterKey]func() float64
	waits  map[*stats.Wait]bool // current waits, and whether they have been logged
	atEnd  []func()             // see [operator.Site.AtEnd]
}

// Start starts the connectors, until ctx ends. Their own context lasts until [Set.End], or until a connector
// fails to start.
func Start(ctx context.Context, cfg Config) (*Set, error) {
	attempt, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer context.AfterFunc(ctx, cancel)()
	s := &Set{
		cfg: cfg, Counters: meter.NewCounters(), Drops: probe.NewDrops(), ctx: attempt, cancel: cancel,
		gauges: map[stats.CounterKey]func() float64{}, waits: map[*stats.Wait]bool{},
		troubles: newTroubles(cfg),
	}

	for _, step := range cfg.Graph.Steps {
		if err := s.start(Of(step), s.newSite(step)); err != nil {
			return nil, err
		}
		if step.Source != nil && cfg.Restored.IsFilling() { // for as long as the attempt
			s.addWait(stats.Wait{Step: step.Name, For: "the backfill of changed steps with stored rows", Normal: true})
		}
	}
	return s, nil
}

// Of returns the source, sink or client of a step, or nil.
func Of(step *plan.Step) any {
	if step.Client != nil {
		return step.Client
	}
	if step.Source != nil {
		return step.Source.Source
	}
	return step.Sink
}

// StartSources also starts the sources of another build of the flow, which only list splits.
func (s *Set) StartSources(ctx context.Context, g *plan.Graph) error {
	defer context.AfterFunc(ctx, s.cancel)()
	for _, step := range g.Steps {
		if step.Source == nil {
			continue
		}
		site := s.newSite(step)
		site.Gauge = func(string, func() float64) {} // it would replace the gauge of the source that is read
		if err := s.start(step.Source.Source, site); err != nil {
			return err
		}
	}
	return nil
}

// start starts one connector. If that fails, it ends all of them.
func (s *Set) start(connector any, site operator.Site) error {
	starter, ok := operator.As[operator.Starter](connector)
	if !ok {
		return nil
	}
	err := operator.Call(func() error { return starter.Start(s.ctx, site) })
	if err == nil {
		return nil
	}
	s.cancel()
	return &message.TaskError{
		Flow: s.cfg.Graph.Flow, Step: site.Step, Kind: message.KindOf(err, message.Unready),
		Err: fmt.Errorf("start: %w", err),
	}
}

// End ends the context of all connectors.
func (s *Set) End() {
	s.cancel()
	s.mu.Lock()
	all := s.atEnd
	s.atEnd = nil
	s.mu.Unlock()
	for _, f := range all {
		f()
	}
}

// filesDir is the directory within a state directory that has the connectors' own files.
const filesDir = "connectors"

// DirOf returns the directory of a step's files in a state directory. The name of a step may contain characters that
// are not allowed in file names.
func DirOf(dir, step string) string { return snapshot.DirFor(filepath.Join(dir, filesDir), step) }

// RemoveFiles removes the files that connectors keep in a state directory.
func RemoveFiles(dir string) error { return os.RemoveAll(filepath.Join(dir, filesDir)) }

// newSite returns the site of one connector.
func (s *Set) newSite(step *plan.Step) operator.Site {
	site := s.cfg.Site
	site.Step, site.Buffers = step.Name, s.cfg.Buffers[step.Name]
	site.Fill = restore.FillOf(s.cfg.Restored, step.Name)
	site.Renewal = func(step string) uint64 { return s.cfg.Restored.Step(step).Renewal }
	site.Log = s.cfg.Log.With("step", step.Name)
	if s.cfg.Tracer != nil {
		site.Trace = s.cfg.Tracer(step.Name)
	}
	if step.HasSecrets {
		site.Log = slog.New(concealer{site.Log.Handler()})
	}
	site.AtEnd = func(f func()) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.atEnd = append(s.atEnd, f)
	}
	site.Dir = func() (string, error) {
		dir := DirOf(s.cfg.Dir, step.Name)
		return dir, os.MkdirAll(dir, 0o700)
	}
	site.Count = func(name string, n int64) { s.Counters.Add(step.Name, name, n) }
	site.Gauge = func(name string, value func() float64) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.gauges[stats.CounterKey{Step: step.Name, Name: name}] = value
	}
	site.Wait = func(what string) func() { return s.addWait(stats.Wait{Step: step.Name, For: what}) }
	site.Idle = func(what string) func() { return s.addWait(stats.Wait{Step: step.Name, For: what, Normal: true}) }
	site.Report = func(t operator.Trouble) func() { return s.Take(step.Name, t) }
	site.Refuse = func(record any, err error) error { return s.refuse(step, record, err) }
	site.Fail = func(err error) {
		kind := message.Source
		if step.Sink != nil {
			kind = message.Sink
		}
		s.cfg.Fail(&message.TaskError{
			Flow: site.Flow, Step: step.Name, Kind: message.KindOf(err, kind), Err: step.Conceal(err),
		})
	}
	return site
}

// Take implements [operator.Site.Report] for a step, which may also be an operator.
func (s *Set) Take(step string, t operator.Trouble) (end func()) {
	switch {
	case t.Counter != "":
		s.troubles.declare(stats.LeftOut{Step: step, Name: t.Counter, Remedy: t.Remedy})
		return func() {}
	case t.IsWait:
		return s.addWait(stats.Wait{Step: step, For: t.What, Remedy: t.Remedy})
	}
	return s.troubles.begin(troubleKey{step, t.What, t.Remedy})
}

// addWait records that a connector waits, until the returned function is called.
func (s *Set) addWait(w stats.Wait) (done func()) {
	w.Host, w.Since = s.cfg.Site.Host, s.cfg.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.waits[&w] = false
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.waits[&w] {
			s.cfg.Log.Info("goes on", "step", w.Step, "waited_for", w.For)
		}
		delete(s.waits, &w)
	}
}

// refuse applies the error policy of a sink to a record that the sink's service has refused.
func (s *Set) refuse(step *plan.Step, record any, err error) error {
	switch record.(type) {
	case string, []byte:
		if step.HasSecrets { // the sink has only the encoding of its record
			record = "***"
		}
	}
	err = step.Conceal(operator.Conceal(err, record))
	if step.OnRefused != plan.Drop {
		return operator.Permanent(operator.Errorf("%s is refused: %w%s", operator.Quote(record), err,
			remedy.Say(remedy.DropRefused)))
	}
	s.Counters.Add(step.Name, "dropped", 1)
	if bin := s.Drops.Bin(step.Name, message.Refused); bin.Takes() {
		bin.Add(message.Dropped{Record: peek.Value(record), Subtask: -1, Reason: fmt.Sprint(err)})
	}
	if s.dropped.Add(1) <= maxLogged {
		s.cfg.Log.Warn("dropped a record that was refused", "step", step.Name, "record", operator.Describe(record),
			"err", err)
	}
	return nil
}

// Report adds the waits, troubles, counters and gauges to a report. It also logs waits that have become long.
func (s *Set) Report(r *message.Report) {
	s.mu.Lock()
	gauges := maps.Clone(s.gauges)
	for w, isLogged := range s.waits {
		r.Waits = append(r.Waits, *w)
		if !isLogged && !w.Normal && s.cfg.Now().Sub(w.Since) >= stats.MinReportedWait {
			s.waits[w] = true
			s.cfg.Log.Warn("waits", "step", w.Step, "for", w.For)
		}
	}
	s.mu.Unlock()
	slices.SortFunc(r.Waits, stats.Wait.Compare)
	s.troubles.report(r)

	r.Counters, r.Gauges = s.Counters.Snapshot(), make(map[stats.CounterKey]float64, len(gauges))
	for k, value := range gauges { // without the lock, because the function belongs to the connector
		r.Gauges[k] = value()
	}
}

// Expiry returns the longest time between two checkpoints that the sinks of a flow allow, or 0 if they allow
// any. A service forgets a transaction that has not been committed in time, so two checkpoints must be within
// that time. Expiry returns an error if the given interval is longer.
func Expiry(g *plan.Graph, interval time.Duration) (most time.Duration, err error) {
	for _, s := range g.Steps {
		e, ok := operator.As[operator.Expirer](s.Sink)
		if !ok || e.Expires() <= 0 {
			continue
		}
		half := e.Expires() / 2
		if interval > half {
			return 0, operator.Permanent(fmt.Errorf("step %q: its transactions expire after %v, and checkpoints every "+
				"%v would commit some of them too late; set an interval of %v or less (-interval), or a longer "+
				"time-out of transactions. With -interval, commits between checkpoints need -latency",
				s.Name, e.Expires(), interval, half))
		}
		if most == 0 || half < most {
			most = half
		}
	}
	return most, nil
}
