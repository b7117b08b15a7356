package position

import (
	"slices"

	"github.com/flyball-stream/flyball/dataflow/postgres/internal/keyset"
)

// Counting is the part of a table's position that keeps its rows from being counted twice. It outlasts rereads.
type Counting struct {
	// Holders has the renewal of each step that has counted or appended the rows. It is nil if they are not known.
	Holders  map[string]uint64 `json:"holders,omitzero"`
	Accepted string            `json:"accepted,omitempty"` // the label of the latest gap that a user has accepted
	Lost     string            `json:"lost,omitempty"`     // why changes are lost, until the reader has acted on it
	First    []string          `json:"first,omitempty"`    // the key of the first row, which retention deletes first
	IsPruned bool              `json:"pruned,omitempty"`   // rows have been deleted
	Keys     Keys              `json:"keys,omitzero"`
}

// Keys describes the stored keys of a table of events. It is zero if there are none.
type Keys struct {
	Scheme keyset.Scheme `json:"scheme"`
	Epoch  uint32        `json:"epoch"` // stored keys of other epochs are void
	// IsPartial says that the flow has had rows whose keys it lacks. The snapshot in progress only adds their keys.
	IsPartial bool `json:"partial,omitempty"`
}

// Carry returns the keys for a table that had one shape and has another, whose best scheme is given. They are zero if
// they no longer identify its rows.
func (k Keys) Carry(before, now *Shape, best keyset.Scheme) Keys {
	_, isRewritten := before.rewrites(now)
	isSame := func(old, c Column) bool {
		if before.OID != now.OID {
			return old.Name == c.Name && (old.Form == c.Form || c.widens(old))
		}
		return old.Number == c.Number && (c.widens(old) || old.Form == c.Form && c.valueChange(old, isRewritten) == "")
	}
	switch {
	case slices.EqualFunc(before.Key, now.Key, isSame):
		return k
	case k.Scheme.IsUnique && best.IsUnique && isSame(before.Key[k.Scheme.Number-1], now.Key[best.Number-1]):
		k.Scheme = best
		return k
	}
	return Keys{}
}

// Partitions reports whether partitions are gone, and whether others have come with rows that the stream lacks.
func (s *Shape) Partitions(now *Shape) (areDropped, areAttached bool) {
	if s.OID != now.OID {
		return false, false
	}
	for oid := range s.Files {
		areDropped = areDropped || now.Files[oid] == 0
	}
	for oid := range now.Files {
		isNew := s.Files[oid] == 0 && !slices.Contains(now.Natives, oid)
		isBack := s.Links[oid] != 0 && s.Links[oid] != now.Links[oid] && !slices.Contains(now.Leaving, oid)
		areAttached = areAttached || isNew || isBack
	}
	return areDropped, areAttached
}

// HasNewFields reports whether the flow reads a column that it has not read, or has given a field another type.
func (s *Shape) HasNewFields(now *Shape) bool {
	return slices.ContainsFunc(now.Columns, func(c Column) bool {
		_, schema := c.field()
		return !slices.ContainsFunc(s.Columns, func(old Column) bool {
			_, oldSchema := old.field()
			return (old.Number == c.Number || old.Name == c.Name) && oldSchema == schema
		})
	})
}
