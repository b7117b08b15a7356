package window

import (
	"cmp"
	"math"
	"slices"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// An assigner assigns the records of a join to windows, and calls its [matcher] when a window ends. It has only the
// numbers of the records; their values are in the state, from which a restore derives the assigner.
type assigner interface {
	// open lets the assigner follow the key groups that leave a backend. The operator starts from the watermark.
	open(b *state.Backend, watermark operator.Timestamp)
	// fetchKeys loads the windows of the keys with some hashes into the CPU's caches.
	fetchKeys(hashes []uint64)
	// assign adds a record to its windows. It returns false if none of them accepts records any more.
	assign(a arrival, watermark operator.Timestamp) bool
	// matchAgain is called after assign with the same record. If windows of the record have fired already, it matches
	// them again.
	matchAgain(a arrival, watermark operator.Timestamp, out operator.Outbox) error
	// advance matches the windows that end by the watermark.
	advance(watermark operator.Timestamp, out operator.Outbox) error
	// next returns the earliest watermark at which advance has something to do, or MaxTimestamp.
	next() operator.Timestamp
}

// An arrival is a record without its value.
type arrival struct {
	key    unsafe.Pointer
	hash   uint64
	at     operator.Timestamp
	port   int
	number uint64
}

// A matcher is the join operator that uses an assigner.
type matcher interface {
	// match emits the results of some records in a window that ends at end.
	match(key unsafe.Pointer, hash uint64, records recordNumbers, end operator.Timestamp, out operator.Outbox) error
	// forget deletes records.
	forget(key unsafe.Pointer, hash uint64, records recordNumbers)
	// willNeed announces records that the next calls of match or forget will need.
	willNeed(hash uint64, records *recordLists)
	// fetch requests the announced records; see [state.Table.Fetch].
	fetch()
	// hasEvicted reports whether some records are on the disk.
	hasEvicted() bool
}

// A paneAssigner assigns records to windows with fixed bounds. It has each record once, in its pane, however many
// windows the record belongs to.
type paneAssigner struct {
	matcher
	spec      layout
	coGroup   bool // windows with records of one side only have results, too
	line      timeline[[]numberedPane]
	lastPane  *pane[[]numberedPane] // pane of the last record
	scratch   recordNumbers         // records of one window
	watermark operator.Timestamp    // of the last call of advance
}

// numberedPane has the records of one pane of a key.
type numberedPane struct {
	start   operator.Timestamp
	records recordLists
}

func newPaneAssigner(spec layout, k *keys, m matcher, coGroup bool) *paneAssigner {
	c := &paneAssigner{matcher: m, spec: spec, coGroup: coGroup}
	c.line = newTimeline(spec, k, paneHandler[[]numberedPane](c))
	return c
}

func (c *paneAssigner) open(b *state.Backend, watermark operator.Timestamp) {
	c.line.open(b, watermark)
}

func (c *paneAssigner) fetchKeys(hashes []uint64) { c.line.members.fetch(hashes) }

const paneSize = int64(unsafe.Sizeof(numberedPane{}))

func (c *paneAssigner) memoryOf(m *member[[]numberedPane]) int64 {
	bytes := int64(cap(m.data)) * paneSize
	for i := range m.data {
		bytes += m.data[i].records.memory()
	}
	return bytes
}

func (c *paneAssigner) assign(a arrival, watermark operator.Timestamp) bool {
	p := c.lastPane
	if !p.has(a.at) || c.spec.expired(c.spec.lastWindowEnd(p.start), watermark) {
		start := c.spec.paneStart(a.at)
		if c.spec.expired(c.spec.lastWindowEnd(start), watermark) {
			return false
		}
		p = c.line.pane(start)
		c.lastPane = p
	}

	m := c.line.member(a.key, a.hash)
	i, found := c.find(m, p.start)
	if !found {
		if len(m.data) == 0 {
			m.order = a.number
		}
		before := cap(m.data)
		m.data = slices.Insert(m.data, i, numberedPane{start: p.start})
		c.line.bytes += int64(cap(m.data)-before) * paneSize
		c.line.add(m, p)
	}
	c.line.bytes += m.data[i].records[a.port].add(a.number)
	return true
}

// find returns the index in m.data of the pane that starts at start, or the index where it belongs.
func (c *paneAssigner) find(m *member[[]numberedPane], start operator.Timestamp) (int, bool) {
	if n := len(m.data); n > 0 && m.data[n-1].start == start {
		return n - 1, true
	}
	return slices.BinarySearchFunc(m.data, start, func(p numberedPane, start operator.Timestamp) int {
		return cmp.Compare(p.start, start)
	})
}

func (c *paneAssigner) matchAgain(
	a arrival, watermark operator.Timestamp, out operator.Outbox,
) error {
	if c.lastPane.end > watermark {
		return nil
	}
	m := c.line.member(a.key, a.hash)
	return c.line.eachFiredWindow(c.lastPane.start, watermark, func(start, end operator.Timestamp) error {
		all := c.window(m, start, end)
		if !c.coGroup {
			all[a.port] = append(all[a.port][:0], a.number) // its pairs are the only new ones
		}
		return c.match(c.line.keyOf(m), m.hash, all, end, out)
	})
}

// window returns the records of a key's window, in the order of arrival. The result is valid until the next call.
func (c *paneAssigner) window(m *member[[]numberedPane], start, end operator.Timestamp) recordNumbers {
	c.scratch.reset()
	from, _ := c.find(m, start)
	to := from
	for ; to < len(m.data) && m.data[to].start < end; to++ {
		c.scratch.add(&m.data[to].records)
	}
	if to-from > 1 {
		c.scratch.sort()
	}
	return c.scratch
}

func (c *paneAssigner) advance(watermark operator.Timestamp, out operator.Outbox) error {
	c.lastPane, c.watermark = nil, watermark
	return c.line.advance(watermark, out)
}

func (c *paneAssigner) enter(*member[[]numberedPane], operator.Timestamp) {}

// fire matches a window. If its first pane is about to expire, it deletes those records at once, while they are in the
// CPU's caches and not on the disk.
func (c *paneAssigner) fire(
	m *member[[]numberedPane], start, end operator.Timestamp, out operator.Outbox,
) error {
	if err := c.match(c.line.keyOf(m), m.hash, c.window(m, start, end), end, out); err != nil {
		return err
	}
	if last := c.spec.lastWindowEnd(start); last <= end && c.spec.expired(last, c.watermark) {
		if i, found := c.find(m, start); found {
			c.forgetPane(m, i)
		}
	}
	return nil
}

// forgetPane deletes the records in m.data[i].
func (c *paneAssigner) forgetPane(m *member[[]numberedPane], i int) {
	records := &m.data[i].records
	if records[0].isEmpty() && records[1].isEmpty() {
		return
	}
	c.scratch.reset()
	c.scratch.add(records)
	c.forget(c.line.keyOf(m), m.hash, c.scratch)
	c.line.bytes -= records.memory()
	*records = recordLists{}
}

// prefetch fetches the records of one pane that expires, or of all panes of a window that fires.
func (c *paneAssigner) prefetch(ms []*member[[]numberedPane], next method, start operator.Timestamp) {
	if next == enterMethod {
		return
	}
	end := c.spec.lastWindowEnd(start)
	needsAll := c.coGroup || c.spec.overlapping || c.spec.expired(end, c.watermark)
	for _, m := range ms {
		for i, _ := c.find(m, start); i < len(m.data); i++ {
			p := &m.data[i]
			if p.start >= end || next == expireMethod && p.start > start {
				break
			}
			if needsAll || !p.records[0].isEmpty() && !p.records[1].isEmpty() {
				c.willNeed(m.hash, &p.records)
			}
		}
	}
	c.fetch()
}

func (c *paneAssigner) expire(m *member[[]numberedPane], start operator.Timestamp) {
	if i, found := c.find(m, start); found {
		c.forgetPane(m, i)
		m.data = slices.Delete(m.data, i, i+1)
		c.reorder(m)
	}
}

// reorder sets the order of m to the number of the first record that it still has, because a restore brings the keys
// into this order, too.
func (c *paneAssigner) reorder(m *member[[]numberedPane]) {
	first := uint64(math.MaxUint64)
	for i := range m.data {
		records := &m.data[i].records
		first = min(first, records[0].first(), records[1].first())
	}
	if len(m.data) == 0 || first == m.order {
		return
	}
	m.order = first
	if m.active { // the list of active members must be sorted again
		c.line.sorted = 0
	}
}

// A sessionAssigner assigns records to sessions. The records of both sides make sessions together.
type sessionAssigner struct {
	matcher
	sessions    sessions[recordLists]
	watermark   operator.Timestamp // sessions that end by it have been matched
	lastSession *span[recordLists] // session of the last record
	scratch     recordNumbers      // records of one session
}

func newSessionAssigner(spec layout, k *keys, m matcher) *sessionAssigner {
	c := &sessionAssigner{matcher: m}
	c.sessions = newSessions(spec, k, sessionHandler[recordLists](c))
	return c
}

func (c *sessionAssigner) open(b *state.Backend, watermark operator.Timestamp) {
	c.watermark = watermark
	c.sessions.open(b)
}

func (c *sessionAssigner) memoryOf(s *span[recordLists]) int64 { return s.data.memory() }

func (c *sessionAssigner) fetchKeys(hashes []uint64) { c.sessions.byKey.fetch(hashes) }

// assign gives a new session the number of its record. So sessions with the same end fire in the order of arrival, in
// whatever order a restore reads their key groups.
func (c *sessionAssigner) assign(a arrival, watermark operator.Timestamp) bool {
	c.sessions.nextNumber = a.number
	s, merged := c.sessions.place(c.sessions.of(a.key, a.hash), a.at, watermark)
	c.lastSession = s
	if s == nil {
		return false
	}
	if len(merged) > 0 {
		c.merge(s, merged)
	}
	c.sessions.bytes += s.data[a.port].add(a.number)
	return true
}

// merge moves the records of other sessions to s.
func (c *sessionAssigner) merge(s *span[recordLists], others []*span[recordLists]) {
	c.records(s)
	for _, old := range others {
		c.scratch.add(&old.data)
		old.data = recordLists{} // a void alarm may still point at it
	}
	c.scratch.sort()
	c.sessions.bytes -= s.data.memory()
	s.data = c.scratch.pack()
	c.sessions.bytes += s.data.memory()
}

// records returns the records of a session. The result is valid until the next call.
func (c *sessionAssigner) records(s *span[recordLists]) recordNumbers {
	c.scratch.reset()
	c.scratch.add(&s.data)
	return c.scratch
}

func (c *sessionAssigner) matchAgain(
	a arrival, watermark operator.Timestamp, out operator.Outbox,
) error {
	if s := c.lastSession; s.end <= watermark {
		return c.match(a.key, a.hash, c.records(s), s.end, out)
	}
	return nil
}

func (c *sessionAssigner) advance(watermark operator.Timestamp, out operator.Outbox) error {
	last := c.watermark
	c.watermark = watermark
	return c.sessions.advance(last, watermark, out)
}

func (c *sessionAssigner) fire(k *keySessions[recordLists], s *span[recordLists], out operator.Outbox) error {
	return c.match(c.sessions.keyOf(k), k.hash, c.records(s), s.end, out)
}

func (c *sessionAssigner) drop(k *keySessions[recordLists], s *span[recordLists]) {
	c.forget(c.sessions.keyOf(k), k.hash, c.records(s))
	s.data = recordLists{}
}

func (c *sessionAssigner) prefetch(next []ending[recordLists]) {
	if !c.hasEvicted() {
		return
	}
	for _, e := range next {
		c.willNeed(e.key.hash, &e.s.data)
	}
	c.fetch()
}
