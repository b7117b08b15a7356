package place

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// evenNodes returns nodes with four CPUs whose names follow their zones, as names made from subnets do.
func evenNodes(n, zones int) (all []Node) {
	for i := range n {
		zone := fmt.Sprint("z", i*zones/n)
		all = append(all, Node{Name: fmt.Sprintf("%s-%03d", zone, i), Zone: zone, CPUs: 4, Free: 4, Stable: true})
	}
	return all
}

// saved returns a running job whose epoch has a checkpoint.
func saved(name string, width int, nodes ...string) *controlv1.Job {
	return &controlv1.Job{
		Job: &nodev1.Job{
			Name: name, State: nodev1.Job_STATE_RUNNING, Run: 1, Nodes: nodes, Lead: nodes[0], Width: uint32(width),
		},
		Checkpoints: []*controlv1.Checkpoint{{Id: 1, Run: 1, Holders: nodes}},
	}
}

// drawCluster returns a cluster whose jobs have piled up on some of its nodes.
func drawCluster(seed uint64, nodes, jobs int) Cluster {
	r := rand.New(rand.NewPCG(seed, 0))
	c := Cluster{Nodes: evenNodes(nodes, 1+r.IntN(4)), Jobs: map[string]*controlv1.Job{}, Copies: 1 + r.IntN(2)}
	used := Names(c.Nodes)[:max(4, r.IntN(nodes+1))]
	for i := range jobs {
		width := min(len(used), []int{2, 2, 2, 3, 4, 8, 40}[r.IntN(7)])
		var on []string
		for _, k := range r.Perm(len(used))[:width] {
			on = append(on, used[k])
		}
		if r.IntN(2) == 0 {
			slices.Sort(on) // few nodes lead
		}
		name := fmt.Sprint("j", i)
		c.Jobs[name] = saved(name, width, on...)
	}
	return c
}

// apply makes a move as a leader does: a job that its leader has left takes the node that [NextChange] names.
func apply(t *testing.T, c Cluster, m Move) {
	r := c.Jobs[m.Job].Job
	if !m.Fits(r) {
		t.Fatalf("%+v does not fit %v", m, r.Nodes)
	}
	nodes := Without(append(slices.Clone(r.Nodes), m.Add), []string{m.Remove, ""})
	if m.Leader != "" {
		nodes = LedBy(m.Leader, Without(nodes, []string{r.Lead}))
	}
	c.Jobs[m.Job] = saved(m.Job, int(r.Width), nodes...)
	if m.Remove == "" {
		change, _ := NextChange(c.Jobs[m.Job], CountJobs(c.Nodes, c.Jobs), false)
		c.Jobs[m.Job] = saved(m.Job, int(r.Width), append(nodes, change.Add)...)
	}
}

func zoneOf(name string) string { return name[:2] }

// mostInOneZone returns the highest number of some nodes that share a zone.
func mostInOneZone(names []string) (most int) {
	zones := map[string]int{}
	for _, name := range names {
		zones[zoneOf(name)]++
		most = max(most, zones[zoneOf(name)])
	}
	return most
}

