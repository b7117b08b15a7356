package apply

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A halver writes the records that the server takes, and finds the others.
//
// Records are in order only for each key. So one that conflicts with another row may be right when the rest has been
// written: it is postponed, until a later change of its key replaces it. Deletions of parents are always postponed,
// because they could cascade to children that are about to leave them.
type halver struct {
	*Transaction
	postponed map[rowID]change
	bytes     int // of all changes that have been postponed
	hasMoved  map[*Plan]bool
}

// maxPostponed limits halver.bytes. Further records are written or refused in their turn.
const maxPostponed = 8 << 20

// A change is a record with its origin.
type change struct {
	*Write
	record []byte
	piece  string
	index  int // in the piece

	// These are set while it is postponed.
	rank    int
	refusal error
}

// A rowID has the text of a key, or the ID of a record that is appended.
type rowID struct {
	plan *Plan
	key  string
}

func (c change) id() string          { return fmt.Sprint(c.piece, "-", c.index) }
func (c change) deletesParent() bool { return c.Plan.isParent && c.record[0] == deletion }

func (c change) row() rowID {
	if c.Plan.keys == 0 {
		return rowID{c.Plan, c.id()}
	}
	return rowID{c.Plan, string(c.Plan.keyOf(c.record))}
}

func (c change) refuse() error {
	return c.Refuse(c.id(), c.Plan.describe(c.record), explain(c.Plan, c.refusal))
}

func (h *halver) write(ctx context.Context, writes []Write) error {
	for _, w := range writes {
		if err := h.exec(ctx, w.Plan.create, w.Plan.createHistory); err != nil {
			return err
		}
		if err := h.try(ctx, &w); err != nil { // no record is to blame
			return w.Plan.blame(err)
		}
		if w.Plan.recognizer != nil {
			if err := h.moveAll(ctx, &w); err != nil {
				return err
			}
		}
		for _, piece := range w.Pieces {
			records, err := piece.Load(ctx)
			if err != nil {
				return err
			}
			var all []change
			for i, record := range records.All() {
				all = append(all, change{Write: &w, record: record, piece: piece.ID, index: i})
			}
			if err := h.halve(ctx, all); err != nil {
				return err
			}
		}
	}
	if err := h.writePostponed(ctx); err != nil {
		return err
	}
	for _, w := range writes {
		if err := h.execAndConfirm(ctx, w.Plan, ""); err != nil {
			return err
		}
	}
	return nil
}

// halve writes, postpones or refuses each of some changes of one table, in order.
func (h *halver) halve(ctx context.Context, changes []change) error {
	first, hasRoom := changes[0], h.bytes < maxPostponed
	if !hasRoom || !slices.ContainsFunc(changes, change.deletesParent) {
		if first.refusal = h.try(ctx, first.Write, changes...); !IsRefusal(first.refusal) {
			return first.refusal
		}
	}
	if half := len(changes) / 2; half > 0 {
		if err := h.halve(ctx, changes[:half]); err != nil {
			return err
		}
		return h.halve(ctx, changes[half:])
	}
	if !hasRoom || first.refusal != nil && !first.isConflict() {
		return first.refuse()
	}
	const overhead = 512
	h.bytes += len(first.record) + overhead
	first.record, first.rank = bytes.Clone(first.record), -1<<30+h.bytes
	if first.deletesParent() {
		first.rank = -first.rank // after the others, in reverse
	}
	h.postponed[first.row()] = first
	return nil
}

// isConflict reports whether a change of another row may remove the cause of the refusal: a foreign key, or for an
// upsert a unique or an exclusion constraint.
func (c change) isConflict() bool {
	e, _ := errors.AsType[*pgconn.PgError](c.refusal)
	return e.Code == "23503" || c.Plan.keys > 0 && isDuplicate(e)
}

// isDuplicate reports whether an error is that of a unique or an exclusion constraint.
func isDuplicate(e *pgconn.PgError) bool { return e.Code == "23505" || e.Code == "23P01" }

// writePostponed tries the postponed changes until no more succeed, and refuses the rest.
func (h *halver) writePostponed(ctx context.Context) error {
	left := slices.SortedFunc(maps.Values(h.postponed), func(a, b change) int { return cmp.Compare(a.rank, b.rank) })
	for {
		var failed []change
		for _, c := range left {
			if c.refusal = h.try(ctx, c.Write, c); IsRefusal(c.refusal) {
				failed = append(failed, c)
			} else if c.refusal != nil {
				return c.refusal
			}
		}
		isStuck := len(failed) == len(left)
		left = failed
		if isStuck {
			break
		}
		slices.Reverse(left) // a chain in which each waits for the next then takes one more round
	}
	for _, c := range left {
		if err := c.refuse(); err != nil {
			return err
		}
	}
	return nil
}

// try writes changes of one table under a savepoint. After a refusal the transaction is as before.
func (h *halver) try(ctx context.Context, w *Write, changes ...change) error {
	if err := h.exec(ctx, "SAVEPOINT records"); err != nil {
		return err
	}
	p, finish := w.Plan, []string(nil)
	for _, c := range changes {
		h.add(p, c.record)
	}
	staged := p.staged
	if p.keys > 0 {
		finish = []string{w.List, p.mark, p.recall, h.deletions(p), h.upserts(p), p.remember, p.emptyStage()}
	}
	if p.Layout.IsBag && h.hasMoved[p] { // the differences have the moves in them, so the copies must be counted
		finish = slices.Insert(finish, 0, "UPDATE "+p.stage+" SET had = 0")
	}
	err := h.copy(ctx, p)
	if err == nil {
		err = h.exec(ctx, append(finish, "RELEASE records")...)
	}
	if IsRefusal(err) {
		p.staged = staged // a truncation is undone
		return cmp.Or(h.exec(ctx, "ROLLBACK TO records; RELEASE records"), err)
	}
	for i := 0; i < len(changes) && len(h.postponed) > 0; i++ {
		delete(h.postponed, changes[i].row())
	}
	return err
}

// explain returns a refusal as an error for which IsRefusal is false, because the policy has it now.
func explain(p *Plan, refusal error) error {
	e, _ := errors.AsType[*pgconn.PgError](refusal)
	cause, remedy := errors.New(e.Message), ""
	if e.Detail != "" { // it quotes the row or its key
		cause = operator.Errorf("%s: %s", e.Message, operator.Private(e.Detail))
	}
	if e.Code == "23505" && p.keys > 0 {
		remedy = "; if rows exchange such values, make the constraint DEFERRABLE"
	}
	return p.blame(fmt.Errorf("%w (SQLSTATE %s)%s", cause, e.Code, remedy))
}
