package node

import (
	"errors"
	"testing"
	"time"

	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// TestLeaderContact checks that a node may have missed log entries if it heard no leader, or if its process stood
// still.
func TestLeaderContact(t *testing.T) {
	began := time.Unix(100, 0)
	var c leaderContact
	if c.mayHaveMissed(began) {
		t.Error("a node has missed log entries before it looked")
	}
	for i, s := range []struct {
		at     time.Duration
		leader string
		missed bool
	}{
		{0, "a", false}, {time.Second, "a", false}, {2 * time.Second, "", true}, {3 * time.Second, "a", true},
	} {
		c.check(s.leader, began.Add(s.at))
		if c.mayHaveMissed(began.Add(s.at)) != s.missed {
			t.Errorf("line %d: got %v", i, !s.missed)
		}
	}
	c = leaderContact{checked: began}
	if c.mayHaveMissed(began.Add(pauseTime)) || !c.mayHaveMissed(began.Add(pauseTime+1)) {
		t.Error("a pause is not noticed, or a short one is")
	}
}

// TestOutdatedNode has a node miss the end of a job. It learns of it before it answers.
func TestOutdatedNode(t *testing.T) {
	long.Gate(t)
	simulate(t, testOutdatedNode)
}

func testOutdatedNode(t *testing.T) {
	tc := startCluster(t, "a", "b", "c")
	record := tc.run("a", "x")
	leader := tc.nodes[record.Lead]
	tc.mustEnd(record.Lead, "x", stop)
	leader.mu.Lock()
	leader.contact = leaderContact{lost: true}
	leader.mu.Unlock()
	leader.job("x").setRecord(record)
	if j, err := tc.getJob(record.Lead, "x"); err != nil || j.State != nodev1.Job_STATE_STOPPED {
		t.Errorf("got %v, %v, want the job to be stopped", j, err)
	}
}

// TestComplaint logs a problem when it has lasted for some seconds, and then once a minute or when the reason changes.
func TestComplaint(t *testing.T) {
	began, one, other := time.Unix(100, 0), errors.New("port 1 does not answer"), errors.New("two are missing")
	var c complaint
	for i, s := range []struct {
		after   time.Duration
		trouble error
		due     bool
	}{
		{0, one, false}, {4 * time.Second, one, false}, {5 * time.Second, one, true},
		{6 * time.Second, errors.New("port 23 does not answer"), false},
		{7 * time.Second, other, true}, {66 * time.Second, other, false}, {67 * time.Second, other, true},
		{68 * time.Second, nil, false}, {69 * time.Second, other, false}, {74 * time.Second, other, true},
	} {
		if got := c.shouldLog(s.trouble, began.Add(s.after)); got != s.due {
			t.Errorf("line %d: got %v", i, got)
		}
	}
}
