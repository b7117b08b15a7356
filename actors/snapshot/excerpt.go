package snapshot

import (
	"errors"
	"slices"
)

// Excerpts
//
// A manifest grows with the state of the whole job, and a store needs only the list of its own segments. So most
// stores get an excerpt of a large manifest. A few stores, its keepers, get all of it.
//
// Invariant: one of the keepers has segments of the checkpoint. A restore needs that store or a replica of it anyway,
// and finds the manifest there. So excerpts add no loss that a checkpoint does not survive, whatever the zones and the
// number of replicas. Further keepers only spare the next leader a request.
//
// Nothing may resume from an excerpt, because state would be missing in silence. [Store.Load] and [Store.Latest] fail
// with a [Damage] that wraps ErrExcerpt. Earlier releases take it for the manifest of another flow, and so for damage.

// ErrExcerpt reports that a store has only an excerpt of a manifest.
var ErrExcerpt = errors.New("this directory has only an excerpt of the manifest; ask the cluster for the checkpoint")

// An Excerpt describes the manifest of which a [Manifest] has only a part.
type Excerpt struct {
	Keepers []string // identities of the stores that have all of it
	Stores  []string // see [Manifest.Stores]
	Bytes   uint64   // see [Manifest.RestoredBytes]
}

// excerptPrefix comes before the name of the flow in an excerpt.
const excerptPrefix = "excerpt of "

// isOf reports whether the manifest belongs to a flow.
func (m *Manifest) isOf(flow string) bool {
	if m.Excerpt != nil {
		flow = excerptPrefix + flow
	}
	return m.Flow == flow
}

// refuseExcerpt passes on the result of a load, unless that is an excerpt.
func (s *Store) refuseExcerpt(m *Manifest, err error) (*Manifest, error) {
	if err == nil && m.Excerpt != nil {
		return nil, Damage{Checkpoint: m.ID, Path: s.manifestPath(m.ID), Err: ErrExcerpt}
	}
	return m, err
}

// ListedBytes estimates the encoded size of the manifest's segments, splits and tokens.
func (m *Manifest) ListedBytes() (sum int) {
	const entry = 16 // compressed
	for _, t := range m.Tasks {
		for _, s := range t.States {
			sum += entry * len(s.Segments)
		}
		for _, s := range t.Splits {
			sum += entry + len(s.Payload) + len(s.Offset)
		}
		for _, c := range t.Commits {
			sum += entry + len(c.Token) + len(c.Open)
		}
	}
	return sum
}

// ByStore returns, for each store with segments, a manifest that has only these, in their order.
func (m *Manifest) ByStore() map[string]*Manifest {
	refs := map[string][]Ref{}
	for r := range m.Refs() {
		refs[r.Store] = append(refs[r.Store], *r)
	}
	all := map[string]*Manifest{}
	for store, segments := range refs {
		all[store] = m.withOnly(segments)
	}
	return all
}

// withOnly returns a manifest of the same checkpoint that has nothing but some segments.
func (m *Manifest) withOnly(segments []Ref) *Manifest {
	task := TaskSnapshot{States: []StateSnapshot{{Segments: segments}}}
	return &Manifest{Info: m.Info, Flow: m.Flow, Tasks: []TaskSnapshot{task}}
}

// Excerpts returns the excerpts of a manifest, by host. Each has the segments in the host's store, and the splits that
// only the host can read. Hosts has the host of each store. The result lacks the keepers: the preferred hosts, and one
// more if none of these has segments. If no host has any, all are keepers.
func (m *Manifest) Excerpts(hosts map[string]string, preferred []string) map[string]*Manifest {
	x, segments := &Excerpt{Stores: m.Stores(), Bytes: m.RestoredBytes()}, m.ByStore()
	for store, host := range hosts {
		if slices.Contains(preferred, host) {
			x.Keepers = append(x.Keepers, store)
		}
	}
	if !slices.ContainsFunc(x.Keepers, func(store string) bool { return segments[store] != nil }) {
		i := slices.IndexFunc(x.Stores, func(store string) bool { return hosts[store] != "" })
		if i < 0 {
			return nil
		}
		x.Keepers = append(x.Keepers, x.Stores[i])
	}

	all, splits := map[string]*Manifest{}, map[string][]SplitOffset{}
	for _, s := range m.Splits() {
		splits[s.Host] = append(splits[s.Host], s)
	}
	for store, host := range hosts {
		if slices.Contains(x.Keepers, store) {
			continue
		}
		task := TaskSnapshot{Splits: splits[host]}
		if own := segments[store]; own != nil {
			task.States = own.Tasks[0].States
		}
		all[host] = &Manifest{
			Info: m.Info, Flow: excerptPrefix + m.Flow, Tasks: []TaskSnapshot{task}, Excerpt: x, Log: m.Log,
			Past: m.Past,
		}
	}
	return all
}
