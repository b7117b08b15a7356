package plan

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
)

// An Assignment says which tasks run a plan, on which hosts, and which task owns each key group. It never changes:
// the leader of an attempt replaces it by one with a higher version.
type Assignment struct {
	Version  uint64    // counts from 1 in each attempt
	Vertices []Members // by Vertex.ID
	LastID   int       // the highest ID that a task of the attempt has had
}

// Members are the tasks of one vertex.
type Members struct {
	Tasks []Task // in the order of their channels
	// Owners has, for each key group, the index of its owner in Tasks. It is nil if the vertex has no keyed input.
	Owners []uint16
	// LastSubtask is the highest subtask number that a task of the vertex has had.
	LastSubtask int
}

// A Task is one subtask of a vertex, which runs on one host.
type Task struct {
	ID      int // unique in an attempt, also after the task has ended
	Subtask int // its number in its vertex, which no later task of the attempt gets
	Host    int // index in the attempt's list of hosts
}

// Assign returns the first assignment of an attempt on some number of hosts. Each task of a vertex owns a contiguous
// range of key groups, and the ranges differ by one group at most. Tasks with the same subtask number run on one host,
// so that records cross the network only between steps that repartition them. The tasks of a vertex with fewer tasks
// than hosts are spread by the vertex's ID instead, so that small vertices do not all use the first hosts.
func Assign(p *Plan, hosts int) *Assignment {
	a := &Assignment{Version: 1, Vertices: make([]Members, len(p.Vertices))}
	id := 0
	for i, v := range p.Vertices {
		m := &a.Vertices[i]
		for s := range v.Parallelism {
			host := s * hosts / v.Parallelism
			if v.Parallelism < hosts {
				host = (v.ID + s) % hosts
			}
			m.Tasks = append(m.Tasks, Task{ID: id, Subtask: s, Host: host})
			id++
		}
		m.LastSubtask, a.LastID = v.Parallelism-1, id-1

		if v.keyed() {
			m.Owners = EvenOwners(v.Parallelism, p.Graph.Groups)
		}
	}
	return a
}

// EvenOwners returns the owner of each key group if every task owns a contiguous range and all ranges have nearly the
// same length.
func EvenOwners(tasks, groups int) []uint16 {
	owners := make([]uint16, groups)
	for t := range tasks {
		for g := t * groups / tasks; g < (t+1)*groups/tasks; g++ {
			owners[g] = uint16(t)
		}
	}
	return owners
}

// keyed reports whether the vertex has an input that sends each record to the owner of its key group.
func (v *Vertex) keyed() bool {
	return slices.ContainsFunc(v.In, func(e *Edge) bool { return e.Partitioning == Hash })
}

// Index returns the index in m.Tasks of the task with an ID, or -1.
func (m *Members) Index(id int) int {
	return slices.IndexFunc(m.Tasks, func(t Task) bool { return t.ID == id })
}

// Owns reports whether a task owns a key group. Task is an index in m.Tasks.
func (m *Members) Owns(task, group int) bool {
	return group < len(m.Owners) && int(m.Owners[group]) == task
}

// Groups returns the key groups that a task owns, in ascending order. Task is an index in m.Tasks.
func (m *Members) Groups(task int) (owned []int) {
	for g, owner := range m.Owners {
		if int(owner) == task {
			owned = append(owned, g)
		}
	}
	return owned
}

// Task returns the task with an ID and the vertex that it belongs to. It reports false if there is none.
func (a *Assignment) Task(id int) (vertex int, t Task, ok bool) {
	for v := range a.Vertices {
		if i := a.Vertices[v].Index(id); i >= 0 {
			return v, a.Vertices[v].Tasks[i], true
		}
	}
	return 0, Task{}, false
}

// Clone returns a copy that can be changed.
func (a *Assignment) Clone() *Assignment {
	c := *a
	c.Vertices = slices.Clone(a.Vertices)
	for i := range c.Vertices {
		m := &c.Vertices[i]
		m.Tasks, m.Owners = slices.Clone(m.Tasks), slices.Clone(m.Owners)
	}
	return &c
}

// A Move hands key groups of one vertex from a task to another.
type Move struct {
	Vertex   int
	From, To int   // IDs of the tasks
	Groups   []int // in ascending order
}

