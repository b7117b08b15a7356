package task

import (
	"cmp"

	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// load is what a source knows of the completeness of its tables. An [operator.Loader] tells that from its offsets. For
// files and topics the leader knows, because it sees all splits catch up.
type load struct {
	loader operator.Loader // nil for other sources
	// isUnsure says that an offset counts only when its reader has returned it: the reader may begin a snapshot at once.
	isUnsure  bool
	isLoading bool // at the latest barrier or batch
	// final is the status of the splits that have ended, or that a drain has ended.
	final operator.TableStatus
}

func newLoad(t *Task) (l load) {
	step := t.chain.head().step
	l.loader, _ = operator.As[operator.Loader](step.Source.Source)
	l.isUnsure = t.move.joins || t.env.Restored.Record(t.env.Plan.Graph, step.Name).IsIncomplete
	l.isLoading = l.isUnsure
	return l
}

// tableStatus returns the status of the tables behind the emitted records. IsLoading is the leader's word.
func (s *source) tableStatus(isLoading bool) operator.TableStatus {
	l := &s.load
	switch {
	case s.life.hasEnded():
		return l.final
	case l.loader == nil:
		return operator.TableStatus{IsLoading: isLoading}
	case s.supply.stage == unlisted:
		return operator.TableStatus{IsLoading: l.isUnsure}
	}
	all := operator.TableStatus{IsLoading: s.supply.unassigned != operator.MaxTimestamp, BadRows: l.final.BadRows}
	for _, split := range s.splits {
		x := l.loader.TablesAt(split.Offset)
		all.IsLoading = all.IsLoading || x.IsLoading || l.isUnsure && !split.hasEmitted
		addBadRows(&all.BadRows, x.BadRows)
	}
	l.isLoading = all.IsLoading
	return all
}

// endSplit keeps the bad rows of a split that has been read to its end.
func (l *load) endSplit(split *openSplit) {
	if l.loader != nil {
		addBadRows(&l.final.BadRows, l.loader.TablesAt(split.Offset).BadRows)
	}
}

func addBadRows(to *operator.BadRows, more operator.BadRows) {
	to.Count, to.Example = to.Count+more.Count, cmp.Or(to.Example, more.Example)
}

// watchLoad asks for a checkpoint behind the batch that completes a load, so that results need not wait for the
// interval.
func (s *source) watchLoad() {
	if s.load.loader != nil && s.load.isLoading && !s.tableStatus(false).IsLoading {
		s.env.SendToLeader(message.Loaded{Captured: s.captured})
	}
}

func completenessOf(s operator.TableStatus) message.Completeness {
	if s.IsLoading {
		return message.Loading
	}
	return message.Complete
}
