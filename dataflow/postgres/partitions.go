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

// checkOrigin schedules a reread if the current change is of a partition that has come and gone between two checks.
// Before the first change of a partition, the server describes its table and then the partition.
func (r *reader) checkOrigin(b *binding) error {
	oid := r.stream.described
	if oid == 0 || oid == b.table.OID || b.table.Kind != 'p' || !r.isAuto || !b.keepsRows {
		return nil
	}
	if b.progress.From != 0 || b.progress.Shape.Files[oid] != 0 {
		return nil
	}
	err := r.review(b)
	if err == nil && b.progress.Shape.Files[oid] == 0 {
		r.restartBehind(b, "a partition has come and gone")
	}
	return err
}
