package governor

import (
	"math/bits"
	"time"

	"github.com/flyball-stream/flyball/governor/estimate"
)

const (
	// writeShare is the share of the interval in which a checkpoint should be written.
	// Until it is durable, a failure also loses the work of the previous interval.
	writeShare     = 0.2
	easyLoad       = 0.7 // load at which there is hardly a queue
	minEncodeShare = 0.05
	maxEncodeShare = 0.5
	starvedLimit   = 0.3 // share of periods with a starved sender from which on the task is behind
)

// pace determines how a checkpoint with the given number of dirty bytes should be
// written, unless spread does.
//
// A task with idle time encodes in that time. A busy task encodes at once, because the
// total time is the same, the checkpoint is useless before it is durable, and less
// state changes until then. It spends half of its time on encoding, or less if records
// would otherwise miss the latency goal, but enough to finish within writeShare of the
// interval.
//
// Without a share, encoding would take as many passes through the task's queue as the
// state has slices, however long a pass takes.
func (g *Governor) pace(dirty int64, next estimate.Prediction) (p Pace) {
	if g.cfg.Goals.Latency <= 0 || g.interval <= 0 {
		return Pace{Share: maxEncodeShare}
	}
	if g.backlog.keepsUp && max(g.flow.cpu, g.flow.busy) > spreadLoad {
		return g.spread(dirty, next)
	}
	available := writeShare * g.interval.Seconds()
	encode := next.Encode.Seconds()
	load := g.flow.busy + g.flow.blocked
	if (1-load)*available >= encode {
		p.Share = min(maxEncodeShare, max(1-load/easyLoad, minEncodeShare))
	} else {
		fits := 1 - g.queue.minWork()/g.maxStay()
		p.Share = min(maxEncodeShare, max(fits, encode/available, minEncodeShare))
	}
	g.slowWriting(float64(dirty), next, available, &p)
	return p
}

const (
	// spreadLoad is the load of a task, or of the CPUs, from which on a checkpoint at full
	// speed takes time from records.
	spreadLoad = 0.3
	// spreadShare is the share of the interval over which such a checkpoint is spread. The
	// rest is for its sync and its commit.
	spreadShare = 0.6
	// minSpreadSpeed, in bytes per second, takes a few percent of a CPU. Slower writing would
	// only delay the commit.
	minSpreadSpeed = 32 << 20
	// idleShare is the share of its time for which a task encodes if it should do so only when idle.
	idleShare = 0.02
	// lastingBacklog is the share of periods with a starved sender, four in a row, above which
	// a backlog is more than the pause of a task.
	lastingBacklog = 0.7
)

// spread returns the pace for a task that keeps up, but has a considerable load.
// Records go first: each moment that a checkpoint takes from them builds a backlog, which
// delays all later records until it is gone. So the task encodes while it has no input,
// and takes time from records only as far as it must to finish in time. If it is late
// nevertheless, it takes more and more.
func (g *Governor) spread(dirty int64, next estimate.Prediction) Pace {
	if g.flow.starved > lastingBacklog {
		// There is no idle time to wait for. The sooner the state is encoded, the fewer entries
		// change before their turn, which costs more.
		return Pace{Share: maxEncodeShare}
	}
	available := spreadShare * g.interval.Seconds()
	late := g.writing.Seconds()/available - 1
	missing := next.Encode.Seconds()/available - (1 - g.flow.busy - g.flow.blocked)
	return Pace{
		Share:          min(maxEncodeShare, max(idleShare, missing, late)),
		BytesPerSecond: max(minSpreadSpeed, float64(dirty)/available), Within: estimate.FromSeconds(available),
	}
}

// slowWriting slows the writing down if it would otherwise make a task fall behind that
// keeps up with its input. Tasks then write in turn, and only as fast as leaves them
// the speed they need.
//
// The dirty bytes should be written within the available time, in seconds.
//
// Slow writing does not help a task that is always busy or whose senders have more
// records than it takes. The writing costs it the same time in total.
func (g *Governor) slowWriting(bytes float64, next estimate.Prediction, available float64, p *Pace) {
	slow, busy := g.service.Slowdown(), g.flow.busy
	behind := busy >= saturatedLoad || g.flow.starved > starvedLimit
	if next.Samples == 0 || next.Persist <= 0 || behind || busy*slow <= saturatedLoad {
		return
	}
	p.Delay = Stagger(g.cfg.Task, min(next.Persist, estimate.FromSeconds(available)))
	intensity := (saturatedLoad/busy - 1) / (slow - 1) // share of the current speed of writing
	p.BytesPerSecond = max(intensity*bytes/next.Persist.Seconds(), bytes/available)
	p.Within = estimate.FromSeconds(available)
}

// Stagger returns the delay after which a task begins to write, if all tasks write
// within the given time. Task is its index. The delays form the van der Corput
// sequence: they are evenly distributed for any number of tasks, and tasks with
// consecutive indexes are far apart.
func Stagger(task int, within time.Duration) time.Duration {
	if task < 0 || within <= 0 {
		return 0
	}
	fraction := float64(bits.Reverse64(uint64(task))) / (1 << 63) / 2
	return time.Duration(fraction * float64(within))
}
