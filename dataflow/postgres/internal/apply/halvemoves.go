package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5/pgconn"
)

// moveAll makes those moves of a write that the table takes. It needs all records at once, so it precedes their
// halving, which writes or refuses the rest.
func (h *halver) moveAll(ctx context.Context, w *Write) error {
	p := w.Plan
	if err := h.stageAll(ctx, w); err != nil {
		return err
	}
	found, err := h.findMoves(ctx, *w)
	if err != nil {
		return err
	}
	h.hasMoved[p] = false

	blocked, conflict, err := h.tryMoves(ctx, w, found.moves)
	if err == nil && len(blocked) > 0 {
		_, _, err = h.tryMoves(ctx, w, found.leaving)
	}
	for before := 0; err == nil && len(blocked) != before; {
		before = len(blocked)
		slices.Reverse(blocked) // a chain in which each waits for the next then takes one more round
		blocked, conflict, err = h.tryMoves(ctx, w, listOf(blocked))
	}
	if err == nil && len(blocked) > 0 && p.isParent { // a deletion and an insertion would succeed, but could cascade
		err = w.Refuse(fmt.Sprint("moves-", p.Table.OID), fmt.Sprintf("update of %d rows", len(blocked)),
			explain(p, conflict))
	}
	if err != nil {
		return err
	}
	return h.exec(ctx, found.drop, p.emptyStage())
}

// stageAll copies the records of a write to the stage, except those whose values do not fit their columns.
func (h *halver) stageAll(ctx context.Context, w *Write) error {
	for _, piece := range w.Pieces {
		records, err := piece.Load(ctx)
		if err != nil {
			return err
		}
		var all [][]byte
		for _, record := range records.All() {
			all = append(all, record)
		}
		err = bisect(all, func(some [][]byte) error {
			return h.guarded(ctx, func() error {
				for _, record := range some {
					h.add(w.Plan, record)
				}
				return h.copy(ctx, w.Plan)
			})
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// tryMoves makes the moves that the table takes. It returns those that need a unique value of another row, and the
// refusal of one.
//
// The values that a constraint refuses will fail in their upsert, too. But a trigger may refuse only the update, and a
// deletion with an insertion must not bypass it.
func (h *halver) tryMoves(ctx context.Context, w *Write, all moveList) (blocked []move, conflict, err error) {
	p := w.Plan
	err = all(func(portion []move) error {
		h.hasMoved[p] = true
		return bisect(portion, func(some []move) error {
			err := h.guarded(ctx, func() error { return h.exec(ctx, p.moving(some)) })
			switch e, _ := errors.AsType[*pgconn.PgError](err); {
			case len(some) > 1 || !IsRefusal(err):
			case isDuplicate(e):
				blocked, conflict = append(blocked, some[0]), err
			case e.Where != "" && some[0].new != nil: // a function has raised it
				return w.Refuse(fmt.Sprintf("move-%d-%d", p.Table.OID, some[0].new.n), "update of a row", explain(p, err))
			}
			return err
		})
	})
	return blocked, conflict, err
}

// guarded calls f under a savepoint. After a refusal the transaction is as before.
func (h *halver) guarded(ctx context.Context, f func() error) error {
	if err := h.exec(ctx, "SAVEPOINT moves"); err != nil {
		return err
	}
	err := f()
	if IsRefusal(err) {
		return cmp.Or(h.exec(ctx, "ROLLBACK TO moves; RELEASE moves"), err)
	} else if err == nil {
		h.queue("RELEASE moves")
	}
	return err
}

// bisect tries some items, and after a refusal each half of them, down to the item.
func bisect[T any](all []T, try func([]T) error) error {
	if err := try(all); !IsRefusal(err) {
		return err
	}
	half := len(all) / 2
	if half == 0 {
		return nil
	}
	if err := bisect(all[:half], try); err != nil {
		return err
	}
	return bisect(all[half:], try)
}
