//go:build linux

package pgtest

import (
	"context"
	"time"
)

// CopySlots waits until a standby has a lasting copy of the database's logical slot. The standby needs
// hot_standby_feedback, and a flow must be reading the slot, because that must first reach the standby's position.
func (db DB) CopySlots(standby DB) {
	db.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Minute)
	defer cancel()
	conn := standby.connect() // an unfinished copy ends with its session
	defer conn.Close(ctx)
	for isCopied := false; !isCopied; {
		db.Exec("SELECT pg_log_standby_snapshot(), pg_logical_emit_message(true, '', '')")
		_, early := conn.Exec(ctx, "SELECT pg_sync_replication_slots()") // it fails while the standby is behind
		const query = "SELECT count(*) > 0 FROM pg_sleep(0.1), pg_replication_slots WHERE synced AND NOT temporary"
		if err := conn.QueryRow(ctx, query).Scan(&isCopied); err != nil {
			db.t.Fatalf("copy the slots: %v; before that: %v", err, early)
		}
	}
}
