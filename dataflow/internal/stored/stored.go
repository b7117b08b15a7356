// Package dataflow, which is imported as stored, has the structs that package process keeps in state.
//
// The schema of a state has the names of its structs with the names of their packages, such as "dataflow.ticket", and
// nodes that hand state over must agree on it. So neither this package nor its structs may be renamed. Other packages
// use the exported aliases.
package dataflow

import (
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// A Setting is the value of a timer.
type Setting = setting

type setting struct {
	Seq  uint64
	Held operator.Timestamp
}

// A Ticket is the key of a record that a step with InOrder holds.
type Ticket = ticket

type ticket struct{ Hash, Seq uint64 }

// EntryHash returns the hash of the ticket's entry, which is in the key group of the record.
func (t *ticket) EntryHash() uint64 { return state.SubHash(t.Hash, t.Seq) }

// A HeldRow counts the held updates of a row, and has the time of the last.
type HeldRow = heldRow

type heldRow struct {
	Latest  operator.Timestamp
	Updates int64
}

// A Lifetime has the event times of a key in a step with Expire.
type Lifetime = lifetime

type lifetime struct {
	Latest  operator.Timestamp // of the key's records
	Expires operator.Timestamp
	Timer   operator.Timestamp
}

// A FrameHead describes the slots of a key in Over.
type FrameHead = frameHead

type frameHead struct {
	First, Back, End int64              // numbers of slots
	Oldest, Latest   operator.Timestamp // of the first and the last slot
	HasTimer         bool
	Stride           int32 // 0 is 1
}

// NextAggregate returns the first slot from n on that has an aggregate, or Back.
func (h *frameHead) NextAggregate(n int64) int64 {
	if h.Stride <= 1 {
		return n
	}
	return n + (h.Back-n)%int64(h.Stride)
}
