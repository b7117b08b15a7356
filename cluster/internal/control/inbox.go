package control

import (
	"io"

	"github.com/hashicorp/raft"
)

// A follower must ignore a snapshot that its log already covers (figure 13 of the Raft paper). Such a request may have
// waited in a connection during a partition. Package raft installs it: the state goes back in time, and so does the
// configuration, which never recovers because the later entries are in the log already. The follower would then count
// votes among the wrong servers.

// An inboxTransport gives raft the requests that filterRequests has passed.
type inboxTransport struct {
	answeredTransport
	inbox chan raft.RPC
}

// Consumer implements [raft.Transport].
func (t inboxTransport) Consumer() <-chan raft.RPC { return t.inbox }

// filterRequests passes the requests of other nodes to raft until the node closes, except stale snapshots.
func (c *Control) filterRequests(inbox chan<- raft.RPC) {
	for {
		select {
		case <-c.ctx.Done():
			return
		case rpc := <-c.transport.Consumer():
			if q, ok := rpc.Command.(*raft.InstallSnapshotRequest); ok && c.isStale(q) {
				_, err := io.Copy(io.Discard, rpc.Reader)
				rpc.Respond(&raft.InstallSnapshotResponse{Term: q.Term, Success: true}, err)
			} else {
				c.passRequest(rpc, inbox)
			}
		}
	}
}

// passRequest waits for the answer, so that the next request is compared with a log that has the entries of this one.
func (c *Control) passRequest(rpc raft.RPC, inbox chan<- raft.RPC) {
	answer := make(chan raft.RPCResponse, 1)
	select {
	case inbox <- raft.RPC{Command: rpc.Command, Reader: rpc.Reader, RespChan: answer}:
	case <-c.ctx.Done():
	}
	select {
	case a := <-answer:
		rpc.Respond(a.Response, a.Error)
	case <-c.ctx.Done():
	}
}

// isStale reports whether this node has all entries of a snapshot of the current leader.
func (c *Control) isStale(q *raft.InstallSnapshotRequest) bool {
	if q.Term != c.raft.CurrentTerm() {
		return false
	}
	var last raft.Log
	return q.LastLogIndex <= c.raft.AppliedIndex() ||
		c.store.GetLog(q.LastLogIndex, &last) == nil && last.Term == q.LastLogTerm
}
