package task

import (
	"cmp"
	"slices"

	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// load tracks the completeness of a source's tables. An [operator.Loader] tells that from its offsets. For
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
	l.isLoading = l.isUnsure && l.loader != nil
	return l
}

// bringsNewRows reports whether a split of a table has appeared after the first load, and so counts only once it has
// caught up. It may replace a file, and then begins with earlier versions of the rows.
func (s *source) bringsNewRows(split message.Split, m message.Assign) bool {
	return s.spec.Loads && !m.Loading && len(split.Offset) == 0
}

// tableStatus returns the status of the tables behind the emitted records. IsLoading is the leader's word.
func (s *source) tableStatus(isLoading bool) operator.TableStatus {
	l := &s.load
	switch {
	case s.life.hasEnded():
		return l.final
	case l.loader == nil:
		l.isLoading = slices.ContainsFunc(s.splits, func(x *openSplit) bool { return x.isNewRows && x.hasEmitted })
		return operator.TableStatus{IsLoading: isLoading || l.isLoading}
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

// releaseCompleteTables makes the steps of those tables complete that an [operator.TableLoader] names. It is called
// after the assessment of a barrier at which the source as a whole is incomplete.
func (s *source) releaseCompleteTables() {
	tables, ok := operator.As[operator.TableLoader](s.spec.Source)
	if !ok || len(s.splits) != 1 || !s.splits[0].hasEmitted || s.chain.task.move.joins {
		return
	}
	complete := tables.CompleteAt(s.splits[0].Offset)
	for _, next := range s.chain.head().next {
		if slices.Contains(complete, next.step.Name) {
			next.setCompleteness(message.Complete)
		}
	}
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
	if s.load.isLoading && !s.tableStatus(false).IsLoading {
		s.env.SendToLeader(message.Loaded{Captured: s.captured})
	}
}

func completenessOf(s operator.TableStatus) message.Completeness {
	if s.IsLoading {
		return message.Loading
	}
	return message.Complete
}
