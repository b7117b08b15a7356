package remote

import (
	"cmp"
	"maps"
	"slices"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/failpoint"
)

// Each pack costs a resuming flow a request, so more than manyPacks with less than smallPack live bytes are joined.
// They are counted for each state directory, because each host writes separate packs.
const smallPack, manyPacks = 1 << 20, 32

// packBytes limits a pack, unless it has only one segment.
var packBytes = failpoint.NewThreshold[int64]("remote.pack-bytes", 64<<20)

// A segmentID identifies a segment whatever the name of its step is.
type segmentID struct {
	store                            string
	generation, checkpoint, sequence uint64
	crc                              uint32
}

func idOf(r *snapshot.Ref) segmentID {
	return segmentID{r.Store, r.Generation, r.Checkpoint, r.Sequence, r.CRC}
}

// A location is where the bucket has a segment.
type location struct {
	pack   *pack
	offset uint32
}

// An index has the locations of segments. It is pure.
type index map[segmentID]location

// learn adds the segments of a record whose packs are whole. The manifest is that of the record, or a copy whose
// segments a download has renamed.
func (x index) learn(r *record, m *snapshot.Manifest, packs packList) {
	stored, refs := refsOf(r.Manifest), refsOf(m)
	if len(stored) != len(refs) {
		return
	}
	for i, ref := range refs {
		at := r.Places[i]
		if p := &r.Packs[at.Pack]; packs.has(*p) && ref.CRC == stored[i].CRC && ref.Bytes == stored[i].Bytes {
			x[idOf(ref)] = location{p, at.Offset}
		}
	}
}

// missing returns the segments that the bucket lacks.
func (x index) missing(refs []*snapshot.Ref) []*snapshot.Ref {
	return slices.DeleteFunc(slices.Clone(refs), func(r *snapshot.Ref) bool { return x[idOf(r)].pack != nil })
}

// evacuate forgets the packs that are not worth keeping for a checkpoint, so that its segments in them are missing.
func (x index) evacuate(refs []*snapshot.Ref) {
	live, needed, waste := map[*pack]int64{}, int64(0), int64(0)
	stores := map[*pack]string{} // of the first segment
	for _, r := range refs {
		needed += int64(r.Bytes)
		if p := x[idOf(r)].pack; p != nil {
			live[p] += int64(r.Bytes)
			stores[p] = cmp.Or(stores[p], r.Store)
		}
	}
	small := map[string]int{}
	for p, n := range live {
		waste += p.Size - n
		if n < smallPack {
			small[stores[p]]++
		}
	}

	emptiestFirst := slices.SortedFunc(maps.Keys(live), func(a, b *pack) int {
		return cmp.Or(cmp.Compare(live[a]*b.Size, live[b]*a.Size), cmp.Compare(a.Name, b.Name))
	})
	chosen := map[*pack]bool{}
	for _, p := range emptiestFirst {
		if 2*waste > needed || small[stores[p]] > manyPacks && live[p] < smallPack {
			chosen[p] = true
			waste -= p.Size - live[p]
		}
	}
	maps.DeleteFunc(x, func(_ segmentID, at location) bool { return chosen[at.pack] })
}

// only returns the part of the index with some segments.
func (x index) only(refs []*snapshot.Ref) index {
	part := make(index, len(refs))
	for _, r := range refs {
		part[idOf(r)] = x[idOf(r)]
	}
	return part
}

// locate returns the packs and places of segments, all of which the index has.
func (x index) locate(refs []*snapshot.Ref) (packs []pack, places []place) {
	numbers := map[*pack]uint32{}
	for _, r := range refs {
		at := x[idOf(r)]
		n, ok := numbers[at.pack]
		if !ok {
			n = uint32(len(packs))
			numbers[at.pack], packs = n, append(packs, *at.pack)
		}
		places = append(places, place{n, at.offset})
	}
	return packs, places
}

// cut returns the first segments that fit into limit bytes, at least one, and their size.
func cut(refs []*snapshot.Ref, limit int64) (first []*snapshot.Ref, size int64) {
	n := 0
	for n < len(refs) && (n == 0 || size+int64(refs[n].Bytes) <= limit) {
		size += int64(refs[n].Bytes)
		n++
	}
	return refs[:n], size
}

func sizeOf(refs []*snapshot.Ref) (size int64) {
	for _, r := range refs {
		size += int64(r.Bytes)
	}
	return size
}

func valuesOf(refs []*snapshot.Ref) []snapshot.Ref {
	values := make([]snapshot.Ref, len(refs))
	for i, r := range refs {
		values[i] = *r
	}
	return values
}
