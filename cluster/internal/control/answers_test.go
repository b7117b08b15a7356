package control

import (
	"testing"

	"github.com/hashicorp/raft"
)

func TestKeepsQuorum(t *testing.T) {
	for _, c := range []struct {
		now       string
		action    action
		of        string
		answering string
		want      bool
	}{
		{"A B C d", remove, "C", "A B", true},
		{"A B C d", remove, "C", "A C d", false}, // A and C would be a quorum when C is back
		{"A B C D", demote, "C", "A C D", true},
		{"A B C D", demote, "C", "A C", false},
		{"A B C d", remove, "d", "A", true},
		{"A B C d", addVoter, "d", "A", true},
	} {
		var answering []raft.ServerID
		for _, s := range servers(c.answering) {
			answering = append(answering, s.ID)
		}
		if got := keepsQuorum(servers(c.now), change{c.action, servers(c.of)[0]}, answering); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}
