package sqldb

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// Sweeps
//
// With DeleteOthers, the transaction that ends a fill also deletes the rows whose keys the fill has not written. The
// other rows are updated in place, so they keep the values of columns without a field, and their children.
//
// Invariant: at a sweep, the list in flyball_spill has each row of the table that the fill has written or is about to
// write. The database computes the entries of that list from the stored keys, and looks rows up by the same expression.
// So neither a collation nor the form in which a column stores its values can make the two differ.
//
// A sweep precedes the rows, which may need a key or a unique value of the others. It follows them if the table refuses
// that, or if a foreign key refers to the table: children must leave a row before its deletion can cascade to them.

// othersAtOnce limits the keys that a sweep reads if the table refuses some deletions.
const othersAtOnce = 8192

// listedID returns the expression for the ID by which the list has a row of the table.
func (w *writer) listedID() string {
	parts := w.keyColumns()
	for i, column := range parts {
		switch {
		case !w.isMySQL:
			parts[i] = "typeof(" + column + ") || CASE typeof(" + column + ") WHEN 'real' THEN quote(" + column +
				") ELSE hex(" + column + ") END"
		case w.layout.Columns[i].IsCollated:
			parts[i] = "HEX(" + fmt.Sprintf(w.exactly, column) + ")"
		default:
			parts[i] = "HEX(CAST(" + column + " AS BINARY))"
		}
	}
	if !w.isMySQL {
		return "'" + w.listed.prefix() + "' || " + strings.Join(parts, " || ',' || ")
	}
	return fmt.Sprintf("CAST(CONCAT('%s', SHA2(CONCAT_WS(',', %s), 256)) AS BINARY)",
		w.listed.prefix(), strings.Join(parts, ", "))
}

// isUnlisted returns the condition for the rows that a sweep deletes.
func (w *writer) isUnlisted() string {
	return fmt.Sprintf("%s AND NOT EXISTS (SELECT 1 FROM %s WHERE %[2]s.id = %s)", w.hasKey(), spill, w.listedID())
}

// listRows adds the rows that the table has for the keys of some records to the list.
func (w *writer) listRows(ctx context.Context, records []record) error {
	verb := "INSERT OR IGNORE"
	if w.isMySQL {
		verb = "INSERT IGNORE"
	}
	for some := range slices.Chunk(records, mostKeys) {
		err := findEach(some, func(some []record) error {
			clauses, args := w.withKeys(some)
			return w.exec(ctx, fmt.Sprintf("%s INTO %s (id, data) SELECT %s, ''%s", verb, spill, w.listedID(), clauses),
				args...)
		})
		if err != nil {
			return fmt.Errorf("table %s: %w", w.layout.Table, err)
		}
	}
	return nil
}

// listAll lists the rows for the keys of the transaction. A row whose update is refused is among them, and stays.
func (w *writer) listAll(ctx context.Context) error {
	return w.eachChange(ctx, false, func(rows []record) error { return w.listRows(ctx, rows) })
}

// trySweep lists the keys of the transaction, and deletes all other rows or none.
func (w *writer) trySweep(ctx context.Context) (isSwept bool, _ error) {
	if err := w.listAll(ctx); err != nil {
		return false, err
	}
	if err := w.exec(ctx, "SAVEPOINT sweep"); err != nil {
		return false, err
	}
	n, err := w.change(ctx, "DELETE FROM "+w.quote(w.layout.Table)+" WHERE "+w.isUnlisted(), nil)
	isSwept = err == nil
	if classOf(err) == refused {
		n, err = 0, w.exec(ctx, "ROLLBACK TO SAVEPOINT sweep")
	}
	if err != nil {
		return false, fmt.Errorf("delete other rows from table %s: %w", w.layout.Table, err)
	}
	w.swept += n
	return isSwept, w.exec(ctx, "RELEASE SAVEPOINT sweep")
}

// sweep deletes the other rows, and passes refused deletions to the policy. Each portion is listed afterwards, so that
// the next query skips its remaining rows.
func (w *writer) sweep(ctx context.Context) error {
	if isSwept, err := w.trySweep(ctx); isSwept || err != nil {
		return err
	}
	var previous []byte // the first key of the portion before
	for {
		others, err := w.readKeys(ctx, fmt.Sprint(w.isUnlisted(), " LIMIT ", othersAtOnce, w.forUpdate))
		if err != nil || len(others) == 0 {
			return err
		}
		if bytes.Equal(others[0].key(), previous) {
			return operator.Permanent(fmt.Errorf("table %s refuses the deletion of rows that the flow's table lacks, "+
				"and the sink cannot find them by their keys; delete them, or what refers to them", w.layout.Table))
		}
		previous = others[0].key()
		w.swept += int64(len(others))
		if err := w.write(ctx, others, mostKeys); err != nil {
			return err
		}
		if err := w.listRows(ctx, others); err != nil {
			return err
		}
	}
}
