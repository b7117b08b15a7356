package snapshot

import "slices"

// staged is the checkpoint number under which the index keeps the segments of [Store.Stage].
const staged = fetching - 1

// Stage stores copies of segments durably, and returns their refs in this store. The caller has compared data with the
// refs. The copies are forgotten at the next Begin, Join or Publish, unless [Store.Replace] has saved a manifest that
// names them.
func (s *Store) Stage(g Generation, refs []Ref, data [][]byte) ([]Ref, error) {
	w := s.newStager(g)
	refs = slices.Clone(refs)
	for i := range refs {
		r := &refs[i]
		r.Store, r.Generation, r.Sequence = s.ID(), uint64(g), s.sequence.Add(1)
		if err := w.add(r.key(), data[i]); err != nil {
			return nil, err
		}
	}
	return refs, w.Flush()
}

// newStager returns a writer of staged segments.
func (s *Store) newStager(g Generation) *Writer {
	return &Writer{store: s, generation: g, checkpoint: staged, positions: map[*trackedVolume]int64{}}
}
