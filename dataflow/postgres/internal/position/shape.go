package position

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// A Shape is the part of the catalog on which the rows of a flow depend. The stream does not report its changes.
type Shape struct {
	OID     uint32            `json:"oid"`
	Member  uint32            `json:"member"`           // OID of the entry that has it published
	Files   map[uint32]uint32 `json:"files"`            // the file node of the table, or of each partition, by OID
	Toasts  map[uint32]uint32 `json:"toasts,omitempty"` // the OID of the TOAST table of those that have one
	Key     []Column          `json:"key"`
	Columns []Column          `json:"columns"`          // that have fields
	IsKept  bool              `json:"kept,omitempty"`   // the flow stores the rows
	Listed  []int16           `json:"listed,omitempty"` // the column list of Member, if it has one

	// Links has a number for each partition, which changes when it is attached again or begins to be detached. Earlier
	// releases have not stored it.
	Links map[uint32]int64 `json:"links,omitempty"`

	// Only the present shape has these.
	Names   []string `json:"-"` // of all columns of the table
	Natives []uint32 `json:"-"` // partitions that have got no row without a change in the stream
	Leaving []uint32 `json:"-"` // partitions that are being detached
}

// A Column is a column that the flow reads.
type Column struct {
	Name      string `json:"name"`
	Number    int16  `json:"number"`
	Type      uint32 `json:"type"`
	Version   uint32 `json:"version"` // the transaction that has last changed its definition
	Field     string `json:"field"`   // the name of its field, and the schema of that type
	IsInteger bool   `json:"integer,omitempty"`

	Labels map[uint32]string `json:"labels,omitempty"` // of an enum, by OID

	// Earlier releases have not stored the other fields.
	Stored  string `json:"stored,omitempty"`  // the name of its field in the flow's state
	Form    uint32 `json:"form,omitempty"`    // see [FormOf]
	Default uint32 `json:"default,omitempty"` // OID
	// Attributes describes the composite types in the column. If it changes, so does the text of each value.
	Attributes string `json:"attributes,omitempty"`

	// The stream may still describe the column as it was before a harmless change.
	FormerNames []string `json:"former_names,omitempty"`
	FormerTypes []uint32 `json:"former_types,omitempty"`
}

// FormOf returns the same OID for built-in types that have the same text for the same stored value. Other changes
// without a rewrite, as from cidr to inet, change the text.
func FormOf(oid uint32) uint32 {
	switch oid {
	case pgtype.VarcharOID, pgtype.BPCharOID:
		return pgtype.TextOID
	case pgtype.BitOID:
		return pgtype.VarbitOID
	}
	return oid
}

// Had reports whether the column has or had a type, with the values that it has now.
func (c Column) Had(oid uint32) bool {
	return oid == c.Type || FormOf(oid) == c.Form || slices.Contains(c.FormerTypes, oid)
}

// Column returns the column with a number, or the zero value if the flow does not read it.
func (s *Shape) Column(number int16) Column {
	for _, c := range slices.Concat(s.Columns, s.Key) {
		if c.Number == number {
			return c
		}
	}
	return Column{}
}

// IsRedefined reports whether a column that the flow reads has been altered, even if that has kept its values.
func (s *Shape) IsRedefined(now *Shape) bool {
	isSame := func(a, b Column) bool { return a.Version == b.Version }
	return !slices.EqualFunc(s.Columns, now.Columns, isSame)
}

// A Difference says how a table has changed. At most one field is set.
type Difference struct {
	Broken  string // the flow's rows cannot be mended
	Stale   string // the table must be read again
	Suspect string // rows may have come or gone without a change
}

// Relisted is the field Broken for a table with another column list in its publication. ALTER PUBLICATION … SET TABLE
// replaces the entry without a gap, but the catalog looks the same if the table was dropped and added later. So the
// table is read again, which needs no request where that repeats nothing.
const Relisted = "has another column list in the publication, and may have left it in between"

