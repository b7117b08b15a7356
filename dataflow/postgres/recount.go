package postgres

import (
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/postgres/internal/position"
)

// This file has the reader's part for counted tables. The decisions are in counted.go.

// adoptCounted carries out the verdict on a counted table that the position has.
func (r *reader) adoptCounted(b *binding, v verdict, from position.LSN) {
	t := r.at.Tables[b.step]
	t.Counting = v.counting
	switch {
	case v.why == "" && v.change != "":
		r.site.Log.Warn("a table has changed, which applies only to later rows: "+v.change, "table", b.table.SQL)
	case v.why == "":
	case v.recovery == reread:
		r.restart(b.followed, from, v.why)
		r.site.Log.Warn("delivering the events whose keys the flow lacks; one that was deleted unread, or that has "+
			"the key of an earlier event, is left out", "table", b.table.SQL)
	case v.recovery == recount:
		r.site.Log.Info("counting the rows of a table from zero", "table", b.table.SQL, "why", v.why)
		*t = position.Table{}
		t.Restart(from, 0, true)
	case v.recovery == skip:
		r.site.Log.Warn("going on with the later rows of a table", "table", b.table.SQL, "why", v.why)
		t.Restart(from, 0, b.storesKeys())
		t.Counting.Keys.IsPartial = b.storesKeys()
	}
	if v.why != "" {
		r.at.Seen, r.horizon = max(r.at.Seen, from), horizon{}
	}
	if v.hasGap && b.isEvents {
		r.site.Count("gaps", 1)
	}
}

// noteHolders enters into the position who gets the rows of a table from now on.
func (r *reader) noteHolders(b *binding) {
	c := &b.progress.Counting
	if b.keepsRows {
		*c = position.Counting{}
		return
	}
	late := b.listHolders(func(h holder) bool { return h.isTotal && !r.hasHad(h, c) })
	if late != "" && !b.skipsSnapshot && !b.progress.IsUntouched() {
		r.site.Log.Warn("step "+late+" begins empty and gets only later rows; for all rows, give it a new name and "+
			"its own postgres.ReadEvents", "table", b.table.SQL)
	}
	c.Holders, c.Accepted, c.Lost = map[string]uint64{}, b.gapLabel, ""
	for _, h := range b.holders() {
		c.Holders[h.Name] = r.renewalOf(h.Name)
	}

	if !b.storesKeys() {
		c.Keys = position.Keys{}
		return
	}
	if c.Keys.Epoch == 0 {
		c.Keys.Scheme, c.Keys.Epoch = b.keyScheme(), newRound(true)
	}
	if !c.Keys.Scheme.IsUnique && r.firstEnd == 0 {
		r.site.Log.Warn("the key of a table has no serial or identity column, so the state may grow with each event; "+
			"postgres.NoKeys avoids that, but lost changes then cannot be recovered", "table", b.table.SQL)
	}
}

// noteFirst stores the key of a counted table's first row.
func (r *reader) noteFirst(t *position.Table, key [][]byte) {
	if t.Counting.First != nil || len(key) == 0 {
		return
	}
	for _, column := range key {
		t.Counting.First = append(t.Counting.First, string(column))
	}
	r.at.Changed()
}

// notePruned notes that rows which the flow has had are deleted.
func (r *reader) notePruned(t *position.Table) {
	if !t.Counting.IsPruned && !t.IsEmpty() {
		t.Counting.IsPruned = true
		r.at.Changed()
	}
}

// decodeMissing sets a field whose column is younger than the change, as the server does for such rows. The field
// stays zero if the column was added without a default, or the table has been rewritten since.
func (l *layout) decodeMissing(c *boundColumn, head *changeHead, row unsafe.Pointer) error {
	if text := l.origins[c.Number].Missing; text != nil {
		return c.decode(text, row)
	}
	head.unchanged = append(head.unchanged, c.Name)
	return nil
}
