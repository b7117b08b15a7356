//go:build linux

package pgtest

import "time"

// CopySlots waits until a standby with sync_replication_slots has a lasting copy of the database's logical slot. A flow
// must be reading the slot, because that must first reach the standby's position.
func (db DB) CopySlots(standby DB) {
	db.t.Helper()
	const isCopied = "SELECT count(*) > 0 FROM pg_sleep(0.1), pg_replication_slots WHERE synced AND NOT temporary"
	for deadline := time.Now().Add(3 * time.Minute); standby.Value(isCopied) != "t"; {
		if time.Now().After(deadline) {
			db.t.Fatal("the standby has not copied the slot")
		}
		db.Exec("SELECT pg_log_standby_snapshot(), pg_logical_emit_message(true, '', '')")
		standby.Exec("SELECT pg_reload_conf()") // it wakes the process that copies
	}
}
