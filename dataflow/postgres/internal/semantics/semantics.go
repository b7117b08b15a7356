// Package semantics finds the operations of a script that would have another result in the database, because a column
// has another type, scale or collation there than the script assumes, or the database has another time zone.
package semantics

import (
	"cmp"
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/dataflow/internal/dynamic"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/schema"
)

// A Difference is a use of a column that may give another answer than in the database.
type Difference struct {
	// Text names the position, the column, the cause and the remedy.
	Text string
	// IsOfType says that the cause is the column's type, and not a collation, a scale or a zone.
	IsOfType bool
	// IsOfCollation says that the cause is its collation.
	IsOfCollation bool
}

// A Database compares columns with its catalog.
type Database struct {
	// Conn is in no transaction.
	Conn *pgx.Conn
	// Zone returns the time zone of the database's sessions.
	Zone func() (*Zone, error)
}

// Compare returns the differences of a column. Of those with the same cause it returns the first.
func (d Database) Compare(
	ctx context.Context, t *schema.Table, actual schema.Column, declared *dynamic.Column,
) ([]Difference, error) {
	uses := declared.Uses()
	if len(uses) == 0 {
		return nil, nil
	}
	c, err := describe(ctx, d.Conn, t, actual, declared)
	if err != nil {
		return nil, err
	}

	var all []Difference
	causes := map[string]bool{}
	for _, u := range uses {
		add := func(cause string, d Difference) {
			if cause != "" && !causes[cause] {
				causes[cause] = true
				d.Text = fmt.Sprintf("%s: the query %s column %s of %s, %s", u.At, u.Op, c.SQL, t.SQL, cause)
				all = append(all, d)
			}
		}
		ofType := cmp.Or(c.castDifference(u), c.typeDifference(u))
		if ofType == "" {
			if ofType, err = c.constantDifference(ctx, d.Conn, u); err != nil {
				return nil, err
			}
		}
		if ofType != "" {
			add(ofType, Difference{IsOfType: true})
			continue
		}
		ofZone, err := c.zoneDifference(d.Zone, u)
		if err != nil {
			return nil, err
		}
		for _, cause := range []string{c.scaleDifference(u), c.formDifference(u), c.labelDifference(u)} {
			add(cause, Difference{})
		}
		add(c.collationDifference(u), Difference{IsOfCollation: true})
		add(ofZone, Difference{})
	}
	return all, nil
}
