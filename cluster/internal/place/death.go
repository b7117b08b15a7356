package place

import (
	"cmp"
	"slices"
	"time"
)

// A Death is a process of a node that has ended without closing, on a machine that went on running. The next process
// of the node writes it down. Nodes store and exchange its JSON encoding, so fields keep their names.
type Death struct {
	Node    string
	Started int64     // of the process, in nanoseconds since 1970
	At      time.Time // its last sign of life
	Build   string
	// Reason is what the process has said at its end, or the kernel about it. It is empty for a silent death, which may
	// be a signal from outside as well as a call of os.Exit: only a parent can tell these apart.
	Reason string `json:",omitempty"`
	// IsOutOfMemory says that the process has ended for lack of memory. Releases up to 0.6.0 do not set it.
	IsOutOfMemory bool   `json:",omitempty"`
	Line          string `json:",omitempty"` // of the code that has crashed, with its function
	// Visits has the jobs that were running in the process, and the one that is named.
	Visits []Visit `json:",omitempty"`
}

// A Submission identifies a job from one submission to the next.
type Submission struct {
	Job       string
	Submitted int64 // in nanoseconds since 1970
}

// A Visit is the time for which a process has run the code of a job, since it last built the flow.
type Visit struct {
	Submission
	Epoch       uint64
	Checkpoints uint64        // that the job had completed at the beginning
	Held        time.Duration `json:",omitempty"` // before the beginning; see [Suspicion.Hold]
	Age         time.Duration // at the death
	Named       bool          `json:",omitempty"` // the goroutine that has crashed descends from the job
}

// isSilent reports whether nothing shows that the process has caused its own end.
func (d *Death) isSilent() bool { return d.Reason == "" }

// maxDeaths is the number of deaths that a node remembers.
const maxDeaths = 200

// MergeDeaths returns the latest deaths of two lists, each once, and the oldest first.
func MergeDeaths(a, b []Death) []Death {
	all := slices.Concat(a, b)
	slices.SortStableFunc(all, func(x, y Death) int {
		return cmp.Or(cmp.Compare(x.Node, y.Node), cmp.Compare(x.Started, y.Started))
	})
	all = slices.CompactFunc(all, func(x, y Death) bool { return x.Node == y.Node && x.Started == y.Started })
	slices.SortStableFunc(all, func(x, y Death) int { return x.At.Compare(y.At) })
	return all[max(0, len(all)-maxDeaths):]
}
