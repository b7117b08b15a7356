package control

import (
	"testing"

	"github.com/hashicorp/raft"

	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// TestStaleSnapshot sends a follower a snapshot from before it joined, as if the request had been delayed. Neither its
// configuration nor its state may go back.
func TestStaleSnapshot(t *testing.T) {
	virtual.TestOrLive(t, func(t *testing.T) {
		w := newTestCluster(t)
		a := w.start("a", 1, true)
		w.leader(0)
		w.apply("a", job("x"))
		taken := a.raft.Snapshot()
		if err := taken.Error(); err != nil {
			t.Fatal(err)
		}
		old, data, err := taken.Open()
		if err != nil {
			t.Fatal(err)
		}
		defer data.Close()

		w.apply("a", job("y"))
		b := w.start("b", 0, false)
		servers := func() []raft.Server { return b.raft.GetConfiguration().Configuration().Servers }
		w.await("b has caught up", func() bool { return b.State().Jobs["y"] != nil && len(servers()) == 2 })

		leader, follower := servers()[0], servers()[1]
		var answer raft.InstallSnapshotResponse
		err = a.transport.InstallSnapshot(follower.ID, follower.Address, &raft.InstallSnapshotRequest{
			RPCHeader: raft.RPCHeader{
				ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(leader.ID), Addr: []byte(leader.Address),
			},
			SnapshotVersion: old.Version, Term: a.raft.CurrentTerm(), LastLogIndex: old.Index, LastLogTerm: old.Term,
			Configuration: raft.EncodeConfiguration(old.Configuration), ConfigurationIndex: old.ConfigurationIndex,
			Size: old.Size,
		}, &answer, data)
		if err != nil || !answer.Success {
			t.Fatalf("got %+v, %v", answer, err)
		}
		if len(servers()) != 2 || b.State().Jobs["y"] == nil {
			t.Errorf("the follower has the servers %v and the jobs %v", servers(), b.State().Jobs)
		}
	})
}
