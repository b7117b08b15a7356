package control

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/flyball-stream/flyball/test/kit/long"
)

// TestVoters checks which servers vote after nodes have come and gone. Names in upper case are servers. "+" marks
// nodes that have not joined yet, and "=" nodes with a new directory.
func TestVoters(t *testing.T) {
	for _, c := range []struct{ before, there, want string }{
		{"A", "A", "A"},
		{"A", "A B", "A b"},
		{"A", "A B C", "A B C"},
		{"A", "A B +C", "A b c"},
		{"A B C", "A B", "A B C"}, // C may come back
		{"A B C", "A B D", "A B D"},
		{"A B C", "A B +D", "A B C d"},
		{"A B C", "A B C D", "A B C d"},
		{"A B C", "A B C D E", "A B C D E"},
		{"A B C D E", "A B C D", "A B C d"},
		{"A B C D E", "A B C", "A B C"},
		{"A B C D E", "A B", "A B C D E"},
		{"A B C", "A D E", "A B C"}, // it could not be committed
		{"A B C D E", "A B C D E F G", "A B C D E f g"},
		{"A B C w", "A B C x", "A B C x"},
		{"A w", "A w x", "A w x"},
	} {
		got, _ := settled(servers(c.before), nodesOf(c.there))
		if text := spell(got); text != c.want {
			t.Errorf("%s, when %s are there: got %s, want %s", c.before, c.there, text, c.want)
		}
	}
}

// TestVoteIsPassedBeforeItIsTaken drains a voter whose name comes before that of its successor.
func TestVoteIsPassedBeforeItIsTaken(t *testing.T) {
	now, known := servers("A B C"), nodesOf("B A C D")
	now = append(now, raft.Server{Suffrage: raft.Nonvoter, ID: "d", Address: known[3].serverAddress()})
	known[1].Draining = true
	if step, _ := nextChange(now, known); step.action != addVoter || step.ID != "d" {
		t.Errorf("the first step is %+v, want a vote for d", step)
	}
	if got, _ := settled(now, known); spell(got) != "a B C D" {
		t.Errorf("got %s, want a B C D", spell(got))
	}
}

// settled applies all steps, and counts them. It stops at a step that cannot be committed.
func settled(now []raft.Server, here []Node) ([]raft.Server, int) {
	for n := 0; ; n++ {
		c, ok := nextChange(now, here)
		if !ok {
			return now, n
		}
		if n > 100 || n > 0 && !hasQuorum(now, here) {
			return nil, n
		}
		now = slices.DeleteFunc(slices.Clone(now), func(s raft.Server) bool { return s.ID == c.ID })
		if c.action == demote || c.action == addFollower {
			c.Suffrage = raft.Nonvoter
		}
		if c.action != remove {
			now = append(now, c.Server)
		}
	}
}

// hasQuorum reports whether a quorum is reachable.
func hasQuorum(now []raft.Server, here []Node) bool {
	sum, there := 0, idsOf(here)
	for _, s := range now {
		switch {
		case s.Suffrage != raft.Voter:
		case there[s.ID]:
			sum++
		default:
			sum--
		}
	}
	return sum > 0
}

func servers(names string) (all []raft.Server) {
	for _, c := range nodesOf(names) {
		s := raft.Server{Suffrage: raft.Nonvoter, ID: raft.ServerID(c.ID), Address: c.serverAddress()}
		if c.Server {
			s.Suffrage = raft.Voter
		}
		all = append(all, s)
	}
	return all
}

func nodesOf(names string) (all []Node) {
	for name := range strings.FieldsSeq(names) {
		name, fresh := strings.CutPrefix(name, "+")
		name, wiped := strings.CutPrefix(name, "=")
		c := Node{ID: strings.ToLower(name), Name: name, Address: "here", Server: name < "a", Cluster: "x"}
		if wiped {
			c.ID, c.Name = "new "+name, strings.ToUpper(name)
		}
		if fresh {
			c.Cluster = ""
		}
		all = append(all, c)
	}
	return all
}

// spell returns the names of servers, with voters in upper case.
func spell(all []raft.Server) string {
	var names []string
	for _, s := range all {
		name := string(s.ID)
		if s.Suffrage == raft.Voter {
			name = strings.ToUpper(name)
		}
		names = append(names, name)
	}
	slices.SortFunc(names, func(a, b string) int { return strings.Compare(strings.ToLower(a), strings.ToLower(b)) })
	return strings.Join(names, " ")
}

// TestNextRemoval checks that a node that will not come back loses its vote as soon as that can be committed.
func TestNextRemoval(t *testing.T) {
	for _, c := range []struct{ before, there, removed, want string }{
		{"A B C", "A B", "", ""},
		{"A B C", "A B", "C", "C"},
		{"A B C", "A", "C", ""},
		{"A B C", "A B C", "C", ""},
		{"A b", "A", "b", "b"},
	} {
		step, ok := nextRemoval(servers(c.before), nodesOf(c.there), strings.Fields(c.removed))
		if got := parseNode(step.Address).Name; got != c.want || ok != (c.want != "") || ok && step.action != remove {
			t.Errorf("%s, when %s are there without %s: got %s, want %s", c.before, c.there, c.removed, got, c.want)
		}
	}
}

