// Package probe collects samples of the records of a host's tasks: those that pass a tap, and those that are dropped.
//
// Tasks turn a record into text while they own its batch, so nothing here refers to a record. They wait for no reader,
// and the time and memory that they spend are bounded, however many records pass and however many people look.
package probe

import (
	"cmp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/peek"
)

const (
	// Lease is the time after the last read at which a tap closes.
	Lease = 10 * time.Second
	// Rate is the most records that a tap shows in a second, on all hosts together.
	Rate = 100
	// maxTaps is the number of taps of a host. A further one closes the one that was read least lately.
	maxTaps = 8
	// timeFactor lets all taps of a host together take a hundredth of the time of one CPU. They have
	// equal shares, so that a search does not starve the tap of a quiet step.
	timeFactor = 100
	// maxCost limits what one record is charged, because its task may have lost the CPU meanwhile.
	maxCost = 2 * time.Second
)

// Taps has the taps of a host. They outlive attempts. Any goroutine may call its methods.
type Taps struct {
	clock  env.Clock
	shares atomic.Int64 // the number of open taps

	mu     sync.Mutex // never held while a record is rendered
	points map[string]*Point
	open   map[message.Tap]*tap
}

// A Point is the place of the taps of one step. All its subtasks on the host share it.
type Point struct {
	taps atomic.Pointer[[]*tap] // nil if there is none
	all  *Taps
}

type tap struct {
	message.Tap
	stream     *peek.Stream
	key        *peek.Key // nil for all records
	text       string    // in lower case
	rate, time Allowance

	until, period              atomic.Int64 // the end of the lease; the time for one record
	passed, selected, examined atomic.Uint64
	records                    []message.Tapped // guarded by Taps.mu
}

// NewTaps returns a host's taps, all closed.
func NewTaps(clock env.Clock) *Taps {
	return &Taps{clock: clock, points: map[string]*Point{}, open: map[message.Tap]*tap{}}
}

// Point returns the point of a step.
func (s *Taps) Point(step string) *Point {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.point(step)
}

func (s *Taps) point(step string) *Point {
	if s.points[step] == nil {
		s.points[step] = &Point{all: s}
	}
	return s.points[step]
}

// Read takes what a tap has collected, and renews its lease. It opens the tap if necessary. Key is that of the request,
// or nil.
func (s *Taps) Read(q message.ReadTap, stream *peek.Stream, key *peek.Key) (a message.TapSample) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.clock.Mono()
	s.closeUntil(now)
	t := s.open[q.Tap]
	a.WasOpen = t != nil
	if t == nil {
		t = &tap{Tap: q.Tap, stream: stream, key: key, text: strings.ToLower(q.Text)}
		s.add(t)
	}
	t.until.Store(now + int64(Lease))
	t.period.Store(int64(time.Second) * int64(max(1, q.Hosts)) / Rate)
	s.publish(q.Step)

	a.Records, t.records = t.records, nil
	a.Examined, a.Selected, a.Passed = t.examined.Swap(0), t.selected.Swap(0), t.passed.Swap(0)
	return a
}

func (s *Taps) add(t *tap) {
	if len(s.open) == maxTaps {
		all := s.tapsOf(func(*tap) bool { return true })
		oldest := slices.MinFunc(all, func(a, b *tap) int { return cmp.Compare(a.until.Load(), b.until.Load()) })
		delete(s.open, oldest.Tap)
		s.publish(oldest.Step)
	}
	s.open[t.Tap] = t
}

func (s *Taps) tapsOf(accepts func(*tap) bool) (list []*tap) {
	for _, t := range s.open {
		if accepts(t) {
			list = append(list, t)
		}
	}
	return list
}

// closeUntil closes the taps whose leases have ended by a time.
func (s *Taps) closeUntil(now int64) {
	for _, t := range s.tapsOf(func(t *tap) bool { return t.until.Load() <= now }) {
		delete(s.open, t.Tap)
		s.publish(t.Step)
	}
}

// publish shows the taps of a step to its tasks.
func (s *Taps) publish(step string) {
	s.shares.Store(int64(len(s.open)))
	if list := s.tapsOf(func(t *tap) bool { return t.Step == step }); list != nil {
		s.point(step).taps.Store(&list)
	} else {
		s.point(step).taps.Store(nil)
	}
}

// IsOpen reports whether the step has a tap. It is all that a batch costs if there is none.
func (p *Point) IsOpen() bool { return p.taps.Load() != nil }

// Pass shows a batch of a subtask to the taps. It does not change the batch.
func (p *Point) Pass(b operator.Batch, subtask int) {
	taps, s := p.taps.Load(), p.all
	if taps == nil {
		return
	}
	now := s.clock.Mono()
	for _, t := range *taps {
		if t.until.Load() > now {
			s.sample(t, b, subtask, now)
			continue
		}
		s.mu.Lock()
		s.closeUntil(now)
		s.mu.Unlock()
	}
}

// sample examines as many of the selected records of a batch as the allowances permit.
func (s *Taps) sample(t *tap, b operator.Batch, subtask int, now int64) {
	n := b.Len()
	t.passed.Add(uint64(n))
	if t.key == nil {
		t.selected.Add(uint64(n))
		for i := 0; i < n && s.examine(t, b, i, subtask, now); {
			i++
		}
		return
	}

	selected, permits := 0, true
	for i := t.stream.Find(b, 0, *t.key); i >= 0; i = t.stream.Find(b, i+1, *t.key) {
		selected++
		permits = permits && s.examine(t, b, i, subtask, now)
	}
	if selected > 0 {
		t.selected.Add(uint64(selected))
	}
}

// examine keeps record i of a batch if it has the tap's text. It reports false if an allowance is used up.
func (s *Taps) examine(t *tap, b operator.Batch, i, subtask int, now int64) bool {
	if !t.rate.Permits(now) || !t.time.Permits(now) {
		return false
	}
	began := s.clock.Mono()
	r, ok := t.stream.Record(b, i, t.text)
	t.time.Use(now, min(time.Duration((s.clock.Mono()-began)*timeFactor*s.shares.Load()), maxCost))
	t.examined.Add(1)
	if !ok {
		return true
	}

	t.rate.Use(now, time.Duration(t.period.Load()))
	s.mu.Lock()
	defer s.mu.Unlock()
	t.records = keepLatest(t.records, message.Tapped{Record: r, Time: s.clock.Now(), Subtask: subtask}, 2*Rate)
	return true
}

// keepLatest appends x to a list, and drops the oldest element if there are too many.
func keepLatest[T any](list []T, x T, most int) []T {
	if len(list) == most {
		list = slices.Delete(list, 0, 1)
	}
	return append(list, x)
}

// An Allowance limits how often something happens. Each use postpones the next by its cost, and unused time is saved
// for up to a second. Times are monotonic, in nanoseconds. Goroutines that share an allowance may each exceed it by one
// use. The zero value has saved a second.
type Allowance struct {
	spent atomic.Int64 // the time at which all uses will be paid for
}

// Permits reports whether something is left.
func (a *Allowance) Permits(now int64) bool { return a.spent.Load() < now+int64(time.Second) }

// Use records a use.
func (a *Allowance) Use(now int64, cost time.Duration) {
	for {
		if spent := a.spent.Load(); a.spent.CompareAndSwap(spent, max(spent, now)+int64(cost)) {
			return
		}
	}
}
