package apply

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/flyball-stream/flyball/dataflow/outbox"
)

// A Write has the records for one table.
type Write struct {
	Plan   *Plan
	Pieces []outbox.Piece
	// Refuse gets a record that the server refuses, as text. ID is the same in each transaction. Its error ends the
	// transaction.
	Refuse func(id, record string, err error) error
}

// Care says how a transaction writes. After an error for which [IsRefusal] is true, the next one needs more care.
type Care int

// The degrees of care.
const (
	// Bulk deletes from all tables, the last first, and then inserts into all. That suits foreign keys to earlier
	// tables.
	Bulk Care = iota
	// Halving writes each piece under a savepoint. If that fails, it writes each half so, down to the record.
	Halving
	// Undeferred is Halving in which no constraint waits for the end of the transaction.
	Undeferred
)

// IsRefusal reports whether an error is caused by the values of a record.
func IsRefusal(err error) bool {
	e, ok := errors.AsType[*pgconn.PgError](err)
	// Two equal keys, a wrong value, a constraint, an exception in a trigger, or a value that is too large.
	return ok && (slices.Contains([]string{"21", "22", "23", "P0"}, e.Code[:2]) || e.Code == "54000")
}

// A Transaction writes records in the open transaction of a connection.
type Transaction struct {
	Conn *pgx.Conn
	Care Care

	lines   []byte // for the next COPY
	number  int64  // of the last change
	deletes bool   // one of the changes since it was reset is a deletion
}

// Write writes the records of all tables, and checks all constraints.
func (x *Transaction) Write(ctx context.Context, writes []Write) error {
	const deferred, immediate = "SET CONSTRAINTS ALL DEFERRED", "SET CONSTRAINTS ALL IMMEDIATE"
	constraints := deferred
	if x.Care == Undeferred {
		constraints = immediate
	}
	if err := x.exec(ctx, constraints); err != nil {
		return err
	}

	write := x.writeByHalving
	if x.Care == Bulk {
		write = x.writeInBulk
	}
	if err := write(ctx, writes); err != nil {
		return err
	}
	return x.exec(ctx, immediate)
}

// exec runs statements, if there are any.
func (x *Transaction) exec(ctx context.Context, sql string) (err error) {
	if sql != "" {
		_, err = x.Conn.Exec(ctx, sql)
	}
	return err
}

func (x *Transaction) writeInBulk(ctx context.Context, writes []Write) error {
	for _, w := range slices.Backward(writes) {
		if w.Plan.keys == 0 {
			continue
		}
		x.deletes = false
		err := x.exec(ctx, w.Plan.create)
		if err == nil {
			err = x.copyPieces(ctx, w)
		}
		if err == nil && x.deletes {
			err = x.exec(ctx, w.Plan.delete)
		}
		if err != nil {
			return fmt.Errorf("table %s: %w", w.Plan.Table.SQL, err)
		}
	}
	for _, w := range writes {
		err := x.exec(ctx, w.Plan.upsert)
		if w.Plan.keys == 0 {
			err = x.copyPieces(ctx, w)
		}
		if err != nil {
			return fmt.Errorf("table %s: %w", w.Plan.Table.SQL, err)
		}
	}
	return nil
}

func (x *Transaction) copyPieces(ctx context.Context, w Write) error {
	for _, piece := range w.Pieces {
		records, err := piece.Load(ctx)
		if err != nil {
			return err
		}
		for _, record := range records.All() {
			x.add(w.Plan, record)
		}
		if err := x.copy(ctx, w.Plan); err != nil {
			return err
		}
	}
	return nil
}

// add adds a record to the next COPY.
func (x *Transaction) add(p *Plan, record []byte) {
	if p.keys > 0 {
		x.number++
		x.lines = append(strconv.AppendInt(x.lines, x.number, 10), '\t')
		x.deletes = x.deletes || record[0] == deletion
	}
	x.lines = append(x.lines, record...)
}

func (x *Transaction) copy(ctx context.Context, p *Plan) error {
	_, err := x.Conn.PgConn().CopyFrom(ctx, bytes.NewReader(x.lines), p.copy)
	x.lines = x.lines[:0]
	if err != nil {
		x.lines = nil // a goroutine of the client may still read them
	}
	return err
}

func (x *Transaction) writeByHalving(ctx context.Context, writes []Write) error {
	for _, w := range writes {
		if err := x.exec(ctx, w.Plan.create); err != nil {
			return err
		}
		for _, piece := range w.Pieces {
			records, err := piece.Load(ctx)
			if err != nil {
				return err
			}
			var all [][]byte
			for _, record := range records.All() {
				all = append(all, record)
			}
			err = x.halve(ctx, w.Plan, all, 0, func(i int, err error) error {
				return w.Refuse(fmt.Sprint(piece.ID, "-", i), w.Plan.describe(all[i]), explain(w.Plan, err))
			})
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// halve writes the records that the server takes, in order, and passes the indexes of the others to refuse. First is
// the index of the first record.
func (x *Transaction) halve(
	ctx context.Context, p *Plan, records [][]byte, first int, refuse func(int, error) error,
) error {
	refusal := x.tryRecords(ctx, p, records)
	if !IsRefusal(refusal) {
		return refusal
	}
	if err := x.exec(ctx, "ROLLBACK TO records; RELEASE records"); err != nil {
		return err
	}
	if len(records) == 1 {
		return refuse(first, refusal)
	}
	half := len(records) / 2
	if err := x.halve(ctx, p, records[:half], first, refuse); err != nil {
		return err
	}
	return x.halve(ctx, p, records[half:], first+half, refuse)
}

// tryRecords writes records under a savepoint, which is left if that fails.
func (x *Transaction) tryRecords(ctx context.Context, p *Plan, records [][]byte) error {
	if err := x.exec(ctx, "SAVEPOINT records"); err != nil {
		return err
	}
	for _, record := range records {
		x.add(p, record)
	}
	if err := x.copy(ctx, p); err != nil {
		return err
	}
	if p.keys == 0 {
		return x.exec(ctx, "RELEASE records")
	}
	return x.exec(ctx, fmt.Sprintf("%s; %s; TRUNCATE %s; RELEASE records", p.delete, p.upsert, p.stage))
}

// explain returns a refusal as an error for which IsRefusal is false, because the policy has it now.
func explain(p *Plan, refusal error) error {
	e, _ := errors.AsType[*pgconn.PgError](refusal)
	if e.Detail != "" {
		return fmt.Errorf("table %s: %s: %s (SQLSTATE %s)", p.Table.SQL, e.Message, e.Detail, e.Code)
	}
	return fmt.Errorf("table %s: %s (SQLSTATE %s)", p.Table.SQL, e.Message, e.Code)
}
