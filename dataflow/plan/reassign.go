package plan

import (
	"errors"
	"fmt"
	"slices"
)

// Resize returns the assignment of a plan after a change of its parallelism. Next is the plan of the same graph with
// the new parallelism. New tasks run on the hosts with the fewest tasks, and tasks end on the hosts with the most. Only
// as many key groups change their owners as needed for equal shares.
//
// The error says why tasks of the current plan cannot go on with the new parallelism.
func (a *Assignment) Resize(p, next *Plan, hosts int) (*Assignment, error) {
	if !p.HasShapeOf(next) {
		return nil, errors.New("some steps would run in other tasks, because they have a parallelism of their own")
	}

	target := &Assignment{Version: a.Version + 1, Vertices: make([]Members, len(a.Vertices)), LastID: a.LastID}
	connected := p.forwardGroups()
	changes := map[int]change{} // by forward group, because its vertices have pairs of tasks
	for v := range a.Vertices {
		before, want := &a.Vertices[v], next.Vertices[v].Parallelism
		c, ok := changes[connected[v]]
		if !ok {
			c = before.change(want, hosts)
			changes[connected[v]] = c
		}

		m := &target.Vertices[v]
		for i, t := range before.Tasks {
			if !slices.Contains(c.removed, i) {
				m.Tasks = append(m.Tasks, t)
			}
		}
		m.LastSubtask = before.LastSubtask
		for _, host := range c.added {
			m.Tasks = append(m.Tasks, target.newTask(m, host))
		}
		m.Owners = before.Share(m.Tasks)
	}
	return target, nil
}

// HasShapeOf reports whether two plans of a graph have the same vertices and edges.
func (p *Plan) HasShapeOf(other *Plan) bool {
	sameSteps := func(x, y *Vertex) bool { return slices.Equal(x.Steps, y.Steps) }
	sameKind := func(x, y *Edge) bool { return x.Step == y.Step && x.Partitioning == y.Partitioning }
	return slices.EqualFunc(p.Vertices, other.Vertices, sameSteps) && slices.EqualFunc(p.Edges, other.Edges, sameKind)
}

// forwardGroups returns a number for each vertex. Vertices that forward edges connect have the same number.
func (p *Plan) forwardGroups() []int {
	group := make([]int, len(p.Vertices))
	for i := range group {
		group[i] = i
	}
	for range p.Edges { // each round spreads the lowest number by at least one edge
		for _, e := range p.Edges {
			if e.Partitioning == Forward {
				low := min(group[e.From.ID], group[e.To.ID])
				group[e.From.ID], group[e.To.ID] = low, low
			}
		}
	}
	return group
}

// A change says which tasks of a vertex end, by index, and the hosts of those that begin.
type change struct{ removed, added []int }

func (m *Members) change(want, hosts int) (c change) {
	onHost := make([]int, hosts)
	for _, t := range m.Tasks {
		onHost[t.Host]++
	}
	for range want - len(m.Tasks) {
		host := slices.Index(onHost, slices.Min(onHost))
		onHost[host]++
		c.added = append(c.added, host)
	}
	for range len(m.Tasks) - want {
		host := slices.Index(onHost, slices.Max(onHost))
		onHost[host]--
		for i, t := range slices.Backward(m.Tasks) {
			if t.Host == host && !slices.Contains(c.removed, i) {
				c.removed = append(c.removed, i)
				break
			}
		}
	}
	return c
}

// Share returns owners of the key groups among other tasks: each has an equal number of key groups, and as few as
// possible get another owner. It returns nil if the vertex has no keys.
func (m *Members) Share(tasks []Task) []uint16 {
	if m.Owners == nil {
		return nil
	}
	owners, owned := make([]uint16, len(m.Owners)), make([]int, len(tasks))
	var free []int
	share, larger := len(owners)/len(tasks), len(owners)%len(tasks) // larger tasks have one group more
	for g, owner := range m.Owners {
		i := slices.IndexFunc(tasks, func(t Task) bool { return t.ID == m.Tasks[owner].ID })
		switch {
		case i >= 0 && owned[i] < share:
		case i >= 0 && owned[i] == share && larger > 0:
			larger--
		default:
			free = append(free, g)
			continue
		}
		owners[g] = uint16(i)
		owned[i]++
	}
	for _, g := range free {
		i := slices.Index(owned, slices.Min(owned))
		owners[g] = uint16(i)
		owned[i]++
	}
	return owners
}