// checkLayout checks a layout for nodes of equal size in zones of about equal size.
func checkLayout(t *testing.T, c Cluster, l Layout) {
	t.Helper()
	hasZones := c.Nodes[0].Zone != c.Nodes[len(c.Nodes)-1].Zone
	jobs, leads := map[string]int{}, map[string]int{}
	for _, n := range c.Nodes {
		jobs[n.Name] = 0
	}
	for name, nodes := range l.Jobs {
		width := int(c.Jobs[name].Job.Width)
		if len(slices.Compact(slices.Sorted(slices.Values(nodes)))) != width || len(nodes) != width {
			t.Fatalf("job %s of width %d is on %v", name, width, nodes)
		}
		if hasZones && mostInOneZone(nodes) > (width+1)/2 {
			t.Errorf("job %s is on %v", name, nodes)
		}
		leads[nodes[0]]++
		for _, node := range nodes {
			jobs[node]++
		}
	}
	// Zones may keep the last jobs from moving.
	counts := slices.Collect(maps.Values(jobs))
	if least, most := slices.Min(counts), slices.Max(counts); most-least > 1+2*oneIf(hasZones) {
		t.Errorf("nodes have %d to %d jobs", least, most)
	}

	for name, nodes := range l.Jobs {
		for _, node := range nodes {
			if leads[nodes[0]] > leads[node]+2 {
				t.Errorf("job %s: %s leads %d jobs, and %s %d", name, nodes[0], leads[nodes[0]], node, leads[node])
			}
		}
		kept := map[string]int{}
		for owner, keepers := range l.Keepers(name) {
			all := append(keepers, owner)
			if len(slices.Compact(slices.Sorted(slices.Values(all)))) != min(c.Copies+1, len(nodes)) ||
				hasZones && mostInOneZone(all) == len(all) || len(Without(keepers, nodes)) > 0 {
				t.Errorf("job %s on %v: the replicas of %s are on %v", name, nodes, owner, keepers)
			}
			for _, keeper := range keepers {
				kept[keeper]++
			}
		}
		if most := slices.Max(slices.Collect(maps.Values(kept))); most > c.Copies+c.Copies*oneIf(hasZones) {
			t.Errorf("job %s on %v: a node keeps %d replicas, with %d of each part", name, nodes, most, c.Copies)
		}
	}

	voters := l.Voters(Names(c.Nodes))
	if zones := c.Nodes[len(c.Nodes)-1].Zone; len(voters) != 5 || zones >= "z2" && mostInOneZone(voters) > 2 {
		t.Errorf("%v vote", voters)
	}
}

// TestArrange checks the layout of 100 nodes, and that a cluster which has it stays as it is.
func TestArrange(t *testing.T) {
	long.Gate(t)
	for seed := range uint64(6) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			c := drawCluster(seed, 100, 150)
			l := Arrange(c)
			checkLayout(t, c, l)
			if len(l.Moves) == 0 {
				t.Error("the cluster was even from the start")
			}
			for name, nodes := range l.Jobs {
				c.Jobs[name] = saved(name, len(nodes), nodes...)
			}
			if again := Arrange(c).Moves; len(again) > 0 {
				t.Errorf("the layout needs further moves: %+v", again)
			}
		})
	}
}

// TestFewMoves adds a node to an even cluster of 100. Only the jobs that it gets move.
func TestFewMoves(t *testing.T) {
	c := Cluster{Nodes: evenNodes(101, 1), Jobs: map[string]*controlv1.Job{}}
	for i := range 300 {
		name := fmt.Sprint("j", i)
		c.Jobs[name] = saved(name, 2, c.Nodes[i%100].Name, c.Nodes[(i+1+i/100)%100].Name)
	}
	moves := Arrange(c).Moves
	if len(moves) != 5 || slices.ContainsFunc(moves, func(m Move) bool { return m.Add != c.Nodes[100].Name }) {
		t.Errorf("100 nodes have 6 jobs each; for another one, got %+v", moves)
	}
}

// TestMovesComeToRest makes the moves that a Pacer says are due, until there are none.
func TestMovesComeToRest(t *testing.T) {
	long.Gate(t)
	for seed := range uint64(30) {
		nodes, jobs := 12, 30
		if seed == 0 {
			nodes, jobs = 100, 60
		}
		c, now, parts := drawCluster(seed, nodes, jobs), time.Unix(0, 0), 0
		for _, j := range c.Jobs {
			parts += len(j.Job.Nodes)
		}
		var p Pacer
		if due := p.Due(c, now); len(due) > 0 {
			t.Fatalf("seed %d: %+v are due at once", seed, due)
		}
		now = now.Add(CalmTime)
		for made := 0; len(arrange(c, 1).Moves) > 0; now = now.Add(time.Second) {
			due, busy := p.Due(c, now), map[string]bool{}
			if made += len(due); made > 2*parts || len(due) == 0 {
				t.Fatalf("seed %d: after %d moves of %d parts, %d are due", seed, made, parts, len(due))
			}
			for _, name := range slices.Sorted(maps.Keys(due)) {
				m := due[name]
				if m.Add != "" && (busy[m.Add] || busy[m.Remove]) {
					t.Fatalf("seed %d: a node takes part in two of %+v", seed, due)
				}
				busy[m.Add], busy[m.Remove] = true, true
				apply(t, c, m)
			}
		}
		checkLayout(t, c, Arrange(c))
	}
}

