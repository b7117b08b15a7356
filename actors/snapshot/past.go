package snapshot

import (
	"fmt"
	"slices"
	"sort"
	"time"

	"github.com/flyball-stream/flyball/actors/internal/commitlog"
	"github.com/flyball-stream/flyball/dataflow/failpoint"
)

// The past
//
// A destination that has lost commits gets their output again if the flow returns to the last commit that it has. So a
// manifest names the earlier checkpoints and logs that such a return may need, and stores keep the newest one's list.
//
// Invariant: the past of a checkpoint has only checkpoints and commits that have led to it. Each manifest derives its
// past from the previous one, so after a return the abandoned ones are simply missing.
//
// Only another checkpoint shortens the past, and only time with output counts. So it lasts while the flow is stopped,
// idle or refused. Nothing but a return reads it, and a release that does not know it deletes it.

const (
	// maxSpanTime is the most that a span counts for, because a longer one is mostly a pause.
	maxSpanTime = time.Minute
	// maxSpans keeps manifests and catalogues short. It is enough for a checkpoint each second.
	maxSpans = 1000
)

var (
	// pastTime is ten minutes of lost commits, and some spans for later commits until the loss is noticed.
	pastTime = failpoint.NewThreshold("snapshot.past-time", 15*time.Minute)
	// pastBytes limits the logs, manifests and segments that only the past needs, in all stores of a job. It is enough
	// for some thousand rows a second, and small compared with the disk of a database that takes as many.
	pastBytes = failpoint.NewThreshold[int64]("snapshot.past-bytes", 512<<20)
)

// A Past has the checkpoints and commits to which a flow can return from a checkpoint. It is stored, so its fields keep
// their names.
type Past struct {
	// Spans are in ascending order, and end with the checkpoint itself. There are none if no sink needs a past.
	Spans []Span
	// Since is the first checkpoint after the latest return, or 0. Earlier ones outside Spans may be abandoned.
	Since uint64
}

// A Span is a checkpoint and the commits in its log.
type Span struct {
	First, Last uint64 // the checkpoint, and the highest number that a commit may have
	Began       int64  // in nanoseconds since the Unix epoch
	Time        time.Duration
	Files       int64 // bytes of the manifest and the log
	State       int64 // bytes of the segments that the next span lacks
}

// A SpanEnd describes the span between two checkpoints.
type SpanEnd struct {
	Last      uint64 // the latest durable commit, or 0
	LogBytes  int64
	HasOutput bool // a sink that needs a past has had output, in the first checkpoint or after it
}

// Current returns the span of the checkpoint itself, or the zero value.
func (p Past) Current() Span {
	if len(p.Spans) == 0 {
		return Span{}
	}
	return p.Spans[len(p.Spans)-1]
}

// Next returns the past of the checkpoint m, which follows p's checkpoint.
func (p Past) Next(m *Manifest, end SpanEnd) Past {
	spans := slices.Clone(p.Spans)
	if n := len(spans); n > 0 {
		s := &spans[n-1]
		s.Last, s.Files = max(s.First, end.Last), s.Files+end.LogBytes
		s.Time = min(max(0, m.Created.Sub(time.Unix(0, s.Began))), maxSpanTime)
		for r := range m.Refs() {
			if r.Checkpoint <= s.First {
				s.State = max(0, s.State-int64(r.Bytes))
			}
		}
		if !end.HasOutput { // any earlier point with the same output serves as well
			if n > 1 {
				spans[n-2].State += s.State
			}
			spans = spans[:n-1]
		}
	}
	p.Spans = append(trimSpans(spans), Span{
		First: m.ID, Last: m.ID, Began: m.Created.UnixNano(),
		Files: int64(m.ListedBytes()), State: int64(m.RestoredBytes()),
	})
	return p
}

// trimSpans returns the latest spans that cover pastTime, as far as they fit.
func trimSpans(spans []Span) []Span {
	covered, bytes := time.Duration(0), int64(0)
	for i, s := range slices.Backward(spans) {
		bytes += s.Files + s.State
		if covered >= pastTime.Get() || bytes > pastBytes.Get() || len(spans)-i > maxSpans {
			return spans[i+1:]
		}
		covered += s.Time
	}
	return spans
}

// find returns the first span that ends at a number or later.
func (p Past) find(number uint64) (s Span, ok bool) {
	i := sort.Search(len(p.Spans), func(i int) bool { return p.Spans[i].Last >= number })
	if i == len(p.Spans) {
		return s, false
	}
	return p.Spans[i], true
}

// HasCheckpoint reports whether a span begins with a checkpoint.
func (p Past) HasCheckpoint(id uint64) bool {
	i := sort.Search(len(p.Spans), func(i int) bool { return p.Spans[i].First >= id })
	return i < len(p.Spans) && p.Spans[i].First == id
}

// HasRecord reports whether a number belongs to the log of a span.
func (p Past) HasRecord(number uint64) bool {
	s, ok := p.find(number)
	return ok && s.First < number
}

// BaseOf returns the checkpoint whose log would have a commit, as far as the newest checkpoint m tells, which may be
// nil. It returns the number itself if no log can have it.
func (m *Manifest) BaseOf(commit uint64) uint64 {
	if m == nil {
		return commit
	}
	if s, ok := m.Past.find(commit); ok && s.First < commit {
		return s.First
	}
	if m.Log != nil && commit > m.ID {
		return m.ID
	}
	return commit
}

// BaseOf returns the checkpoint that a start from a checkpoint or commit needs.
func (s *Store) BaseOf(number uint64) uint64 {
	if number == 0 || s.isRetained(number) {
		return number
	}
	latest, _, _ := s.Latest(nil) // without one, the number is not found
	return latest.BaseOf(number)
}

// past returns the past of the newest checkpoint that has a readable manifest.
func (s *Store) past() Past {
	s.index.Lock()
	defer s.index.Unlock()
	return s.index.past
}

// EachCommit calls f for each commit in the log of m up to a number, with a manifest that has no state.
func (m *Manifest) EachCommit(files []*commitlog.File, upto uint64, f func(*Manifest)) error {
	return eachCommit(files, upto, func(r commitlog.Record, c Commit) error {
		if len(c.Tasks) > 0 { // otherwise only other stores have them
			f(&Manifest{Info: Info{ID: r.ID}, Tasks: c.Tasks, PreviousOutputs: c.PreviousOutputs})
		}
		return nil
	})
}

// UpToCommit returns the part of a log that ends with a commit. The error wraps [ErrNotFound] if the log lacks it.
func UpToCommit(files []*commitlog.File, commit uint64) ([]*commitlog.File, error) {
	for i, f := range files {
		// The first record of a file is its marker.
		if n := slices.IndexFunc(f.Records, func(r commitlog.Record) bool { return r.ID == commit }); n > 0 {
			return append(files[:i:i], &commitlog.File{Base: f.Base, Records: f.Records[:n+1]}), nil
		}
	}
	return nil, fmt.Errorf("load checkpoint %d: %w", commit, ErrNotFound)
}