// Restart returns the assignment as the first one of another attempt.
func (a *Assignment) Restart() *Assignment {
	first, id := a.Clone(), 0
	first.Version = 1
	for v := range first.Vertices {
		m := &first.Vertices[v]
		for i := range m.Tasks {
			m.Tasks[i].ID, m.Tasks[i].Subtask = id, i
			id++
		}
		m.LastSubtask = len(m.Tasks) - 1
	}
	first.LastID = id - 1
	return first
}

// String returns the number of tasks and key groups of each vertex.
func (a *Assignment) String() string {
	text := fmt.Sprintf("assignment %d:", a.Version)
	for _, m := range a.Vertices {
		text += fmt.Sprintf(" %d tasks", len(m.Tasks))
	}
	return text
}

// OnHosts returns the assignment for another list of hosts. Index has the new index of each host, or -1 for a host that
// the list lacks. Tasks on such a host get the host -1, and [Assignment.Spread] replaces them.
func (a *Assignment) OnHosts(index []int) *Assignment {
	c := a.Clone()
	for _, m := range c.Vertices {
		for i, t := range m.Tasks {
			m.Tasks[i].Host = index[t.Host]
		}
	}
	return c
}

// Spread returns an assignment in which all tasks are on some number of hosts, as evenly as in [Assign]. It replaces as
// few tasks as it can. A new task gets the position and the key groups of the task that it replaces.
func (a *Assignment) Spread(p *Plan, hosts int) *Assignment {
	total := make([]int, hosts) // tasks of all vertices
	for _, m := range a.Vertices {
		for _, t := range m.Tasks {
			if t.Host >= 0 {
				total[t.Host]++
			}
		}
	}

	next, connected := a.Clone(), p.forwardGroups()
	for first := range next.Vertices {
		var vertices []*Members // they have pairs of tasks, which stay on one host
		for v, group := range connected {
			if group == first {
				vertices = append(vertices, &next.Vertices[v])
			}
		}
		if len(vertices) == 0 {
			continue
		}
		for i, host := range spreadTasks(vertices[0].Tasks, total, len(vertices)) {
			for _, m := range vertices {
				if m.Tasks[i].Host != host {
					m.Tasks[i] = next.newTask(m, host)
				}
			}
		}
	}
	return next
}

// newTask returns a task for a vertex on a host, with numbers that no task has had.
func (a *Assignment) newTask(m *Members, host int) Task {
	a.LastID++
	m.LastSubtask++
	return Task{ID: a.LastID, Subtask: m.LastSubtask, Host: host}
}

// spreadTasks returns the host of each task of a vertex. Total has the tasks of all vertices by host, and is updated.
// Each task of this vertex stands for weight of them.
func spreadTasks(tasks []Task, total []int, weight int) (hosts []int) {
	own := make([]int, len(total))
	for _, t := range tasks {
		hosts = append(hosts, t.Host)
		if t.Host >= 0 {
			own[t.Host]++
		}
	}
	put := func(task, host int) {
		hosts[task] = host
		own[host]++
		total[host] += weight
	}
	compare := func(x, y int) int { return slices.Compare([]int{own[x], total[x]}, []int{own[y], total[y]}) }
	all := make([]int, len(total))
	for i := range all {
		all[i] = i
	}

	for task, host := range hosts {
		if host < 0 {
			put(task, slices.MinFunc(all, compare))
		}
	}
	for {
		from, to := slices.MaxFunc(all, compare), slices.MinFunc(all, compare)
		isUnused := total[to] == 0 && own[from] > 0 && total[from] > weight
		if own[from] <= own[to]+1 && !isUnused {
			return hosts
		}
		own[from]--
		total[from] -= weight
		put(slices.Index(hosts, from), to)
	}
}

