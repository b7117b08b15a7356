package rival

import (
	"context"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/dataflow/postgres/internal/client"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/ledger"
)

const listHolders = `
SELECT classid::int4, objid::int4, pid, coalesce(host(client_addr), '')
FROM pg_catalog.pg_locks JOIN pg_catalog.pg_stat_activity USING (pid)
WHERE locktype = 'advisory' AND objsubid = 2 AND classid::int4 IN ($1, $2, $3) AND datname = current_database()
ORDER BY pid`

// listSlots has the slots of the database, or with $2 all slots of the server.
const listSlots = `
SELECT slot_name::text, database::text FROM pg_catalog.pg_replication_slots
WHERE slot_name ~ $1 AND slot_type = 'logical' AND ($2 OR database = current_database()) ORDER BY 1`

// Look takes a census. It changes nothing.
func (c Claim) Look(ctx context.Context, conn *pgx.Conn) (*Census, error) {
	return c.takeCensus(ctx, conn, func(b *pgx.Batch, s *Census) { s.queue(b) })
}

// Enter takes a census, and then shows the state as running. The exclusive lock is held within one request, so a
// process that is paused blocks no other. The connection of a feed must have a session of its own.
func (c Claim) Enter(ctx context.Context, conn *pgx.Conn) (*Census, error) {
	if client.IsPooled(conn) {
		if err := ledger.Create(ctx, conn, c.Schema); err != nil {
			return nil, err
		}
	}
	return c.takeCensus(ctx, conn, func(b *pgx.Batch, s *Census) {
		_, family := c.keys()
		b.Queue("SELECT pg_advisory_xact_lock(hashtextextended('flyball job', $1))", family)
		s.queue(b)
		if client.IsPooled(conn) {
			c.entry().QueueRenewal(b, c.heldKeys()...)
		} else {
			b.Queue("SELECT pg_advisory_lock_shared(k, $2) FROM unnest($1::int4[]) k", c.heldKeys(), keyOf(c.State))
		}
	})
}

// Stay takes a census on a connection that has entered. It must be called several times within [ledger.LeaseTime].
func (c Claim) Stay(ctx context.Context, conn *pgx.Conn) (*Census, error) {
	return c.takeCensus(ctx, conn, func(b *pgx.Batch, s *Census) {
		s.queue(b)
		if client.IsPooled(conn) {
			c.entry().QueueRenewal(b, c.heldKeys()...)
		}
	})
}

// Leave undoes Enter, and releases all locks of the connection. Otherwise the state would show for a while longer.
func (c Claim) Leave(ctx context.Context, conn *pgx.Conn) error {
	if !client.IsPooled(conn) {
		_, err := conn.Exec(ctx, "SELECT pg_advisory_unlock_all()")
		return err
	}
	return client.Transact(ctx, conn, func(b *pgx.Batch) { c.entry().QueueRenewal(b) })
}

func (c Claim) entry() ledger.Entry {
	return ledger.Entry{Schema: c.Schema, State: c.State, Step: c.Step}
}

// takeCensus runs a transaction that fills a census, and asks the ledger about the states of other slots.
func (c Claim) takeCensus(ctx context.Context, conn *pgx.Conn, queue func(*pgx.Batch, *Census)) (*Census, error) {
	s := &Census{claim: c}
	var err error
	if c.Table != "" {
		s.hasLedger, err = c.entry().Exists(ctx, conn)
	}
	if err == nil {
		err = client.Transact(ctx, conn, func(b *pgx.Batch) { queue(b, s) })
	}
	s.addLeases()
	isOther := func(slot Slot) bool { return !IsSlotOf(slot.Name, c.State) }
	if err != nil || !s.hasLedger || !slices.ContainsFunc(s.slots, isOther) {
		return s, err
	}
	return s, client.Do(ctx, conn, func() (err error) {
		s.entries, err = ledger.Writers(ctx, conn, c.Schema, c.Job.Name)
		return err
	})
}

// queue asks for the slots last, so that it cannot miss a state that creates one and stops.
func (s *Census) queue(b *pgx.Batch) {
	c := s.claim
	own, family := c.keys()
	b.Queue(listHolders, own, family, c.sweepKey()).Query(func(rows pgx.Rows) (err error) {
		s.holders, err = pgx.CollectRows(rows, pgx.RowToStructByPos[holder])
		return err
	})
	if s.hasLedger {
		c.entry().QueueLeases(b, &s.leases)
	}
	b.Queue(listSlots, SlotName.String(), c.Table != "").Query(func(rows pgx.Rows) (err error) {
		s.slots, err = pgx.CollectRows(rows, pgx.RowToStructByPos[Slot])
		return err
	})
}
