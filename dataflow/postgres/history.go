package postgres

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pglogrepl"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/catalog"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/position"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/wal"
)

// A loss says why the stream cannot go on from the position. The flow then needs a new one, and all tables again.
type loss struct {
	error
	needsSlot  bool // the slot cannot send the changes that it has
	isFuture   bool // the flow has read changes that the server lacks; see future.go
	isDoubtful bool // the server may be the wrong one, which only a user can tell
}

func lossf(format string, args ...any) *loss { return &loss{error: fmt.Errorf(format, args...)} }

// asLoss returns the loss that err stands for, or nil.
func asLoss(err error) *loss {
	if errors.Is(err, wal.ErrImpassable) {
		return &loss{error: err, needsSlot: true}
	}
	lost, _ := errors.AsType[*loss](err)
	return lost
}

// checkHistory returns a loss unless the server may have the WAL that the flow has seen.
func (v *survey) checkHistory() error {
	c, at := v.session, &v.at.Head
	switch id := c.identity; {
	case id.SystemID != at.System:
		return lossf("it has the system identifier %s, and the flow has read one with %s", id.SystemID, at.System)
	case id.Timeline > at.Timeline:
		history, err := pglogrepl.TimelineHistory(c.ctx, c.stream.PgConn, id.Timeline)
		if err != nil {
			return err
		}
		if err := at.Follow(id.Timeline, string(history.Content)); err != nil {
			return futuref("%w, so changes that the flow has are lost in a failover or a restore", err)
		}
	case id.Timeline < at.Timeline:
		slot, err := catalog.DescribeSlot(c.ctx, c.conn, v.slot)
		if err != nil {
			return err
		}
		lost := futuref("it is on timeline %d, and the flow has read timeline %d; if it is a former primary, start "+
			"the present one, and name that in the URL", id.Timeline, at.Timeline)
		lost.isDoubtful = slot != nil // a backup has none
		return lost
	case position.LSN(id.XLogPos) < max(at.LSN, at.Seen):
		return futuref("its WAL ends at %v, and the flow has read up to %v, so it was restored from a backup",
			id.XLogPos, max(at.LSN, at.Seen))
	case at.Started != 0 && at.Started != c.server.Started && 0 < c.server.Recovered && c.server.Recovered < at.Seen:
		return futuref("it has recovered its WAL up to %v, and the flow has read up to %v, so it was restored from a "+
			"backup", c.server.Recovered, at.Seen)
	}
	return nil
}

// checkSlot returns a loss unless the slot has all changes behind the position. The server would start at a later
// place without a word.
func (v *survey) checkSlot() (*catalog.Slot, error) {
	slot, err := catalog.DescribeSlot(v.session.ctx, v.session.conn, v.slot)
	switch {
	case err != nil:
		return nil, err
	case slot == nil:
		return nil, v.missingSlot()
	case slot.Lost != "":
		return nil, lossf("the server has invalidated the replication slot %s (%s)", v.slot, slot.Lost)
	case slot.Confirmed > v.at.LSN && !v.mayBeBehind:
		return nil, lossf("the replication slot %s begins at %v, after the flow's position %v: this is not the latest "+
			"checkpoint, or the slot was made anew or read by another program", v.slot, slot.Confirmed, v.at.LSN)
	}
	return slot, nil
}

// missingSlot returns a loss, unless another database has the slot. Its name is unique in the server, so the flow could
// not create it again.
func (v *survey) missingSlot() error {
	switch owner, err := catalog.DatabaseOfSlot(v.session.ctx, v.session.conn, v.slot); {
	case err != nil:
		return err
	case owner != "" && owner != v.session.identity.DBName:
		return operator.Permanent(fmt.Errorf("the replication slot %s is in database %s. %s. If the flow has left that "+
			"database for good, connect to it and run: %s", v.slot, owner, copyRemedy, dropStatement(v.slot)))
	}
	return lossf("the replication slot %s is gone: it was dropped, or the server is a standby or a backup that "+
		"lacked it", v.slot)
}

// copyRemedy is for a state that has come with a dump of its database, and names the slot of the original.
const copyRemedy = "If this state is a copy, as for staging, leave that slot alone, and start with a new state under " +
	"another job name"

// resume starts the stream, and takes its messages before the position. It passes the descriptions of relations among
// them to describe.
//
// A restored volume has the same identifier, timeline and slot, and its WAL soon grows past the position. But its slot
// is behind, and nothing moves that before this check. So the stream begins with the flow's last transaction if the
// slot still has it, and must have that one and no other before the position.
func (v *survey) resume(q *wal.Queue, describe func(message []byte) error) error {
	c, last := v.session, v.at.Last
	slot, err := v.checkSlot()
	if err != nil {
		return err
	}
	err = c.stream.Start(c.ctx, v.slot, v.publicationName(), max(slot.Confirmed, last.At), c.server.SenderTimeout)
	if err != nil {
		return catalog.ExplainInUse(c.ctx, c.conn, v.slot, err)
	}
	context.AfterFunc(c.ctx, c.stream.Interrupt)
	if slot, err = v.checkSlot(); err != nil { // until now another process could move it
		return err
	}

	var current position.Commit
	hasLast, hasOther := last.XID == 0 || last.At < slot.Confirmed, false
	for reached := max(slot.Confirmed, last.At); reached < v.at.LSN && !hasOther && err == nil; {
		if q.Len() == 0 {
			var sent position.LSN
			sent, err = q.Fill(c.stream, false)
			reached = max(reached, sent)
			continue
		}
		switch m := q.At(0); m[0] {
		case 'B':
			var b pglogrepl.BeginMessage
			err = b.Decode(m[1:])
			current = position.Commit{At: position.LSN(b.FinalLSN), XID: b.Xid, Time: b.CommitTime.UnixMicro()}
			if reached = current.At; reached >= v.at.LSN {
				continue // it is for the flow
			}
		case 'R':
			err = describe(m[1:])
		case 'I', 'U', 'D', 'T':
			hasLast, hasOther = true, current != last
		}
		q.Drop()
	}
	if err == nil && (!hasLast || hasOther) {
		return futuref("its WAL before %v has other transactions than the flow has read, so it was restored from a "+
			"backup", v.at.LSN)
	}
	return err
}

// trialTime limits the wait for the stream in the check of a start. The server first decodes from the beginning of the
// oldest transaction that the slot needs.
const trialTime = 20 * time.Second

// tryStream makes the check of resume, unless a process has the slot or nothing is to be compared.
func (v *survey) tryStream() error {
	slot, err := v.checkSlot()
	if err == nil && slot.Process == 0 && slot.Confirmed < v.at.LSN {
		limit := time.AfterFunc(trialTime, v.session.cancel)
		if err = newBadge(v.slot, 0).wear(v.session.ctx, v.session.stream.PgConn); err == nil { // any reader may end it
			err = v.resume(new(wal.Queue), func([]byte) error { return nil })
		}
		_, isInUse := errors.AsType[*catalog.InUse](err)
		mayBeEvicted := v.mayBeBehind && v.db.awaited(err) != ""
		if !limit.Stop() || isInUse || mayBeEvicted { // the reader repeats the check
			return nil
		}
	}
	if err = v.accept(err); err == nil && v.lost != nil { // counted tables may not get over the loss
		_, _, err = v.inspect()
	}
	return err
}