// Step returns the next assignment of a plan on the way from a to target, which [Assignment.CheckTarget] must have
// accepted. It adds all new tasks at once. Each task gets new key groups of at most limit, and at least one if it needs
// any; weigh returns the weight of a key group of a vertex. The tasks that target lacks stay until no key group of
// their vertex is left to move, nor of a vertex that forward edges connect with it.
func (a *Assignment) Step(p *Plan, target *Assignment, limit int, weigh func(vertex, group int) int) *Assignment {
	next := &Assignment{Version: a.Version + 1, Vertices: make([]Members, len(a.Vertices)), LastID: target.LastID}
	connected, unfinished := p.forwardGroups(), map[int]bool{}
	for v := range a.Vertices {
		var done bool
		next.Vertices[v], done = a.Vertices[v].step(&target.Vertices[v], limit, func(g int) int { return weigh(v, g) })
		if !done {
			unfinished[connected[v]] = true
		}
	}

	for v := range a.Vertices {
		if !unfinished[connected[v]] {
			next.Vertices[v] = target.Vertices[v]
		}
	}
	return next
}

// step returns the tasks of both m and target, with as many key groups at their owners in target as the limit allows.
// It reports whether these are all.
func (m *Members) step(target *Members, limit int, weigh func(group int) int) (next Members, done bool) {
	next.Tasks, next.LastSubtask = slices.Clone(m.Tasks), target.LastSubtask
	for _, t := range target.Tasks {
		if m.Index(t.ID) < 0 {
			next.Tasks = append(next.Tasks, t)
		}
	}

	next.Owners, done = slices.Clone(m.Owners), true
	received := make([]int, len(next.Tasks)) // weight, by index
	for g, owner := range m.Owners {
		wanted := next.Index(target.Tasks[target.Owners[g]].ID)
		if int(owner) == wanted {
			continue
		}
		w := max(1, weigh(g))
		if received[wanted] > 0 && received[wanted]+w > limit {
			done = false
			continue
		}
		received[wanted] += w
		next.Owners[g] = uint16(wanted)
	}
	return next, done
}

// CheckTarget returns an error unless a running attempt can change from a to target, which must be valid for the
// same plan. A task stays as it is or ends, new tasks have numbers that no task has had, and two tasks that a forward
// edge connects begin and end together.
func (a *Assignment) CheckTarget(p *Plan, target *Assignment) error {
	for v, m := range target.Vertices {
		before := &a.Vertices[v]
		for _, t := range m.Tasks {
			isNew := t.ID > a.LastID && t.Subtask > before.LastSubtask
			if !isNew && !slices.Contains(before.Tasks, t) {
				return fmt.Errorf("subtask %d of %q is neither a running task on its host nor has new numbers",
					t.Subtask, p.Vertices[v].Name)
			}
			if t.ID > target.LastID || t.Subtask > m.LastSubtask {
				return fmt.Errorf("subtask %d of %q has a number above the last one", t.Subtask, p.Vertices[v].Name)
			}
		}
	}

	for _, e := range p.Edges {
		if e.Partitioning != Forward {
			continue
		}
		from, to := e.From.ID, e.To.ID
		for i, t := range target.Vertices[from].Tasks {
			if a.Vertices[from].Index(t.ID) != a.Vertices[to].Index(target.Vertices[to].Tasks[i].ID) {
				return fmt.Errorf("subtask %d of %q would get another partner in %q", t.Subtask, e.From.Name, e.To.Name)
			}
		}
	}
	return nil
}

// Replace ends the task with an ID and lets a new one on some host take its place and its key groups. The tasks that
// forward edges connect with it are replaced as well: on the same host if they have shared one with it, and otherwise
// on their own. Replace changes a, which must be a copy that nothing uses yet.
func (a *Assignment) Replace(p *Plan, id, host int) {
	vertex, old, ok := a.Task(id)
	if !ok {
		return
	}
	connected, index := p.forwardGroups(), a.Vertices[vertex].Index(id)
	for v := range a.Vertices {
		if connected[v] != connected[vertex] {
			continue
		}
		m := &a.Vertices[v]
		t := &m.Tasks[index]
		*t = a.newTask(m, t.Host)
		if t.Host == old.Host {
			t.Host = host
		}
	}
}

// IsSame reports whether two assignments have the same tasks and owners.
func (a *Assignment) IsSame(other *Assignment) bool {
	return slices.EqualFunc(a.Vertices, other.Vertices, func(x, y Members) bool {
		return slices.Equal(x.Tasks, y.Tasks) && slices.Equal(x.Owners, y.Owners)
	})
}
