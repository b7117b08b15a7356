package postgres

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/position"
	"github.com/flyball-stream/flyball/dataflow/remote"
)

// A lost future
//
// If the slot is gone, the flow has too few changes, and a reread adds the others. After a failover or a restore it may
// have too many: rows of transactions that the database has lost, and whose keys it will give out again.
//
// Invariant: no effect of such a transaction is written to the new primary, unless the user has accepted that.
//
// A reader that finds this loss ends the attempt, because the latest commit may be from before it. If the state is in
// the same database, it always is. Otherwise the check of the next start decides. Tables are read again, and their
// results are held back meanwhile. Nothing takes back counted or appended rows, so that stops the job.
//
// A sink may reach the new primary before the reader does. So each position names the start of the server on which it
// is known to be valid, and a sink verifies the positions that name another; see [verifier].

// futuref returns the loss of changes that the flow has read.
func futuref(format string, args ...any) *loss {
	return &loss{error: fmt.Errorf(format, args...), isFuture: true}
}

// refuseFuture returns an error if steps keep the effects of lost transactions, and the user has not accepted that.
func (v *survey) refuseFuture() error {
	var affected []string
	for _, f := range v.tables {
		t := v.at.Tables[f.step]
		if t == nil || t.IsEmpty() && !f.skipsSnapshot || f.gapLabel != "" && f.gapLabel != t.Counting.Accepted {
			continue
		}
		keeps := func(h holder) bool { return (f.isEvents || f.mindsRepeats(h)) && v.hasHad(h, &t.Counting) }
		if names := f.listHolders(keeps); names != "" {
			affected = append(affected, fmt.Sprintf("step %s has counted or appended rows of table %s", names, f.name))
		}
	}
	if affected == nil {
		return nil
	}
	drop := fmt.Sprintf("SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE slot_name = '%s'; "+
		"DROP PUBLICATION IF EXISTS %[1]s", v.slot)
	cause := fmt.Sprintf("%s; %s, which may no longer exist, and whose keys new rows may have", v.lost.Error(),
		strings.Join(affected, "; "))
	return v.requireGaps(cause, "to count again from zero, start with new state (another -state or -copies-url), "+
		"empty the tables that the flow appends to, and run: "+drop)
}

// requireGaps returns the refusal of a loss that the user may accept for one start. Other is a further remedy.
func (v *survey) requireGaps(cause, other string) error {
	return v.consent.Require(operator.Consent{Gaps: true}, v.restored, "database "+v.db.address()+": "+cause, other)
}

// needsConsent reports whether an error comes from requireGaps.
func needsConsent(err error) bool { return errors.As(err, new(*operator.ConsentError)) }

// Verify implements [operator.Verifier]. It waits for the database only if that is the sink's, which has just answered.
func (s *source) Verify(
	ctx context.Context, positions []operator.Committed, at operator.Primary,
) (isSettled bool, err error) {
	if len(positions) == 0 || positions[0].Offset == nil {
		return true, nil
	}
	head, err := position.DecodeHead(positions[0].Offset)
	if err != nil || head.Started == at.Started {
		return true, err
	}

	isElsewhere := at.System != "" && at.System != head.System
	err = remote.NewOutageFor(s.site.WaitFor).RetryFor(ctx, func() (err error) {
		isSettled, err = s.verifyHead(ctx, positions[0].Split.ID, head)
		if isElsewhere && asLoss(err) == nil {
			isSettled, err = true, nil
		}
		return err
	}, s.causeOf)
	if lost := asLoss(err); lost != nil && lost.isFuture {
		return false, operator.Outdated(lost.Error())
	} else if lost != nil { // the flow has too little
		return false, nil
	}
	return isSettled, err
}

// verifyHead compares a position with the history of the server, and reports whether it is of that very server.
func (s *source) verifyHead(ctx context.Context, slot string, head position.Head) (isOwn bool, err error) {
	v := &survey{source: s, slot: slot, at: &position.Position{Head: head}, session: newSession(ctx)}
	defer v.session.close()
	if err := v.session.open(s.db.primary(nil)); err != nil {
		return false, err
	}
	return head.Started == v.session.server.Started, v.checkHistory()
}
