package memory

import (
	"fmt"
	"math"
	"slices"

	"github.com/dustin/go-humanize"

	"github.com/flyball-stream/flyball/actors/restore"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/state"
	"github.com/flyball-stream/flyball/governor"
)

// Bound is the memory that a job may use in one process, in bytes. It contains the keyed state only if there is a
// memory goal. It follows from the plan and the configuration. It does not depend on the input if no record is larger
// than [BatchBytes].
type Bound struct {
	Channels int // with an end in the process
	// InFlight is for batches that have been sent and not yet processed: for each channel its [credit.Share], and the
	// batch that may exceed it.
	InFlight int64
	// Buffers is for batches that are being filled: one for each channel, two for each step, and one for each open
	// split. The last record of a batch may exceed [operator.BatchBytes].
	Buffers int64
	// Connectors is for the buffers of sources and sinks, see [operator.Buffered], and for open calls of services.
	// Uncovered is what they may need beyond that, because the memory goal has no space for it.
	Connectors, Uncovered int64
	// Snapshot is for encoded blocks on their way to the store. State that must be encoded early, because it is
	// about to change, comes on top: at most the size of one checkpoint. With a memory goal, a task delays changes
	// while such blocks take more than its share of the memory that state leaves free.
	Snapshot int64
	Store    int64 // tables and buffers of the state store
	// Log is what the recovery of a long commit log needs beyond the other parts; see [LogLimits]. With a memory goal it is
	// 0, because the log is no longer than the goal allows.
	Log int64
	// Runtime is for the program, its stacks, and the garbage that the heap may contain before it is collected: as
	// much as the live memory or, with a memory goal, a third of it.
	Runtime int64
	// Total is the sum, or the memory goal.
	Total int64
	// Goal is the memory goal, 0 for none. The windows are made to fit it, and State is the memory that remains for
	// keyed state.
	Goal, State int64
	// Tables is the size of all tables at which a job without a disk stops. It is what State would be without
	// Connectors. Between the two the job only warns, because connectors seldom fill their buffers.
	Tables int64
	// Disk is the space that keyed state may use on the disk when State is used up, 0 for none.
	Disk int64
	// Watchers is the most memory for clients that watch served tables; see [Bound.WatchLimits]. With a memory goal it is
	// a part of State, and otherwise it counts like state.
	Watchers int64
	// Garbage says how much more the heap may grow before it is collected.
	Garbage Garbage
}

// Garbage says how much of the machine's free memory a process leaves to garbage. The heap may have Factor × state
// instead of 2 × state, as long as the process has no more than Share. The zero value is none.
type Garbage struct {
	Factor float64 // infinite for all of Share
	Share  int64   // bytes; 0 for no limit
	Of     string  // the origin of Share, for messages
}

const (
	// MinGoal is the lowest memory goal that a process can meet with nothing in flight.
	MinGoal = processBytes + MinStore
	// MinStore is the least memory of the state store, and defaultStore what it has without a memory goal.
	MinStore, defaultStore = 16 << 20, 64 << 20
	// processBytes is the memory of a Go process with the engine and without a flow.
	processBytes = 48 << 20
	// OutsideHeap is the part of processBytes that the Go runtime does not manage, such as the pages of the program.
	OutsideHeap = 24 << 20
	// maxBytes is more memory than any machine has.
	maxBytes = 1 << 60
)

// gcRoom divides the live memory to get the additional memory that the garbage collector needs. With
// less, it would run almost all the time.
const gcRoom = 3

// Config has the settings of a job that its bound depends on.
type Config struct {
	Goals   governor.Goals
	Window  governor.Window // the largest credit window of a channel
	Store   int64           // bytes of the state store
	Garbage Garbage
	Hosts   int   // that share the keyed state
	Shares  int   // processes over which the tasks are spread evenly; 0 is one
	Readers int   // that a source task has at the same time
	Blocks  int64 // bytes of the buffers for encoded state that a keyed task keeps
	Log     governor.LogLimits
}

// StoreFor returns the memory of the state store. With a disk, state has a use for all that the store leaves.
func StoreFor(g governor.Goals) int64 {
	share := g.Memory / 8
	switch {
	case g.Memory <= 0:
		return defaultStore
	case g.Disk > 0:
		share /= 2
	}
	return max(MinStore, min(defaultStore, share))
}

