package postgres

import (
	"encoding/json"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/dataflow/outbox"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/apply"
)

// queueYielding queues the statements with which a commit begins if one of its sinks yields.
//
// Of two transactions in a deadlock, the server aborts the one that checks later, which may be a migration. So the
// commit takes its table locks first, and gives up any wait long before deadlock_timeout. It is then repeated.
//
// The setting flyball.held tells triggers which steps have their results held back, as a JSON array. The command keep
// needs that in the transaction that records its progress.
func queueYielding(b *pgx.Batch, all []outbox.Batch, writes []apply.Write) {
	held := []string{}
	for _, batch := range all {
		if batch.IsHeld {
			held = append(held, batch.To.(*sink).site.Step)
		}
	}
	list, _ := json.Marshal(held) // it has only strings
	b.Queue("SELECT set_config('lock_timeout', '100ms', true), set_config('flyball.held', $1, true)", string(list))

	var tables []string
	for _, w := range writes {
		tables = append(tables, w.Plan.Table.SQL)
	}
	if len(tables) > 1 {
		b.Queue("LOCK TABLE " + strings.Join(tables, ", ") + " IN ROW EXCLUSIVE MODE")
	}
}