// Moves returns the key groups that have other owners in the next assignment of the same plan. There is one Move for
// each pair of tasks, in the order of vertices, then of From and To.
func (a *Assignment) Moves(next *Assignment) []Move {
	var moves []Move
	for v := range a.Vertices {
		before, after := &a.Vertices[v], &next.Vertices[v]
		byPair := map[[2]int][]int{}
		for g := range before.Owners {
			pair := [2]int{before.Tasks[before.Owners[g]].ID, after.Tasks[after.Owners[g]].ID}
			if pair[0] != pair[1] {
				byPair[pair] = append(byPair[pair], g)
			}
		}

		first := len(moves)
		for pair, groups := range byPair {
			moves = append(moves, Move{Vertex: v, From: pair[0], To: pair[1], Groups: groups})
		}
		slices.SortFunc(moves[first:], func(x, y Move) int {
			return cmp.Or(cmp.Compare(x.From, y.From), cmp.Compare(x.To, y.To))
		})
	}
	return moves
}

// Added returns the tasks of a that another assignment lacks. With the assignment before a these are the tasks that
// begin; with the one after a they are the tasks that end.
func (a *Assignment) Added(other *Assignment) (tasks []Task) {
	for _, m := range a.Vertices {
		for _, t := range m.Tasks {
			if _, _, ok := other.Task(t.ID); !ok {
				tasks = append(tasks, t)
			}
		}
	}
	return tasks
}

// Validate returns all reasons why a plan cannot run by the assignment on some number of hosts.
func (a *Assignment) Validate(p *Plan, hosts int) error {
	if len(a.Vertices) != len(p.Vertices) {
		return fmt.Errorf("the assignment has %d vertices, and the plan has %d", len(a.Vertices), len(p.Vertices))
	}

	var errs []error
	if a.Version == 0 {
		errs = append(errs, errors.New("the assignment has no version"))
	}
	ids := map[int]bool{}
	for i, v := range p.Vertices {
		m := &a.Vertices[i]
		if err := errors.Join(m.checkTasks(hosts, ids), m.checkOwners(v, p.Graph.Groups)); err != nil {
			errs = append(errs, fmt.Errorf("assign the tasks of vertex %q: %w", v.Name, err))
		}
	}
	for _, e := range p.Edges {
		from, to := len(a.Vertices[e.From.ID].Tasks), len(a.Vertices[e.To.ID].Tasks)
		if e.Partitioning == Forward && from != to {
			errs = append(errs, fmt.Errorf("vertex %q has %d tasks and sends its records to %q, which has %d",
				e.From.Name, from, e.To.Name, to))
		}
	}
	return errors.Join(errs...)
}

// checkTasks returns an error if a vertex cannot run with the tasks of m. Ids has the IDs of the tasks of earlier
// vertices; checkTasks adds those of m.
func (m *Members) checkTasks(hosts int, ids map[int]bool) error {
	if len(m.Tasks) == 0 {
		return errors.New("there is none")
	}
	subtasks := map[int]bool{}
	for _, t := range m.Tasks {
		switch {
		case ids[t.ID]:
			return fmt.Errorf("two tasks have the ID %d", t.ID)
		case subtasks[t.Subtask]:
			return fmt.Errorf("two tasks have the subtask number %d", t.Subtask)
		case t.Host < 0 || t.Host >= hosts:
			return fmt.Errorf("task %d is on host %d, and there are %d hosts", t.ID, t.Host, hosts)
		}
		ids[t.ID], subtasks[t.Subtask] = true, true
	}
	return nil
}

// checkOwners returns an error unless each key group has an owner, if v is keyed, or none has one, if it is not.
func (m *Members) checkOwners(v *Vertex, groups int) error {
	want := 0
	if v.keyed() {
		want = groups
	}
	if len(m.Owners) != want {
		return fmt.Errorf("%d key groups have owners, and %d need one", len(m.Owners), want)
	}
	for g, owner := range m.Owners {
		if int(owner) >= len(m.Tasks) {
			return fmt.Errorf("key group %d belongs to task number %d, and there are %d tasks", g, owner, len(m.Tasks))
		}
	}
	return nil
}
