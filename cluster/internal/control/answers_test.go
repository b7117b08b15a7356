package control

import (
	"errors"
	"testing"
	"time"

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

// TestFailureVoidsAnswer lets two of five voters die just after an answer. A third one must then keep its vote.
func TestFailureVoidsAnswer(t *testing.T) {
	a := answers{last: map[raft.ServerID]time.Time{}}
	voters := []raft.Server{{ID: "a"}, {ID: "b"}, {ID: "c"}, {ID: "d"}, {ID: "e"}}
	for _, s := range voters {
		a.record(s.ID, nil)
	}
	for _, err := range []error{errors.New("connection refused"), nil} {
		a.record("d", err)
		a.record("e", err)
		if got := keepsQuorum(voters, change{remove, voters[2]}, a.recent(time.Hour)); got != (err == nil) {
			t.Errorf("after requests with the error %v, the removal keeps the quorum: %v", err, got)
		}
	}
}
