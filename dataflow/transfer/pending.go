package transfer

import (
	"context"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// A Pending version of a file has not been stored. Unless IsHeld or IsRefused is set, some of its chunks are missing.
type Pending struct {
	// Path, Version and Size are as in [Chunk]. A marker that the sender holds has no version yet.
	Path    string `json:"path"`
	Version uint64 `json:"version,omitempty"`
	Size    int64  `json:"size"`

	// IsHeld says that the file is a marker that waits for other files; see [Markers].
	IsHeld bool `json:"held,omitempty"`
	// Awaited is the number of these files, and FirstAwaited has up to three of their paths. Awaited is 0 if [Files] is
	// about to emit the marker. It leaves out files whose receipts are due; see [AwaitReceipts].
	Awaited      int      `json:"awaited,omitempty"`
	FirstAwaited []string `json:"firstAwaited,omitempty"`

	// IsRefused says that the version was dropped by [dataflow.OnRefused]. Only files of OpenMSIStream are listed
	// so, because its senders keep no list with which a receiver could be compared.
	IsRefused bool `json:"refused,omitempty"`

	// Location is the hidden file of an incomplete or refused version. To give the version up, remove that file while
	// the flow is stopped.
	Location string `json:"location,omitempty"`
}

// maxFirstAwaited limits Pending.FirstAwaited.
const maxFirstAwaited = 3

// WhenPending is an option of [WriteDirectory] and [Files]. It calls a function with all pending versions, sorted by
// path: at the start, and after each commit that changes them. Calls do not overlap. If the function returns an
// error, the flow restarts.
func WhenPending(f func(context.Context, []Pending) error) dataflow.Option {
	return func(step *plan.Step) {
		if s, ok := operator.As[*store](step.Sink); ok {
			s.whenPending = f
		}
	}
}
