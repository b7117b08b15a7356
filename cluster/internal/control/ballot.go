package control

import (
	"github.com/hashicorp/raft"

	"github.com/flyball-stream/flyball/dataflow/failpoint"
)

// A voter must answer a candidate that has no vote in the voter's own configuration, because that may be outdated
// (section 4.1 of Ongaro's thesis). Package raft refuses such a candidate. If a voter has missed that a vote has moved,
// and the leader is then lost, the new voter cannot win without it, and it cannot win with its older log: a quorum is
// reachable, and no election succeeds.
//
// That check uses the ID in the header, so a candidate omits or replaces the ID. This is safe: the vote is stored under
// the candidate's address, and counted in the candidate's configuration. A node that has missed the loss of its vote
// cannot raise the term, since its log is too old for the pre-vote.

var unknownCandidatePoint = failpoint.New("control.unknown-candidate")

// A ballotTransport gets votes from servers with an outdated configuration.
type ballotTransport struct{ *raft.NetworkTransport }

// RequestPreVote implements [raft.WithPreVote]. The check cannot be turned off here, but passes for the voter's own ID.
func (t ballotTransport) RequestPreVote(
	id raft.ServerID, to raft.ServerAddress, q *raft.RequestPreVoteRequest, a *raft.RequestPreVoteResponse,
) error {
	if err := t.NetworkTransport.RequestPreVote(id, to, q, a); err != nil || a.Granted {
		return err
	}
	again := *q
	again.ID = []byte(id)
	err := t.NetworkTransport.RequestPreVote(id, to, &again, a)
	if err == nil && a.Granted {
		unknownCandidatePoint.Hit()
	}
	return err
}

// RequestVote implements [raft.Transport]. The check is left out for a request without an ID.
func (t ballotTransport) RequestVote(
	id raft.ServerID, to raft.ServerAddress, q *raft.RequestVoteRequest, a *raft.RequestVoteResponse,
) error {
	plain := *q
	plain.ID = nil
	return t.NetworkTransport.RequestVote(id, to, &plain, a)
}
