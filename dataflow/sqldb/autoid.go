package sqldb

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Automatic IDs
//
// An upsert takes the next value of AUTO_INCREMENT, AUTOINCREMENT or a sequence before it finds the row that it
// updates, and no rollback returns that value. So in a table with such a column, the sink first looks up the IDs of
// the rows, and upserts each row that exists with the ID that it has.
//
// Invariant: the lookup only saves IDs. All rows go through the same upsert as in other tables, so a row that the
// lookup has missed is still updated, and one that is in the way of a key is still left alone.

// mostLookups limits the keys in a query. The server compares each row that it finds with all of them.
const mostLookups = 50

// upsertKeepingIDs writes rows to a table in which some columns get automatic IDs. It returns the number of changed
// rows. Updates come first, so that one which is refused does not roll back an insertion, and waste its ID.
func (w *writer) upsertKeepingIDs(ctx context.Context, records []record, automatic []string) (n int64, _ error) {
	var updates, insertions []any
	for some := range slices.Chunk(records, mostLookups) {
		ids, err := w.findIDs(ctx, some, automatic)
		if classOf(err) == lasting && w.hasLost(ctx, automatic) {
			return w.apply(ctx, records)
		}
		if err != nil {
			return 0, err
		}
		for i, r := range some {
			if ids[i] == nil {
				insertions = append(insertions, r.values()...)
			} else {
				updates = append(append(updates, r.values()...), ids[i]...)
			}
		}
	}
	write := func(names []string, args []any) error {
		if args == nil {
			return nil
		}
		changed, err := w.change(ctx, w.insertion(names, len(args)/len(names)), args)
		n += changed
		return err
	}
	if err := write(append(w.layout.names(), automatic...), updates); err != nil {
		return n, err
	}
	err := write(w.layout.names(), insertions)
	return n, err
}

// findIDs returns the values of some columns in the row with each record's key, or nil if there is no such row.
func (w *writer) findIDs(ctx context.Context, records []record, columns []string) ([][]any, error) {
	var cases strings.Builder
	hasKey := w.keyCondition()
	for i := range records {
		fmt.Fprintf(&cases, " WHEN %s THEN %d", hasKey, i)
	}
	query := fmt.Sprintf("SELECT CASE%s END, %s FROM %s WHERE %s", &cases, w.list(columns), w.quote(w.layout.Table),
		repeat(hasKey, " OR ", len(records)))

	var index int
	values, into := make([]sql.NullString, len(columns)), []any{&index}
	for i := range values {
		into = append(into, &values[i])
	}
	ids := make([][]any, len(records))
	err := w.query(ctx, query, slices.Repeat(w.keyArguments(records), 2), func() {
		ids[index] = make([]any, len(values))
		for i, v := range values {
			ids[index][i] = v
		}
	}, into...)
	return ids, err
}

// A description is a table as a connection has found it at some time. The stored layout cannot say which columns are
// automatic, because its records may be from before a migration, or from a release that did not note them.
type description struct {
	table
	at time.Time
}

// descriptionLife is the time for which a new automatic column may go unnoticed.
const descriptionLife = 10 * time.Second

// automaticColumns returns the columns of the table that get automatic IDs, because the records lack them.
func (w *writer) automaticColumns(ctx context.Context) (names []string, _ error) {
	d := w.descriptions[w.layout.Table]
	if time.Since(d.at) > descriptionLife {
		t, err := w.describe(ctx, w.conn, w.layout.Table)
		if err != nil {
			return nil, err
		}
		d = description{t, time.Now()}
		w.descriptions[w.layout.Table] = d
	}
	for _, c := range d.columns {
		if c.isAutomatic && !slices.Contains(w.layout.names(), c.name) {
			names = append(names, c.name)
		}
	}
	return names, nil
}

// hasLost describes the table again, and reports whether it no longer has these automatic columns.
func (w *writer) hasLost(ctx context.Context, automatic []string) bool {
	delete(w.descriptions, w.layout.Table)
	now, err := w.automaticColumns(ctx)
	return err == nil && !slices.Equal(now, automatic)
}
