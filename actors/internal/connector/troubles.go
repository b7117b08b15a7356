package connector

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/stats"
)

const (
	// maxTroubles is the number of troubles that a host shows for a step, and that it logs within logPause. A step may
	// have one for each file.
	maxTroubles = 10
	logPause    = time.Minute
)

// troubles has the current troubles of the steps on one host.
type troubles struct {
	cfg Config

	mu       sync.Mutex
	open     map[troubleKey]*openTrouble
	leftOut  map[stats.CounterKey]stats.LeftOut
	logged   map[string][]troubleKey // by step, since loggedAt
	loggedAt time.Time
}

type troubleKey struct{ step, what, remedy string }

type openTrouble struct {
	since   time.Time
	reports int // that have not ended
}

func newTroubles(cfg Config) *troubles {
	return &troubles{cfg: cfg, open: map[troubleKey]*openTrouble{}, leftOut: map[stats.CounterKey]stats.LeftOut{}}
}

// begin records a trouble until all its reports have ended. It logs at once, because a short run is never judged.
func (t *troubles) begin(k troubleKey) (end func()) {
	t.mu.Lock()
	o, isNews := t.open[k], false
	if o == nil {
		o = &openTrouble{since: t.cfg.Now()}
		t.open[k], isNews = o, t.admitToLog(k, o.since)
	}
	o.reports++
	t.mu.Unlock()
	if isNews {
		t.cfg.Log.Warn(k.what+"; "+k.remedy, "step", k.step)
	}

	return sync.OnceFunc(func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		o.reports--
		if o.reports == 0 {
			delete(t.open, k)
		}
	})
}

// admitToLog reports whether a trouble that begins is to be logged. The caller holds the lock.
func (t *troubles) admitToLog(k troubleKey, now time.Time) bool {
	if t.logged == nil || now.Sub(t.loggedAt) >= logPause {
		t.logged, t.loggedAt = map[string][]troubleKey{}, now
	}
	logged := t.logged[k.step]
	if len(logged) == maxTroubles || slices.Contains(logged, k) {
		return false
	}
	t.logged[k.step] = append(logged, k)
	return true
}

// declare records that a counter is one of input that is left out.
func (t *troubles) declare(l stats.LeftOut) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.leftOut[stats.CounterKey{Step: l.Step, Name: l.Name}] = l
}

// report adds the oldest troubles of each step to a report, and the declared counters.
func (t *troubles) report(r *message.Report) {
	t.mu.Lock()
	defer t.mu.Unlock()
	r.LeftOut = slices.Collect(maps.Values(t.leftOut))

	var all []stats.Trouble
	for k, o := range t.open {
		all = append(all,
			stats.Trouble{Step: k.step, Host: t.cfg.Site.Host, What: k.what, Remedy: k.remedy, Since: o.since})
	}
	slices.SortFunc(all, stats.Trouble.Compare)
	shown := map[string]int{}
	for _, x := range all {
		shown[x.Step]++
		if shown[x.Step] <= maxTroubles {
			r.Troubles = append(r.Troubles, x)
		}
	}
}
