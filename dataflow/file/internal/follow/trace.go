package follow

import (
	"math"
	"slices"

	"github.com/flyball-stream/flyball/dataflow/file/internal/split"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// The trace is a split without records that says that the source has forgotten a file, and so cannot read all its input
// again. A source has at most one, with the path of the first such file, and keeps it for good.
//
// Invariant: each checkpoint has a file that was read, or the trace. New splits may reach checkpoints after the removal
// of old ones, so no file is forgotten until a durable checkpoint has the trace.
//
// Its piece is a copy, so readers end it at once. Releases without traces forget it like a missing file.

const traceID = "forgotten files"

// A traceState says how far the trace has come.
type traceState int

const (
	noTrace traceState = iota
	traceListed
	traceDurable
)

// mayForget reports whether some pieces may be forgotten now. If they need a trace, it returns that once.
func (r *registry) mayForget(missing []entry) (added []operator.Split, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	first := slices.IndexFunc(missing, func(e entry) bool { return e.piece.CopyOf == "" })
	switch {
	case first < 0 || r.trace == traceDurable:
		return nil, true
	case r.trace == traceListed:
		return nil, false
	}
	p := split.Piece{Path: missing[first].piece.Path, To: math.MaxInt64, FirstRecord: 1, CopyOf: split.CopyOfForgotten}
	s, _ := p.Split() // it has only strings and numbers
	s.ID, r.trace = traceID, traceListed
	return []operator.Split{s}, false
}
