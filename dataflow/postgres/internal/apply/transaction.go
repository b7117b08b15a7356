// Package apply writes the records of an outbox to tables.
//
//   - An [Encoder] makes the records. Each is a line in the text format of COPY.
//   - A [Layout] says what their columns are. It is stored with them.
//   - A [Plan] has the statements for a layout and today's table.
//   - [Transaction] writes the records of several tables, and finds those that the server refuses.
//   - [Others] are the rows of a table that a fill has not written.
package apply

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5"
)

// A Write has the records for one table.
type Write struct {
	Plan   *Plan
	Pieces []Piece
	// List is a statement to run whenever the changes in the stage have been written, or "".
	List string
	// IsFill says that the table may have rows which the sink has not written.
	IsFill bool
	// Refuse gets a record that the server refuses, as text. ID is the same in each transaction. Its error ends the
	// transaction.
	Refuse func(id, record string, err error) error
	// Merged gets the keys that the table does not keep apart.
	Merged func(Merge)
}

// A Piece has some records, which may be on a disk.
type Piece struct {
	ID   string
	Load func(context.Context) (Records, error)
}

// Records are those of a piece. Size is about their bytes.
type Records interface {
	Size() int
	All() iter.Seq2[int, []byte]
}

// Care says how a transaction writes. After an error for which [IsRefusal] is true, the next one needs more care.
type Care int

// The degrees of care.
const (
	// Bulk deletes, which frees unique values, and then inserts into the tables in order. Rows that a foreign key may
	// refer to are deleted last, when their children have left them.
	Bulk Care = iota
	// Halving writes each piece under a savepoint. If that fails, it writes each half so, down to the record.
	Halving
	// Undeferred is Halving in which no constraint waits for the end of the transaction.
	Undeferred
)

// A Transaction writes records in the open transaction of a connection.
type Transaction struct {
	Conn *pgx.Conn
	Care Care

	queued  []string // statements that are sent with the next one
	lines   []byte   // for the next COPY
	number  int64    // of the last change
	deletes bool     // one of the changes since it was reset is a deletion

	variants map[*Plan][]*Plan // for the patterns of NULLs so far
}

// Write writes the records of all tables, and checks all constraints. The error of a deferred one may come from the
// next call of Write, Flush or Commit.
func (x *Transaction) Write(ctx context.Context, writes []Write) error {
	const deferred, immediate = "SET CONSTRAINTS ALL DEFERRED", "SET CONSTRAINTS ALL IMMEDIATE"
	constraints := deferred
	if x.Care == Undeferred {
		constraints = immediate
	}
	x.queue(constraints)

	write := (&halver{Transaction: x, postponed: map[rowID]change{}}).write
	if x.Care == Bulk {
		write = x.writeInBulk
	}
	if err := write(ctx, writes); err != nil {
		return err
	}
	x.queue(immediate)
	for _, w := range writes {
		if err := x.reportMerges(ctx, w); err != nil {
			return fmt.Errorf("table %s: %w", w.Plan.Table.SQL, err)
		}
		if w.Plan.keys > 0 {
			x.queue(w.Plan.emptyStage())
		}
	}
	return nil
}

// Flush runs the statements that Write has left for the next round trip.
func (x *Transaction) Flush(ctx context.Context) error { return x.exec(ctx, x.afterQueued("")) }

// Commit commits the transaction.
func (x *Transaction) Commit(ctx context.Context) error {
	tag, err := x.Conn.Exec(ctx, x.afterQueued("COMMIT"))
	if err == nil && tag.String() != "COMMIT" {
		return errors.New("the server has rolled the transaction back")
	}
	return err
}

func (x *Transaction) queue(statement string) { x.queued = append(x.queued, statement) }

// afterQueued empties the queue, and returns its statements followed by sql.
func (x *Transaction) afterQueued(sql string) string {
	sql = strings.Join(append(x.queued, sql), ";")
	x.queued = nil
	return sql
}

// exec runs statements, if there are any.
func (x *Transaction) exec(ctx context.Context, statements ...string) (err error) {
	if sql := strings.Trim(strings.Join(statements, ";"), ";"); sql != "" {
		_, err = x.Conn.Exec(ctx, x.afterQueued(sql))
	}
	return err
}

func (x *Transaction) writeInBulk(ctx context.Context, writes []Write) error {
	var parents []*Plan // with deletions
	for _, w := range slices.Backward(writes) {
		if w.Plan.keys == 0 {
			continue
		}
		// An upsert, too, may leave fewer copies of a row.
		x.deletes = w.Plan.Layout.IsBag || w.Plan.isHashed() && w.IsFill
		if !w.Plan.hasStage { // each CREATE would fire event triggers, and may be logged
			x.queue(w.Plan.create)
			w.Plan.hasStage = true
		}
		err := x.copyPieces(ctx, w)
		if err == nil {
			err = x.exec(ctx, w.Plan.mark)
		}
		if x.deletes && w.Plan.isParent {
			parents = append(parents, w.Plan)
		} else if err == nil && x.deletes {
			err = x.exec(ctx, x.deletions(w.Plan))
		}
		if err != nil {
			return fmt.Errorf("table %s: %w", w.Plan.Table.SQL, err)
		}
	}
	for _, w := range writes {
		err := x.exec(ctx, x.upserts(w.Plan))
		if w.Plan.keys == 0 {
			err = x.copyPieces(ctx, w)
		} else if err == nil {
			err = x.exec(ctx, w.List)
		}
		if err != nil {
			return fmt.Errorf("table %s: %w", w.Plan.Table.SQL, err)
		}
	}
	for _, p := range parents {
		if err := x.exec(ctx, x.deletions(p)); err != nil {
			return fmt.Errorf("table %s: %w", p.Table.SQL, err)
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
		x.lines = slices.Grow(x.lines, records.Size())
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
		p.staged += len(record) + rowOverhead
		x.lines = append(strconv.AppendInt(x.lines, x.number, 10), '\t')
		x.deletes = x.deletes || record[0] == deletion
	}
	if p.hasNullPatterns() {
		x.noteNulls(p, record)
	}
	if p.isCoarse() {
		x.lines = append(append(x.lines, p.keyOf(record)...), '\t')
	}
	x.lines = append(x.lines, record...)
}

func (x *Transaction) copy(ctx context.Context, p *Plan) error {
	_, err := x.Conn.PgConn().CopyFrom(ctx, bytes.NewReader(x.lines), x.afterQueued(p.copy))
	x.lines = x.lines[:0]
	if err != nil {
		x.lines = nil // a goroutine of the client may still read them
	}
	return err
}
