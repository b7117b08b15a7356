package spatial

import (
	"cmp"
	"math"
	"slices"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/footprint"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// A queue keeps values in keyed state until the watermark has passed them, and returns them in the order of event time.
// Values of one key group with the same time keep their order.
//
// It sorts each batch, which is nearly in order as a rule, and merges the sorted runs. That is several times cheaper
// than a heap of all values. Most values leave before the next checkpoint, so they enter the table only when a capture
// begins, or when more than maxUnstored bytes wait.
type queue struct {
	values   waitingValues
	table    *state.Table           // of the values
	runs     *state.TimeIndex[*run] // by their first turns
	reserved int64                  // bytes of the runs, without their values
	hashes   []uint64               // of each key group
	counts   []int                  // values in each key group
	number   uint64                 // of the next value
	unstored int                    // bytes of the values outside the table
	fetched  []uint64
	due      []turn
}

// maxUnstored limits the memory of a queue's values that cannot be evicted, and the work before a capture.
const maxUnstored = 2 << 20

// A ticket is the key of a waiting value.
type ticket struct{ Group, Number uint64 }

// A turn is the place of a ticket in the order.
type turn struct {
	at operator.Timestamp
	ticket
}

func byTurn(a, b turn) int {
	if a.at != b.at {
		return cmp.Compare(a.at, b.at)
	}
	return cmp.Compare(a.Number, b.Number)
}

// A run has the turns of one batch that are left, in order. It is not empty.
type run struct {
	turns    []turn
	values   any    // *[]V of the batch; nil if they are in the table
	first    uint64 // number of the first of them
	bytes    int    // of the values
	reserved int64  // bytes of the run and of all its turns
	fetched  int    // number of first turns whose entries have been requested from the disk
}

// fetchSize is the number of entries of the table that are loaded into the CPU's caches at once.
const fetchSize = 32

func (q *queue) hash(t ticket) uint64 { return state.SubHash(q.hashes[t.Group], t.Number) }

// open opens the table. Group is its [state.Spec.Group].
func (q *queue) open(b *state.Backend, g *grid, group string) (err error) {
	q.hashes, q.counts = make([]uint64, b.Groups()), make([]int, b.Groups())
	for i := range q.hashes {
		q.hashes[i] = state.LowestHash(i, uint64(b.Groups()))
	}
	if q.table, err = q.values.open(b, q.hash, g.meaning(), group); err == nil {
		q.table.Presenter().Hidden = true // it has only some of the values, and not by key
	}
	return err
}

// derive derives the order from the table, which must be open.
func (q *queue) derive(b *state.Backend) {
	q.runs = state.NewTimeIndex(b, state.IndexSpec[*run]{Shared: true})
	b.BeforeCapture(q.storeAll)
	memory := func() int64 { return q.reserved + int64(q.unstored) }
	b.Derive(state.Derivation{Add: q.addGroups, Remove: q.removeGroups, Memory: memory})
}

// addGroups adds the values of some key groups to the order. The next value gets a number above theirs.
func (q *queue) addGroups(groups []int) {
	var turns []turn
	q.values.rangeGroups(groups, func(t turn) {
		turns = append(turns, t)
		q.counts[t.Group]++
		q.number = max(q.number, t.Number+1)
	})
	q.addRun(&run{turns: turns})
}

// removeGroups forgets some key groups, and leaves their values in the table.
func (q *queue) removeGroups(groups []int, _ func(hash uint64) bool) {
	q.storeAll()
	for _, g := range groups {
		q.counts[g] = 0
	}
	q.reserved = 0
	for _, r := range q.popRuns() {
		r.turns = slices.DeleteFunc(r.turns, func(t turn) bool { return q.counts[t.Group] == 0 })
		q.addRun(&run{turns: slices.Clone(r.turns)})
	}
}

// addRun sorts a new run and adds it, unless it is empty.
func (q *queue) addRun(r *run) {
	if len(r.turns) > 0 {
		slices.SortFunc(r.turns, byTurn)
		r.reserved = footprint.Object(unsafe.Sizeof(*r)) + int64(cap(r.turns))*int64(unsafe.Sizeof(turn{}))
		q.reserved += r.reserved
		q.pushRun(r)
	}
}

func (q *queue) pushRun(r *run) {
	q.runs.Push(state.Due{At: int64(r.turns[0].at), Order: r.turns[0].Number}, r)
}

// popRun removes and returns the first run. There must be one.
func (q *queue) popRun() *run {
	first, _ := q.runs.Pop(math.MaxInt64)
	return first.Item
}

// popRuns removes and returns all runs.
func (q *queue) popRuns() (all []*run) {
	for q.runs.Len() > 0 {
		all = append(all, q.popRun())
	}
	return all
}

// fetch returns the hashes of some turns, and loads their entries. The result is valid until the next call.
func (q *queue) fetch(turns []turn) []uint64 {
	q.fetched = q.fetched[:0]
	for _, t := range turns {
		q.fetched = append(q.fetched, q.hash(t.ticket))
	}
	q.table.Fetch(q.fetched)
	return q.fetched
}

// push adds the values of a batch.
func (q *queue) push(in arrivals) {
	if len(in.times) == 0 {
		return
	}
	in.bytes -= 16 * len(in.times) // the run keeps neither hashes nor times
	r := &run{turns: make([]turn, len(in.times)), values: in.values, first: q.number, bytes: in.bytes}
	for i := range r.turns {
		group := state.GroupOf(in.hashes[i], uint64(len(q.counts)))
		r.turns[i] = turn{in.times[i], ticket{uint64(group), q.number}}
		q.number++
		q.counts[group]++
	}

	if q.unstored += in.bytes; q.unstored > maxUnstored {
		q.store(r)
	} else {
		r.values = q.values.clone(in.values, len(in.times))
	}
	q.addRun(r)
}

// store moves the values of a run to the table.
func (q *queue) store(r *run) {
	for turns := range slices.Chunk(r.turns, fetchSize) {
		q.values.store(turns, q.fetch(turns), r.values, r.first)
	}
	q.unstored -= r.bytes
	r.values, r.bytes = nil, 0
}

func (q *queue) storeAll() {
	for _, r := range q.popRuns() {
		if r.values != nil {
			q.store(r)
		}
		q.pushRun(r)
	}
}

// next returns the event time of the first value, or MaxTimestamp.
func (q *queue) next() operator.Timestamp { return operator.Timestamp(q.runs.Next()) }

// pop removes the first few values that are before an event time, and appends them to the due ones of q.values. It
// returns their turns, which are valid until the next call.
func (q *queue) pop(before operator.Timestamp) []turn {
	for q.due = q.due[:0]; len(q.due) < fetchSize && q.next() < before; {
		r, n := q.popRun(), 1
		for end := min(before, q.next()); n < min(len(r.turns), fetchSize-len(q.due)) && r.turns[n].at < end; {
			n++
		}
		q.take(r, r.turns[:n])

		if r.turns = r.turns[n:]; len(r.turns) > 0 {
			q.pushRun(r)
		} else {
			q.unstored, q.reserved = q.unstored-r.bytes, q.reserved-r.reserved
		}
	}
	return q.due
}

// take removes the values of some turns of a run, and makes them due.
func (q *queue) take(r *run, turns []turn) {
	for _, t := range turns {
		q.counts[t.Group]--
	}
	q.due = append(q.due, turns...)
	var hashes []uint64
	if r.values == nil {
		q.fetchAhead(r, len(turns))
		hashes = q.fetch(turns)
	}
	q.values.take(turns, hashes, r.values, r.first)
}

// fetchAhead requests further entries of a run from the disk before its first n turns are taken. Runs that overlap in
// time give few turns at once.
func (q *queue) fetchAhead(r *run, n int) {
	if r.fetched < n && q.table.HasEvicted() {
		from := r.fetched
		r.fetched = min(from+state.LocateSize, len(r.turns))
		q.fetch(r.turns[from:r.fetched])
	}
	r.fetched = max(r.fetched-n, 0)
}
