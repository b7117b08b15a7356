package lead

import (
	"time"

	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/governor"
)

// A rest is the pause after a commit in which the paced sinks have exceeded their [governor.WriteBudget]. Periodic
// checkpoints wait for it, too, because they would commit. Savepoints, stops and urgent commits do not.
type rest struct {
	budget governor.WriteBudget
	read   int64 // records of the sources since paced sinks have last written

	isOn      bool
	isAwaited bool          // a client waits for input behind the latest barrier
	began     time.Duration // of the commit that has caused it
	until     time.Duration // 0 while that commit is under way
	cause     stats.Amplification
}

// causeLasts is the time for which the stats name the cause of a rest that is over.
const causeLasts = time.Minute

// A turnover has the records of one barrier.
type turnover struct {
	read    int64
	written map[string]int64 // by paced sink
}

func (t *turnover) add(g *plan.Graph, m *message.Acked) {
	t.read += m.Read
	for i := 0; i < len(m.Part.Steps) && m.Written > 0; i++ {
		if name := m.Part.Steps[i]; g.Step(name).IsPaced {
			if t.written == nil {
				t.written = map[string]int64{}
			}
			t.written[name] += m.Written
			return
		}
	}
}

// charge begins a rest if a durable barrier exceeds the budget. The rows of a load or a fill are free.
func (r *rest) charge(p *checkpoint) {
	r.read += p.turnover.read
	var all int64
	var most stats.Amplification
	for step, rows := range p.turnover.written {
		if p.manifest.Step(step).Fill != 0 {
			continue
		}
		all += rows
		if rows > most.Written {
			most = stats.Amplification{Step: step, Read: r.read, Written: rows}
		}
	}
	if p.turnover.written == nil {
		return
	}
	if r.budget.Spend(p.injected, r.read, all) {
		most.Pause = r.cause.Pause
		r.isOn, r.began, r.until, r.cause = true, p.injected, 0, most
	}
	r.read = 0
}

// advance ends a rest that is over or awaited. IsIdle says that no barrier is under way.
func (r *rest) advance(now time.Duration, isIdle bool) {
	if r.isOn && r.until == 0 && isIdle {
		r.cause.Pause = r.budget.Pause(now - r.began)
		r.until = r.began + r.cause.Pause
	}
	switch {
	case r.until == 0:
	case now >= r.until+causeLasts:
		r.isOn, r.until, r.cause = false, 0, stats.Amplification{}
	case now >= r.until || r.isAwaited:
		r.isOn = false
	}
}
