package message

import (
	"slices"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A Split is a split of a source and the position at which to start.
type Split struct {
	operator.Split
	Offset    []byte             // nil for the start of the split
	Watermark operator.Timestamp // no record has an earlier event time
	Withheld  operator.Timestamp // see [snapshot.SplitOffset]
	Done      bool               // an earlier attempt has read all of it; checkpoints still list it
	Host      string             // the only host that can read it; "" if any can
}

// SplitOf returns a split as a checkpoint has it.
func SplitOf(s snapshot.SplitOffset) Split {
	return Split{
		Split: operator.Split{ID: s.ID, Payload: s.Payload}, Offset: s.Offset, Done: s.Done,
		Watermark: operator.Timestamp(s.Watermark), Withheld: operator.Timestamp(s.Withheld), Host: s.Host,
	}
}

// Offsets returns the entry of a checkpoint for a split of a step.
func (s Split) Offsets(step string) snapshot.SplitOffset {
	return snapshot.SplitOffset{
		Step: step, ID: s.ID, Payload: s.Payload,
		Offset: s.Offset, Done: s.Done, Watermark: int64(s.Watermark), Withheld: int64(s.Withheld), Host: s.Host,
	}
}

// Without removes the splits with the given IDs from splits.
func Without(splits []Split, ids []string) []Split {
	remove := make(map[string]bool, len(ids))
	for _, id := range ids {
		remove[id] = true
	}
	return slices.DeleteFunc(splits, func(s Split) bool { return remove[s.ID] })
}

// CommittedOf returns the splits of a checkpoint in the form in which sources are notified of them.
func CommittedOf(splits []snapshot.SplitOffset) (all []operator.Committed) {
	for _, s := range splits {
		all = append(all, operator.Committed{Split: SplitOf(s).Split, Offset: s.Offset, Done: s.Done})
	}
	return all
}
