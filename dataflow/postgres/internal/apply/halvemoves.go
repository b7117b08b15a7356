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
	old, new, err := h.findVersions(ctx, *w)
	if err != nil {
		return err
	}
	moves, leaving := p.movesBetween(old, new)
	h.hasMoved[p] = len(moves) > 0

	blocked, conflict, err := h.tryMoves(ctx, p, moves)
	if err == nil && len(blocked) > 0 {
		_, _, err = h.tryMoves(ctx, p, leaving)
	}
	for before := 0; err == nil && len(blocked) != before; {
		before = len(blocked)
		slices.Reverse(blocked) // a chain in which each waits for the next then takes one more round
		blocked, conflict, err = h.tryMoves(ctx, p, blocked)
	}
	if err == nil && len(blocked) > 0 && p.isParent { // a deletion and an insertion would succeed, but could cascade
		err = w.Refuse(fmt.Sprint("moves-", p.Table.OID), fmt.Sprintf("update of %d rows", len(blocked)),
			explain(p, conflict))
	}
	if err != nil {
		return err
	}
	return h.exec(ctx, p.emptyStage())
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
func (h *halver) tryMoves(ctx context.Context, p *Plan, all []move) (blocked []move, conflict, err error) {
	for portion := range slices.Chunk(all, maxMoves) {
		err := bisect(portion, func(some []move) error {
			err := h.guarded(ctx, func() error { return h.exec(ctx, p.moving(some)) })
			if e, ok := errors.AsType[*pgconn.PgError](err); ok && len(some) == 1 && isDuplicate(e) {
				blocked, conflict = append(blocked, some[0]), err
			}
			return err
		})
		if err != nil {
			return nil, nil, err
		}
	}
	return blocked, conflict, nil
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
