package place

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// nodes reads nodes such as "a b/x=2 c? d! e-a": b is in zone x and has two free CPUs, c has just joined, the
// disk of d is full, and e does not reach a. With f@2 f runs another program, and with g~ g is lost.
func nodes(text string) (all []Node) {
	for _, s := range strings.Fields(text) {
		s, lost := strings.CutSuffix(s, "~")
		s, build, _ := strings.Cut(s, "@")
		s, away, _ := strings.Cut(s, "-")
		s, full := strings.CutSuffix(s, "!")
		s, young := strings.CutSuffix(s, "?")
		s, free, _ := strings.Cut(s, "=")
		n := Node{CPUs: 64, Stable: !young, Full: full, Unreachable: []string{away}, Build: build}
		if lost {
			n.Lost = "connection refused"
		}
		n.Name, n.Zone, _ = strings.Cut(s, "/")
		n.Free, _ = strconv.ParseFloat(free, 64)
		all = append(all, n)
	}
	return all
}

func TestNextEpoch(t *testing.T) {
	for _, c := range []struct {
		width                   uint32
		nodes, alive, had, want string
	}{
		// A job that can use all nodes.
		{0, "a b c", "a b c", "", "stays"},
		{0, "a b c", "a b", "", "a b: lost c"},
		{0, "a b c", "b c", "", "b c: lost a"},
		{0, "a b c", "c? d", "", "c d: lost a, b"},
		{0, "a b", "a b c?", "", "stays"}, // c has just come
		{0, "a b", "a b c", "", "a b c: c joined"},
		{3, "a b", "a b c", "", "a b c: c joined"},
		{9, "a b", "a b c d", "", "a b c d: c, d joined"},
		{0, "a b", "c d", "", "stays"},             // none of them has its state
		{0, "a", "a~ b@2 c@2", "a", "b c: lost a"}, // one of them has a replica
		// One that cannot.
		{2, "a b", "a b c d", "", "stays"},
		{2, "a b", "a=-9 b c=9 d=9", "", "stays"}, // whatever the load
		{2, "a b", "a c=1 d=2 e=1", "", "a d: lost b"},
		{2, "a b", "a c? d", "", "a d: lost b"},
		{2, "a b", "a c?", "", "a: lost b"},
		{2, "a", "a c", "", "a c: c joined"},
		{3, "a b c", "a b d e", "", "a b d: lost c"},
		{2, "a b c d", "a b c e", "", "a b c: lost d"}, // each has a part of the state
		{2, "a b", "a c=9 d", "a d", "a d: lost b"},    // d has had the state
		{2, "a b", "a/x c/x=9 d/y", "", "a d: lost b"}, // a replica is in another zone
		{3, "a b e", "a/x b/y c/x=2 d/y=1", "", "a b c: lost e"},
		{4, "a b c e", "a/x b/y c/x d/x f/y", "", "a b c f: lost e"},
		// Nodes that do not reach each other.
		{0, "a b c", "a b-c c-b", "", "a b: lost c"},
		{3, "a b c", "a-b b-a c d", "", "a c d: lost b"}, // the lead stays
		{3, "c b a", "a-c b c-a d", "", "c b d: lost a"},
		{3, "a b c", "a b-c c d", "", "stays"}, // c may be dead
		{2, "a b", "a b c-d d-c", "", "stays"}, // it has neither
		{2, "a b", "a c=9-b d", "", "a c: lost b"},
		{2, "a b", "a-c c=9-a d", "", "a d: lost b"},
		// Nodes that run different programs.
		{0, "a b c", "a b c@2 d@2 e@2 f@2", "", "a b: another program on c"},
		{0, "a b", "a b@2 c@2", "", "b c: another program on a"}, // half of them have the next one
		{0, "a b", "a b~ c@2", "", "a: lost b"},
		{2, "a b", "a b c@2", "", "stays"},
		{2, "a", "a@2 b@2 c", "", "a b: b joined"},
		// Before the first checkpoint, all that the job has done would be done again.
		{0, "a b", "a b c", "none", "stays"},
		{0, "a b", "a c", "none", "a c: lost b"},
		{2, "a", "b c", "none", "b c: lost a"},
		{2, "a b", "c d", "none", "c d: lost a, b"},
	} {
		j := &controlv1.Job{Job: &nodev1.Job{
			Name: "flights", Run: 3, State: nodev1.Job_STATE_RUNNING, Lead: c.nodes[:1], Nodes: strings.Fields(c.nodes),
			Width: c.width,
		}}
		switch c.had {
		case "none":
		case "":
			j.Checkpoints = []*controlv1.Checkpoint{{Id: 1, Run: 3, Holders: strings.Fields(c.nodes)}}
		default:
			j.Checkpoints = []*controlv1.Checkpoint{{Id: 1, Holders: strings.Fields(c.had)}}
		}
		got := "stays"
		if next := NextEpoch(j, nodes(c.alive)); next != nil {
			got = fmt.Sprintf("%s: %s", strings.Join(next.Nodes, " "), next.Reason)
			if next.Lead != next.Nodes[0] || next.ExpectRun != 3 || next.Name != "flights" {
				t.Errorf("%+v: got %v", c, next)
			}
		}
		if got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

// TestChooseNodes checks that a job begins on the nodes with the most free CPUs, and in two zones if there are.
func TestChooseNodes(t *testing.T) {
	for _, c := range []struct {
		width       uint32
		alive, want string
	}{
		{0, "a b c", "a b c"}, {3, "a b c", "a b c"}, {2, "a", "a"}, {2, "a? b? c?", "a b"},
		{2, "a=1 b=4 c=2 d=4", "b d"}, {2, "a=1 b=4 c=2", "b c"},
		{2, "a/x=4 b/x=3 c/y", "a c"}, {3, "a/x=4 b/x=3 c/y d/y", "a b c"}, {3, "a/x b/x c/y d/z", "a c d"},
	} {
		j := &controlv1.Job{Job: &nodev1.Job{Name: "flights", Width: c.width}}
		if got := strings.Join(ChooseNodes(j, nil, nodes(c.alive)), " "); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

// TestJoinedLater checks that an epoch without a checkpoint does not end because a node has joined, and ends because
// one is lost.
func TestJoinedLater(t *testing.T) {
	j := &controlv1.Job{
		Job:         &nodev1.Job{Run: 3, State: nodev1.Job_STATE_RUNNING, Nodes: []string{"a", "b"}},
		Checkpoints: []*controlv1.Checkpoint{{Id: 7, Run: 2, Holders: []string{"a", "b"}}},
	}
	if next := NextEpoch(j, nodes("a b c")); next != nil {
		t.Errorf("got %v before the run has a checkpoint", next)
	}
	if next := NextEpoch(j, nodes("a c")); next == nil {
		t.Error("the run goes on without a node that is lost")
	}
	j.Checkpoints[0].Run = 3
	if next := NextEpoch(j, nodes("a b c")); next == nil {
		t.Error("the node that has come is not used")
	}
}

// TestUptimes checks that a node counts as new after it has been unreachable, or did not reach another one.
func TestUptimes(t *testing.T) {
	r, now := Uptimes{}, time.Unix(0, 0)
	for _, c := range []struct{ alive, settled string }{
		{"a b c", ""}, {"a b c", "a b c"}, {"a b-c c-b", "a"}, {"a b c", "a b c"}, {"a b-c c", "a b c"}, {"a c", "a c"},
		{"a b c", "a c"},
	} {
		alive := nodes(c.alive)
		r.Update(alive, now)
		now = now.Add(StableTime)
		settled := Names(slices.DeleteFunc(alive, func(n Node) bool { return !n.Stable }))
		if got := strings.Join(settled, " "); got != c.settled {
			t.Errorf("with %s: %s have settled, want %s", c.alive, got, c.settled)
		}
	}
}

// TestLeaderHasCheckpoint loses the leader before its epoch has completed a checkpoint. A node with the latest one
// leads.
func TestLeaderHasCheckpoint(t *testing.T) {
	j := &controlv1.Job{
		Job: &nodev1.Job{
			Name: "flights", Run: 3, State: nodev1.Job_STATE_RUNNING, Lead: "a", Nodes: []string{"a", "b", "c"},
		},
		Checkpoints: []*controlv1.Checkpoint{
			{Id: 7, Holders: []string{"a", "b"}},
			{Id: 8, Holders: []string{"a", "c"}},
		},
	}
	next := NextEpoch(j, nodes("b? c?"))
	if next.Lead != "c" || strings.Join(next.Nodes, " ") != "c b" {
		t.Errorf("got %v, want c to lead", next)
	}
}

// TestMustLeave checks that a node leaves an epoch that ended while it was unreachable.
func TestMustLeave(t *testing.T) {
	running, ended := nodev1.Job_STATE_RUNNING, nodev1.Job_STATE_ENDED
	for _, c := range []struct {
		state nodev1.Job_State
		nodes string
		part  uint64
		want  bool
	}{
		{running, "a b", 2, false}, {running, "a b", 1, true}, {running, "a b c", 1, false}, // its lead is about to ask
		{ended, "a b c", 1, true}, {ended, "a b c", 2, true}, {ended, "a b", 3, false}, {ended, "a b c", 0, false},
	} {
		committed := &nodev1.Job{Run: 2, State: c.state, Nodes: strings.Fields(c.nodes)}
		if got := MustLeave("c", committed, c.part); got != c.want {
			t.Errorf("run 2 on %s is %v: node c leaves run %d: %v, want %v", c.nodes, c.state, c.part, got, c.want)
		}
	}
}

// TestChangeLeader has one node after the other lead, until one of them has the latest checkpoint.
func TestChangeLeader(t *testing.T) {
	r := &nodev1.Job{Name: "x", Run: 7, Lead: "a", Nodes: []string{"a", "b", "c"}}
	for _, want := range []string{"b", "c", "a"} {
		next := ChangeLeader(r, []string{"a", "b", "c"})
		if next.Lead != want || next.Nodes[0] != want || next.ExpectRun != r.Run {
			t.Errorf("after %v of run %d comes %v, want %s to lead", r.Nodes, r.Run, next, want)
		}
		r = &nodev1.Job{Name: "x", Run: r.Run + 1, Lead: next.Lead, Nodes: next.Nodes}
	}
	r = &nodev1.Job{Lead: "a", Nodes: []string{"a"}}
	if next := ChangeLeader(r, []string{"a"}); next.Lead != "a" || len(next.Nodes) != 1 {
		t.Errorf("a lead without others yields to %v, want itself", next)
	}
	if next := ChangeLeader(r, []string{"a", "b", "c"}); strings.Join(next.Nodes, " ") != "b c a" {
		t.Errorf("got %v, want all nodes: the state may be on any", next)
	}
}

// TestNextTarget checks that replicas go to other zones first, and never to a node that has the state.
func TestNextTarget(t *testing.T) {
	for _, c := range []struct{ of, nodes, taken, failed, want string }{
		{"a", "a", "", "", ""},
		{"a", "a b c", "", "", "b"}, {"c", "a b c", "", "", "a"}, // the next
		{"a", "a b c", "b", "", "c"}, {"a", "a b c", "b c", "", ""}, // as many as there are
		{"a", "a b c", "", "b", "c"}, {"a", "a b", "", "b", "b"}, // there is no other
		{"a", "a/x b/x c/y d/y", "", "", "c d"}, {"c", "a/x b/x c/y d/y", "", "", "a b"}, // either
		{"a", "a/x b/x c/y d/y", "c", "", "b d"}, // both zones have it
		{"a", "a/x b/x c/y d/z", "c", "", "d"}, {"a", "a/x b/x c/x", "", "", "b"},
		{"a", "a/x b/x c/y", "", "c", "b"}, {"a", "a/x b/x c/y d/y", "", "c", "d"},
		{"a", "b c", "", "", "b"}, // a itself has not been heard of yet
	} {
		all, taken := nodes(c.nodes), strings.Fields(c.taken)
		j := saved("x", len(all), Names(all)...)
		next, ok := TargetsOf(c.of, j, all, len(taken)+1, false).Next(taken, c.failed)
		if got := next.Name; ok != (c.want != "") || !strings.Contains(c.want, got) {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

// TestIsSaved checks that an epoch without its own checkpoint depends on the state that earlier ones have left.
func TestIsSaved(t *testing.T) {
	for _, c := range []struct {
		run     uint64 // of the latest checkpoint
		holders string
		want    bool
	}{{2, "a b", false}, {3, "a b", true}, {3, "a", false}, {3, "c b a", true}} { // the third was taken by run 2
		j := &controlv1.Job{Job: &nodev1.Job{Run: 3, Nodes: []string{"a", "b"}}}
		if !IsSaved(j) {
			t.Error("there is nothing to lose before the first checkpoint")
		}
		j.Checkpoints = []*controlv1.Checkpoint{{Id: 7, Run: c.run, Holders: strings.Fields(c.holders)}}
		if got := IsSaved(j); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

// TestCheckJob checks that a job can lose a node when NextEpoch has nothing to change and the job has saved its state.
func TestCheckJob(t *testing.T) {
	for _, c := range []struct {
		width        uint32
		nodes, alive string
		saved        uint64 // run of the latest checkpoint
		want         string
	}{
		{0, "a b", "a b", 3, ""}, {2, "a b", "a b c", 3, ""}, {2, "a b", "a b", 2, "no checkpoint"},
		{0, "a b", "a b c?", 3, "[a b c]"}, {2, "a", "a b?", 3, "[a b]"},
		{2, "a b", "a c", 3, "[b] cannot be reached"}, {2, "a b", "c d", 3, "[a b] cannot be reached"},
	} {
		j := &controlv1.Job{
			Job: &nodev1.Job{
				Name: "flights", Run: 3, State: nodev1.Job_STATE_RUNNING, Nodes: strings.Fields(c.nodes),
				Width: c.width,
			},
			Checkpoints: []*controlv1.Checkpoint{{Id: 7, Run: c.saved, Holders: strings.Fields(c.nodes)}},
		}
		err := CheckJob(j, nodes(c.alive))
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v: got %v", c, err)
		}
		j.Job.State = nodev1.Job_STATE_ENDED
		if CheckJob(j, nil) != nil {
			t.Error("a job that is over keeps the cluster from being ready")
		}
	}
}
