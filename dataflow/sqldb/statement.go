package sqldb

import (
	"context"
	"errors"
	"fmt"
	"slices"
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
	changed, err := w.apply(ctx, records)
	isUpsert := w.layout.Keys > 0 && !records[0].isDeletion()
	switch class := classOf(err); {
	case class == collided && isUpsert, err == nil && isUpsert && !w.isMySQL && changed < int64(len(records)):
		refusal = errCollision
		if slices.ContainsFunc(w.layout.Columns[:w.layout.Keys], func(c slot) bool { return c.IsCollated }) {
			refusal = fmt.Errorf("%w; to tell all texts apart, a key needs a type such as %s", refusal, w.keyText)
		}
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

// apply runs the statements for records of one kind, and returns the number of rows that they have changed.
func (w *writer) apply(ctx context.Context, records []record) (changed int64, _ error) {
	if w.layout.Keys > 0 && !records[0].isDeletion() {
		automatic, err := w.automaticColumns(ctx)
		if err != nil {
			return 0, err
		}
		if automatic != nil {
			return w.upsertKeepingIDs(ctx, records, automatic)
		}
	}
	statement, args := w.statement(records)
	return w.change(ctx, statement, args)
}

// statement returns the statement for records of one kind, and its arguments.
func (w *writer) statement(records []record) (_ string, args []any) {
	if records[0].isDeletion() {
		where := repeat(w.keyCondition(), " OR ", len(records))
		return "DELETE FROM " + w.quote(w.layout.Table) + " WHERE " + where, w.keyArguments(records)
	}
	for _, r := range records {
		args = append(args, r.values()...)
	}
	return w.insertion(w.layout.names(), len(records)), args
}

// insertion returns the statement that inserts or upserts rows with some columns.
func (w *writer) insertion(columns []string, rows int) string {
	statement := fmt.Sprintf("%s INTO %s (%s) VALUES %s", w.insert, w.quote(w.layout.Table), w.list(columns),
		repeat("("+repeat("?", ", ", len(columns))+")", ", ", rows))
	if w.layout.Keys > 0 {
		statement += w.upsert(w.dialect, w.layout)
	}
	return statement
}

// keyCondition returns the condition that a row has exactly the key in some arguments. The plain comparison finds a row
// by the index, and the exact one spares the row of another key.
func (w *writer) keyCondition() string {
	var same []string
	for _, c := range w.layout.Columns[:w.layout.Keys] {
		name, value := w.quote(c.Name), "?"
		if c.IsDecimal { // MySQL may compare it with a text as two floats
			value = fmt.Sprintf("CAST(? AS DECIMAL(%d,%d))", mostPrecision, c.Scale)
		}
		same = append(same, name+" = "+value)
		if c.IsCollated {
			same = append(same, w.isExactly(name))
		}
	}
	return strings.Join(same, " AND ")
}

// isExactly returns the condition that a column has the bytes of an argument, unless it has no text. A migration may
// have made it one of numbers, which print differently.
func (d *dialect) isExactly(column string) string {
	if d.isMySQL {
		return fmt.Sprintf("(%s = ? OR CHARSET(%s) = 'binary')", fmt.Sprintf(d.exactly, column), column)
	}
	// With COLLATE in the terms of an OR, SQLite would scan the table.
	return fmt.Sprintf("(CAST(%s AS BLOB) = CAST(? AS BLOB) OR typeof(%[1]s) <> 'text')", column)
}

// keyArguments returns the arguments of [writer.keyCondition] for each record.
func (w *writer) keyArguments(records []record) (args []any) {
	for _, r := range records {
		for i, value := range r.values()[:w.layout.Keys] {
			args = append(args, value)
			if w.layout.Columns[i].IsCollated {
				args = append(args, value)
			}
		}
	}
	return args
}

// repeat joins n copies of a part.
func repeat(part, separator string, n int) string {
	return strings.Repeat(separator+part, n)[len(separator):]
}
