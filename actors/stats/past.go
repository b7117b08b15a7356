package stats

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// Span is the time for which drops and restarts count.
const Span = 15 * time.Minute

// Past summarizes the last [Span] of a job; see [Tracker].
type Past struct {
	Time      time.Time // of the stats; zero if the leader runs a release without a tracker
	Waiters   []Waiter
	Drops     []Drop
	Losses    []Loss
	Restarts  int64
	Restarted time.Duration // time since the last one
	Growing   string        // the step whose state has grown most; "" if none has
	// AsOf is the latest time as of which the committed results were known to be complete, or zero.
	AsOf time.Time
	// OutputAged and LagGrew are the times for which [Job.UncommittedAge] and [Job.SourceLag] have kept growing.
	OutputAged, LagGrew time.Duration
}

// A Waiter is a step that waits for the watermarks of sources.
type Waiter struct {
	Step    string
	Sources []string
	// Stood and Peaked are the times for which the lowest and the highest watermark of their splits have not changed.
	// One that crawls counts as standing; see [pace].
	Stood, Peaked time.Duration
	// Holder is a step in between that has withheld a due watermark for the time Held, or "".
	Holder string
	Held   time.Duration
}

// A Drop is the recent part of a counter of input that is left out.
type Drop struct {
	Step, Name string
	Count      int64
	Ago        time.Duration // time since the last one
}

// A Loss is a counter that has lately had nearly all input of its step.
type Loss struct {
	Step, Name      string
	Count, Received int64
}

// A Tracker keeps a job's recent measurements for the judge. Its memory depends on the steps and hosts of the job, and
// not on time. The zero value is ready to use.
type Tracker struct {
	now       time.Time
	waiters   []trackedWaiter
	restarts  series
	drops     map[CounterKey]*series
	periods   map[CounterKey]*period
	rooms     map[roomKey]*series
	states    map[string]*series
	commits   latencyWindow
	ages      ages
	hasBefore bool // Observe has been called
}

type trackedWaiter struct {
	Waiter
	lowest   pace
	highest  series
	upstream []string // the steps whose watermarks reach it
	held     pace
}

// A pace tells for how long a watermark has stood, or has crawled without reaching its step's due time. It crawls
// below a twentieth of the clock's speed, as when seconds are taken for milliseconds.
type pace struct {
	moved, began time.Time          // began is the start of a period of pointTime
	from, due    operator.Timestamp // the watermark then, and the one that was due at the latest look
}

func (p *pace) add(now time.Time, at, due operator.Timestamp) (stood time.Duration) {
	hasMoved := p.moved.IsZero() || at < p.from || at > p.from && (at >= p.due || between(p.from, at) >= pointTime/20)
	if hasMoved {
		p.moved = now
	}
	if hasMoved || now.Sub(p.began) >= pointTime {
		p.began, p.from = now, at
	}
	p.due = due
	return now.Sub(p.moved)
}

type roomKey struct {
	limit Limit
	host  string
}

// SetGraph sets the flow of the job.
func (t *Tracker) SetGraph(g *plan.Graph) {
	t.waiters = nil
	for i, step := range g.Steps {
		w := Waiter{Step: step.Name}
		if step.ByEventTime || step.ReadsWatermarks || step.Source != nil && step.Source.MaxBehind != nil {
			for _, s := range g.Sources(i) {
				if s.Source.EventTime {
					w.Sources = append(w.Sources, s.Name)
				}
			}
		}
		if w.Sources != nil {
			t.waiters = append(t.waiters, trackedWaiter{Waiter: w, upstream: upstreamOf(g, i)})
		}
	}
}

// upstreamOf returns the names of the steps whose records reach a step.
func upstreamOf(g *plan.Graph, step int) (names []string) {
	reaches := make([]bool, step+1)
	reaches[step] = true
	for i, s := range slices.Backward(g.Steps[:step+1]) {
		for _, in := range s.RecordInputs() {
			if reaches[i] && !reaches[in.From] {
				reaches[in.From], names = true, append(names, g.Steps[in.From].Name)
			}
		}
	}
	return names
}

// Observe takes the stats of the job at a time, and sets their Past, [Commits.Recent] and the growth of their Rooms. It
// should be called about once a second. Counts in the first stats are older than [Span].
func (t *Tracker) Observe(now time.Time, s *Job) {
	if now.After(t.now) {
		t.now = now
	}
	s.Past = Past{Time: t.now}
	t.restarts.add(t.now, int64(s.Restarts()))
	if s.Past.Restarts = t.restarts.rise(); s.Past.Restarts > 0 {
		s.Past.Restarted = t.restarts.stood()
	}
	for i := range t.waiters {
		w := &t.waiters[i]
		f := s.frontOf(w.Waiter)
		stood := w.lowest.add(t.now, min(f.lowest.Watermark, f.highest.Watermark), s.dueOf(w.Step))
		w.highest.add(t.now, int64(f.highest.Watermark))
		holder, held := w.observeHolder(t.now, s)
		s.Past.Waiters = append(s.Past.Waiters, Waiter{w.Step, w.Sources, stood, w.highest.stood(), holder, held})
	}
	t.observeDrops(s)
	t.observeGrowth(s)
	t.ages.observe(t.now, s)
	s.Commits.Recent = t.commits.add(t.now, s.Commits.Latency)
	t.hasBefore = true
}

// failedCalls is the counter of records whose calls have failed, and that have gone to a stream for these.
const failedCalls = "failed"

