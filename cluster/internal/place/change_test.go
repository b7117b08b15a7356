package place

import (
	"fmt"
	"strings"
	"testing"

	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// described returns nodes such as "a b- c+ d?": b is draining, c runs another program, and d has only just come.
func described(text string) (nodes []Node) {
	for word := range strings.FieldsSeq(text) {
		n := Node{Name: word[:1], Build: "old"}
		n.Draining, n.Stable = strings.Contains(word, "-"), !strings.Contains(word, "?")
		if strings.Contains(word, "+") {
			n.Build = "new"
		}
		nodes = append(nodes, n)
	}
	return nodes
}

func runningOn(nodes string, width uint32) *controlv1.Job {
	return &controlv1.Job{Job: &nodev1.Job{
		Name: "x", State: nodev1.Job_STATE_RUNNING, Nodes: strings.Fields(nodes), Lead: nodes[:1], Width: width,
	}}
}

func TestNextChange(t *testing.T) {
	for _, c := range []struct {
		job   string
		width uint32
		nodes string
		want  Change
	}{
		{"a b", 2, "a b c", Change{}},
		{"a b", 3, "a b c", Change{Add: "c"}},
		{"a b", 3, "a b c?", Change{}},
		{"a b", 3, "a b c-", Change{}},
		{"a b", 0, "a b c", Change{}},
		{"a b", 3, "a c", Change{}}, // b is lost
		{"a b", 2, "a b- c?", Change{Add: "c"}},
		{"a b c", 2, "a b- c", Change{Remove: "b"}},
		{"a b c", 3, "a- b- c", Change{Remove: "b"}},
		{"a c", 3, "a- b- c", Change{Successor: "c"}},
		{"a b", 2, "a- b-", Change{}},
		{"b c", 3, "a+ b- c", Change{Successor: "c"}},
		{"c", 3, "a+ b+ c", Change{}},
		{"c", 3, "a+ b+ c-", Change{Upgrade: []string{"a", "b"}}},
		{"d e", 5, "a+ b+ c+ d e-", Change{Upgrade: []string{"a", "b", "c"}}},
		{"d e", 2, "a+ b+ c+ d e- f", Change{Add: "f"}}, // its own program has enough nodes
	} {
		got, ok := NextChange(runningOn(c.job, c.width), described(c.nodes), true)
		if fmt.Sprint(got) != fmt.Sprint(c.want) || ok == (fmt.Sprint(c.want) == fmt.Sprint(Change{})) {
			t.Errorf("%+v: got %+v, %v", c, got, ok)
		}
	}
}

// TestMustMove asks where the replica of node a should be.
func TestMustMove(t *testing.T) {
	for _, c := range []struct {
		job, nodes, target string
		moves              bool
	}{
		{"a b c", "a b c", "b", false},
		{"a b c", "a b- c", "b", true},
		{"a b", "a b- c", "b", true},
		{"a b", "a b-", "b", false}, // there is no other node
		{"a", "a b c", "c", false},
		{"a b", "a b c", "c", true},
		{"a b", "a b- c+ d+", "b", true},
		{"a b e", "a b- c+ d+ e f+", "e", true}, // to a node with the next program
	} {
		targets := TargetsOf("a", runningOn(c.job, 5), described(c.nodes), 1, false)
		if got := targets.MustMove([]string{c.target}, 0); got != c.moves {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}