// Divide divides the memory goal among the parts of a plan, or refuses it. It returns cfg with a window that fits the
// goal, if there is one. Half of the memory that remains with the smallest windows is for keyed state. With a disk it
// is nearly all, because the memory then limits the number of keys.
func Divide(p *plan.Plan, cfg Config) (Config, Bound, error) {
	goal := cfg.Goals.Memory
	if goal <= 0 {
		b := boundOf(p, cfg)
		b.Watchers = watchBytes(p.Graph, &b)
		return cfg, b, nil
	}

	narrow := cfg
	narrow.Window.Bytes = min(cfg.Window.Bytes, operator.BatchBytes)
	least := boundOf(p, narrow)
	wanted := least.Connectors
	least.Connectors = 0
	if goal < least.LeastTotal() {
		return narrow, least, least.goalError(goal, p, "cannot be met")
	}
	windowShare, stateIn := int64(2), withoutGarbage
	if cfg.Goals.Disk > 0 { // evictions keep the state below its limit, and the collector has the difference too
		windowShare, stateIn = 16, func(bytes int64) int64 { return limitFor(withoutGarbage(bytes)) }
	}
	// widen returns the windows and the bound with some bytes for connectors.
	widen := func(connectors int64) (Config, Bound) {
		c, b := narrow, least
		b.Connectors = connectors
		if wider := int64(cfg.Window.Bytes - narrow.Window.Bytes); b.Channels > 0 && wider > 0 {
			windows := max(1, (boundOf(p, cfg).InFlight-least.InFlight+wider-1)/wider) // channels may share them
			more := withoutGarbage(goal-b.LeastTotal()) / windowShare / windows
			c.Window.Bytes = int(min(int64(cfg.Window.Bytes), int64(c.Window.Bytes)+more))
		}
		b = boundOf(p, c)
		b.Connectors, b.Uncovered = connectors, wanted-connectors
		b.State = stateIn(goal - b.LeastTotal())
		return c, b
	}

	// Connectors seldom fill their buffers, so these neither keep a flow from starting nor crowd out its state.
	fitted, b := widen(min(wanted, goal/4, withoutGarbage(goal-least.LeastTotal())/2))
	_, alone := widen(0)
	b.Runtime = processBytes + b.liveBytes()/gcRoom
	b.Goal, b.Total, b.Tables, b.Disk = goal, goal, max(alone.State, b.State), cfg.Goals.Disk
	b.Watchers = watchBytes(p.Graph, &b)
	if step := stepWithoutRoom(p.Graph, &b, cfg.Hosts); step != "" {
		return narrow, least, least.goalError(goal, p, fmt.Sprintf("leaves nothing for the state of step %q", step))
	}
	return fitted, b, nil
}

// stepWithoutRoom returns a step with keyed state if even the empty tables of a flow exceed the bound of some hosts,
// so that it would stop at once.
func stepWithoutRoom(g *plan.Graph, b *Bound, hosts int) string {
	const enough = 16 << 20 // opening the tables calls functions of the flow
	room := b.Tables * int64(hosts)
	if b.Disk > 0 {
		room += room / 2 // tasks allow this much while they wait for evictions
	}
	for _, s := range g.Steps {
		if room > enough {
			break
		}
		backend := state.NewBackend(state.Config{Step: s.Name, Groups: g.Groups, Owned: state.AllGroups(g.Groups)})
		_ = restore.OpenStates(s, backend) // the restore reports errors
		if room -= backend.Memory(); room < 0 {
			return s.Name
		}
	}
	return ""
}

// CheckRestored returns an error if the state of a checkpoint does not fit the memory goals of some hosts. With a disk
// only the restore can tell, because entries take less space there.
func (b *Bound) CheckRestored(r *restore.Restored, hosts int) error {
	m := r.Manifest
	if b.Goal == 0 || b.Disk > 0 || m == nil || r.Finished() || m.Memory()/int64(hosts) <= b.Tables {
		return nil
	}
	return operator.Permanent(fmt.Errorf("restore checkpoint %d: its keyed state takes %s, more than the %s that "+
		"a memory goal of %s leaves for it; %s",
		m.ID, size(m.Memory()), size(b.Tables*int64(hosts)), size(b.Goal), remedyFor(m.Memory())))
}