func (t *Tracker) observeDrops(s *Job) {
	for _, k := range slices.SortedFunc(maps.Keys(s.Counters), CounterKey.compare) {
		isDrop, n := s.IsLeftOut(k), s.Counters[k]
		if !isDrop && k.Name != failedCalls {
			continue
		}
		counts := entry(&t.drops, k)
		if counts.points == nil && t.hasBefore { // a counter exists from its first event on
			counts.add(t.now, 0)
		}
		counts.add(t.now, n)
		if rise := counts.rise(); rise > 0 && isDrop {
			s.Past.Drops = append(s.Past.Drops, Drop{k.Step, k.Name, rise, counts.stood()})
		}
		if s.countsRecords(k) {
			p := entry(&t.periods, k)
			p.add(t.now, n, s.inputOf(k.Step))
			if p.isLoss() && counts.stood() < lossTime {
				s.Past.Losses = append(s.Past.Losses, Loss{k.Step, k.Name, p.last.count, p.last.received})
			}
		}
	}
}

func (t *Tracker) observeGrowth(s *Job) {
	rooms := map[roomKey]*series{} // it drops hosts that have left
	for i := range s.Rooms {
		r := &s.Rooms[i]
		k := roomKey{r.Limit, r.Host}
		rooms[k] = cmp.Or(t.rooms[k], &series{})
		rooms[k].add(t.now, -r.Free)
		r.Growth = rooms[k].rate()
		if r.left() < rooms[k].stood().Seconds() { // at that rate it would be used up
			r.Growth = 0
		}
	}
	t.rooms = rooms

	var most float64
	for _, step := range s.StateBySteps() {
		sizes := entry(&t.states, step.Step)
		sizes.add(t.now, step.size())
		if sizes.rate() > most {
			most, s.Past.Growing = sizes.rate(), step.Step
		}
	}
}

// entry returns the value of a key, which it adds if needed.
func entry[K comparable, V any](m *map[K]*V, key K) *V {
	if *m == nil {
		*m = map[K]*V{}
	}
	if (*m)[key] == nil {
		(*m)[key] = new(V)
	}
	return (*m)[key]
}

// A series has the values of a number over the last [Span], at least pointTime apart.
type series struct {
	points  []point // oldest first
	latest  point
	changed time.Time
}

type point struct {
	at    time.Time
	value int64
}

const pointTime = 10 * time.Second

func (s *series) add(now time.Time, value int64) {
	if s.points == nil || value != s.latest.value {
		s.changed = now
	}
	s.latest = point{now, value}
	if s.points == nil || now.Sub(s.points[len(s.points)-1].at) >= pointTime {
		s.points = append(s.points, s.latest)
	}
	for len(s.points) > 1 && now.Sub(s.points[1].at) >= Span {
		s.points = s.points[1:]
	}
}

// stood returns the time since the latest change.
func (s *series) stood() time.Duration { return s.latest.at.Sub(s.changed) }

// rise returns by how much the number has risen.
func (s *series) rise() int64 {
	if s.stood() >= Span {
		return 0
	}
	return s.latest.value - s.points[0].value
}

// rate returns the rise in a second, over all points or over the last minute if that is higher. It is not negative.
func (s *series) rate() (rate float64) {
	for _, from := range []point{s.points[0], s.points[max(0, len(s.points)-1-int(time.Minute/pointTime))]} {
		if d := s.latest.at.Sub(from.at); d >= time.Second {
			rate = max(rate, float64(s.latest.value-from.value)/d.Seconds())
		}
	}
	return rate
}

// rateOver returns the rise in a second over at least some time, if the points reach so far. It is 0 if the number has
// stood for that time.
func (s *series) rateOver(window time.Duration) float64 {
	from := s.points[0]
	for _, p := range s.points {
		if s.latest.at.Sub(p.at) >= window {
			from = p
		}
	}
	d := s.latest.at.Sub(from.at)
	if d < time.Second || s.stood() >= window {
		return 0
	}
	return float64(s.latest.value-from.value) / d.Seconds()
}

// A period compares a counter with the input of its step, over at least pointTime and minLoss records.
type period struct {
	began       time.Time
	first, last tally // at its beginning, and in the period before
}

type tally struct{ count, received int64 }

const (
	minLoss  = 5
	lossTime = time.Minute // after which a loss is over if nothing more is dropped
)

func (p *period) add(now time.Time, count, received int64) {
	switch t := (tally{count - p.first.count, received - p.first.received}); {
	case p.began.IsZero() || t.received < 0: // tasks count their input from the start of the attempt
		p.began, p.first = now, tally{count, received}
	case now.Sub(p.began) >= pointTime && t.received >= minLoss:
		*p = period{now, tally{count, received}, t}
	}
}

// isLoss allows for the time between the readings of the two counts.
func (p *period) isLoss() bool {
	return p.last.count >= minLoss && p.last.count >= p.last.received*9/10
}

// inputOf returns the records that a step has received. For a source it includes unreadable input.
func (s *Job) inputOf(step string) (sum int64) {
	isSource := false
	for i := range s.Tasks {
		switch t, at := &s.Tasks[i], slices.Index(s.Tasks[i].Steps, step); {
		case at == 0 && t.Source:
			sum, isSource = sum+t.RecordsIn, true
		case at >= 0 && at < len(t.Received):
			sum += t.Received[at]
		}
	}
	if isSource {
		sum += s.Counters[CounterKey{step, "dropped"}] + s.Counters[CounterKey{step, "refused"}]
	}
	return sum
}

// timeOf returns a time as findings show it.
func timeOf(t operator.Timestamp) string { return t.Time().UTC().Format(time.RFC3339) }
