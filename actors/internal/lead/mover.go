package lead

import (
	"maps"
	"slices"

	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/failpoint"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// A mover changes the assignment of the running attempt step by step. It is pure. Each step puts an assignment in force
// at the barrier of a checkpoint, and passes the stages in the order of their constants.
//
// A step directly follows a committed checkpoint. Barriers of a failed one might still travel, and a new channel would
// overtake them. And hosts load key groups from that checkpoint, so that few changes are left to hand over.
type mover struct {
	plan    *plan.Plan
	current *plan.Assignment
	target  *plan.Assignment // nil if there is nothing to do
	next    *plan.Assignment // of the current step
	stage   moveStage
	waiting map[message.TaskID]bool // tasks that are not prepared or, later, have not adopted the next assignment
	// isUnsaved says that a task has reopened a step in the current step of the move. Until a checkpoint has its key
	// groups, it could hand them to another host only whole, in one message, and they may be larger than the memory.
	isUnsaved bool

	loader  loader
	derives map[string]bool // [operator.Derives] by step, as far as it is known
}

type moveStage int

const (
	resting    moveStage = iota
	loading              // hosts load much state, while checkpoints go on; then the mover rests again
	awaiting             // a checkpoint is under way, after which the next one waits
	catchingUp           // hosts load the rest of the state that this checkpoint has
	preparing            // hosts make new tasks and channels, and all tasks get ready
	switching            // the checkpoint of the step is under way
	settling             // it is committed, and tasks still take over key groups or give splits back
)

// The state that one task gets at a barrier is limited, because the task processes no records until it has all of it.
const maxMovedBytes = 8 << 20

// maxMovedEntries is the same limit in entries.
var maxMovedEntries = failpoint.NewThreshold("lead.moved-entries", 32_768)

func newMover(p *plan.Plan, a *plan.Assignment) *mover {
	return &mover{plan: p, current: a, derives: map[string]bool{}}
}

// isDone reports whether the target is reached, and no host has loaded key groups for an earlier one.
func (m *mover) isDone() bool { return m.current.IsSame(m.target) && !m.loader.hasLoaded }

// route chooses the next step towards the target. Runs has the state in the latest checkpoint.
func (m *mover) route(runs snapshot.Runs, checkpoint uint64) route {
	next := m.current.Step(m.plan, m.target, maxMovedEntries.Get(), m.weigh(runs, checkpoint))
	return route{m.current, next, m.target}
}

// start starts the step to an assignment.
func (m *mover) start(next *plan.Assignment) {
	m.next, m.stage, m.isUnsaved = next, preparing, false
	m.awaitAllTasks()
}

func (m *mover) awaitAllTasks() {
	m.waiting = map[message.TaskID]bool{}
	for _, t := range m.tasks() {
		m.waiting[t] = true
	}
}

// weigh returns the function for [plan.Assignment.Step]. The weight of a key group is the number of entries that take
// time while tasks wait, or more if they are large. These are all entries of a step that derives queues from them. Of
// other steps only the changes count, and the latest checkpoint tells how many to expect.
func (m *mover) weigh(runs snapshot.Runs, checkpoint uint64) func(vertex, group int) int {
	vertexOf := vertexOfSteps(m.plan)
	entries, bytes := map[vertexGroup]int{}, map[vertexGroup]int{}
	for ref := range runs.All() {
		k, isChange := vertexGroup{vertexOf[ref.Step], int(ref.KeyGroup)}, ref.Checkpoint == checkpoint
		if isChange || m.stepDerives(ref.Step) {
			entries[k] += int(ref.Entries)
		}
		if isChange {
			bytes[k] += int(ref.Bytes)
		}
	}
	return func(vertex, group int) int {
		k := vertexGroup{vertex, group}
		return max(entries[k], int(float64(bytes[k])*float64(maxMovedEntries.Get())/maxMovedBytes))
	}
}

// A vertexGroup is a key group of one vertex.
type vertexGroup struct{ vertex, group int }

// vertexOfSteps returns the vertex of each step, by the name of the step.
func vertexOfSteps(p *plan.Plan) map[string]int {
	vertexOf := map[string]int{}
	for _, v := range p.Vertices {
		for _, s := range v.Steps {
			vertexOf[p.Graph.Steps[s].Name] = v.ID
		}
	}
	return vertexOf
}

// stepDerives reports whether the operator of a step derives something from each entry that it gets.
func (m *mover) stepDerives(step string) bool {
	derives, isKnown := m.derives[step]
	if !isKnown {
		derives = true // if the constructor panics, a task reports that
		_ = operator.Call(func() error {
			derives = operator.Derives(m.plan.Graph.Step(step).New())
			return nil
		})
		m.derives[step] = derives
	}
	return derives
}

// tasks returns the tasks of the current assignment and, during a step, the new tasks.
func (m *mover) tasks() []message.TaskID {
	all := message.Tasks(m.current)
	if m.next == nil {
		return all
	}
	for _, t := range message.Tasks(m.next) {
		if _, _, ok := m.current.Task(t.Number); !ok {
			all = append(all, t)
		}
	}
	return all
}

// changesTasks reports whether tasks begin or end in the current step.
func (m *mover) changesTasks() bool {
	return len(m.next.Added(m.current)) > 0 || len(m.current.Added(m.next)) > 0
}

// handlePrepared records that a task is prepared. It reports whether the barriers may now be sent.
func (m *mover) handlePrepared(task message.TaskID, version uint64) bool {
	if m.stage != preparing || version != m.next.Version {
		return false
	}
	delete(m.waiting, task)
	if len(m.waiting) > 0 {
		return false
	}
	m.stage = switching
	m.awaitAllTasks()
	return true
}

// handleAdopted records that a task has done its part of the step.
func (m *mover) handleAdopted(a message.AssignmentAdopted) {
	if m.stage >= switching && a.Version == m.next.Version {
		delete(m.waiting, a.Task)
		m.isUnsaved = m.isUnsaved || a.Reopened
	}
}

// handleCommitted says that the checkpoint of the step is committed.
func (m *mover) handleCommitted() { m.stage = settling }

// version returns the version of the assignment behind the next barrier.
func (m *mover) version() uint64 {
	if m.stage == switching {
		return m.next.Version
	}
	return m.current.Version
}

// finish ends the step when its checkpoint is committed and all tasks have done their parts. It returns the tasks that
// have left.
func (m *mover) finish() (left []int, ok bool) {
	if m.stage != settling || len(m.waiting) > 0 {
		return nil, false
	}
	for _, t := range m.current.Added(m.next) {
		left = append(left, t.ID)
	}
	m.current, m.next, m.stage = m.next, nil, resting
	m.loader.handleMoved(m.current)
	return left, true
}

// needsCheckpoint reports whether a checkpoint must store the key groups that the last step has attached, because the
// next step may move them again.
func (m *mover) needsCheckpoint() bool {
	return m.loader.target != m.target || m.isUnsaved && m.target != nil && !m.isDone()
}

// groupsLeft returns how many key groups have not reached their owners in the target, which must be set.
func (m *mover) groupsLeft() (n int) {
	for _, move := range m.current.Moves(m.target) {
		n += len(move.Groups)
	}
	return n
}

// A loader decides which state the hosts load before key groups move to them from other hosts. It is pure.
//
// The hosts first load all such groups of a target. Before each step they bring only the groups of that step up to the
// latest checkpoint. If all groups followed each checkpoint, the work would grow with the square of their number.
type loader struct {
	target    *plan.Assignment       // for which the hosts load; nil if they must begin again
	loaded    map[vertexGroup]uint64 // the checkpoint up to which each key group is loaded
	hasLoaded bool                   // some host may have loaded key groups
	longLoads int                    // since the last step
	memory    map[int]int64          // of the keyed state in the latest durable checkpoint, by vertex
}

// A stateLoad is the work of the hosts to reach the latest checkpoint.
type stateLoad struct {
	expected map[int]int64 // memory by host if the hosts begin again, and otherwise nil
	state    message.LoadState
	// isLong says that checkpoints go on meanwhile. Another load must follow, because much may change during this one.
	isLong bool
}

// A load is long if it has more than a few times the state that one task may get at a barrier. After some long loads,
// the state changes too fast for a short one, and checkpoints wait for the next load whatever its size.
const (
	shortLoadSteps = 4
	maxShortBytes  = 2 * maxMovedBytes
	maxLongLoads   = 3
)

// recordMemory records the size of the state, given the parts of a durable checkpoint.
func (l *loader) recordMemory(parts map[message.TaskID]snapshot.TaskSnapshot) {
	l.memory = map[int]int64{}
	for t, part := range parts {
		l.memory[t.Vertex] += part.Memory
	}
}

// A stored is the state of a job in its latest checkpoint.
type stored struct {
	checkpoint uint64
	runs       snapshot.Runs
	states     map[string][]string // names, by step
}

// A route is the way of a move: its next step leads from current to next, and its last one to target.
type route struct{ current, next, target *plan.Assignment }

// next returns the load that the hosts need before the next step of a route, or nil if they need none.
func (l *loader) next(p *plan.Plan, r route, s stored) *stateLoad {
	begins, upTo := l.target != r.target, r.next
	mustDrop := begins && l.hasLoaded
	if begins {
		l.target, l.loaded, l.hasLoaded, upTo = r.target, map[vertexGroup]uint64{}, false, r.target
	}

	groups := l.outdated(r.current, upTo, s.checkpoint)
	steps := l.loadsOf(p, groups, s)
	for to, numbers := range groups {
		for _, g := range numbers {
			l.loaded[vertexGroup{to.vertex, g}] = s.checkpoint
		}
	}
	l.hasLoaded = l.hasLoaded || len(steps) > 0
	if len(steps) == 0 && !mustDrop {
		return nil
	}

	x := &stateLoad{state: message.LoadState{Checkpoint: s.checkpoint, Steps: steps}}
	if begins {
		x.expected = l.expect(p, steps, s.runs)
	}
	if isLong(steps) && l.longLoads < maxLongLoads {
		l.longLoads++
		x.isLong = true
	}
	return x
}

// handleFailed makes the hosts begin again, because a load has failed.
func (l *loader) handleFailed() { l.target, l.hasLoaded = nil, true }

// handleMoved says that a step has led to an assignment. The hosts no longer have the key groups that it has moved.
func (l *loader) handleMoved(current *plan.Assignment) {
	l.longLoads = 0
	if l.target != nil && current.IsSame(l.target) {
		l.hasLoaded = false
	}
}

// A vertexHost has the tasks of a vertex on one host.
type vertexHost struct{ vertex, host int }

// outdated returns the key groups that move to another host on the way to a target and are not loaded up to a
// checkpoint, in ascending order.
func (l *loader) outdated(current, target *plan.Assignment, checkpoint uint64) map[vertexHost][]int {
	all := map[vertexHost][]int{}
	for v, after := range target.Vertices {
		before := &current.Vertices[v]
		for g, owner := range after.Owners {
			to := vertexHost{v, after.Tasks[owner].Host}
			if to.host != before.Tasks[before.Owners[g]].Host && l.loaded[vertexGroup{v, g}] != checkpoint {
				all[to] = append(all[to], g)
			}
		}
	}
	return all
}

// loadsOf returns the segments that some key groups have got since their last load, for each step with state. A run
// that has replaced earlier ones has all their changes, so it does not matter which of these a host has loaded.
func (l *loader) loadsOf(p *plan.Plan, groups map[vertexHost][]int, s stored) (all []message.StepLoad) {
	order := func(a, b vertexHost) int { return slices.Compare([]int{a.vertex, a.host}, []int{b.vertex, b.host}) }
	for _, to := range slices.SortedFunc(maps.Keys(groups), order) {
		moves := func(group int) bool {
			_, found := slices.BinarySearch(groups[to], group)
			return found
		}
		for _, i := range p.Vertices[to.vertex].Steps {
			x := message.StepLoad{Host: to.host, Step: p.Graph.Steps[i].Name, Groups: groups[to]}
			for _, state := range s.states[x.Step] {
				_ = s.runs.Each(x.Step, state, moves, func(ref snapshot.Ref, _ int) error {
					if ref.Checkpoint > l.loaded[vertexGroup{to.vertex, int(ref.KeyGroup)}] {
						x.Segments = append(x.Segments, ref)
					}
					return nil
				})
			}
			if len(s.states[x.Step]) > 0 {
				all = append(all, x)
			}
		}
	}
	return all
}

// expect estimates the memory that a first load takes on each host. The key groups of a vertex take the same share of
// its memory as of its stored bytes.
func (l *loader) expect(p *plan.Plan, steps []message.StepLoad, runs snapshot.Runs) map[int]int64 {
	vertexOf, storedBytes := vertexOfSteps(p), map[int]float64{}
	for ref := range runs.All() {
		storedBytes[vertexOf[ref.Step]] += float64(ref.Bytes)
	}

	memory := map[int]int64{}
	for _, x := range steps {
		v := vertexOf[x.Step]
		for _, ref := range x.Segments {
			memory[x.Host] += int64(float64(ref.Bytes) / storedBytes[v] * float64(l.memory[v]))
		}
	}
	return memory
}

// isLong reports whether some host must load more than a short load has.
func isLong(steps []message.StepLoad) bool {
	entries, bytes := map[int]int{}, map[int]int{}
	for _, x := range steps {
		for _, ref := range x.Segments {
			entries[x.Host] += int(ref.Entries)
			bytes[x.Host] += int(ref.Bytes)
		}
		if entries[x.Host] > shortLoadSteps*maxMovedEntries.Get() || bytes[x.Host] > maxShortBytes {
			return true
		}
	}
	return false
}
