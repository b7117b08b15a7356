package postgres

import (
	"slices"
	"time"

	"github.com/flyball-stream/flyball/dataflow/postgres/internal/catalog"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/position"
)

// A partitionWatch is the state of the checks of partitioned tables in a session. The stream does not report that a
// partition is attached, detached, dropped or truncated.
type partitionWatch struct {
	tables []*binding
	due    time.Time // of the next check
}

// partitionPause is the shortest time between two periodic checks. An idle reader has its turn once a second.
const partitionPause = 750 * time.Millisecond

func watchPartitions(all []*binding) (w partitionWatch) {
	for _, b := range all {
		if b.table.Kind == 'p' {
			w.tables = append(w.tables, b)
		}
	}
	return w
}

func (r *reader) checkPartitionsIfDue() error {
	if w := &r.stream.partitions; len(w.tables) == 0 || time.Now().Before(w.due) {
		return nil
	}
	return r.checkPartitions()
}

// checkPartitions reviews the tables whose partitions differ from those in the position. It sets the next check so that
// periodic ones take at most a twentieth of the time.
func (r *reader) checkPartitions() error {
	w, began := &r.stream.partitions, time.Now()
	var changed []*binding
	for _, b := range w.tables {
		if len(b.progress.FirstRows) > 0 {
			r.at.Changed()
		}
		if b.progress.PassFirstRows(r.at.LSN) {
			r.suspect(b, truncatedAtBirth)
		}
		now, err := catalog.Partitions(r.session.ctx, r.session.conn, b.table.OID)
		if err != nil {
			return err
		}
		if !hasPartitions(&b.progress.Shape, now) {
			changed = append(changed, b)
		}
	}
	w.due = time.Now().Add(max(partitionPause, 20*time.Since(began)))
	if len(changed) == 0 {
		return nil
	}
	return r.review(changed...)
}

// hasPartitions reports whether a shape has exactly these partitions.
func hasPartitions(s *position.Shape, all []catalog.Partition) bool {
	differs := func(p catalog.Partition) bool { return s.Files[p.OID] != p.File || s.Links[p.OID] != p.Link }
	return len(all) == len(s.Files) && !slices.ContainsFunc(all, differs)
}

// checkOrigin suspects a table if the current change is of a partition whose rows have come or gone between two checks.
// Before the first change of a partition, the server describes its table and then the partition.
//
// Counted rows stay counted when their partition is dropped or truncated, so nothing is wrong with them.
func (r *reader) checkOrigin(l *layout, kind byte, isFirst bool) error {
	b, s := l.binding, r.stream
	if b.table.Kind != 'p' || b.counts || b.skipsSnapshot || b.progress.From != 0 || b.progress.IsSuspect {
		return nil
	}
	if oid := s.described; oid != 0 && oid != b.table.OID && b.progress.Shape.Files[oid] == 0 {
		if err := r.review(b); err != nil || b.progress.IsSuspect {
			return err
		}
		if b.progress.Shape.Files[oid] == 0 {
			r.suspect(b, "a partition has come and gone")
			return nil
		}
	}
	isTruncated, err := r.followFirstRows(l, kind, isFirst)
	if isTruncated {
		r.suspect(b, truncatedAtBirth)
	}
	return err
}

// suspect rereads a table if the feed has AutoReread. Otherwise it reports that the rows may differ.
func (r *reader) suspect(b *binding, why string) {
	b.progress.IsSuspect = true
	r.at.Changed()
	if r.isAuto {
		r.restartBehind(b, why)
	} else {
		r.showSuspicion(b, why)
		r.site.Count("suspect_tables", 1)
	}
}