// liveBytes returns the memory of the flow without its keyed state.
func (b *Bound) liveBytes() int64 { return b.InFlight + b.Buffers + b.Connectors + b.Snapshot }

// LeastTotal returns the total with as little garbage as the GC can achieve.
func (b *Bound) LeastTotal() int64 {
	return processBytes + b.Store + b.liveBytes() + b.liveBytes()/gcRoom
}

// withoutGarbage returns the part of some memory that may be live.
func withoutGarbage(bytes int64) int64 { return bytes - bytes/(gcRoom+1) }

// goalError returns the error of a memory goal that is too low. Fault is the predicate of its first sentence.
func (b *Bound) goalError(goal int64, p *plan.Plan, fault string) error {
	garbage, other := b.liveBytes()/gcRoom, ""
	if slices.ContainsFunc(p.Vertices, func(v *plan.Vertex) bool { return v.Parallelism > 1 }) {
		other = ", or a lower parallelism (-parallelism)"
	}
	return fmt.Errorf("a memory goal of %s %s: before it has any keyed state the flow needs %s: "+
		"the process %s, the store %s, in flight %s over %s, buffers %s, snapshots %s, and %s for the garbage "+
		"collector; set a goal (-memory) above that, with room for the state%s",
		size(goal), fault, size(b.LeastTotal()), size(processBytes), size(b.Store), size(b.InFlight), b.channels(),
		size(b.Buffers), size(b.Snapshot), size(garbage), other)
}

// String returns the bound and its parts.
func (b Bound) String() string {
	buffers := size(b.Buffers)
	if b.Connectors > 0 {
		buffers += ", connectors " + size(b.Connectors)
	}
	store := size(b.Store)
	if b.Log > 0 {
		store += ", commit log " + size(b.Log)
	}
	return fmt.Sprintf("%s: in flight %s over %s, buffers %s, snapshots %s, store %s, runtime %s",
		b.Brief(), size(b.InFlight), b.channels(), buffers, size(b.Snapshot), store, size(b.Runtime))
}

// Brief returns the bound without its parts.
func (b Bound) Brief() string { return fmt.Sprintf("memory bound %s%s", size(b.Total), b.state()) }

func (b *Bound) channels() string {
	if b.Channels == 1 {
		return "one channel"
	}
	return fmt.Sprintf("%d channels", b.Channels)
}

// state returns the memory for keyed state in words.
func (b *Bound) state() string {
	if b.Goal > 0 {
		text := fmt.Sprintf(", with up to %s of state", size(b.State))
		if b.Watchers > 0 {
			text += " and watchers"
		}
		if b.Disk > 0 {
			text += fmt.Sprintf(" in memory and %s on disk", size(b.Disk))
		}
		if b.Uncovered > 0 {
			text += fmt.Sprintf(" (connectors may need %s more; set a higher -memory)", size(b.Uncovered))
		}
		return text
	}
	more := ""
	switch g := b.Garbage; {
	case g.Factor > 2 && g.Share <= 0:
		more = fmt.Sprintf(", or up to %.3g × state", g.Factor)
	case math.IsInf(g.Factor, 1):
		more = fmt.Sprintf(", or up to %s, %s", size(g.Share), g.Of)
	case g.Factor > 2:
		more = fmt.Sprintf(", or up to %.3g × state within %s, %s", g.Factor, size(g.Share), g.Of)
	}
	if b.Watchers > 0 {
		return fmt.Sprintf(" + %s if tables are watched + 2 × state%s", size(2*b.Watchers), more)
	}
	return " + 2 × state" + more
}

// Allowed returns the memory that the process may have with some bytes of keyed state.
func (b *Bound) Allowed(state int64) int64 {
	if b.Goal > 0 {
		return b.Goal
	}
	least := b.Total + 2*(state+b.Watchers)
	g := b.Garbage
	if g.Factor <= 2 {
		return least
	}
	most := g.Share
	if want := float64(b.Total) + g.Factor*float64(state); most <= 0 || want < float64(most) {
		most = int64(min(want, maxBytes))
	}
	return max(least, most)
}

func size(n int64) string { return humanize.IBytes(uint64(n)) }
