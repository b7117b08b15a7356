package plan

import (
	"math/rand/v2"
	"slices"
	"testing"
)

// TestResume loses some of up to 100 hosts, replaces some of these, and lists the rest in another order.
func TestResume(t *testing.T) {
	const groups, keyed = 512, 1
	for seed := range uint64(500) {
		r := rand.New(rand.NewPCG(seed, 1))
		hosts := 2 + r.IntN(99)
		p := counting(t, hosts+r.IntN(3*hosts), groups)
		before := Assign(p, hosts).Vertices[keyed]
		r.Shuffle(groups*r.IntN(2), func(i, j int) { // as after a rescale
			before.Owners[i], before.Owners[j] = before.Owners[j], before.Owners[i]
		})
		lost := r.IntN(hosts/2 + 1)
		left, index := hosts-lost, r.Perm(hosts) // a host is lost if its new index is not below left
		now := left + r.IntN(lost+1)

		var held []Holding
		for g, task := range before.Owners {
			host := index[before.Tasks[task].Host]
			held = append(held, Holding{keyed, g, int(task), host % left, host >= left, 1 + r.Int64N(1000)})
		}
		a := Resume(p, now, held)
		if err := a.Validate(p, now); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}

		after, tasks := a.Vertices[keyed], make([]int, now)
		for _, task := range after.Tasks {
			tasks[task.Host]++
		}
		if slices.Max(tasks) > slices.Min(tasks)+1 {
			t.Fatalf("seed %d: the hosts have %v tasks", seed, tasks)
		}
		for _, h := range held {
			got := after.Tasks[after.Owners[h.Group]].Host
			if got != h.Host && (!h.IsReplica || lost == 1 && now == left && len(before.Tasks) == hosts) {
				t.Fatalf("seed %d: %+v has moved to host %d", seed, h, got)
			}
		}
	}
}

// TestResumeFromOneHost spreads the tasks although one host has all state, as after a download.
func TestResumeFromOneHost(t *testing.T) {
	p := counting(t, 6, 6)
	var held []Holding
	for g := range 6 {
		held = append(held, Holding{Vertex: 1, Group: g, Task: g, Bytes: int64(1 + g)})
	}
	var got []int
	for _, task := range Resume(p, 3, held).Vertices[1].Tasks {
		got = append(got, task.Host)
	}
	if want := []int{2, 2, 1, 1, 0, 0}; !slices.Equal(got, want) {
		t.Errorf("got the hosts %v, want %v", got, want)
	}
}

// TestResumeNarrow loses a host of a job whose steps have fewer tasks than it has hosts.
func TestResumeNarrow(t *testing.T) {
	const groups, keyed = 64, 1
	for seed := range uint64(500) {
		r := rand.New(rand.NewPCG(seed, 2))
		left := 2 + r.IntN(30)
		p := counting(t, 1+r.IntN(left-1), groups)
		before, index, keeper := Assign(p, left+1).Vertices[keyed], r.Perm(left+1), r.IntN(left)
		var held []Holding
		isKeeperBusy := false
		for g, task := range before.Owners {
			h := Holding{keyed, g, int(task), index[before.Tasks[task].Host], false, 1 + r.Int64N(1000)}
			isKeeperBusy = isKeeperBusy || h.Host == keeper
			if h.Host == left {
				h.Host, h.IsReplica = keeper, true
			}
			held = append(held, h)
		}
		a := Resume(p, left, held)
		if err := a.Validate(p, left); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		for _, h := range held {
			m := a.Vertices[keyed]
			if got := m.Tasks[m.Owners[h.Group]].Host; (got != h.Host) != (h.IsReplica && isKeeperBusy) {
				t.Fatalf("seed %d: %+v is on host %d", seed, h, got)
			}
		}
	}
}
