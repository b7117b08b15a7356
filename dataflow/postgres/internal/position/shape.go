package position

import (
	"fmt"
	"maps"
	"slices"
)

// A Shape is the part of the catalog on which the rows of a flow depend. The stream does not report its changes.
type Shape struct {
	OID     uint32            `json:"oid"`
	Member  uint32            `json:"member"` // OID of the entry that has it published
	Files   map[uint32]uint32 `json:"files"`  // the file node of the table, or of each partition, by OID
	Key     []Column          `json:"key"`
	Columns []Column          `json:"columns"`        // that have fields
	IsKept  bool              `json:"kept,omitempty"` // the flow stores the rows
}

// A Column is a column that the flow reads.
type Column struct {
	Name      string `json:"name"`
	Number    int16  `json:"number"`
	Type      uint32 `json:"type"`
	Version   uint32 `json:"version"` // the transaction that has last changed its definition
	Field     string `json:"field"`   // the schema of its Go type
	IsInteger bool   `json:"integer,omitempty"`

	Labels map[uint32]string `json:"labels,omitempty"` // of an enum, by OID
}

// A Difference says how a table has changed. At most one field is set.
type Difference struct {
	Broken  string // the flow's rows cannot be mended
	Stale   string // the table must be read again
	Suspect string // rows may have come or gone without a change
}

// Compare returns the gravest difference between a shape and the present one.
func (s *Shape) Compare(now *Shape) Difference {
	switch {
	case now.OID != s.OID:
		return Difference{Broken: "is another table than the one that the flow has read"}
	case now.Member != s.Member:
		return Difference{Broken: "has been removed from the publication, so changes are missing"}
	case !slices.EqualFunc(s.Key, now.Key, func(a, b Column) bool { return a.Number == b.Number }):
		return Difference{Broken: "has another key than before"}
	case now.IsKept && !s.IsKept:
		return Difference{Stale: "the flow has not stored its rows so far"}
	}

	isRewritten := false
	for oid, node := range s.Files {
		isRewritten = isRewritten || now.Files[oid] != 0 && now.Files[oid] != node
	}
	for i, c := range now.Key {
		// Reading the table again would add the new keys, and leave the old ones.
		if how := c.valueChange(s.Key[i], isRewritten); how != "" && s.IsKept && !c.widens(s.Key[i]) {
			return Difference{Broken: fmt.Sprintf("may have other keys, because column %q %s", c.Name, how)}
		}
	}
	for _, pair := range [][2][]Column{{s.Key, now.Key}, {s.Columns, now.Columns}} {
		for _, c := range pair[1] {
			if how := c.changeSince(pair[0], isRewritten); how != "" {
				return Difference{Stale: fmt.Sprintf("column %q %s", c.Name, how)}
			}
		}
	}

	switch {
	case !maps.EqualFunc(s.Files, now.Files, func(_, _ uint32) bool { return true }):
		return Difference{Suspect: "partitions have come or gone; the stream has neither the rows that were attached " +
			"nor those that were detached"}
	case isRewritten:
		return Difference{Suspect: "files have been replaced; that is harmless after VACUUM FULL, but the stream " +
			"does not report that a partition was truncated"}
	}
	return Difference{}
}

func (c Column) changeSince(before []Column, isRewritten bool) string {
	i := slices.IndexFunc(before, func(old Column) bool { return old.Name == c.Name })
	switch {
	case i < 0:
		return "is new to the flow, so the rows that it has read lack the value"
	case before[i].Number != c.Number:
		return "has been replaced"
	case before[i].Field != c.Field:
		return "has a field of another type"
	case before[i].Type != c.Type:
		return "has another type"
	}
	return c.valueChange(before[i], isRewritten)
}

// valueChange says why the values of a column may have changed without a message in the stream, or returns "".
func (c Column) valueChange(before Column, isRewritten bool) string {
	if isRewritten && before.Version != c.Version {
		return "has been rewritten"
	}
	for _, oid := range slices.Sorted(maps.Keys(before.Labels)) {
		if label, ok := c.Labels[oid]; ok && label != before.Labels[oid] {
			return fmt.Sprintf("has the value %q in place of %q", label, before.Labels[oid])
		}
	}
	return ""
}

// widens reports whether a column of integers has got another size, which keeps its values.
func (c Column) widens(before Column) bool {
	return c.IsInteger && before.IsInteger && c.Type != before.Type
}
