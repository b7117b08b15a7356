package operator

import "context"

// A Primary is the server that takes the writes of a database. A failover or a restore may take back its latest transactions.
//
// It is for the engine and the built-in connectors, and may change in any release.
type Primary struct {
	// System is the same for a primary, its standbys and its backups. It is empty if it is unknown.
	System string
	// Timeline changes with each promotion, and with each restore to a point in time.
	Timeline int
	// Started changes with each start of a server. While it stays the same, no durable transaction is lost.
	Started int64
	// HasStandbys says that other servers follow this one.
	HasStandbys bool
	// IsSynchronous says that a standby has each transaction before it is answered or, for a source, before it is read.
	IsSynchronous bool
}

// A Verifier is a source whose service may lose input that the flow has read.
//
// It is for the engine and the built-in connectors, and may change in any release.
type Verifier interface {
	// Verify returns an error that wraps [Outdated] if the positions depend on such input. A sink asks before it commits
	// them to a server. IsSettled says that it need not ask again while that server runs.
	Verify(ctx context.Context, positions []Committed, at Primary) (isSettled bool, err error)
}

// Outdated says that the state of a flow has the effects of input that its source has lost. The text is the reason.
//
// It is for the engine and the built-in connectors, and may change in any release.
type Outdated string

// Error returns the reason.
func (o Outdated) Error() string { return string(o) }
