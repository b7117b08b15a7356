package sqldb

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

var errCollision = errors.New("another row is in the way: it has the same value in a unique index, or a key that " +
	"the column takes for equal")

// attempt writes all records or none. Refusal is the database's reason for the latter.
//
// The savepoint also shows that the transaction is still open: a trigger of SQLite may end it.
func (w *writer) attempt(ctx context.Context, records []record) (refusal, err error) {
	if err := w.exec(ctx, "SAVEPOINT records"); err != nil {
		return nil, err
	}
	statement, args := w.statement(records)
	changed, err := w.change(ctx, statement, args)
	isUpsert := w.layout.Keys > 0 && !records[0].isDeletion()
	switch class := classOf(err); {
	case class == collided && isUpsert, err == nil && isUpsert && !w.isMySQL && changed < int64(len(records)):
		refusal = fmt.Errorf("%w; to tell all texts apart, a key needs a type such as %s", errCollision, w.keyText)
	case class == refused:
		refusal = errors.Unwrap(err)
	case err != nil:
		return nil, fmt.Errorf("table %s: %w", w.layout.Table, err)
	}
	if refusal != nil {
		if err := w.exec(ctx, "ROLLBACK TO SAVEPOINT records"); err != nil {
			return nil, operator.Errorf("table %s has ended the transaction with %v: %w",
				w.layout.Table, operator.Private(refusal.Error()), err)
		}
	}
	if err := w.exec(ctx, "RELEASE SAVEPOINT records"); err != nil {
		return nil, err
	}
	return refusal, nil
}

// statement returns the statement for records of one kind, and its arguments.
func (w *writer) statement(records []record) (_ string, args []any) {
	l := w.layout
	repeat := func(part, separator string, n int) string { return strings.Repeat(separator+part, n)[len(separator):] }
	if !records[0].isDeletion() {
		for _, r := range records {
			args = append(args, r.values()...)
		}
		statement := fmt.Sprintf("%s INTO %s (%s) VALUES %s", w.insert, w.quote(l.Table), w.list(l.names()),
			repeat("("+repeat("?", ", ", len(l.Columns))+")", ", ", len(records)))
		if l.Keys > 0 {
			statement += w.upsert(w.dialect, l)
		}
		return statement, args
	}

	// The plain comparison finds a row by the index, and the exact one spares that of another key.
	var same []string
	for _, c := range l.Columns[:l.Keys] {
		same = append(same, w.quote(c.Name)+" = ?")
		if c.IsCollated {
			same = append(same, fmt.Sprintf(w.exactly, w.quote(c.Name))+" = ?")
		}
	}
	for _, r := range records {
		for i, value := range r.values() {
			args = append(args, value)
			if l.Columns[i].IsCollated {
				args = append(args, value)
			}
		}
	}
	where := repeat(strings.Join(same, " AND "), " OR ", len(records))
	return "DELETE FROM " + w.quote(l.Table) + " WHERE " + where, args
}