// piledUp returns three nodes of which the last has none of three jobs.
func piledUp() Cluster {
	return Cluster{Nodes: nodes("a b c"), Jobs: map[string]*controlv1.Job{
		"x": saved("x", 2, "a", "b"), "y": saved("y", 2, "a", "b"), "z": saved("z", 2, "b", "a"),
	}}
}

// TestNoMove lists what keeps jobs from moving to an idle node.
func TestNoMove(t *testing.T) {
	each := func(edit func(*controlv1.Job)) func(*Cluster) {
		return func(c *Cluster) {
			for _, j := range c.Jobs {
				edit(j)
			}
		}
	}
	if got := Arrange(piledUp()).Moves; len(got) != 2 {
		t.Fatalf("without an obstacle, got %+v", got)
	}
	for obstacle, edit := range map[string]func(*Cluster){
		"the node is new":       func(c *Cluster) { c.Nodes[2].Stable = false },
		"it drains":             func(c *Cluster) { c.Nodes[2].Draining = true },
		"its disk is full":      func(c *Cluster) { c.Nodes[2].Full = true },
		"it has another build":  func(c *Cluster) { c.Nodes[2].Build = "2" },
		"its load is not known": func(c *Cluster) { c.Nodes[2].CPUs = 0 },
		"it is busy":            func(c *Cluster) { c.Nodes[2].Free = -1 },
		"it is small":           func(c *Cluster) { c.Nodes[2].CPUs = 1 },
		"it refuses":            each(func(j *controlv1.Job) { j.Refusals = []*controlv1.Refusal{{Node: "c"}} }),
		"no checkpoint yet":     each(func(j *controlv1.Job) { j.Job.Run++ }),
		"jobs are on trial":     each(func(j *controlv1.Job) { j.Trial = &controlv1.Trial{State: trying} }),
		"jobs have ended":       each(func(j *controlv1.Job) { j.Job.State = nodev1.Job_STATE_ENDED }),
	} {
		c := piledUp()
		edit(&c)
		if got := Arrange(c).Moves; len(got) > 0 {
			t.Errorf("%s: got %+v", obstacle, got)
		}
	}
}

// TestPacer checks that a restart begins the wait again, and that a job that does not move makes way for another.
func TestPacer(t *testing.T) {
	c, now := piledUp(), time.Unix(0, 0)
	var p Pacer
	after := func(d time.Duration) string {
		now = now.Add(d)
		return strings.Join(slices.Sorted(maps.Keys(p.Due(c, now))), " ")
	}
	after(0)
	c.Nodes[0].Started++
	for i, step := range []struct {
		after time.Duration
		due   string
	}{
		{CalmTime, ""}, {CalmTime - 1, ""}, {1, "x"}, {beginTime - 1, "x"}, {1, "y"}, {beginTime, "z"}, {beginTime, ""},
		{fixedTime, "x"},
	} {
		if got := after(step.after); got != step.due {
			t.Fatalf("step %d: %q is due, want %q", i, got, step.due)
		}
	}
}

func TestChooseVoters(t *testing.T) {
	for _, c := range []struct{ servers, want string }{
		{"", ""}, {"a b", "a"}, {"a b c d", "a b c"}, {"a b c d e f", "a b c d e"},
		{"a/x b/x c/x d/y", "a b d"},
		{"a/x b/x c/x d/y e/y f/z g/z", "a b d e f"},
		{"a/x b/x c/x d/y e/z", "a d e"}, // of five votes, x would have three
		{"a/x b/x c/x d/x e/y f/y", "a b c e f"},
		{"a/x b/x c/y d/y e/z f/u g/v", "a c e f g"},
	} {
		if got := strings.Join(Names(ChooseVoters(nodes(c.servers))), " "); got != c.want {
			t.Errorf("of %s, %s vote, want %s", c.servers, got, c.want)
		}
	}
}

