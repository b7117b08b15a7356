package rival

import (
	"context"
	"slices"

	"github.com/jackc/pgx/v5"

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
	var b pgx.Batch
	s := c.queueCensus(&b)
	return s, s.complete(ctx, conn, &b)
}

// Enter takes a census, and then shows the state as running for as long as the connection lasts. The exclusive lock is
// held within one request, so a process that is paused blocks no other.
func (c Claim) Enter(ctx context.Context, conn *pgx.Conn) (*Census, error) {
	own, family := c.keys()
	var b pgx.Batch
	b.Queue("SELECT pg_advisory_xact_lock(hashtextextended('flyball job', $1))", family)
	s := c.queueCensus(&b)
	b.Queue("SELECT pg_advisory_lock_shared($1, $3), pg_advisory_lock_shared($2, $3)", own, family, keyOf(c.State))
	if c.IsExclusive {
		b.Queue("SELECT pg_advisory_lock_shared($1, $2)", c.sweepKey(), keyOf(c.State))
	}
	return s, s.complete(ctx, conn, &b)
}

// Leave undoes all calls of Enter. If the connection were only closed, the server would do that a moment later.
func Leave(ctx context.Context, conn *pgx.Conn) error {
	_, err := conn.Exec(ctx, "SELECT pg_advisory_unlock_all()")
	return err
}

// queueCensus asks for the slots last, so that it cannot miss a state that creates one and stops.
func (c Claim) queueCensus(b *pgx.Batch) *Census {
	s := &Census{claim: c}
	own, family := c.keys()
	b.Queue(listHolders, own, family, c.sweepKey()).Query(func(rows pgx.Rows) (err error) {
		s.holders, err = pgx.CollectRows(rows, pgx.RowToStructByPos[holder])
		return err
	})
	b.Queue(listSlots, SlotName.String(), c.Table != "").Query(func(rows pgx.Rows) (err error) {
		s.slots, err = pgx.CollectRows(rows, pgx.RowToStructByPos[Slot])
		return err
	})
	return s
}

// complete sends the batch, and asks the ledger about the states of other slots. The ledger need not exist.
func (s *Census) complete(ctx context.Context, conn *pgx.Conn, b *pgx.Batch) error {
	c := s.claim
	isOther := func(slot Slot) bool { return !IsSlotOf(slot.Name, c.State) }
	err := conn.SendBatch(ctx, b).Close()
	if err != nil || c.Table == "" || !slices.ContainsFunc(s.slots, isOther) {
		return err
	}
	s.entries, err = ledger.Writers(ctx, conn, c.Schema, c.Job.Name)
	return err
}
