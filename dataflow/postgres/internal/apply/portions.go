package apply

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
)

// Portions
//
// A write with more versions than maxVersions keeps them in a temporary table, and matches them a portion at a time.
// There is a round for each sign by which rows are matched, from the strongest to the weakest. A round sorts the
// versions that have no partner yet by its sign, so that possible partners are in one portion.
//
// The rounds for unique indexes and keys find the same partners as in memory. The last round for other rows sorts them
// by their identity and then by their values, and misses similar rows that this order puts into different portions.

// maxVersions limits the versions in memory, each of which takes about 150 bytes and 8 for each column.
const maxVersions = 1 << 16

// A moveSet has the moves for the changes in a stage.
type moveSet struct {
	old, new       int // the numbers of versions
	moves, leaving moveList
	drop           string // the statement that frees the lists, or ""
}

// A moveList calls a function with its moves, at most maxMoves at a time.
type moveList func(f func([]move) error) error

func listOf(all []move) moveList {
	return func(f func([]move) error) error {
		for some := range slices.Chunk(all, maxMoves) {
			if err := f(some); err != nil {
				return err
			}
		}
		return nil
	}
}

// findMoves returns the moves that turn the old rows of a write into its new ones, and the deletions of the others.
func (x *Transaction) findMoves(ctx context.Context, w Write) (moveSet, error) {
	p := w.Plan
	// With the weaker lock of a query, the moves could deadlock with a migration that creates an index and goes on.
	x.queue("LOCK " + p.Table.SQL + " IN ROW EXCLUSIVE MODE")
	var all []*version
	err := x.query(ctx, x.withVersions(w, "", fmt.Sprint(" LIMIT ", maxVersions+1)), func(row [][]byte) {
		all = append(all, p.versionOf(row))
	})
	if err != nil {
		return moveSet{}, err
	}
	if len(all) > maxVersions {
		return x.findMovesInPortions(ctx, w)
	}
	old, new := splitVersions(all)
	moves, leaving := p.movesBetween(old, new)
	return moveSet{old: len(old), new: len(new), moves: listOf(moves), leaving: listOf(leaving)}, nil
}

func splitVersions(all []*version) (old, new []*version) {
	for _, v := range all {
		if v.place.ctid == "" {
			new = append(new, v)
		} else {
			old = append(old, v)
		}
	}
	return old, new
}

// The table flyball_versions has an ID, and then the columns of [Plan.describeVersions], of which the classes and cells
// are named v0, v1 and so on. The table flyball_partners has a row for each version with a partner.
const (
	createVersions = "CREATE TEMPORARY TABLE flyball_versions (id, n, part, born, place, %s) AS " +
		"SELECT row_number() OVER (), * FROM ("
	createPartners = `
CREATE TEMPORARY TABLE flyball_partners (id bigint, partner bigint);
ANALYZE pg_temp.flyball_versions;
SELECT count(place), count(*) - count(place) FROM pg_temp.flyball_versions`
	dropVersions = "DROP TABLE pg_temp.flyball_versions, pg_temp.flyball_partners"
	isSingle     = "NOT EXISTS (SELECT FROM pg_temp.flyball_partners p WHERE p.id = v.id)"
)

// versionValues returns the columns of flyball_versions for classes and cells.
func (p *Plan) versionValues() string {
	if p.recognizer.isByKey {
		return numbered("v", p.classes())
	}
	return numbered("v", p.classes()+len(p.columns))
}

func (x *Transaction) findMovesInPortions(ctx context.Context, w Write) (moveSet, error) {
	p, s := w.Plan, moveSet{drop: dropVersions}
	create := x.withVersions(w, fmt.Sprintf(createVersions, p.versionValues()), ") v")
	err := x.query(ctx, create+";"+createPartners, func(row [][]byte) {
		s.old, s.new = int(numberOf(row[0])), int(numberOf(row[1]))
	})
	if err != nil {
		return s, err
	}
	for _, r := range p.rounds() {
		if err := x.matchInPortions(ctx, p, r); err != nil {
			return s, err
		}
	}

	// These are the cases of [Plan.movesBetween].
	isTaken, changesKey := "false", "true"
	if !p.Layout.IsBag {
		key := p.classes() - 1
		isTaken = fmt.Sprintf("EXISTS (SELECT FROM pg_temp.flyball_versions o "+
			"WHERE o.place IS NULL AND o.v%d = v.v%[1]d)", key)
		changesKey = fmt.Sprintf("o.v%d <> v.v%[1]d", key)
	}
	const old = "SELECT v.n, v.part, v.born, v.place, %s FROM pg_temp.flyball_versions v %s " +
		"WHERE v.place IS NOT NULL AND %s"
	const partner = "JOIN pg_temp.flyball_partners p ON p.id = v.id JOIN pg_temp.flyball_versions o ON o.id = p.partner"
	s.moves = x.listFrom(ctx, fmt.Sprintf(old, "NULL", "", isSingle+" AND "+isTaken),
		fmt.Sprintf(old, "o.n", partner, changesKey)+" ORDER BY v.id")
	s.leaving = x.listFrom(ctx, fmt.Sprintf(old, "NULL", "", isSingle+" AND NOT "+isTaken))
	return s, nil
}

// A round matches the versions that have no partner yet.
type round struct {
	group string // the columns in which partners agree, or "" if they need not
	order string // within a group
	match func(old, new []*version)
}