// TestAnyZoneMayFail checks that servers in three or more zones of any sizes keep a quorum without any one of them.
func TestAnyZoneMayFail(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	for range 2000 {
		var servers []Node
		for zone := range 3 + r.IntN(4) {
			for i := range 1 + r.IntN(2)*r.IntN(30) {
				servers = append(servers, Node{Name: fmt.Sprintf("z%d-%d", zone, i), Zone: fmt.Sprint(zone)})
			}
		}
		r.Shuffle(len(servers), func(i, j int) { servers[i], servers[j] = servers[j], servers[i] })
		voters := Names(ChooseVoters(servers))
		if voters[0] != servers[0].Name || len(voters)%2 == 0 || 2*mostInOneZone(voters) > len(voters) {
			t.Fatalf("of %v, %v vote", Names(servers), voters)
		}
		next := named(servers, append(slices.Clone(voters), Without(Names(servers), voters)...))
		if again := Names(ChooseVoters(next)); !slices.Equal(again, voters) {
			t.Fatalf("%v vote, and then %v", voters, again)
		}
	}
}

// TestFewReplicasMove takes each one of 100 nodes away, and counts the replicas of the others that change their node.
func TestFewReplicasMove(t *testing.T) {
	for zones := 1; zones <= 4; zones++ {
		all, moved := evenNodes(100, zones), 0
		before := ChooseKeepers(all, all, 1)
		for lost := range all {
			left := slices.Delete(slices.Clone(all), lost, lost+1)
			for i, keepers := range ChooseKeepers(left, left, 1) {
				moved += oneIf(keepers[0] != before[i+oneIf(i >= lost)][0])
			}
		}
		if moved > 8*len(all) {
			t.Errorf("in %d zones, %d of 100 replicas move on average", zones, moved/len(all))
		}
	}
}

// TestReplicaPace checks that a replica moves after two looks, and much later after a failure unless it is exposed.
func TestReplicaPace(t *testing.T) {
	for _, c := range []struct {
		afterFailure    bool
		exposedAt, want time.Duration
	}{
		{false, time.Hour, CalmTime},
		{true, time.Hour, moveTime + CalmTime},
		{true, 0, CalmTime},
		{true, time.Minute, time.Minute + CalmTime},
	} {
		var p ReplicaPace
		start, passed := time.Unix(0, 0), time.Duration(0)
		p.Chosen(c.afterFailure, start)
		isExposed := func() bool { return passed >= c.exposedAt }
		for passed < time.Hour && !p.IsDue(func() bool { return true }, isExposed, start.Add(passed)) {
			passed += time.Second
		}
		if passed != c.want {
			t.Errorf("%+v: it moves after %v", c, passed)
		}
	}
}

// TestSmallZone adds one node to an even cluster.
func TestSmallZone(t *testing.T) {
	for _, c := range []struct {
		nodes, zones, width int
		zone                string
		want                int
	}{
		{11, 1, 2, "new", 22}, // twice its share of 132 parts, not all 66 jobs
		{3, 3, 3, "z0", 49},   // its share of 198 parts, though it shares a zone
	} {
		all := append(evenNodes(c.nodes, c.zones), Node{Name: "zz", Zone: c.zone, CPUs: 4, Free: 4, Stable: true})
		cluster := Cluster{Nodes: all, Jobs: map[string]*controlv1.Job{}}
		for i := range 66 {
			var on []string
			for k := range c.width {
				on = append(on, all[(i+k)%c.nodes].Name)
			}
			cluster.Jobs[fmt.Sprint(i)] = saved(fmt.Sprint(i), c.width, on...)
		}
		got := 0
		for _, nodes := range Arrange(cluster).Jobs {
			got += oneIf(slices.Contains(nodes, "zz"))
		}
		if got != c.want {
			t.Errorf("%+v: the node gets %d jobs", c, got)
		}
	}
}