// Compare returns the gravest difference between a shape and the present one. It enters the former names and types of
// columns into now.
func (s *Shape) Compare(now *Shape) Difference {
	switch {
	case now.OID != s.OID:
		return Difference{Broken: "is another table than the one that the flow has read"}
	case now.Member != s.Member && now.Member != 0 && !slices.Equal(now.Listed, s.Listed):
		relisted := *s
		relisted.Member = now.Member
		d := relisted.Compare(now)
		return Difference{Broken: cmp.Or(d.Broken, Relisted)}
	case now.Member != s.Member:
		return Difference{Broken: "has been removed from the publication, so changes are missing"}
	case !slices.EqualFunc(s.Key, now.Key, func(a, b Column) bool { return a.Number == b.Number }):
		return Difference{Broken: "has another key than before"}
	case now.IsKept && !s.IsKept:
		return Difference{Stale: "the flow has not stored its rows so far"}
	}

	isReplaced, isRewritten := s.rewrites(now)
	for i, c := range now.Key {
		// Reading the table again would add the new keys, and leave the old ones.
		if how := c.valueChange(s.Key[i], isRewritten); how != "" && s.IsKept && !c.widens(s.Key[i]) {
			return Difference{Broken: fmt.Sprintf("may have other keys, because column %q %s", c.Name, how)}
		}
	}
	var stale string
	for _, pair := range [][2][]Column{{s.Key, now.Key}, {s.Columns, now.Columns}} {
		for i, c := range pair[1] {
			if how := pair[1][i].succeed(pair[0], now, isRewritten); how != "" {
				stale = cmp.Or(stale, fmt.Sprintf("column %q %s", c.Name, how))
			}
		}
	}
	if stale != "" {
		return Difference{Stale: stale}
	}

	known := maps.Clone(s.Files)
	for _, oid := range now.Natives {
		known[oid] = now.Files[oid]
	}
	switch {
	case !maps.EqualFunc(known, now.Files, func(_, _ uint32) bool { return true }), s.isRelinked(now):
		return Difference{Suspect: "partitions have come or gone; the stream has neither the rows that were attached " +
			"nor those that were detached"}
	case isReplaced:
		return Difference{Suspect: "files have been replaced; that is harmless after VACUUM FULL, but the stream " +
			"does not report that a partition was truncated"}
	}
	return Difference{}
}

// isRelinked reports whether a partition has left the table, even if it is back by now.
func (s *Shape) isRelinked(now *Shape) bool {
	for oid, link := range s.Links {
		if now.Links[oid] != link {
			return true
		}
	}
	return false
}

// rewrites reports whether files of the table have been replaced, and whether their rows may have other values.
func (s *Shape) rewrites(now *Shape) (isReplaced, isRewritten bool) {
	// ALTER TABLE makes a new TOAST table when it rewrites rows. VACUUM FULL and CLUSTER keep it.
	for oid, node := range s.Files {
		if now.Files[oid] != 0 && now.Files[oid] != node {
			isReplaced, isRewritten = true, isRewritten || s.Toasts[oid] == 0 || s.Toasts[oid] != now.Toasts[oid]
		}
	}
	return isReplaced, isRewritten
}

// succeed finds the column among those of an earlier shape, and takes over its past. It says why the rows that the flow
// has read do not have the column's values, or returns "".
func (c *Column) succeed(all []Column, now *Shape, isRewritten bool) string {
	i := slices.IndexFunc(all, func(old Column) bool { return old.Number == c.Number })
	switch {
	case i < 0 && slices.ContainsFunc(all, func(old Column) bool { return old.Name == c.Name }):
		return "has been replaced"
	case i < 0:
		return "is new to the flow, so the rows that it has read lack the value"
	}

	before := all[i]
	isTaken := func(name string) bool { return slices.Contains(now.Names, name) }
	c.FormerNames = slices.DeleteFunc(append(slices.Clone(before.FormerNames), before.Name), isTaken)
	c.FormerTypes = slices.DeleteFunc(append(slices.Clone(before.FormerTypes), before.Type),
		func(oid uint32) bool { return oid == c.Type })

	oldName, oldSchema := before.field()
	name, schema := c.field()
	switch {
	case before.Name != c.Name && isTaken(before.Name): // changes in the stream could be of either column
		return fmt.Sprintf("was called %q, as another column is now", before.Name)
	case oldSchema != schema:
		return "has a field of another type"
	case now.IsKept && cmp.Or(before.Stored, oldName) != c.Stored && (before.Stored != "" || oldName != name):
		return fmt.Sprintf(remedy.Say("has another field; if that was only renamed, tag it flyball:%q"),
			cmp.Or(before.Stored, oldName))
	case before.Type != c.Type && cmp.Or(before.Form, FormOf(before.Type)) != c.Form:
		return "has another type"
	}
	return c.valueChange(before, isRewritten)
}

// field returns the two parts of Field. A tag with spaces makes the second begin early, which errs on the safe side.
func (c Column) field() (name, schema string) {
	name, schema, _ = strings.Cut(c.Field, " ")
	return name, schema
}

// valueChange says why the values of a column may have changed without a message in the stream, or returns "".
func (c Column) valueChange(before Column, isRewritten bool) string {
	// Each rewrite gives a new version to the columns that were added with a default. ALTER TYPE replaces the default.
	if isRewritten && before.Version != c.Version && (c.Default == 0 || c.Default != before.Default) {
		return "has been rewritten"
	}
	if before.Attributes != "" && before.Attributes != c.Attributes {
		return "has a composite type that has gained or lost an attribute"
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
