package apply

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// Moves
//
// A derived key is not what the user takes for the identity of a row. It may have a name beside an ID, or a rank, and
// that of a bag has all columns. So a row that only changes may come as the deletion of one key and the upsert of
// another, and the table's triggers and foreign keys must not see it that way.
//
// Before a write's deletions and upserts, its old rows are matched with its new ones, and each old row with a partner
// is updated to that. This is a move. Old and new rows are matched by the table's unique indexes, then by the query's
// identity, and where that is hidden, by the values that they have in common.
//
// Invariant: the matching decides only which statements a row sees. The deletions and upserts that follow leave the
// same rows after any moves. They find nothing to do for a moved row, because they skip what is as it should be. Only
// the differences of a bag must be corrected for its moves.

// A move gives an old row the values of a new one. Without a new one it deletes the row.
type move struct{ old, new *version }

// maxMoves limits the moves of a statement, each of which reads the whole stage.
const maxMoves = 1 << 16

// movesBetween returns the moves that turn old rows into new ones, and the deletions of the other old rows.
func (p *Plan) movesBetween(old, new []*version) (moves, leaving []move) {
	p.recognizer.match(old, new)
	hasKeys, upserted := !p.Layout.IsBag, map[uint64]bool{}
	for i := 0; i < len(new) && hasKeys; i++ {
		upserted[new[i].key()] = true
	}
	var updates []move
	for _, v := range old {
		switch m := (move{v, v.partner}); {
		case m.new == nil && hasKeys && upserted[v.key()]: // another row takes its key
			moves = append(moves, m)
		case m.new == nil:
			leaving = append(leaving, m)
		case !hasKeys || v.key() != m.new.key(): // otherwise the upsert does it
			updates = append(updates, m)
		}
	}
	return append(moves, updates...), leaving
}

// move makes the moves for the changes in the stage, and notes the statements that they leave nothing to do for.
func (x *Transaction) move(ctx context.Context, w Write, t *tally) error {
	found, err := x.findMoves(ctx, w)
	if err != nil {
		return err
	}
	moved := 0
	err = found.moves(func(some []move) error {
		return x.query(ctx, w.Plan.moving(some), func(row [][]byte) { moved += int(numberOf(row[0])) })
	})
	if err != nil {
		return err
	}
	if w.Plan.Layout.IsBag { // its versions are exactly the rows to delete and to insert
		t.isDeleted, t.isUpserted = moved == found.old, moved == found.new && moved > 0
	}
	return x.exec(ctx, found.drop)
}

// isMoved is the condition that t is the old row of the move m.
const isMoved = "t.ctid = m.place AND t.tableoid = m.part AND t.xmin = m.born"

// correctCopies runs the update for the moves of a bag, takes them out of the staged differences, and counts them.
const correctCopies = `
WITH u AS (%s RETURNING m.source, m.n), corrected AS (
	UPDATE %s s SET had = had + d.added FROM (
		SELECT n, sum(added) FROM (SELECT source, -1 FROM u UNION ALL SELECT n, 1 FROM u) d (n, added) GROUP BY n
	) d (n, added) WHERE s.n = d.n AND least(had, copies) > 0)
SELECT count(*) FROM u`

// moving returns the statements for some moves.
func (p *Plan) moving(all []move) string {
	var statements []string
	deletions := slices.DeleteFunc(slices.Clone(all), func(m move) bool { return m.new != nil })
	if len(deletions) > 0 {
		statements = append(statements, fmt.Sprintf("DELETE FROM %s t USING %s WHERE %s",
			p.Table.SQL, listMoves(deletions), isMoved))
	}
	if updates := slices.DeleteFunc(slices.Clone(all), func(m move) bool { return m.new == nil }); len(updates) > 0 {
		var set []string
		for i, c := range p.columns {
			set = append(set, fmt.Sprintf("%s = s.c%d", c.SQL, i))
		}
		update := fmt.Sprintf("UPDATE %s t SET %s FROM %s JOIN %s s USING (n) WHERE %s",
			p.Table.SQL, strings.Join(set, ", "), listMoves(updates), p.stage, isMoved)
		if p.Layout.IsBag {
			update = fmt.Sprintf(correctCopies, update, p.stage)
		}
		statements = append(statements, update)
	}
	return strings.Join(statements, ";")
}

// listMoves returns the relation m. Source and n are the numbers of the changes for the old and the new row.
func listMoves(all []move) string {
	var parts, xmins, ctids, sources, ns []byte
	for _, m := range all {
		at, n := m.old.place, int64(0)
		if m.new != nil {
			n = m.new.n
		}
		parts, xmins = fmt.Append(parts, ",", at.part), fmt.Append(xmins, ",", at.xmin)
		ctids = fmt.Appendf(ctids, `,"%s"`, at.ctid)
		sources, ns = fmt.Append(sources, ",", m.old.n), fmt.Append(ns, ",", n)
	}
	return fmt.Sprintf("unnest('{%s}'::oid[], '{%s}'::xid[], '{%s}'::tid[], '{%s}'::bigint[], '{%s}'::bigint[]) "+
		"m (part, born, place, source, n)", parts[1:], xmins[1:], ctids[1:], sources[1:], ns[1:])
}
