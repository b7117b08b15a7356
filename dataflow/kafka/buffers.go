package kafka

import (
	"cmp"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// Limits of the memory of a source on one host, and of a sink for each subtask.
const (
	leastSourceBytes = 8 << 20
	mostSourceBytes  = 64 << 20
	leastWriterBytes = 3 << 20
	mostWriterBytes  = 24 << 20
)

// Buffers returns the memory for fetched records. All subtasks of a host share it.
func (r *reading) Buffers(int) (least, most int64) { return leastSourceBytes, mostSourceBytes }

// A fetchBudget divides the memory of a source. Feeds exceed their part by at most one poll, and the
// client prepares the next poll meanwhile, so the total is held + 2*unpolled. The rest is for the
// batches by which a poll exceeds its part.
type fetchBudget struct {
	held     int64 // records in feeds
	unpolled int64 // records in the client
}

// fetchBudgetOf divides the buffers of a site.
func fetchBudgetOf(buffers int64) fetchBudget {
	buffers = cmp.Or(buffers, mostSourceBytes)
	return fetchBudget{held: buffers / 8 * 3, unpolled: buffers / 4}
}

// enough returns the memory of feeds above which a poll waits until a reader needs it.
func (b fetchBudget) enough() int64 { return b.held / 8 }

// fetches returns how many fetches may be under way. Each returns at least one batch, which brokers
// limit to 1 MiB by default.
func (b fetchBudget) fetches() int { return max(2, int(b.unpolled>>20)) }

// Buffers returns the memory for records that brokers have not acknowledged, and for those that Heal
// keeps. The least omits the latter, because the limit of Heal is often far above what transactions
// take.
func (w *writing) Buffers(subtasks int) (least, most int64) {
	return int64(subtasks) * leastWriterBytes, int64(subtasks) * w.mostBytes()
}

// interimHeal is the limit of [Heal] for commits between checkpoints if the option is not given. Such commits
// are so frequent that many crashes leave one durable and its transaction open, which the timeout would lose.
const interimHeal = 256 << 10

// healsByDefault reports whether interimHeal applies.
func (w *writing) healsByDefault() bool { return w.heal == 0 && w.CommitCost() == operator.Cheap }

// mostBytes returns the most memory that a writer can use.
func (w *writing) mostBytes() int64 {
	if w.healsByDefault() {
		return mostWriterBytes + 3*interimHeal
	}
	return mostWriterBytes + w.healBytes()
}

// healBytes returns the most memory that a writer needs for Heal: an open transaction, a prepared one
// and its token.
func (w *writing) healBytes() int64 {
	if w.atLeastOnce {
		return 0
	}
	return 3 * min(w.heal, 1<<40)
}

// A produceBudget divides the memory of a writer into three equal parts: keys and values, the
// client's structs of records, and their copies in requests. Only one producer of a writer has
// unacknowledged records at a time.
type produceBudget struct {
	bytes, records int
	keepBytes      int64 // of the records of a transaction, to heal it
	coversHeal     bool
}

// produceBudgetOf returns the budget of one of the writers that share the buffers of a site.
func (w *writing) produceBudgetOf(buffers int64, writers int) produceBudget {
	const structBytes = 256
	share := w.mostBytes()
	if buffers > 0 {
		share = buffers / int64(max(1, writers))
	}
	keep := w.heal
	if w.healsByDefault() {
		keep = min(interimHeal, max(0, share-leastWriterBytes)/3)
		share -= 3 * keep
	}
	part := int(min(max(share-w.healBytes(), leastWriterBytes), mostWriterBytes) / 3)
	coversHeal := w.healBytes() == 0 || share >= leastWriterBytes+w.healBytes()
	return produceBudget{part, part / structBytes, keep, coversHeal}
}
