package imports

import (
	"context"
	"fmt"

	"github.com/flyball-stream/flyball/dataflow/sql/outline"
)

// A blank is a table or view of PostgreSQL that the script declares without columns. If it keeps its name, imported
// views read it, too, so it can give one table other options than the import has.
type blank struct {
	*outline.Statement
	db       *database
	entry    relationEntry
	imported *relation // nil before its first use
}

func (e *expansion) addBlank(ctx context.Context, st *outline.Statement) (*blank, error) {
	if st.Options.Required("url", "postgres://USER@HOST/DATABASE") == "" {
		return nil, st.Options.Err()
	}
	if st.HasConstraints {
		return nil, fmt.Errorf("%s gets its key from the database; write (), or declare the columns, too", st.Name)
	}
	d, err := e.open(ctx, st)
	if err != nil {
		return nil, err
	}
	name := remoteName(st)
	oid, err := d.oidOf(ctx, name)
	if err != nil {
		return nil, fmt.Errorf("table %s: %w", name, err)
	}
	if oid == 0 {
		return nil, fmt.Errorf("the database has no table %s; name another with the option table", name)
	}
	b := &blank{Statement: st, db: d}
	b.entry, err = one[relationEntry](ctx, d.catalog, describeRelation, oid)
	d.blanks = append(d.blanks, b)
	return b, err
}

func (b *blank) relation(ctx context.Context) (*relation, error) {
	if b.imported != nil {
		return b.imported, nil
	}
	b.imported = &relation{relationEntry: b.entry, local: withSchema(b.Name), options: b.Options.List}
	return b.imported, b.db.declare(ctx, b.imported)
}

// refer notes a use of the relation.
func (b *blank) refer(ctx context.Context, ref *outline.Reference) error {
	r, err := b.relation(ctx)
	if err != nil {
		return err
	}
	return b.db.refer(ctx, r, ref)
}
