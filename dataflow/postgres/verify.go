package postgres

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/client"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/ledger"
)

// A verifier keeps a sink from building on writes that its database has lost.
//
// A commit that a failover interrupts is repeated on the new primary. The ledger there may have all earlier output, and
// yet the store may lack the record of this commit, or the source's tables the rows that it was computed from.
//
// Invariant: a transaction writes a checkpoint only on a server for which that checkpoint has been verified. The
// transaction itself reads the start of its server, because a pooler may change the server under an open connection.
type verifier struct {
	settled   int64         // the start of the server that needs no more verification; commits use it
	excused   atomic.Int64  // the start of the server on which the check has found the state outdated, or 0
	committed atomic.Uint64 // the checkpoint in the ledger after the latest transaction of this attempt
	watches   atomic.Bool   // the ledger has today's target, and no fill is due
}

// errUnverified ends a transaction on a server for which its checkpoint is not verified.
var errUnverified = errors.New("the server has changed")

// noteCheck is called by each check of a start.
func (v *verifier) noteCheck(ctx context.Context, conn *pgx.Conn, t operator.Trial) error {
	primary, err := client.DescribePrimary(ctx, conn)
	if err != nil {
		return err
	}
	if t.Uses != nil {
		t.Uses(primary)
	}
	if !t.IsOutdated {
		primary.Started = 0
	}
	v.excused.Store(primary.Started)
	return nil
}

// needsVerifying reports whether a transaction must not go on, given the start of its server.
func (c *commit) needsVerifying(started int64, parts []commitPart) bool {
	hasNews := func(p commitPart) bool {
		return (p.Plan != nil || p.fill.ID != 0) && p.status.Committed < c.checkpoint
	}
	return started != c.verified && c.batches[0].Verify != nil && slices.ContainsFunc(parts, hasNews)
}

// verify asks the engine whether the checkpoint may be written to the present server. If not, the next attempt decides.
func (c *commit) verify(ctx context.Context, conn *pgx.Conn) error {
	primary, err := client.DescribePrimary(ctx, conn)
	if err != nil {
		return err
	}
	isSettled, err := c.batches[0].Verify(ctx, primary)
	switch c.isOutdated = errors.As(err, new(operator.Outdated)); {
	case c.isOutdated && c.verifier.excused.Load() != primary.Started:
		return operator.Unavailable(err)
	case err != nil && !c.isOutdated:
		return err
	case isSettled:
		c.verifier.settled = primary.Started
	}
	c.verified = primary.Started
	return nil
}

// noteCommitted is called when the transaction of a part has committed.
func (p *commitPart) noteCommitted(checkpoint uint64) {
	if !p.advances {
		checkpoint = p.status.Committed
	}
	if p.entry == p.sink.entry {
		p.sink.verifier.committed.Store(checkpoint)
		if p.today != nil {
			p.sink.verifier.watches.Store(true)
		}
	}
}

// checkLedger ends the attempt if the ledger has lost a commit, or the table its rows. Without new output no
// transaction would notice.
func (s *sink) checkLedger(ctx context.Context, conn *pgx.Conn) error {
	committed, watches := s.verifier.committed.Load(), s.verifier.watches.Load()
	if committed == 0 || s.site.Fail == nil {
		return nil
	}
	status, err := s.entry.Status(ctx, conn)
	switch table := s.encoder.Layout.Table; {
	case err != nil:
	case status.Committed < committed:
		err = ledger.Lacks(table, committed)
	case watches:
		err = s.checkTarget(ctx, conn, status, table)
	}
	if errors.As(err, new(operator.Differs)) {
		s.site.Fail(operator.Unavailable(err))
		return nil
	}
	return err
}