// TestVotersConverge checks that the steps end for any nodes, with an odd number of votes, one of them the leader's.
func TestVotersConverge(t *testing.T) {
	long.Gate(t)
	r := rand.New(rand.NewPCG(1, 1))
	some := func() string {
		names := []string{"A"}
		for _, name := range strings.Fields("B C D E F G w x") {
			if r.IntN(2) == 0 {
				names = append(names, name)
			}
		}
		return strings.Join(names, " ")
	}
	for range 10_000 {
		before, there := some(), some()
		got, steps := settled(servers(before), nodesOf(there))
		voters := 0
		for _, s := range got {
			if s.Suffrage == raft.Voter {
				voters++
			}
		}
		if steps > 0 && (voters%2 == 0 || voters > 5 || !strings.HasPrefix(spell(got), "A")) {
			t.Fatalf("%s, when %s are there: got %s after %d steps", before, there, spell(got), steps)
		}
	}
}

// TestVoterWarning checks the warnings of a cluster that one loss stops, and of servers that expect too few others.
func TestVoterWarning(t *testing.T) {
	eager := nodesOf("+A +B")
	for i := range eager {
		eager[i].Expect = 1
	}
	for _, c := range []struct {
		now  []raft.Server
		here []Node
		want string
	}{
		{servers("A"), nodesOf("A"), ""},
		{servers("A B C"), nodesOf("A B C"), ""},
		{servers("A b"), nodesOf("A B"), "while node A is lost"},
		{nil, eager, "2 servers would begin a cluster of 1"},
	} {
		if got := voterWarning(c.now, c.here); !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}

// TestWhyNoLeader checks that a cluster without a leader names the nodes or flags that it needs. The number after a
// name is the node's -bootstrap-expect.
func TestWhyNoLeader(t *testing.T) {
	for _, c := range []struct{ now, here, want string }{
		{"", "", "waiting for the other nodes (-join, -peers) to answer"},
		{"", "A B C", "none of the servers that are there (3) has -bootstrap-expect"},
		{"", "A3", "waiting for 2 more servers of a cluster that begins with 3"},
		{"", "A3 B C", "waiting for 2 more with -bootstrap-expect 3, which 2 servers that are there do not have"},
		{"", "w A3", "waiting for 2 more"},
		{"", "w x", "none of the nodes is a server"},
		{"", "A3 B3 C1", "servers C expect a cluster of 1, and A, B one of 3"},
		{"", "A1 B1", "2 servers would begin a cluster of 1"},
		{"", "A3 B3 C3", "the servers begin one"},
		{"", "A3 *B3", "let this node in, which node B belongs to"},
		{"A B C", "*A", "1 of 3 voting servers are there, and a quorum is 2: start B at here, C at here"},
		{"A B C", "*A *B", "the servers elect one"},
	} {
		var here []Node
		for name := range strings.FieldsSeq(c.here) {
			name, member := strings.CutPrefix(name, "*")
			n := nodesOf(name[:1])[0]
			n.Expect = 0
			if len(name) > 1 {
				n.Expect = int(name[1] - '0')
			}
			if !member {
				n.Cluster = ""
			}
			here = append(here, n)
		}
		self := Node{}
		if len(here) > 0 {
			self = here[0]
		}
		if got := whyNoLeader(servers(c.now), here, self); !strings.Contains(got, c.want) {
			t.Errorf("of %q %s are there: got %q, want %q", c.now, c.here, got, c.want)
		}
	}
}

// TestMissingVotes checks which lost or missing votes are named, with the remedy.
func TestMissingVotes(t *testing.T) {
	for _, c := range []struct{ now, there, want string }{
		{"A", "A", ""},
		{"A b", "A B", ""}, // two cannot lose one anyway
		{"A B C", "A B C w", ""},
		{"A B C d", "A B C D", ""},
		{"A B C", "A B", "server C votes in Raft, and is lost: start it again"},
		{"A B C", "A B =C", "is lost: the node of that name has a new directory, and gets"},
		{"A B C", "A B =c", "is no server; start it with -server"},
		{"A B C", "A B D", "is lost"}, // C has come back without its disk
		{"A B c", "A B C", "2 servers vote in Raft, and 3 should"},
		{"A B C d e", "A B C D E", "3 servers vote"},
	} {
		got := missingVotes(servers(c.now), nodesOf(c.there))
		if !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s, when %s are there: got %q, want %q", c.now, c.there, got, c.want)
		}
	}
}

// TestReplacedWithoutVote replaces a lost server by a node that may not vote. The text names the missing flag.
func TestReplacedWithoutVote(t *testing.T) {
	now := []raft.Server{{Suffrage: raft.Voter, ID: "1", Address: "1 b:7400 b"}}
	for _, c := range []struct {
		here Node
		want bool
	}{
		{Node{ID: "2", Name: "b"}, true}, {Node{ID: "2", Name: "b", Server: true}, false},
		{Node{ID: "2", Name: "c"}, false},
	} {
		got := missingVotes(now, []Node{c.here})
		lost := strings.HasPrefix(got, "server b votes in Raft, and is lost")
		if !lost || strings.Contains(got, "-server") != c.want {
			t.Errorf("%+v: got %q", c.here, got)
		}
	}
}

// TestDrainOutwaitsGossip drains a voter that has not heard yet that its successor has joined.
func TestDrainOutwaitsGossip(t *testing.T) {
	var known []Node
	for _, name := range []string{"a", "b", "c", "d"} {
		known = append(known, Node{ID: name, Name: name, Server: true, Cluster: "x"})
	}
	now := firstConfiguration(known).Servers // d does not vote
	known[0].Draining, known[3].Cluster = true, ""
	if got := voteOf(now, known, false); got != PassingVote {
		t.Errorf("got %v, want %v", got, PassingVote)
	}
}
