// Package apply writes the records of an outbox to tables.
//
//   - An [Encoder] makes the records. Each is a line in the text format of COPY.
//   - A [Layout] says what their columns are. It is stored with them.
//   - A [Plan] has the statements for a layout and today's table.
//   - [Transaction] writes the records of several tables, and finds those that the server refuses.
//   - A row whose derived key changes is updated, too; moves.go says how.
//   - [Others] are the rows of a table that a fill has not written.
package apply

import (
	"bytes"
	"context"
	"errors"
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
	// Replaces says that the transaction goes on to delete all rows whose keys the write lacks.
	Replaces bool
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

	queued []string // statements that are sent with the next one
	lines  []byte   // for the next COPY
	number int64    // of the last change
	tally  tally    // of the changes since it was reset

	variants map[*Plan][]*Plan // for the patterns of NULLs so far
}

// A tally counts the changes of a write.
type tally struct {
	deletions, upserts    int
	isDeleted, isUpserted bool // moves have done the work of that statement
}

// mayDelete reports whether a write with these changes may delete rows. An upsert, too, may leave fewer copies of one.
func (t tally) mayDelete(w Write) bool {
	return t.deletions > 0 || w.Plan.Layout.IsBag || w.Plan.isHashed() && w.IsFill
}

// mayMove reports whether a write with these changes may have an old row for a new one.
func (t tally) mayMove(w Write) bool {
	return w.Plan.recognizer != nil && t.upserts > 0 && (t.deletions+t.upserts > 1 || w.Replaces)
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

	write := (&halver{Transaction: x, postponed: map[rowID]change{}, hasMoved: map[*Plan]bool{}}).write
	if x.Care == Bulk {
		write = x.writeInBulk
	}
	if err := write(ctx, writes); err != nil {
		return err
	}
	x.queue(immediate)
	for _, w := range writes {
		if err := x.reportMerges(ctx, w); err != nil {
			return w.Plan.blame(err)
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

// query runs statements, and passes the rows of those that have any to f, as text. It must not keep them.
func (x *Transaction) query(ctx context.Context, statements string, f func(row [][]byte)) error {
	results := x.Conn.PgConn().Exec(ctx, x.afterQueued(statements))
	for results.NextResult() {
		for rows := results.ResultReader(); rows.NextRow(); {
			f(rows.Values())
		}
	}
	return results.Close()
}

func (x *Transaction) writeInBulk(ctx context.Context, writes []Write) error {
	tallies := make([]tally, len(writes))
	for i, w := range slices.Backward(writes) {
		if w.Plan.keys == 0 {
			continue
		}
		err := x.stage(ctx, w)
		tallies[i] = x.tally
		if err == nil && !w.Plan.isParent && !x.tally.mayMove(w) {
			err = x.delete(ctx, w, x.tally)
		}
		if err != nil {
			return w.Plan.blame(err)
		}
	}
	for i, w := range writes {
		if err := x.insert(ctx, w, &tallies[i]); err != nil {
			return w.Plan.blame(err)
		}
	}
	for i, w := range slices.Backward(writes) {
		if !w.Plan.isParent {
			continue
		}
		if err := x.delete(ctx, w, tallies[i]); err != nil {
			return w.Plan.blame(err)
		}
	}
	return nil
}

// stage copies the changes of a write to its stage, and tallies them.
func (x *Transaction) stage(ctx context.Context, w Write) error {
	x.tally = tally{}
	if !w.Plan.hasStage { // each CREATE would fire event triggers, and may be logged
		x.queue(w.Plan.create)
		w.Plan.hasStage = true
	}
	if err := x.copyPieces(ctx, w); err != nil {
		return err
	}
	return x.exec(ctx, w.Plan.mark)
}

// delete runs the deletions of a staged write.
func (x *Transaction) delete(ctx context.Context, w Write, t tally) error {
	switch {
	case !t.mayDelete(w) || t.isDeleted:
		return nil
	case t.upserts == 0:
		return x.exec(ctx, x.deletions(w.Plan))
	}
	return x.execAndConfirm(ctx, w.Plan, x.deletions(w.Plan))
}

// insert appends the rows of a write, or runs its moves and upserts. A move may refer to a new row of an earlier table,
// so it comes this late, and the deletions wait for it.
func (x *Transaction) insert(ctx context.Context, w Write, t *tally) error {
	if w.Plan.keys == 0 {
		return x.copyPieces(ctx, w)
	}
	if t.mayMove(w) {
		err := x.move(ctx, w, t)
		if err == nil && !w.Plan.isParent {
			err = x.delete(ctx, w, *t)
		}
		if err != nil {
			return err
		}
	}
	if !t.isUpserted {
		if err := x.exec(ctx, x.upserts(w.Plan)); err != nil {
			return err
		}
	}
	return x.exec(ctx, w.List)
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
		if record[0] == deletion {
			x.tally.deletions++
		} else {
			x.tally.upserts++
		}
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
