package spatial

import (
	"cmp"
	"reflect"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/spatial/internal/tree"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// A residentTable is the part of a [layer] that knows the types of IDs and records.
type residentTable interface {
	// open opens the table, and returns it with an empty census for its residents.
	open(b *state.Backend, name string) (*state.Table, *census, error)
	// addTiles makes a resident of each stored version in some tiles, and calls f with it.
	addTiles(tiles []int, f func(*resident))
	// removeTiles forgets the residents of the tiles that leave, and calls f with each. It does not change the stored
	// versions.
	removeTiles(leaves []bool, f func(*resident))
	// receive stores a batch of versions, tells the layer, and returns how many were delayed.
	receive(b operator.Batch, c *clock, l receiver) counter

	put(r *resident)
	delete(r *resident)
	// hashOf returns the hash of the entry of a resident.
	hashOf(r *resident) uint64
	// compare orders residents by their IDs.
	compare(a, b *resident) int
}

// A receiver is a [layer]. It is an interface, so that flows do not compile the generic types in a layer.
type receiver interface {
	add(r *resident)
	shorten(r *resident, until operator.Timestamp)
}

// residents is the residentTable for IDs of type K and records of type V.
type residents[K ID, V any] struct {
	grid   *grid
	hashID func(K) uint64
	fields shapeFields // nil unless the key groups are shelves
	table  *state.Keyed[residentKey[K], residence[K, V]]
	byKey  map[residentKey[K]]*resident
	stored residence[K, V] // the argument of table.Put, which would otherwise be allocated
}

type residentKey[K ID] struct {
	Tile  int32
	ID    K
	Stamp stamp
}

// A residence is the stored form of a resident.
type residence[K ID, V any] struct {
	From       operator.Timestamp
	Change     change[K, V]
	IsReferred bool
}

// An identified is a resident with its ID and record.
type identified[K ID, V any] struct {
	resident resident // first; see identify
	named    named[K, V]
}

// named is a record with its ID.
type named[K ID, V any] struct {
	ID     K
	Record V
}

// identify returns the ID and the record of a resident, which a residents[K, V] must have made.
func identify[K ID, V any](r *resident) *named[K, V] {
	return &tree.Holder[identified[K, V]](&r.item).named
}

func newResidents[K ID, V any](g *grid, s *standing[K, V]) residentTable {
	t := &residents[K, V]{grid: g, hashID: s.hash, byKey: map[residentKey[K]]*resident{}}
	if g.hasShelves {
		t.fields = shapeFieldsOf(reflect.TypeFor[V]())
	}
	return t
}

func (t *residents[K, V]) hash(k residentKey[K]) uint64 {
	return state.SubHash(t.grid.hash(k.Tile), t.hashID(k.ID)+uint64(k.Stamp.At))
}

func (t *residents[K, V]) open(b *state.Backend, name string) (_ *state.Table, _ *census, err error) {
	t.table, err = state.Open(b, state.Spec[residentKey[K], residence[K, V]]{
		Name: name, Hash: t.hash, Meaning: t.grid.meaning(), Group: "tiles",
	})
	if err != nil {
		return nil, nil, err
	}
	identified, key := reflect.TypeOf((*identified[K, V])(nil)), reflect.TypeOf((*residentKey[K])(nil))
	return t.table.Table(), newCensus(identified.Elem(), key.Elem()), nil
}

func (t *residents[K, V]) addTiles(tiles []int, f func(*resident)) {
	t.table.RangeGroups(tiles, func(k residentKey[K], r *residence[K, V]) bool {
		k.ID = r.Change.ID // the resident keeps one copy
		added := t.add(k, r.From, &r.Change)
		added.isReferred = r.IsReferred
		f(added)
		return true
	})
}

func (t *residents[K, V]) removeTiles(leaves []bool, f func(*resident)) {
	for k, r := range t.byKey {
		if leaves[k.Tile] {
			delete(t.byKey, k)
			f(r)
		}
	}
}

func (t *residents[K, V]) add(k residentKey[K], from operator.Timestamp, c *change[K, V]) *resident {
	if c.Shape.kind == polygonShape {
		t.share(k, &c.Shape)
	}
	n := &identified[K, V]{named: named[K, V]{c.ID, c.Record}}
	t.fields.fill(unsafe.Pointer(&n.named.Record), &c.Shape)
	r := &n.resident
	r.from, r.until, r.shape, r.count = from, c.Until, c.Shape, c.Count
	r.tile, r.stamp = k.Tile, k.Stamp
	t.byKey[k] = r
	return r
}

// share gives the polygons of a version an index. If another shelf of the subtask has them, it replaces them by those.
func (t *residents[K, V]) share(k residentKey[K], polygons *Shape) {
	if t.grid.hasShelves {
		for _, k.Tile = range t.grid.allShelves() {
			if r := t.byKey[k]; r != nil && sameRings(r.shape.rings, polygons.rings) {
				*polygons = r.shape
				return
			}
		}
	}
	*polygons = polygons.indexed()
}

// receive lets a version take effect at the watermark of its tile if that has passed it, as it may after an idle input.
// Dropping the version would leave the tile wrong for as long as it lasts.
func (t *residents[K, V]) receive(b operator.Batch, c *clock, l receiver) (delayed counter) {
	in := b.(*operator.Keyed[int32, version[K, V]])
	fetch(t.table.Table(), len(in.Values), func(i int) uint64 {
		return t.hash(residentKey[K]{in.Keys[i], in.Values[i].Change.ID, in.Values[i].Stamp})
	})
	for i := range in.Values {
		v, watermark := &in.Values[i], c.of(in.Keys[i])
		if in.Times[i] < watermark {
			delayed++
		}

		k := residentKey[K]{in.Keys[i], v.Change.ID, v.Stamp}
		switch from := max(in.Times[i], watermark); {
		case v.Change.isRemoval():
			if r := t.byKey[k]; r != nil {
				l.shorten(r, max(v.Change.Until, watermark))
			}
		case from < v.Change.Until:
			r := t.add(k, from, &v.Change)
			t.put(r)
			l.add(r)
		}
	}
	return delayed
}

func (t *residents[K, V]) put(r *resident) {
	n, c := identify[K, V](r), &t.stored.Change
	t.stored.From, c.ID, c.Shape, c.Count, c.Until, c.Record = r.from, n.ID, r.shape, r.count, r.until, n.Record
	t.stored.IsReferred = r.isReferred
	t.fields.strip(unsafe.Pointer(&c.Record), &c.Shape)
	k := residentKey[K]{r.tile, n.ID, r.stamp}
	t.table.Put(k, t.hash(k), &t.stored)
}

func (t *residents[K, V]) delete(r *resident) {
	k := residentKey[K]{r.tile, identify[K, V](r).ID, r.stamp}
	delete(t.byKey, k)
	t.table.Delete(k, t.hash(k))
}

func (t *residents[K, V]) hashOf(r *resident) uint64 {
	return t.hash(residentKey[K]{r.tile, identify[K, V](r).ID, r.stamp})
}

func (t *residents[K, V]) compare(a, b *resident) int {
	return cmp.Compare(identify[K, V](a).ID, identify[K, V](b).ID)
}
