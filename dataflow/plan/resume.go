package plan

import (
	"cmp"
	"slices"
)

// A Holding is stored state of one key group.
type Holding struct {
	Vertex, Group int
	Task          int // index of the group's owner among the tasks of the vertex when the state was stored
	Host          int // that reads the state from its own disk
	IsReplica     bool
	Bytes         int64
}

// Resume returns the first assignment of an attempt that restores state. Key groups keep their tasks, and tasks run
// where most of their state is, as far as each host gets an equal number of them. Hosts that have written the state
// come before those with a replica, so the loss of a host moves only its own tasks.
//
// A vertex without holdings is assigned as by [Assign]. For those with fewer tasks than hosts, see resumeNarrow.
func Resume(p *Plan, hosts int, held []Holding) *Assignment {
	a, connected := Assign(p, hosts), p.forwardGroups()
	claims := map[int]map[claim]int64{} // bytes, by forward group
	for _, h := range held {
		m, group := &a.Vertices[h.Vertex], connected[h.Vertex]
		if h.Task >= len(m.Tasks) || h.Group >= len(m.Owners) {
			continue
		}
		// The owners of empty tiles are unknown, and the others alone would cut partitions into many small ones.
		if p.GridOf(p.Vertices[h.Vertex]) == nil {
			m.Owners[h.Group] = uint16(h.Task)
		}
		if claims[group] == nil {
			claims[group] = map[claim]int64{}
		}
		claims[group][claim{int(m.Owners[h.Group]), h.Host, h.IsReplica}] += h.Bytes
	}

	for v, m := range a.Vertices {
		if bytes := claims[connected[v]]; bytes != nil && len(m.Tasks) >= hosts {
			grantClaims(m.Tasks, hosts, sortClaims(bytes))
		}
	}
	a.resumeNarrow(hosts, func(vertex int) []claim { return sortClaims(claims[connected[vertex]]) })
	return a
}

// resumeNarrow grants the claims of the vertices with fewer tasks than hosts. A host gets one task of each at most, and
// no claim gives it more of all than the busiest host has now, because one host may have all state. Other tasks stay if
// they can.
func (a *Assignment) resumeNarrow(hosts int, claimsOf func(vertex int) []claim) {
	type wish struct {
		tasks []Task // of the vertex
		claim
	}
	var own, replicas, stays []wish
	load := make([]int, hosts)
	for v, m := range a.Vertices {
		if len(m.Tasks) >= hosts {
			continue
		}
		for _, c := range claimsOf(v) {
			if c.isReplica {
				replicas = append(replicas, wish{m.Tasks, c})
			} else {
				own = append(own, wish{m.Tasks, c})
			}
		}
		for i, t := range m.Tasks {
			stays, m.Tasks[i].Host = append(stays, wish{m.Tasks, claim{task: i, host: t.Host}}), -1
			load[t.Host]++
		}
	}

	limit := slices.Max(load)
	clear(load)
	grant := func(w wish, limit int) {
		isTaken := func(t Task) bool { return t.Host == w.host }
		if w.tasks[w.task].Host < 0 && load[w.host] < limit && !slices.ContainsFunc(w.tasks, isTaken) {
			w.tasks[w.task].Host = w.host
			load[w.host]++
		}
	}
	for _, w := range slices.Concat(own, replicas, stays) {
		grant(w, limit)
	}
	for _, w := range stays {
		for limit := 1; w.tasks[w.task].Host < 0; limit++ { // the least busy host
			for w.host = range hosts {
				grant(w, limit)
			}
		}
	}
}

// A claim asks that the task with an index run on a host.
type claim struct {
	task, host int
	isReplica  bool
}

// sortClaims returns the claims with the strongest first.
func sortClaims(bytes map[claim]int64) []claim {
	var own, replicas []claim
	for c := range bytes {
		if c.isReplica {
			replicas = append(replicas, c)
		} else {
			own = append(own, c)
		}
	}
	compare := func(x, y claim) int { return cmp.Or(cmp.Compare(bytes[y], bytes[x]), x.task-y.task, x.host-y.host) }
	slices.SortFunc(own, compare)
	slices.SortFunc(replicas, compare)
	return append(own, replicas...)
}

// grantClaims moves each task to the first host that it claims and that has room. Other tasks stay if they can.
func grantClaims(tasks []Task, hosts int, claims []claim) {
	for i, t := range tasks {
		claims = append(claims, claim{task: i, host: t.Host})
		tasks[i].Host = -1
	}
	onHost := make([]int, hosts)
	share, larger := len(tasks)/hosts, len(tasks)%hosts // larger hosts have one task more
	for _, c := range claims {
		switch {
		case tasks[c.task].Host >= 0:
			continue
		case onHost[c.host] == share && larger > 0:
			larger--
		case onHost[c.host] >= share:
			continue
		}
		tasks[c.task].Host = c.host
		onHost[c.host]++
	}
	for i := range tasks {
		if t := &tasks[i]; t.Host < 0 {
			t.Host = slices.Index(onHost, slices.Min(onHost))
			onHost[t.Host]++
		}
	}
}
