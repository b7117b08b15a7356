package position

import (
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgtype"
)

// Each of these changes looks like a harmless one, and is not.
func TestChangesInDisguise(t *testing.T) {
	shape := func() *Shape {
		return &Shape{Files: map[uint32]uint32{1: 1}, Toasts: map[uint32]uint32{1: 2}, IsKept: true, Columns: []Column{{
			Name: "a", Number: 2, Type: pgtype.CIDROID, Form: pgtype.CIDROID, Field: "A string", Stored: "A",
			Default: 7,
		}}}
	}
	for want, change := range map[string]func(*Shape, *Column){
		"another type":     func(_ *Shape, c *Column) { c.Type, c.Form = pgtype.InetOID, pgtype.InetOID },
		"another column":   func(s *Shape, c *Column) { c.Name, s.Names = "b", []string{"b", "a"} },
		`flyball:"A"`:      func(_ *Shape, c *Column) { c.Name, c.Field, c.Stored = "b", "B string", "B" },
		"been rewritten":   func(s *Shape, c *Column) { s.Files[1], s.Toasts[1], c.Version, c.Default = 3, 4, 5, 8 },
		"field of another": func(_ *Shape, c *Column) { c.Name, c.Field = "b", "b []uint8" },
	} {
		now := shape()
		change(now, &now.Columns[0])
		if got := shape().Compare(now); !strings.Contains(got.Stale, want) {
			t.Errorf("got %+v, want %q", got, want)
		}
	}
}

// Earlier releases have stored fewer properties of a column.
func TestShapeOfEarlierRelease(t *testing.T) {
	before := Shape{IsKept: true, Columns: []Column{
		{Name: "a", Number: 1, Type: pgtype.VarcharOID, Field: "A string"}, {Name: "b", Number: 2, Field: "b int"},
	}}
	now := Shape{IsKept: true, Names: []string{"c", "b"}, Columns: []Column{
		{Name: "c", Number: 1, Type: pgtype.TextOID, Form: pgtype.TextOID, Field: "c string", Stored: "A"},
		{Name: "b", Number: 2, Field: "b int", Stored: "Tagged"},
	}}
	if got := before.Compare(&now); got != (Difference{}) {
		t.Errorf("got %+v", got)
	}
}