// rounds returns the rounds in the order of the passes of [recognizer.match].
func (p *Plan) rounds() (all []round) {
	r := p.recognizer
	classes := len(r.indexes)
	if r.isByKey {
		classes++
	}
	for i := range classes {
		all = append(all, round{group: fmt.Sprint("v", i), order: "id", match: func(old, new []*version) {
			m := matcher{r, old, new}
			m.pass(func(v *version) uint64 { return v.classes[i] }, func(_, _ *version) bool { return true })
		}})
	}
	if r.isByKey {
		return all
	}

	var fixed, plain, measures []string
	for i := range r.width {
		switch column := fmt.Sprint("v", p.classes()+i); {
		case slices.Contains(r.Fixed, i):
			fixed = append(fixed, column)
		case slices.Contains(r.Measures, i):
			measures = append(measures, column)
		default:
			plain = append(plain, column)
		}
	}
	if fixed == nil {
		fixed, plain = plain, nil
	}
	order := strings.Join(slices.Concat(plain, measures, []string{"id"}), ", ")
	// The second round lets those versions meet that the first has left in different portions.
	return append(all, round{strings.Join(fixed, ", "), order, r.match}, round{"", "id", r.match})
}

// sortSingles has the versions without a partner, each followed by its ID and the number of its group. Within a group
// old and new versions alternate, so that each portion of a large group has both.
const sortSingles = `
SELECT n, part, born, place, %[1]s, id, dense_rank() OVER (ORDER BY %[2]s) AS bucket
FROM (SELECT *, row_number() OVER (PARTITION BY %[2]s, place IS NULL ORDER BY %[3]s) AS turn
	FROM pg_temp.flyball_versions v WHERE ` + isSingle + `) v
ORDER BY bucket, turn, place IS NULL`

// matchInPortions adds the partners that a round finds to the table.
func (x *Transaction) matchInPortions(ctx context.Context, p *Plan, r round) error {
	var portion []*version
	ids := map[*version]uint64{}
	var bucket uint64
	last := 0 // the beginning of the latest group in the portion
	add := func(row [][]byte) {
		v, at := p.versionOf(row[:len(row)-2]), numberOf(row[len(row)-1])
		if at != bucket {
			bucket, last = at, len(portion)
		}
		portion, ids[v] = append(portion, v), numberOf(row[len(row)-2])
	}
	flush := func(isLast bool) error {
		end := last // the latest group may go on
		if isLast || last == 0 {
			end = len(portion)
		}
		if !isLast && last == 0 && portion[end-1].place.ctid != "" { // the next version may be its partner
			end--
		}
		r.match(splitVersions(portion[:end]))
		var own, partners []byte
		for _, v := range portion[:end] {
			if v.partner != nil {
				own, partners = fmt.Append(own, ",", ids[v]), fmt.Append(partners, ",", ids[v.partner])
			}
		}
		for _, v := range portion[:end] {
			delete(ids, v)
		}
		portion, last = slices.Clone(portion[end:]), 0
		if own == nil {
			return nil
		}
		return x.exec(ctx, fmt.Sprintf("INSERT INTO pg_temp.flyball_partners "+
			"SELECT * FROM unnest('{%s}'::bigint[], '{%s}'::bigint[])", own[1:], partners[1:]))
	}
	query := fmt.Sprintf(sortSingles, p.versionValues(), cmp.Or(r.group, "0::bigint"), r.order)
	return x.fetchAll(ctx, query, add, flush)
}

// listFrom returns the moves that some queries have. A row has n and the place of the old version, and n of the new
// one.
func (x *Transaction) listFrom(ctx context.Context, queries ...string) moveList {
	return func(f func([]move) error) error {
		var some []move
		add := func(row [][]byte) {
			m := move{old: &version{n: int64(numberOf(row[0])), place: placeOf(row[1:])}}
			if row[4] != nil {
				m.new = &version{n: int64(numberOf(row[4]))}
			}
			some = append(some, m)
		}
		flush := func(bool) error {
			defer func() { some = nil }()
			return listOf(some)(f)
		}
		for _, query := range queries {
			if err := x.fetchAll(ctx, query, add, flush); err != nil {
				return err
			}
		}
		return nil
	}
}

// declareCursor plans for all rows of a query. With nested loops it would take quadratic time.
const declareCursor = `
ANALYZE pg_temp.flyball_partners;
SET LOCAL cursor_tuple_fraction = 1; SET LOCAL enable_nestloop = off;
DECLARE flyball_portions NO SCROLL CURSOR FOR %s;
SET LOCAL cursor_tuple_fraction = DEFAULT; SET LOCAL enable_nestloop = DEFAULT`

// fetchAll passes the rows of a query to add. After each maxVersions, and at the end, it calls flush, which may use the
// connection.
func (x *Transaction) fetchAll(
	ctx context.Context, query string, add func(row [][]byte), flush func(isLast bool) error,
) error {
	x.queue(fmt.Sprintf(declareCursor, query))
	for rows := maxVersions; rows == maxVersions; {
		rows = 0
		err := x.query(ctx, fmt.Sprint("FETCH ", maxVersions, " FROM flyball_portions"), func(row [][]byte) {
			rows++
			add(row)
		})
		if err == nil {
			err = flush(rows < maxVersions)
		}
		if err != nil {
			return err
		}
	}
	return x.exec(ctx, "CLOSE flyball_portions")
}
