package window

import (
	"math"
	"reflect"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/internal/footprint"
	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A slider has the running aggregate of one key's current window: a queue of panes that grows at one end and shrinks at
// the other.
//
// It is the two-stacks queue of Tangwongsan, Hirzel, Schneider and Wu (General incremental sliding-window
// aggregation, VLDB 2015). Back is the aggregate of the latest panes. For each earlier pane, front has the aggregate
// from that pane up to back. The oldest pane leaves by dropping the last element of front. When front is empty, the
// panes of back are unfolded into front. So each pane is merged into back once and unfolded once, whatever the size
// of the window.
//
// If accumulators grow with their records, as sets do, front would take memory for the square of the window. Beyond
// the latest densePanes, only each stride-th element then has its aggregate, and a read merges the panes before that.
type slider struct {
	front  raw.Slice // of suffix, the latest pane first
	back   raw.Box
	oldest operator.Timestamp // start of the first pane that was pushed to back
	newest operator.Timestamp // start of the latest pane of all
	bytes  int64              // its memory when it was last measured
	inBack int32              // panes in back
	stride uint16             // 0 if each element of front has its aggregate
	stale  bool               // panes have changed, so that all must be unfolded again
	busy   bool               // front and back have aggregates though windows have few panes; see busyPanes
}

const (
	// densePanes is the number of elements at the beginning of front that always have their aggregates.
	densePanes = 16
	// smallSuffix is the memory, in bytes, up to which an aggregate does not count as growing.
	smallSuffix = 512
)

// hasSuffix reports whether element i of front has its aggregate.
func (s *slider) hasSuffix(i int) bool {
	return s.stride == 0 || i < densePanes || (i+1-densePanes)%int(s.stride) == 0
}

// suffix is the aggregate of a pane and the later panes of front.
type suffix[A any] struct {
	start operator.Timestamp //lint:ignore U1000 read by its offset
	acc   A                  //lint:ignore U1000 read by its offset
}

// paneAccess gives a slider the panes of one key and the functions of the aggregate.
type paneAccess struct {
	*accumulators
	suffixes  *raw.Type
	accOffset uintptr        // in a suffix
	scratch   unsafe.Pointer // an accumulator
	spare     unsafe.Pointer // another one
	sizer     *codec.Sizer   // of accumulators; nil if they point at nothing
	boxed     int64          // bytes of a back outside of its slider
	pane      func(start operator.Timestamp) unsafe.Pointer
}

func newPaneAccess(g *accumulators, suffix reflect.Type, pane func(operator.Timestamp) unsafe.Pointer) *paneAccess {
	return &paneAccess{
		accumulators: g, suffixes: raw.TypeOf(suffix), accOffset: suffix.Field(1).Offset, scratch: g.New(),
		spare: g.New(), sizer: codec.SizerOf(g.Reflect()), boxed: footprint.Boxed(g.Type), pane: pane,
	}
}

// start returns the start of suffix i of a slider.
func (g *paneAccess) start(s *slider, i int) operator.Timestamp {
	return *(*operator.Timestamp)(g.suffixes.At(s.front, i))
}

// suffix returns the accumulator of suffix i of a slider.
func (g *paneAccess) suffix(s *slider, i int) unsafe.Pointer {
	return unsafe.Add(g.suffixes.At(s.front, i), g.accOffset)
}

// push adds a pane. If it is not the latest one, all panes are unfolded before the next read.
func (s *slider) push(start operator.Timestamp, g *paneAccess) {
	if empty := s.inBack == 0 && s.front.Len == 0; !empty && start <= s.newest {
		s.stale = true
		return
	}
	if s.inBack == 0 {
		s.oldest = start
	}
	s.mergeBack(start, g)
	s.newest = start
}

// mergeBack merges a pane into back.
func (s *slider) mergeBack(start operator.Timestamp, g *paneAccess) {
	back := g.In(&s.back)
	if s.inBack == 0 {
		g.reset(back)
	}
	g.merge(back, g.pane(start))
	s.inBack++
}

// mustUnfold reports what evict(start) would return, and changes nothing.
func (s *slider) mustUnfold(start operator.Timestamp, g *paneAccess) bool {
	empty := s.front.Len == 0 || g.start(s, 0) < start
	return s.stale || empty && s.inBack > 0 && s.oldest < start
}

// amend adds a record to all aggregates that include the pane that starts at start. Late records are seldom very late,
// so the pane is usually in back.
func (s *slider) amend(start operator.Timestamp, record unsafe.Pointer, g *paneAccess) {
	if s.inBack > 0 && start >= s.oldest {
		g.add(g.In(&s.back), record)
		return
	}
	for i := s.front.Len - 1; i >= 0 && g.start(s, i) <= start; i-- {
		if s.hasSuffix(i) {
			g.add(g.suffix(s, i), record)
		}
	}
}

// evict drops the panes before start. It reports whether the others must be unfolded before the next read.
func (s *slider) evict(start operator.Timestamp, g *paneAccess) bool {
	n := s.front.Len
	for n > 0 && g.start(s, n-1) < start {
		n--
	}
	g.suffixes.Truncate(&s.front, n)
	return s.stale || n == 0 && s.inBack > 0 && s.oldest < start
}

// unfold replaces the content by the given panes, which are in ascending order. All of them go to front.
func (s *slider) unfold(panes []operator.Timestamp, g *paneAccess) {
	g.suffixes.Truncate(&s.front, 0)
	g.suffixes.Grow(&s.front, len(panes))
	later := g.scratch
	g.reset(later)
	s.stride = 0
	for n := range panes {
		start := panes[len(panes)-1-n]
		*(*operator.Timestamp)(g.suffixes.Extend(&s.front)) = start
		if n == densePanes && s.grows(g) {
			s.stride = uint16(min(math.Sqrt(float64(len(panes))), math.MaxUint16))
		}
		switch acc := g.suffix(s, n); {
		case s.stride == 0:
			g.combine(acc, g.pane(start), later)
			later = acc
		case s.hasSuffix(n):
			g.reset(acc)
			g.merge(acc, g.pane(start))
			s.mergeFront(acc, n-1, g)
		}
	}

	if s.inBack > 0 {
		g.Zero(g.In(&s.back))
	}
	s.stale, s.inBack = false, 0
	if len(panes) > 0 {
		s.newest = panes[len(panes)-1]
	}
}

// grows reports whether the aggregates of the first densePanes elements of front grow with their panes.
func (s *slider) grows(g *paneAccess) bool {
	if g.sizer == nil {
		return false
	}
	size := g.sizer.Of(g.suffix(s, densePanes-1))
	return size > smallSuffix && size > 2*g.sizer.Of(g.suffix(s, densePanes/8-1))
}

// mergeFront merges the aggregate of element i of front into acc, also if the element does not have it.
func (s *slider) mergeFront(acc unsafe.Pointer, i int, g *paneAccess) {
	for ; !s.hasSuffix(i); i-- {
		g.merge(acc, g.pane(g.start(s, i)))
	}
	g.merge(acc, g.suffix(s, i))
}

// read returns the aggregate of all panes. There must be one. The caller must not change the result, which is valid
// until g is used again.
func (s *slider) read(g *paneAccess) unsafe.Pointer {
	switch n := s.front.Len; {
	case n == 0:
		return g.In(&s.back)
	case !s.hasSuffix(n - 1):
		g.reset(g.scratch)
		s.mergeFront(g.scratch, n-1, g)
		if s.inBack > 0 {
			g.merge(g.scratch, g.In(&s.back))
		}
		return g.scratch
	case s.inBack == 0:
		return g.suffix(s, n-1)
	default:
		g.combine(g.scratch, g.suffix(s, n-1), g.In(&s.back))
		return g.scratch
	}
}

// measure estimates the memory that the slider points at, and returns by how much that has grown since the last call.
// The suffix in the middle of front stands for all.
func (s *slider) measure(g *paneAccess) (grown int64) {
	bytes := int64(s.front.Cap)*int64(g.suffixes.Size()) + g.boxed
	if g.sizer != nil && s.inBack > 0 {
		bytes += int64(g.sizer.Of(g.In(&s.back)))
	}
	if n := s.front.Len; g.sizer != nil && n > 0 {
		if sparse := n - densePanes; s.stride > 0 && sparse > 0 {
			marks := sparse / int(s.stride)
			bytes += int64(marks) * int64(g.sizer.Of(g.suffix(s, densePanes-1+(marks+1)/2*int(s.stride))))
			n = densePanes
		}
		bytes += int64(n) * int64(g.sizer.Of(g.suffix(s, n/2)))
	}
	grown, s.bytes = bytes-s.bytes, bytes
	return grown
}
