package spatial

import (
	"cmp"
	"reflect"
	"slices"
	"sort"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// rankings is the sum of nominations. It keeps the candidates of all tiles for each search in order.
type rankings[O, K ID, T, Q any] struct {
	grid       *grid
	hashObject func(O) uint64
	hashSearch func(K) uint64

	table         *state.Keyed[candidacy[O, K], nomination[O, K, T, Q]]
	lists         map[K][]*nomination[O, K, T, Q] // the entries of the table, in the order of byRank
	copies        copies                          // in lists
	before, after []*nomination[O, K, T, Q]

	parts  waitingRoom[nomination[O, K, T, Q]]
	sorter sorter
	out    operator.Outlet[Neighbours[T, Q]]
}

// byRank orders the candidates of a search. After a delayed version has taken effect in two tiles at different times,
// there may be candidates for two versions of a search or object. The later version comes first.
func byRank[O, K ID, T, Q any](a, b *nomination[O, K, T, Q]) int {
	x, y := &a.Candidacy, &b.Candidacy
	return cmp.Or(y.SearchStamp.compare(x.SearchStamp), cmp.Compare(a.Distance, b.Distance),
		cmp.Compare(x.Object, y.Object), y.ObjectStamp.compare(x.ObjectStamp))
}

func (r *rankings[O, K, T, Q]) hash(c candidacy[O, K]) uint64 {
	return state.SubHash(r.hashSearch(c.Search), r.hashObject(c.Object)+uint64(c.ObjectStamp.At)+1)
}

func (r *rankings[O, K, T, Q]) open(b *state.Backend) (err error) {
	r.table, err = state.Open(b, state.Spec[candidacy[O, K], nomination[O, K, T, Q]]{
		Name: "candidates", Hash: r.hash, Meaning: r.grid.meaning(), Group: "sum",
	})
	return err
}

func (r *rankings[O, K, T, Q]) derive(b *state.Backend) {
	r.copies = newCopies(reflect.TypeOf((*nomination[O, K, T, Q])(nil)).Elem())
	memory := func() int64 { return r.copies.memory(r.table.Table(), len(r.lists), unsafe.Sizeof(*new(K))) }
	b.Derive(state.Derivation{Add: r.addGroups, Remove: r.removeGroups, Memory: memory})
}

func (r *rankings[O, K, T, Q]) addGroups(groups []int) {
	added := map[K][]*nomination[O, K, T, Q]{}
	r.table.RangeGroups(groups, func(_ candidacy[O, K], n *nomination[O, K, T, Q]) bool {
		added[n.Candidacy.Search] = append(added[n.Candidacy.Search], new(*n))
		r.copies.count(unsafe.Pointer(n), 1)
		return true
	})
	for search, list := range added {
		// Unlike slices.SortFunc, this sort is not compiled for each type.
		sort.Slice(list, func(i, j int) bool { return byRank(list[i], list[j]) < 0 })
		r.lists[search] = list
	}
}

func (r *rankings[O, K, T, Q]) removeGroups(_ []int, leaves func(hash uint64) bool) {
	for search, list := range r.lists {
		if !leaves(r.hashSearch(search)) {
			continue
		}
		delete(r.lists, search)
		for _, n := range list {
			r.copies.count(unsafe.Pointer(n), -1)
		}
	}
}

func (r *rankings[O, K, T, Q]) unpack(b operator.Batch) arrivals {
	in := b.(*operator.Keyed[K, nomination[O, K, T, Q]])
	fetchEvicted(r.table.Table(), len(in.Values), func(i int) uint64 { return r.hash(in.Values[i].Candidacy) })
	return arrivals{&in.Values, in.Times, in.Hashes, b.Bytes()}
}

func (r *rankings[O, K, T, Q]) flush(out operator.Outbox) error { return r.out.Flush(out) }

func (r *rankings[O, K, T, Q]) add(at operator.Timestamp, out operator.Outbox) error {
	parts := r.parts.due
	r.parts.due = parts[:0]
	r.fetch(parts)
	bySearch := func(i, j int) int { return cmp.Compare(parts[i].Candidacy.Search, parts[j].Candidacy.Search) }

	// The order within a run matters, because delayed nominations may begin and end one candidacy at the same time.
	return r.sorter.eachRun(len(parts), bySearch, func(run []int) error {
		search := parts[run[0]].Candidacy.Search
		list := r.lists[search]
		r.before = leaders(r.before[:0], list)
		for _, i := range run {
			list = r.apply(list, &parts[i])
		}
		r.after = leaders(r.after[:0], list)

		r.lists[search] = list
		if len(list) == 0 {
			delete(r.lists, search)
		}
		if slices.EqualFunc(r.before, r.after, isSameNeighbour) {
			return nil
		}
		return r.out.Put(r.result(at), at, out)
	})
}

// fetch loads the entries of some parts, and the first candidates of their searches, into the CPU's caches.
func (r *rankings[O, K, T, Q]) fetch(parts []nomination[O, K, T, Q]) {
	fetch(r.table.Table(), min(len(parts), fetchSize), func(i int) uint64 {
		list := r.lists[parts[i].Candidacy.Search]
		for _, n := range list[:min(len(list), fetchSize)] {
			codec.Touch(unsafe.Pointer(n), unsafe.Offsetof(n.Object))
		}
		return r.hash(parts[i].Candidacy)
	})
}

func isSameNeighbour[O, K ID, T, Q any](a, b *nomination[O, K, T, Q]) bool {
	return a.Candidacy.Object == b.Candidacy.Object && a.Distance == b.Distance
}

// apply adds a candidate to the table and to the list of its search, or removes it.
func (r *rankings[O, K, T, Q]) apply(
	list []*nomination[O, K, T, Q], n *nomination[O, K, T, Q],
) []*nomination[O, K, T, Q] {
	i, found := slices.BinarySearchFunc(list, n, byRank)
	switch {
	case n.Begins && !found:
		r.table.Put(n.Candidacy, r.hash(n.Candidacy), n)
		kept := new(*n)
		r.copies.count(unsafe.Pointer(kept), 1)
		return insertAt(list, i, &kept)
	case !n.Begins && found:
		r.table.Delete(n.Candidacy, r.hash(n.Candidacy))
		r.copies.count(unsafe.Pointer(list[i]), -1)
		return slices.Delete(list, i, i+1)
	}
	return list
}

// leaders appends the nearest objects in the list of a search, each once.
func leaders[O, K ID, T, Q any](to, list []*nomination[O, K, T, Q]) []*nomination[O, K, T, Q] {
	for _, n := range list {
		if len(to) == list[0].Count || n.Candidacy.SearchStamp != list[0].Candidacy.SearchStamp {
			break
		}
		isSame := func(m *nomination[O, K, T, Q]) bool { return m.Candidacy.Object == n.Candidacy.Object }
		if !slices.ContainsFunc(to, isSame) {
			to = append(to, n)
		}
	}
	return to
}

// result returns the result of a search whose leaders have changed.
func (r *rankings[O, K, T, Q]) result(at operator.Timestamp) Neighbours[T, Q] {
	result := Neighbours[T, Q]{Time: at.Time(), Nearest: make([]Neighbour[T], len(r.after))}
	for i, n := range r.after {
		result.Search, result.Nearest[i] = n.Search, Neighbour[T]{n.Object, n.Distance}
	}
	if len(r.after) == 0 {
		result.Search = r.before[0].Search
	}
	return result
}
